obj-y += settings.o settings_check.o settings_check_projects.o settings_derive.o settings_table.o settings_table_features.o
obj-y += settings_table_tenants.o settings_table_upstream.o settings_text.o catalog_known.o
obj-y += settings_table_routing.o rule_conditions.o template_syntax.o webhook_rule.o
obj-y += exposure.o networks.o settings_changes.o settings_check_addresses.o
test-y += catalog_known_test settings_test settings_wrong_test
