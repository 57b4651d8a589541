obj-$(CONFIG_ANTHROPIC) += anthropic.o answer.o read.o stream.o usage.o write.o
obj-$(CONFIG_ANTHROPIC) += citation.o
test-$(CONFIG_ANTHROPIC) += anthropic_test
