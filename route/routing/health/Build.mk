obj-y += balance.o breaker.o health.o report.o retry_budget.o
test-y += balance_test breaker_test health_test retry_budget_test
