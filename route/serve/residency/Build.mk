obj-y += forward.o relay.o
