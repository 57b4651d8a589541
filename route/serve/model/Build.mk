# The table of steps, and the ways in.
obj-y += shard.o client.o explain.o metrics.o steps.o
# The steps, and what they share.
obj-y += answer.o attempts.o auto.o bill.o bounds.o budget.o choice.o cost.o credential.o endpoint.o endpoint_schema.o headers.o hedge.o
obj-y += keep.o limits.o output.o plan.o plan_refusal.o price.o read.o receipt.o client_stream.o shadow.o
obj-y += cache_find.o cache_play.o cache_share.o cache_store.o cache_vectors.o
obj-y += guard_answer.o guard_request.o
obj-y += savings.o side_cost.o side_models.o side_thread.o unfinished.o
obj-y += semantic_embedding.o semantic.o semantic_verify.o
# What a call notes for a replay, and for recommendations.
obj-y += levels.o recall.o sample.o
test-y += steps_test
steps_test-y := tests/admission.o tests/attempts.o tests/bodies.o tests/cache.o tests/driver.o tests/ending.o tests/intake.o tests/memory.o
steps_test-y += tests/assets.o tests/background.o tests/guardrails.o tests/memo.o tests/semantic.o tests/users.o
$B/route/serve/model/tests/steps_test: $B/route/serve/attempt/tests/models.o $B/route/serve/call/tests/fixture.o $B/route/serve/call/tests/twins.o
obj-y += assets.o line.o prompt_cache.o
obj-y += background.o keep_conversation.o
