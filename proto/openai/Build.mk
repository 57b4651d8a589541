obj-y += chat_openai_answer.o chat_openai_messages.o chat_openai_options.o chat_openai_read.o chat_openai_stream.o
obj-y += chat_openai_write.o mistral.o openai.o openai_answer.o openai_cost.o openai_media.o openai_scan.o openai_usage.o
obj-y += chat_openai_citations.o chat_openai_details.o
test-y += openai_test openai_media_test openai_scan_test
test-$(CONFIG_ANTHROPIC) += openai_usage_test
