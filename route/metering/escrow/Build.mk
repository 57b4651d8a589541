obj-y += account.o alerts.o block.o borrow.o escrow.o formats.o homes.o lend.o rehome.o requests.o sums.o
obj-y += announce.o holds.o takeover.o
obj-y += loans.o reports.o standing.o
obj-y += payments.o service.o status.o top_ups.o usage.o

test-y += escrow_test standing_test takeover_test
escrow_test-y := tests/nodes.o
standing_test-y := tests/nodes.o
takeover_test-y := tests/nodes.o
$(addprefix $B/route/metering/escrow/tests/,escrow_test standing_test takeover_test): $B/proto/gossip/tests/network.o \
	$(patsubst %.c,$B/%.o,$(wildcard core/sim/*.c))
