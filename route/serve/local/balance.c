/* A workspace's balance and free allowances. */
#include "route/serve/local/pages.h"

#include "core/kconfig.h"
#include "route/metering/limits/cluster.h"
#include "route/metering/limits/unaccounted.h"

/* Returns what other nodes have used, or NULL when out of memory. */
static const struct ledger_elsewhere *used_elsewhere(struct request *request, const struct store_query *query)
{
	const struct limit_book *book = request->worker->limits->book;
	const struct limit_balance *balance = limit_balance_of(request->snapshot->limits, query->workspace);
	struct ledger_elsewhere *used =
		arena_zalloc(&request->arena, sizeof(*used) + query->allowance_count * sizeof(int64_t));

	if (!used)
		return NULL;
	used->each_day = CONFIG(CLUSTER) ? escrow_each_day_elsewhere : NULL;
	used->context = limit_book_escrow(book);
	used->booked_nusd = CONFIG(CLUSTER) ? escrow_earlier_booked_nusd(used->context, query->workspace) : 0;
	for (unsigned i = 0; balance && i < query->allowance_count; i++)
		used->free_tokens[i] = limit_allowance_elsewhere(book, &balance->allowances[i], query->to_day);
	return used;
}

void page_ask_ledger(struct request *request, struct store_query *query)
{
	bool clustered = request->worker->services->cluster != NULL;

	query->elsewhere = clustered ? used_elsewhere(request, query) : NULL;
	if (clustered && !query->elsewhere)
		request_refuse_memory(request);
	else
		page_ask_store(request, query, page_answer_found);
}

/* Asks the store for the balance, and for what was used of this month's allowances. */
void page_answer_balance(struct request *request, const char *workspace)
{
	const struct limit_balance *balance = limit_balance_of(request->snapshot->limits, slice_of_string(workspace));
	unsigned count = balance ? balance->allowance_count : 0;
	struct store_allowance *allowances = arena_alloc(&request->arena, count * sizeof(*allowances));
	uint32_t today = (uint32_t)(request->received_wall_ns / LIMIT_DAY_NS);
	struct store_query query = {.kind = STORE_QUERY_BALANCE,
		.workspace = slice_of_string(workspace),
		.from_day = budget_first_day(BUDGET_MONTHLY, today),
		.to_day = today,
		.allowances = allowances,
		.allowance_count = count};

	if (!allowances) {
		request_refuse_memory(request);
		return;
	}
	for (unsigned i = 0; i < count; i++)
		allowances[i] = (struct store_allowance){
			slice_of_string(balance->allowances[i].model), balance->allowances[i].tokens_a_month};
	if (balance)
		query.unaccounted_nusd = limit_balance_unaccounted_nusd(request->worker->limits->book, balance->meter);
	page_ask_ledger(request, &query);
}

static void page_balance(struct request *request)
{
	page_answer_balance(request, request->key->workspace);
}

const struct route page_balance_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/balance"), ACCESS_KEY, UINT32_MAX, .handle = page_balance},
	{0},
};
