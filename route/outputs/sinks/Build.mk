obj-y += audit_feed.o history_rows.o history_sql.o history.o receiver.o
obj-y += sender.o sinks.o transport_clickhouse.o transport_http.o transport_kafka_absent.o
test-y += history_rows_test
# Only the gateway itself links librdkafka. Its object comes before the library, so the absent one is never pulled.
tollgate-$(CONFIG_KAFKA) += transport_kafka.o
