obj-$(CONFIG_ANTHROPIC) += anthropic.o anthropic_answer.o anthropic_read.o anthropic_stream.o anthropic_usage.o anthropic_write.o
obj-$(CONFIG_ANTHROPIC) += anthropic_citation.o
test-$(CONFIG_ANTHROPIC) += anthropic_test
