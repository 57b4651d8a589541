obj-y += allowance.o budget.o budget_bound.o price.o
test-y += allowance_test price_test budget_test budget_bound_test
