obj-y += diagnosis.o
obj-y += affinity.o allowed.o model_listing.o deployment_metrics.o deployments.o hedge.o call.o
obj-y += closure.o family.o last_resort.o plan.o pool_limit.o retry_after.o
obj-y += failover.o view.o references.o secrets.o sticky.o
test-y += model_index_test durations_test references_test
test-y += pool_limit_test retry_after_test plan_test hedge_test deployments_test affinity_test secrets_test
test-y += sticky_table_test
