obj-y += client_events.o connect.o edit.o model.o part.o part_call.o provider.o provider_events.o session.o
