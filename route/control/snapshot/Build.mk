obj-y += backend_address.o backends.o shard_snapshot.o snapshot.o deployments.o
obj-$(CONFIG_TLS) += tls.o
test-y += hosts_test version_test
