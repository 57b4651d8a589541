# The simulation of clusters, B/cluster-sim. A workload is a file in this list that has a WORKLOAD().
cluster_sim := main.o world.o machine.o faults.o traffic.o small_lockout.o small_reservations.o
cluster_sim += fleet.o replication.o forgery.o figures.o quotas.o quotas_bounds.o
cluster_sim += audit.o budgets.o failover.o limits.o revocation.o runs.o shares.o voters.o
cluster_sim += everything/history.o everything/clients.o everything/operator.o everything/upstream.o everything/judge.o
cluster_sim += everything/accidents.o everything/configs.o

# What it shares with the simulation of one gateway.
cluster_sim_shared := book.o bytes.o look.o small_runs.o parsed_catalog.o wire.o words.o kinds/batch_formats.o tongue.o
cluster_sim_shared += $(patsubst %,tongue_%.o,anthropic bedrock cohere gemini native openai responses)

cluster_sim_objs := $(addprefix $B/fuzz/cluster/,$(cluster_sim)) $(addprefix $B/fuzz/sim/,$(cluster_sim_shared))
cluster_sim_objs += $B/proto/gossip/tests/network.o $(filter $B/core/% $B/store/%,$(sim_objs))
extra_objs += $(cluster_sim_objs)

$B/cluster-sim: $(cluster_sim_objs) $B/libtollgate.a $(libraries)
	$(call say,LINK,$@)
	$(Q)$(call link_sim,$(cluster_sim_objs))

# A plant is a patch for one source file, as in fuzz/sim/plants.
$B/plants/%/cluster-sim: fuzz/cluster/plants/%.patch $B/cluster-sim
	$(call say,PLANT,$@) rm -rf $(@D) && mkdir -p $(@D)
	$(Q)patch -s -F0 -r - -o $(@D)/planted.c "$$(sed -n 's|^+++ b/||p' $<)" $<
	$(Q)$(CC) $(c_flags) -c $(@D)/planted.c -o $(@D)/planted.o
	$(Q)$(call link_sim,$(quick_linker) -s $(cluster_sim_objs) $(@D)/planted.o)

ifeq ($(CONFIG_CLUSTER),y)
plants: $(patsubst fuzz/cluster/plants/%.patch,$B/plants/%/cluster-sim,$(wildcard fuzz/cluster/plants/*.patch))
endif
