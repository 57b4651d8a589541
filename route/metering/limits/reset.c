/* See reset.h. */
#include "core/kconfig.h"
#include "route/cluster/cluster.h"
#include "route/metering/limits/bind.h"

void limit_reset_prepare(
	struct limit_reset *reset, const struct budget_meter *meter, enum budget_window window, uint32_t moment)
{
	struct budget_reset *forgiven = &reset->forgiven;
	struct packer value = PACKER(reset->value);

	*forgiven = (struct budget_reset){limit_accounts_name(meter->accounts), window,
		budget_first_day(window, budget_day(meter, window, moment)), budget_booked_nusd(meter, window, moment),
		meter->accounts};
	forgiven->nusd = MAX(forgiven->nusd,
		budget_forgiven_nusd(meter->accounts, window, budget_period(window, forgiven->first_day)));
	pack_varint(&value, forgiven->first_day);
	pack_varint(&value, (uint64_t)forgiven->nusd);
	reset->record = (struct record){.table = RECORDS_BUDGETS,
		.id = budget_record_id(reset->id, forgiven->name, window),
		.value = packed(&value)};
}

DEFINE_REPLY(on_reply, struct limit_reset, message)

void limit_reset_reply(struct limit_reset *reset)
{
	shard_send(reset->shard, &reset->message, on_reply, reset->thread);
}

static void apply(struct letter *message)
{
	struct limit_reset *reset = container_of(message, struct limit_reset, message);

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
