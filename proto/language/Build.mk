obj-$(CONFIG_HYPERSCAN) += language.o
