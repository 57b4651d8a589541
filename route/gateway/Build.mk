obj-y += gateway.o gateway_metrics.o gateway_shard.o handover.o node.o service.o
test-y += service_test
