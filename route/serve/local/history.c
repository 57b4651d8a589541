#include "route/serve/local/history.h"

#include "route/outputs/sinks/sinks.h"
#include "route/serve/request/respond.h"
#include "route/settings/sinks.h"
#include "store/spend.h"

#include <errno.h>
#include <sys/param.h>

static const char table_source[] = "clickhouse", nodes_source[] = "nodes";

struct history_request {
	struct history_ask ask;
	struct request *request;
	bool (*ask_cluster)(struct request *request);
	struct spend_export export; /* for a page of spend, which has none of its own */
};

/* False: the nodes answer, and the response says so if a table could have. */
static bool choose_table(struct request *request, bool suits_table)
{
	if (request->internal || request->admin.source == nodes_source || !settings_query_sink(request->settings))
		return false;
	if (suits_table && !request->admin.history)
		request->admin.history = arena_zalloc(&request->arena, sizeof(*request->admin.history));
	if (!suits_table || !request->admin.history)
		request->admin.source = nodes_source;
	return request->admin.source != nodes_source;
}

bool history_comes_first(struct request *request, bool suits_table, bool (*ask_cluster)(struct request *request))
{
	if (!choose_table(request, suits_table))
		return false;
	request->admin.history->ask_cluster = ask_cluster;
	return true;
}

/* A list goes on at the time of the table's cursor. */
static void ask_store(struct request *request, struct store_query *query)
{
	uint64_t end_ns = query->kind == STORE_QUERY_LIST ? history_cursor_end_ns(query->cursor) : 0;

	if (end_ns) {
		query->filter.until_ns = MIN(query->filter.until_ns - 1, end_ns - 1) + 1;
		query->cursor = 0;
	}
	store_query_start(request->worker->services->store, query);
}

static void ask_nodes(struct history_request *history, struct store_query *query)
{
	struct request *request = history->request;

	request->admin.source = nodes_source;
	if (query->spend_export == &history->export)
		query->spend_export = NULL;
	if (history->ask_cluster && history->ask_cluster(request))
		request_release(request);
	else
		ask_store(request, query);
}

static void on_answer(struct letter *message)
{
	struct history_request *history = container_of(message, struct history_request, ask.message);
	struct store_query *query = history->ask.query;
	struct request *request = history->request;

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
		ask_nodes(history, query);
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
	bool has_place = query->kind == STORE_QUERY_LIST && query->cursor && !history_cursor_end_ns(query->cursor);
	struct services *services = request->worker->services;
	struct history_request *history;

	if (!is_for_table(query) || !choose_table(request, !has_place)) {
		ask_store(request, query);
		return;
	}
	history = request->admin.history;
	history->request = request;
	history->ask = (struct history_ask){.done = on_answer,
		.query = query,
		.cluster = services->cluster,
		.workspace = request->key ? slice_of_string(request->key->workspace) : SLICE_NONE,
		.resumes = request->head_sent};
	if (query->kind == STORE_QUERY_SPEND && !query->spend_export)
		query->spend_export = &history->export;
	sinks_ask(services->sinks, &history->ask);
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
