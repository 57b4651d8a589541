obj-y += cluster.o config.o connection.o datagrams.o lifecycle.o members.o origin.o bookings.o rpc_client.o rpc_server.o seeds.o status.o
obj-y += config_exchange.o confirmation.o lone_waits.o problems.o stops.o unknown_peers.o voters.o write_claims.o

cluster-test-$(CONFIG_CLUSTER) := config_exchange_test node_test rpc_test unknown_peers_test
test-y += $(cluster-test-y)
config_exchange_test-y := tests/world.o
node_test-y := tests/world.o
rpc_test-y := tests/world.o
unknown_peers_test-y := tests/world.o

# These tests run on the simulated ring and disk.
cluster_twins := $(patsubst %.c,$B/%.o,$(wildcard core/sim/*.c store/*_sim.c store/sim_*.c))
$(addprefix $B/route/cluster/tests/,config_exchange_test node_test rpc_test unknown_peers_test): $(cluster_twins)
