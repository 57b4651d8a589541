obj-y += clock.o delta.o gossip.o heads.o log.o members.o packet.o probe.o records.o seal.o soft.o table.o wire.o
obj-y += catch_up.o
test-y += gossip_members_test gossip_records_test
gossip_members_test-y := tests/network.o
gossip_records_test-y := tests/network.o
$(addprefix $B/proto/gossip/tests/,$(test-y)): $(filter $B/core/%,$(sim_objs))
