obj-y += settings.o settings_check.o settings_check_projects.o settings_derive.o settings_table.o settings_table_features.o
obj-y += settings_table_tenants.o settings_table_upstream.o settings_text.o
obj-y += settings_catalog.o settings_models.o settings_table_prices.o settings_wildcards.o
obj-y += settings_table_cache.o settings_table_routing.o rule_conditions.o template_syntax.o webhook_rule.o
obj-y += exposure.o networks.o settings_changes.o settings_check_addresses.o
obj-y += settings_defaults.o settings_headers.o settings_optional.o
test-y += settings_catalog_test settings_test settings_wrong_test
test-y += settings_safety_test webhook_rule_test
