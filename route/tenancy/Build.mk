obj-y += client_address.o connection.o json_config.o keys.o lockout.o roles.o stored_section.o tenancy.o tenancy_ask.o tenancy_audit.o
obj-y += tenancy_draft.o tenancy_endpoints.o tenancy_retention.o tenancy_section.o tenancy_shard.o tenancy_tables.o tenancy_update.o tenant.o
obj-y += tenancy_commit.o tenancy_secrets.o tenancy_version.o tenant_index.o
obj-y += objects/batch.o objects/batch_apply.o objects/object.o objects/object_row.o objects/stored_object.o
obj-y += objects/replicator.o objects/replicator_confirm.o objects/replicator_fetch.o objects/replicator_join.o
test-y += tenancy_audit_test connection_test keys_test client_address_test lockout_test roles_test stored_routing_test tenant_test
test-y += networks_work_test object_test
$B/route/tenancy/tests/networks_work_test.o: own_flags = -finstrument-functions
