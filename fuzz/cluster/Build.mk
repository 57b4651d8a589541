# The simulation of clusters, B/cluster-sim. A workload is a file in this list that has a WORKLOAD().
cluster_sim := main.o world.o machine.o faults.o traffic.o small_lockout.o small_reservations.o
cluster_sim += fleet.o replication.o forgery.o figures.o quotas.o quotas_bounds.o
cluster_sim += audit.o budgets.o estimates.o failover.o limits.o lone_calls.o revocation.o round_trips.o runs.o shares.o voters.o
cluster_sim += everything/history.o everything/clients.o everything/operator.o everything/upstream.o
cluster_sim += everything/accidents.o everything/configs.o everything/scripts.o
cluster_sim += everything/judge_accounts.o everything/judge_answers.o everything/judge_bill.o everything/judge_bounds.o
cluster_sim += everything/judge_payments.o everything/judge_reading.o everything/judge_statements.o everything/judge_voters.o

# What it shares with the simulation of one gateway.
cluster_sim_shared := book.o bytes.o look.o small_runs.o parsed_catalog.o wire.o words.o kinds/batch_formats.o tongue.o
cluster_sim_shared += $(patsubst %,tongue_%.o,anthropic bedrock cohere gemini native openai responses)

cluster_sim_objs := $(addprefix $B/fuzz/cluster/,$(cluster_sim)) $(addprefix $B/fuzz/sim/,$(cluster_sim_shared))
cluster_sim_objs += $B/proto/gossip/tests/network.o $(filter $B/core/% $B/store/%,$(sim_objs))
extra_objs += $(cluster_sim_objs)

$B/cluster-sim: $(cluster_sim_objs) $B/libtollgate.a $(libraries)
	$(call say,LINK,$@)
	$(Q)$(call link_sim,$(cluster_sim_objs))

$B/plants/%/cluster-sim: $B/plants/%/planted.o $B/cluster-sim
	$(call say,LINK,$@)
	$(Q)$(call link_sim,$(quick_linker) -s $(cluster_sim_objs) $<)
