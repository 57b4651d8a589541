obj-y += ask.o budgets.o nodes.o origin.o publish.o sheet.o
test-y += sheet_test
$B/route/metering/totals/tests/sheet_test: $(patsubst %.c,$B/%.o,$(wildcard store/*_sim.c store/sim_*.c))
