obj-y += clock.o delta.o gossip.o heads.o log.o members.o packet.o probe.o records.o seal.o soft.o table.o
obj-y += catch_up.o
test-y += members_test records_test
members_test-y := tests/network.o
records_test-y := tests/network.o
$(addprefix $B/proto/gossip/tests/,$(test-y)): $(filter $B/core/%,$(sim_objs))
