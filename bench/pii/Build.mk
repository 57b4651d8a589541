pii-$(CONFIG_HYPERSCAN) += main.o ../../proto/pii/tests/samples.o
