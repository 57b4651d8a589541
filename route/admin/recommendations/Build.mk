obj-y += change.o recommendation.o recommendations.o rules.o traffic.o weekly.o
obj-y += rules_budgets.o rules_keys.o rules_models.o rules_providers.o
test-y += review_test
