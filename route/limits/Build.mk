obj-y += limit_accounts.o limit_address.o limit_allowance.o limit_bind.o limit_bind_key.o limit_book.o limit_endpoint.o limit_lease.o limit_user.o
obj-y += limit_meter.o limit_metrics.o limit_money.o limit_owed.o limit_shard.o limit_table.o limit_window.o limits.o
test-y += limit_address_test limit_endpoint_test limit_metrics_test limit_owed_test limit_window_test limit_lease_test
test-y += limit_accounts_test
obj-y += limit_cluster.o limit_rights.o
obj-y += limit_gauges.o limit_history.o limit_merge.o limit_recount.o
test-y += limit_history_test
