obj-y += alert.o anomaly.o auto_reload.o courier.o post.o hook_call.o watch.o webhook.o
test-y += alert_test anomaly_test
