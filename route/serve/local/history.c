#include "route/serve/local/history.h"

#include "route/outputs/sinks/sinks.h"
#include "route/serve/request/respond.h"
#include "route/settings/sinks.h"
#include "store/spend.h"

#include <errno.h>

static const char table_source[] = "clickhouse", nodes_source[] = "nodes";

struct history_request {
	struct history_ask ask;
	struct request *request;
	bool (*ask_cluster)(struct request *request);
	struct spend_export export; /* for a page of spend, which has none of its own */
};

bool history_comes_first(struct request *request, bool suits_table, bool (*ask_cluster)(struct request *request))
{
	if (request->internal || request->admin.source == nodes_source || !settings_query_sink(request->settings))
		return false;
	if (suits_table && !request->admin.history &&
		(request->admin.history = arena_alloc(&request->arena, sizeof(*request->admin.history))))
		*request->admin.history = (struct history_request){.request = request, .ask_cluster = ask_cluster};
	if (!suits_table || !request->admin.history)
		request->admin.source = nodes_source;
	return request->admin.source != nodes_source;
}

/* The store's list goes on at the time of the table's cursor, to which the filter is already narrowed. */
static void ask_store(struct request *request, struct store_query *query)
{
	if (query->kind == STORE_QUERY_LIST && history_cursor_end_ns(query->cursor))
		query->cursor = 0;
	store_query_start(request->worker->services->store, query);
}

static void on_answer(struct letter *message)
{
	struct history_request *history = container_of(message, struct history_request, ask.message);
	struct store_query *query = history->ask.query;
	struct request *request = history->request;

	assert_on_shard(request->worker->shard);
	assert(request->admin.history == history && request->admin.source != nodes_source);
	if (history->ask.answered) {
		request->admin.source = table_source;
		if (query->kind == STORE_QUERY_SPEND)
			ask_store(request, query); /* which prints the table's sums */
		else
			query->done(query);
	} else if (request->head_sent || request->gone) {
		query->json = NULL;
		query->result = -EIO;
		query->done(query);
	} else {
		request->admin.source = nodes_source;
		if (query->spend_export == &history->export)
			query->spend_export = NULL;
		if (history->ask_cluster && history->ask_cluster(request))
			request_release(request);
		else
			ask_store(request, query);
	}
}

/* Explanations and stored content bring their own printer. Spend needs the table only for its first piece. */
static bool is_for_table(const struct store_query *query)
{
	if (query->kind == STORE_QUERY_BY_ID)
		return !query->print;
	if (query->kind == STORE_QUERY_SPEND)
		return !query->spend_export || !query->spend_export->edges;
	return query->kind != STORE_QUERY_FOLLOW && query->kind < STORE_QUERY_SPEND;
}

void history_query_start(struct request *request, struct store_query *query)
{
	uint64_t cursor = query->kind == STORE_QUERY_LIST ? query->cursor : 0, end_ns = history_cursor_end_ns(cursor);
	struct history_request *history;

	assert(query->shard == request->worker->shard); /* the response is written where the query returns */
	if (end_ns && (!query->filter.until_ns || end_ns < query->filter.until_ns))
		query->filter.until_ns = end_ns;
	if (!is_for_table(query) || !history_comes_first(request, !cursor || end_ns, NULL)) {
		ask_store(request, query);
		return;
	}
	history = request->admin.history;
	history->ask = (struct history_ask){.done = on_answer,
		.query = query,
		.cluster = request->worker->services->cluster,
		.workspace = request->key ? slice_of_string(request->key->workspace) : SLICE_NONE,
		.resumes = request->head_sent};
	if (query->kind == STORE_QUERY_SPEND && !query->spend_export)
		query->spend_export = &history->export;
	sinks_ask(request->worker->services->sinks, &history->ask);
}

void history_answer_object(struct request *request, struct slice json)
{
	const char *end = request->admin.source == table_source && request->worker->services->cluster && json.data
				  ? memrchr(json.data, '}', json.size)
				  : NULL;
	struct text copy = arena_text(&request->arena, json.size + sizeof(",\"unanswered\":[]"));

	copy.full |= !json.data;
	text_add(&copy, end ? slice_of(json.data, (size_t)(end - json.data)) : json);
	text_string(&copy, end ? ",\"unanswered\":[]}" : "");
	request_answer_json(request, &copy);
}
