obj-y += affinity.o allowed.o balance.o breaker.o catalog.o deployment_metrics.o fleet.o hedge.o call.o report.o
obj-y += plan.o pool_limit.o rate_room.o retry_after.o retry_budget.o
obj-y += failover.o view.o references.o secrets.o sticky.o
test-y += catalog_test breaker_test balance_test retry_budget_test rate_room_test
test-y += pool_limit_test retry_after_test plan_test hedge_test fleet_test affinity_test secrets_test
