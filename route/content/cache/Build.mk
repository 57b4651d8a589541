obj-y += canonical.o key.o key_messages.o
obj-y += shard.o convert.o entry.o flight.o memory.o playback.o policy.o purge.o reindex.o remote.o storage.o
obj-y += compact.o digest.o in_use.o recorder.o remote_message.o remote_service.o soundness.o
test-y += key_test memory_test playback_test
