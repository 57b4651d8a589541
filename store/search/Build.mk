obj-y += blocks.o filter.o names.o segment.o segment_builder.o indexer.o search.o page.o list.o histogram.o breakdown.o
obj-y += edges.o expired.o share.o summaries.o groups.o timings.o latency.o model_sums.o people.o
test-y += model_sums_test search_test timings_test
