# What the client asks for.
obj-y += defaults.o form.o media.o payload.o payload_fields.o payload_gemini.o payload_tokens.o upload.o
# One call to one provider.
obj-y += attempt.o shard.o binary.o body.o collect.o continuation.o text_limit.o deployment.o embeddings.o failure.o sink.o
obj-y += provider_error.o send.o chunks.o events.o events_end.o inflate.o trace.o media_events.o translate.o usage.o
obj-y += deltas.o forget.o long_answer.o provider_head.o reports.o timeouts.o token.o unknown_fields.o deployment_request.o
obj-y += bedrock.o client_headers.o embeddings_size.o refused_reasoning.o room.o
test-y += sink_test
sink_test-y := tests/models.o
$B/route/serve/attempt/tests/sink_test: $B/route/serve/call/tests/fixture.o $B/route/serve/call/tests/twins.o
test-y += media_price_test
test-y += deltas_test
deltas_test-y := tests/models.o
$B/route/serve/attempt/tests/deltas_test: $B/route/serve/call/tests/fixture.o $B/route/serve/call/tests/twins.o
