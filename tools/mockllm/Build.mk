mockllm-y += main.o connection.o invoke.o request.o fields.o plan.o answer.o vectors.o stream.o anthropic.o anthropic_answer.o responses.o
mockllm-y += responses_answer.o gemini.o gemini_answer.o bedrock.o bedrock_answer.o bedrock_embed.o kinds.o kinds_answer.o cohere.o cohere_answer.o media.o record.o
mockllm-y += select.o rules.o rules_openai.o rules_kinds.o rules_claude.o rules_gemini.o rules_schemas.o calls.o quirks.o encoding.o
mockllm-y += script.o script_answer.o engines.o makers.o agent.o obey.o pace.o
mockllm-y += anthropic_betas.o vertex.o prompt_cache.o mcp.o
test-y += mock_test
mock_test-y := plan.o quirks.o vectors.o
mockllm-y += rerank.o binding.o quota.o trouble.o
