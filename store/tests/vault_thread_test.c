/* The vault's thread of a real store: the orders that it gathers into one write, and a write that is lost. */
#include "store/tests/store_world.h"

#include <errno.h>
#include <signal.h>
#include <sys/resource.h>

struct order {
	struct store_sealed sealed;
	unsigned id;
	bool done;
};

static struct vault_row cached_row(const unsigned *id)
{
	return (struct vault_row){
		.name = {SEALED_CACHE, SLICE("w"), slice_of(id, sizeof(*id))}, .value = SLICE("v"), .expendable = true};
}

static void on_sealed(struct store_sealed *sealed)
{
	container_of(sealed, struct order, sealed)->done = true;
}

static int put_as_work(struct store_sealed *sealed, struct vault *vault, uint64_t now_s)
{
	const struct vault_row row = cached_row(&container_of(sealed, struct order, sealed)->id);

	return vault_put(vault, &row, now_s);
}

/* Work does not say that its row is expendable, as when another node sends an entry. */
static void give_order(struct world *world, struct order *order, enum store_sealed_kind kind, unsigned id)
{
	*order = (struct order){
		{.shard = world->shards, .done = on_sealed, .kind = kind, .work = put_as_work}, .id = id};
	order->sealed.row = cached_row(&order->id);
	order->sealed.row.expendable = kind == STORE_SEALED_PUT;
	store_sealed_start(world->store, &order->sealed);
}

static int result_of(struct world *world, struct order *order)
{
	while (!order->done)
		shard_turn(world->shards, shard_sleep(world->shards));
	store_sealed_fini(&order->sealed);
	return order->sealed.result;
}

static void gather_three_for_ever(void *context)
{
	struct vault_thread *thread = context;

	timer_disarm(&thread->shard.timers, &thread->gathering);
	thread->room = 3;
}

static void gathered_rows_are_seen_at_once_and_never_left_behind(void **)
{
	struct world world = make_world();
	struct order puts[3], other;

	open_shards(&world, 1);
	open_store(&world, DURABILITY_PROCESS, 1);
	for (unsigned id = 100; id < 120; id++) { /* once they gather, only the timer wakes the thread */
		give_order(&world, &other, STORE_SEALED_PUT, id);
		assert_int_equal(result_of(&world, &other), 0);
	}
	shard_call(&world.store->keeper.shard, gather_three_for_ever, &world.store->keeper);
	for (unsigned id = 0; id < 3; id++)
		give_order(&world, &puts[id], STORE_SEALED_PUT, id);
	assert_int_equal(result_of(&world, &puts[2]), 0);
	for (enum store_sealed_kind kind = STORE_SEALED_GET; kind <= STORE_SEALED_REMOVE; kind++) {
		shard_call(&world.store->keeper.shard, gather_three_for_ever, &world.store->keeper);
		give_order(&world, &puts[0], STORE_SEALED_PUT, 10 + kind);
		give_order(&world, &other, kind, 10 + kind);
		assert_int_equal(result_of(&world, &other), 0);
		assert_int_equal(result_of(&world, &puts[0]), 0);
	}
	store_close(world.store);
	close_shards(&world);
	remove_tree(world.dir);
}

static void a_lost_group_fails_its_own_orders_and_delays_no_other(void **)
{
	struct world world = make_world();
	struct order put, work, get;
	struct rlimit limit;

	signal(SIGXFSZ, SIG_IGN);
	open_shards(&world, 1);
	open_store(&world, DURABILITY_PROCESS, 1);
	give_order(&world, &put, STORE_SEALED_PUT, 0);
	assert_int_equal(result_of(&world, &put), 0);
	shard_pause(&world.store->keeper.shard, &world.store->paused.keeper);
	give_order(&world, &put, STORE_SEALED_PUT, 1);
	give_order(&world, &work, STORE_SEALED_WORK, 2);
	give_order(&world, &get, STORE_SEALED_GET, 0);
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){1, limit.rlim_max}), 0);
	shard_resume(&world.store->paused.keeper);
	result_of(&world, &work);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &limit), 0);
	assert_true(get.done);
	assert_int_equal(result_of(&world, &get), 0);
	assert_int_equal(result_of(&world, &put), -EIO);
	assert_int_equal(result_of(&world, &work), -EIO);
	store_close(world.store);
	close_shards(&world);
	remove_tree(world.dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(gathered_rows_are_seen_at_once_and_never_left_behind),
		cmocka_unit_test(a_lost_group_fails_its_own_orders_and_delays_no_other),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
