obj-y += blocks.o filter.o names.o segment.o segment_builder.o indexer.o search.o page.o list.o histogram.o breakdown.o
test-y += search_test
