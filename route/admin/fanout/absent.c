/*
 * The nodes that do not answer, or are no members any more. Their daily totals join a sum of spend as one more source.
 * In any query over calls, the totals also tell which of those nodes had a share that the response lacks.
 *
 * A node that was idle when it was cut off, and served afterwards, is not named: the others believe that they have all
 * its totals. Totals other than those by day, workspace and team do not say whose spend they are, so a team's admin
 * cannot use them. A workspace's admin can also sum by user and tag.
 */
#include "route/admin/api/receipt_query.h"
#include "route/admin/fanout/internal.h"
#include "route/metering/limits/cluster.h"
#include "route/serve/local/holder.h"
#include "store/spend.h"

enum { GONE_NAMES_MAX = 100 }; /* so that clients accept the header */

struct asking {
	struct totals_ask ask;
	struct fanout *fanout;
	struct store_query query, first_query; /* an answer changes the one, and a second ask begins with the other */
	struct spend_export export, first_export;
	uint64_t answered[];
};

/* ---- what the members were asked ---- */

/* The totals cannot make a sum that needs receipts. So they only name the nodes that had calls around its days. */
static bool read_spend(struct fanout *fanout, struct store_query *query)
{
	uint32_t margin_days;

	if (!admin_spend_read(fanout->request, text_slice(&fanout->query), query))
		return false;
	if (!spend_needs_receipts(query))
		return true;
	margin_days = query->time_zone.data != NULL;
	query->kind = STORE_QUERY_LIST;
	query->filter.since_ns = (MIN(query->from_day, UINT16_MAX) - MIN(query->from_day, margin_days)) * NS_PER_DAY;
	query->filter.until_ns = (MIN(query->to_day, UINT16_MAX) + margin_days + 1) * NS_PER_DAY;
	return true;
}

static bool read_filter(struct fanout *fanout, struct store_query *query)
{
	struct request *request = fanout->request;
	struct slice rest = text_slice(&fanout->query), name, value;
	struct receipt_filter *filter = &query->filter;
	uint64_t end_ns;

	if (fanout->people) {
		*filter = fanout->people->query.filter;
		if (request->admin.bounds) /* whether a node is named must not tell of calls beyond the bounds */
			filter->equals[DIMENSION_USER] = SLICE_NONE;
		return true;
	}
	while (request_next_parameter(request, &rest, &name, &value))
		for (const struct receipt_parameter *row = receipt_parameters; row->name; row++)
			if (slice_equal(name, slice_of_string(row->name)))
				row->read(value, (char *)query + row->offset); /* the members have validated it */
	end_ns = filter->until_ns ? filter->until_ns : request->received_wall_ns;
	if (fanout->default_days && !filter->since_ns)
		filter->since_ns = end_ns - MIN(end_ns, fanout->default_days * NS_PER_DAY);
	if (request->key)
		holder_filter(request, filter);
	return true;
}

static bool read_receipt_id(struct fanout *fanout, struct store_query *query)
{
	struct ulid id;

	if (!request_id_parse(fanout->request->argument, &id))
		return false;
	query->filter.since_ns = ulid_wall_ns(&id);
	query->filter.until_ns = query->filter.since_ns + NS_PER_MS;
	if (fanout->request->key)
		query->filter.equals[DIMENSION_WORKSPACE] = slice_of_string(fanout->request->key->workspace);
	return true;
}

/* ---- the answer ---- */

static struct source *source_of(struct fanout *fanout, uint64_t node)
{
	for (unsigned i = 0; i < fanout->count; i++)
		if (fanout->sources[i].member->id == node)
			return &fanout->sources[i];
	return NULL;
}

/* A replacement often has the name of the node that it replaced. */
static void name_gone(struct fanout *fanout, struct slice name)
{
	if (fanout->gone_count < GONE_NAMES_MAX && !slices_contain(fanout->gone, fanout->gone_count, name))
		fanout->gone[fanout->gone_count++] = arena_copy(&fanout->request->arena, name);
}

/* A member that is up may be serving calls that its totals lack, so it stays named while it is silent. */
static void note_nodes(struct fanout *fanout, const struct totals_ask *ask)
{
	for (const struct absent_node *node = ask->nodes; node < ask->nodes + ask->node_count; node++) {
		struct source *source = source_of(fanout, node->id);

		if (source && fanout->absent != ABSENT_RECEIPT)
			source->excused =
				!node->lacks && (!cluster_member_is_up(source->member) || source->member->draining);
		else if (!source && node->lacks)
			name_gone(fanout, slice_of_string(node->name));
	}
}

/* False: out of memory. */
static bool take_answer(struct fanout *fanout, const struct totals_ask *ask)
{
	struct slice sums = slice_of(ask->query->json, ask->query->json_size);
	struct source *source = &fanout->sources[fanout->count];

	if (!ask->of_surplus)
		fanout->gone = arena_alloc(&fanout->request->arena, GONE_NAMES_MAX * sizeof(*fanout->gone));
	if (ask->result < 0 || !fanout->gone)
		return false;
	note_nodes(fanout, ask);
	for (unsigned i = 0; i < fanout->gone_count; i++)
		if (!fanout->gone[i].data)
			return false;
	if (!sums.size)
		return true;
	*source = (struct source){
		.fanout = fanout, .member = fanout->sources[0].member, .status = 200, .subtracts = ask->of_surplus};
	fanout->count++;
	return byte_queue_add(&source->queue, sums);
}

static void ask_for_surplus(struct asking *asking)
{
	const struct totals_ask first = asking->ask;

	asking->query = asking->first_query;
	asking->export = asking->first_export;
	asking->ask = (struct totals_ask){.shard = first.shard,
		.done = first.done,
		.query = first.query,
		.answered = first.answered,
		.answered_count = first.answered_count,
		.of_surplus = true};
	totals_ask_start(limit_shard_totals(asking->fanout->request->worker->limits), &asking->ask);
}

static void on_answer(struct totals_ask *ask)
{
	struct fanout *fanout = container_of(ask, struct asking, ask)->fanout;

	if (!fanout->finished && !fanout->request->gone && !take_answer(fanout, ask)) {
		fanout->finished = true;
		request_refuse_memory(fanout->request);
	}
	store_query_fini(ask->query);
	totals_ask_fini(ask);
	if (ask->has_surplus && !ask->of_surplus && !fanout->finished && !fanout->request->gone) {
		ask_for_surplus(container_of(ask, struct asking, ask));
		return;
	}
	fanout->absent = ABSENT_SETTLED;
	fanout_advance(fanout);
	request_release(fanout->request);
}

bool fanout_knows_absent(struct fanout *fanout)
{
	static bool (*const readers[])(struct fanout *, struct store_query *) = {
		[ABSENT_SPEND] = read_spend, [ABSENT_CALLS] = read_filter, [ABSENT_RECEIPT] = read_receipt_id};
	struct request *request = fanout->request;
	struct asking *asking;

	if (fanout->absent == ABSENT_SETTLED || fanout->asked_absent)
		return fanout->absent == ABSENT_SETTLED;
	asking = arena_zalloc(&request->arena, sizeof(*asking) + fanout->count * sizeof(asking->answered[0]));
	if (asking)
		asking->query.spend_export = &asking->export;
	if (!asking || !readers[fanout->absent](fanout, &asking->query)) {
		fanout->finished = true;
		return request_refuse_memory(request);
	}
	asking->fanout = fanout;
	asking->query.filter.bounds = request->admin.bounds;
	asking->first_query = asking->query;
	asking->first_export = asking->export;
	asking->ask = (struct totals_ask){.shard = request->worker->shard,
		.done = on_answer,
		.query = &asking->query,
		.answered = asking->answered};
	for (unsigned i = 0; i < fanout->count; i++)
		if (!fanout->sources[i].failed)
			asking->answered[asking->ask.answered_count++] = fanout->sources[i].member->id;
	fanout->asked_absent = true;
	request_hold(request);
	totals_ask_start(limit_shard_totals(request->worker->limits), &asking->ask);
	return false;
}
