obj-y += change.o recommendation.o recommendations.o shelf.o weekly.o
obj-y += traffic.o traffic_models.o traffic_repeats.o
obj-y += rules.o rules_savings.o rules_substitute.o
obj-y += rules_budgets.o rules_caches.o rules_deployments.o rules_fallbacks.o rules_keys.o rules_models.o rules_providers.o
test-y += recommendation_test review_test
