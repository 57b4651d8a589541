obj-y += shard_snapshot.o snapshot.o snapshot_fleet.o
obj-$(CONFIG_TLS) += snapshot_tls.o
test-y += version_test
