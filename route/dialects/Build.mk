obj-y += dialect.o dialect_azure.o dialect_bedrock.o dialect_cohere.o dialect_errors.o dialect_fields.o dialect_gemini.o
obj-y += dialect_mistral.o dialect_responses.o api_error.o aws_region.o upstream.o
obj-$(CONFIG_ANTHROPIC) += dialect_anthropic.o
test-y += api_error_test upstream_test dialect_gemini_test
