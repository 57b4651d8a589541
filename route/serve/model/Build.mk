obj-y += state/call.o state/shadow.o
obj-y += replay/levels.o replay/recall.o
obj-y += billing/bill.o billing/bounds.o billing/budget.o billing/cost.o billing/credential.o billing/limits.o billing/output.o
obj-y += billing/price.o billing/savings.o billing/side_cost.o billing/side_models.o billing/side_thread.o
obj-y += billing/unaccounted.o billing/unfinished.o
obj-y += intake/endpoint.o intake/endpoint_schema.o intake/read.o
obj-y += routing/provider_objects.o routing/auto.o routing/choice.o routing/plan.o routing/plan_refusal.o routing/prompt_cache.o routing/sample.o
obj-y += response/client_stream.o response/headers.o response/summary.o
obj-y += billing/count_policy.o billing/count_query.o billing/prompt_count.o
obj-y += guardrails/guard_answer.o guardrails/guard_request.o
obj-y += conversations/background.o conversations/keep.o conversations/keep_conversation.o
obj-y += cache/cache_find.o cache/cache_play.o cache/cache_share.o cache/cache_store.o cache/cache_vectors.o
obj-y += cache/semantic.o cache/semantic_embedding.o cache/semantic_verify.o
obj-y += answer.o attempts.o client.o explain.o hedge.o line.o metrics.o receipt.o repeat.o shadow.o shard.o steps.o
test-y += steps_test
steps_test-y := tests/admission.o tests/attempts.o tests/bodies.o tests/cache.o tests/driver.o tests/ending.o tests/intake.o tests/memory.o
steps_test-y += tests/provider_objects.o tests/background.o tests/guardrails.o tests/memo.o tests/semantic.o tests/users.o
$B/route/serve/model/tests/steps_test: $B/route/serve/attempt/tests/models.o $B/route/serve/call/tests/fixture.o $B/route/serve/call/tests/twins.o
