obj-y += recommendation.o recommendations.o traffic.o
obj-y += rules_budgets.o rules_keys.o rules_models.o rules_providers.o
test-y += review_test
