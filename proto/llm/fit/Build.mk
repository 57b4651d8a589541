obj-y += cache.o conversation.o fit.o json_map.o options.o passthrough.o passthrough_messages.o passthrough_tools.o
obj-y += restore.o rules.o schema.o thinking.o tools.o identifiers.o
obj-y += cache_auto.o signatures.o parameters.o stops.o strict.o allowed_tools.o
test-y += fit_test passthrough_test
