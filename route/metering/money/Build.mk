obj-y += allowance.o budget.o budget_bound.o calendar.o hourly.o portion.o price.o price_extras.o price_names.o sale.o
test-y += allowance_test portion_test price_test price_catalog_test price_names_test budget_test budget_bound_test calendar_test
