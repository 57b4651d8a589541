# A client's calls.
obj-y += create.o checks.o envelope.o file_price.o intake.o labels.o lines.o list.o locate.o steps.o upload.o verbs.o waits.o
# The jobs that see batches through.
obj-y += booking.o job.o job_record.o result.o poll.o search.o
# What both use.
obj-y += batch_status.o credentials.o splitter.o transfer.o
test-y += pause_test splitter_test
