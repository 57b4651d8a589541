obj-y += content.o conversation.o idempotency.o stored_content.o peers.o recording.o remote.o session.o wire.o
obj-y += background.o compaction.o conversation_object.o streamed_calls.o
