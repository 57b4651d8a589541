/* See reset.h. */
#include "core/kconfig.h"
#include "route/cluster/cluster.h"
#include "route/metering/limits/bind.h"
#include "route/metering/limits/unaccounted.h"

static void prepare(struct limit_reset *reset, void *memory, unsigned part, uint32_t first_day, int64_t nusd)
{
	struct packer value = PACKER(reset->value);

	reset->forgiven = (struct budget_reset){limit_accounts_name(memory), part, first_day, nusd, memory};
	pack_varint(&value, first_day);
	pack_varint(&value, (uint64_t)nusd);
	reset->record = (struct record){.table = RECORDS_BUDGETS,
		.id = budget_record_id(reset->id, reset->forgiven.name, part),
		.value = packed(&value)};
}

void limit_reset_prepare(
	struct limit_reset *reset, const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	uint32_t first_day = budget_first_day(window, budget_day(meter, window, moment));
	int64_t before_nusd = budget_reset_nusd(meter, window, budget_period(window, first_day));
	int64_t booked_nusd = budget_booked_nusd(meter, window, moment);

	prepare(reset, meter->accounts, BUDGET_PART_RESETS + window, first_day, MAX(booked_nusd, before_nusd));
}

/* What was released is read first, so a release that is applied meanwhile does not count twice. */
void limit_release_prepare(
	struct limit_reset *reset, const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	uint32_t first_day = budget_first_day(window, budget_day(meter, window, moment));
	int64_t before_nusd = budget_released_nusd(meter, window, budget_period(window, first_day));

	prepare(reset, meter->accounts, BUDGET_PART_RELEASES + window, first_day,
		add_nusd(before_nusd, budget_unaccounted_nusd(meter, window, moment)));
}

void limit_release_prepare_balance(
	struct limit_reset *reset, const struct limit_book *book, struct balance_meter *balance)
{
	int64_t before_nusd = balance->released_nusd;

	prepare(reset, balance, BUDGET_PART_BALANCE, 0,
		add_nusd(before_nusd, limit_balance_unaccounted_nusd(book, balance)));
}

DEFINE_REPLY(on_reply, struct limit_reset, message)

void limit_reset_reply(struct limit_reset *reset)
{
	shard_send(reset->shard, &reset->message, on_reply, reset->thread);
}

static void apply(struct letter *message)
{
	struct limit_reset *reset = container_of(message, struct limit_reset, message);

	assert_on_shard(reset->thread);
	reset->applied = budget_states_take_reset(reset->book, &reset->forgiven);
	if (CONFIG(CLUSTER) && reset->book->cluster)
		budget_gossip_reset(reset);
	else
		limit_reset_reply(reset);
}

void limit_reset_start(
	struct limit_reset *reset, struct limit_book *book, struct shard *shard, struct shard *tenancy_thread)
{
	reset->book = book;
	reset->shard = shard;
	reset->thread = CONFIG(CLUSTER) && book->cluster ? cluster_thread(book->cluster) : tenancy_thread;
	shard_send(reset->thread, &reset->message, apply, shard);
}
