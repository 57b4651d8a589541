obj-y += client_events.o connect.o edit.o guard.o model.o part.o part_call.o provider.o provider_events.o session.o
