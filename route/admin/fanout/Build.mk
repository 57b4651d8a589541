obj-y += absent.o fanout.o merge_documents.o merge_events.o merge_latency.o merge_lines.o merge_people.o part.o part_message.o routes.o sum_row.o
test-y += sum_row_test
