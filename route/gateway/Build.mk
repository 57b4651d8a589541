obj-y += cluster_calls.o gateway.o gateway_metrics.o gateway_shard.o handover.o key_lookup.o node.o service.o
test-y += service_test
