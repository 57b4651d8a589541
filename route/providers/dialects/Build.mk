obj-y += dialect.o azure.o bedrock.o cohere.o errors.o fields.o gemini.o
obj-y += mistral.o responses.o api_error.o aws_region.o upstream.o
obj-y += anthropic.o mcp.o vertex.o
test-y += api_error_test upstream_test gemini_test
obj-y += rerank.o scim.o
