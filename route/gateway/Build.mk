obj-y += gateway.o gateway_metrics.o gateway_shard.o node.o pages.o pages_content.o pages_models.o responses_pages.o
obj-y += service.o
test-y += service_test
