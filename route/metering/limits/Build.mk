obj-y += accounts.o address.o allowance.o bind.o bind_key.o book.o endpoint.o lease.o user.o
obj-y += meter.o metrics.o money.o owed.o shard.o table.o window.o limits.o
test-y += address_test endpoint_test metrics_test owed_test window_test lease_test
test-y += accounts_test limits_test
obj-y += cluster.o forecast.o hold_cluster.o rights.o
obj-y += bind_models.o bound_spend.o budget_gossip.o budget_states.o release_all.o reset.o user_ids.o user_leftovers.o user_reports.o
obj-y += gauges.o history.o hold.o merge.o recount.o refusals.o unaccounted.o uncached.o
test-y += history_test patience_test refusals_test
