obj-y += shard_snapshot.o snapshot.o fleet.o
obj-$(CONFIG_TLS) += tls.o
test-y += version_test
