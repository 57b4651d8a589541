obj-y += exporter.o live_feed.o model_series.o model_series_print.o otlp.o process.o protobuf.o span.o telemetry.o trace_context.o
test-y += exporter_test telemetry_test
