obj-y += admission.o ahead.o changes.o money_wait.o other_model.o own_budget.o room.o
obj-y += answer.o body.o call.o compressed.o idempotency.o intake.o limit_headers.o limit_refusal.o limits.o metrics.o receipt.o
obj-y += overload.o receipt_error.o report.o revocation.o run.o run_name.o scope_name.o sockets.o tags.o user.o
obj-y += guard_hooks.o guard_send.o guard_start.o guard_work.o named_objects.o
test-y += kind_test overload_test
kind_test-y := tests/fixture.o tests/tool_call.o tests/twins.o
