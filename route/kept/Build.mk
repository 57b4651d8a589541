obj-y += content.o conversation.o idempotency.o kept.o recording.o session.o
