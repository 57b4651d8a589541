/* Fetches one list of one server, page by page, in the gateway's own session. */
#include "core/clock.h"
#include "core/glob_list.h"
#include "core/seeded_hash.h"
#include "route/serve/mcp_servers/exchange_internal.h"
#include "route/serve/mcp_servers/personal.h"
#include "route/serve/mcp_servers/view.h"
#include "route/serve/request/held.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { PAGES_MAX = 1000, CURSOR_BYTES_MAX = 8192, WARNINGS_MAX = 8 };
#define CURSOR_NAME "\"cursor\":"
#define TTL_DEFAULT_NS (60 * NS_PER_S)
#define TTL_MAX_NS (300 * NS_PER_S)
#define PAUSE_NS (100 * NS_PER_MS) /* Others have the thread between two parts of a costly page. */

/* Some servers list a tool only to a client that can answer its questions. */
const struct mcp_caller mcp_gateway_caller = {.capabilities = MCP_CAN_ALL};

/* It asks for one page after another. close_fetch() frees it after the last one, a failure or a stop. */
struct mcp_fetch {
	struct mcp_server *server; /* held */
	enum mcp_list_kind kind;
	struct mcp_cached result;
	struct arena arena; /* of one page */
	struct mcp_request request;
	struct mcp_exchange *exchange;
	struct {
		struct slice document; /* in the arena; parsing it again gives the same references */
		json_ref next_entry, cursor;
	} page;
	struct timer pause;
	unsigned page_count;
	uint64_t first_page, last_page; /* hashes of their entries */
	/* What was left out. It is logged only if the list is new. */
	unsigned omission_count;
	struct omission {
		const char *why;
		char name[64];
	} omissions[WARNINGS_MAX];
	struct text cursor; /* the member that asks for this page */
	char cursor_memory[CURSOR_BYTES_MAX];
};

static void close_fetch(struct mcp_fetch *fetch)
{
	assert(fetch->server->fetches[fetch->kind] == fetch && fetch->server->holds > 0);
	mcp_exchange_cancel(fetch->exchange);
	timer_disarm(mcp_timers(fetch->server->own), &fetch->pause);
	arena_fini(&fetch->arena);
	fetch->server->fetches[fetch->kind] = NULL;
	fetch->server->holds--;
	free(fetch);
}

static void omit(struct mcp_fetch *fetch, struct slice name, const char *why)
{
	struct omission *omission;

	if (fetch->omission_count == WARNINGS_MAX)
		return;
	omission = &fetch->omissions[fetch->omission_count++];
	omission->why = why;
	if (name.size)
		memcpy(omission->name, name.data,
			name.size < sizeof(omission->name) ? name.size : sizeof(omission->name) - 1);
}

static void warn(const struct mcp_fetch *fetch, const char *message, struct slice name, const char *cause)
{
	struct log_writer *log = fetch->server->own->worker->log;

	if (log)
		log_event(log, LOG_WARN, message, LOG_TEXT("server", slice_of_string(fetch->server->shared->name)),
			LOG_TEXT("list", mcp_list_traits[fetch->kind].member),
			name.size ? LOG_TEXT("name", name) : LOG_INT("status", fetch->result.status),
			LOG_TEXT("cause", slice_of_string(cause)));
}

/* Any server's list may be the last to come, so each compares itself with all others. */
static void warn_of_equal_names(const struct mcp_fetch *fetch)
{
	struct mcp_server *server = fetch->server;
	const struct mcp_view view = {.own = server->own, .snapshot = server->snapshot, .project = server->project};
	unsigned index = (unsigned)(server->settings - server->project->servers), count = 0;
	struct mcp_lineup lineup;
	const struct mcp_list *list;

	mcp_view_line_up(&view, fetch->kind, &lineup);
	list = lineup.lists[index];
	for (uint32_t i = 0; list && i < list->count && count < WARNINGS_MAX; i++) {
		const struct mcp_entry *entry = &list->entries[i];
		unsigned other = mcp_lineup_rival(&lineup, index, entry, server->project->server_count);

		if (other == MCP_NO_SERVER || !server->own->worker->log)
			continue;
		count++;
		log_event(server->own->worker->log, LOG_WARN,
			"two MCP entries have the same name, and the first is used",
			LOG_TEXT("list", mcp_list_traits[fetch->kind].member),
			LOG_TEXT("name", mcp_entry_name(list, entry)),
			LOG_TEXT("first",
				slice_of_string(
					server->project->servers[other < index ? other : index].upstream.full_name)),
			LOG_TEXT("second",
				slice_of_string(
					server->project->servers[other < index ? index : other].upstream.full_name)));
	}
}

static void finish(struct mcp_fetch *fetch, const char *problem)
{
	struct mcp_server *server = fetch->server;
	struct mcp_cached *result = &fetch->result;

	if (!problem && !mcp_list_seal(result->list))
		problem = "out of memory";
	if (problem) {
		mcp_list_give(result->list);
		result->list = NULL;
		result->status = fetch->exchange ? mcp_exchange_report(fetch->exchange)->status : 0;
		if (strcmp(mcp_server_cached(server, fetch->kind)->problem, problem) != 0)
			warn(fetch, "an MCP server gave no list", SLICE_NONE, problem);
	}
	result->failed = problem != NULL;
	snprintf(result->problem, sizeof(result->problem), "%s", problem ? problem : "");
	result->finished_ns = mcp_now_ns(server->own);
	if (problem || result->ttl_ns < MCP_TTL_MIN_NS)
		result->ttl_ns = MCP_TTL_MIN_NS;
	if (mcp_shared_publish(server->own->registry, server->shared, fetch->kind, result)) {
		for (unsigned i = 0; i < fetch->omission_count; i++)
			warn(fetch, "an entry of an MCP server's list is left out",
				slice_of_string(fetch->omissions[i].name), fetch->omissions[i].why);
		warn_of_equal_names(fetch);
	}
	close_fetch(fetch);
	if (!problem)
		mcp_watch_start(server);
	mcp_lists_wake(server->own);
	mcp_streams_wake(server->own);
}

static void on_message(void *owner, const struct mcp_message *message)
{
	mcp_exchange_refuse(((struct mcp_fetch *)owner)->exchange, message);
}

/* Some servers mean the end by an empty cursor, and refuse it when it comes back. */
static bool is_past_the_end(const struct mcp_fetch *fetch)
{
	return slice_equal(text_slice(&fetch->cursor), SLICE(CURSOR_NAME "\"\""));
}

static void on_failed(void *owner, enum mcp_failure failure, const char *why)
{
	finish(owner, failure == MCP_FAILURE_STATUS && is_past_the_end(owner) ? NULL : why);
}

static void on_response(void *owner, const struct mcp_message *response);

static bool ask_for_page(struct mcp_fetch *fetch)
{
	static const struct mcp_exchange_handler handler = {on_message, on_response, on_failed};
	struct mcp_server *server = fetch->server;
	uint64_t end_ns = fetch->result.started_ns + MCP_FETCH_NS, now_ns = mcp_now_ns(server->own);
	struct mcp_ask ask = {.caller = &mcp_gateway_caller, .request = &fetch->request};

	if (end_ns < now_ns + server->settings->upstream.timeout_ns)
		ask.timeout_ns = end_ns > now_ns ? end_ns - now_ns : 1;
	fetch->request = (struct mcp_request){.method = mcp_list_traits[fetch->kind].method,
		.members = text_slice(&fetch->cursor),
		.capabilities = mcp_gateway_caller.capabilities};
	arena_init(&fetch->arena, &server->own->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	fetch->exchange = mcp_exchange_open(server, &fetch->arena, &ask, &handler, fetch);
	return fetch->exchange != NULL;
}

/*
 * 0, -E2BIG, -ENOMEM, or -EAGAIN if the globs have used up their steps before the page's end. A pass over globs gets
 * about 20 ms. For a server's `tools`, the fetch then pauses and goes on, and after 30 s it leaves out the tools that
 * remain. For a key's `endpoints`, a page ends early with a cursor, and a server's instructions may be missing. Exact
 * names and prefixes such as git_* do not count.
 */
static int take_entries(struct mcp_fetch *fetch, const struct json_parser *json)
{
	const struct mcp_server_settings *settings = fetch->server->settings;
	size_t steps = 0;

	for (json_ref entry = fetch->page.next_entry; entry != JSON_NONE; entry = json_next(json, entry)) {
		const struct slice name = mcp_string(json, entry, mcp_list_traits[fetch->kind].key);
		const char *why = NULL;
		int rc;

		if (fetch->kind == MCP_TOOLS && name.size <= MCP_TOOL_NAME_BYTES_MAX)
			steps += glob_list_steps(&settings->tools, name.size);
		if (steps > MCP_GLOB_STEPS_MAX && entry != fetch->page.next_entry) {
			fetch->page.next_entry = entry;
			return -EAGAIN;
		}
		rc = mcp_list_add(fetch->result.list, fetch->kind, settings, json, entry, &why);
		if (rc == -E2BIG)
			why = "the list has reached max_tools or 8 MiB, and the rest is left out too";
		if (why)
			omit(fetch, name, why);
		if (rc < 0 && rc != -EINVAL)
			return rc;
	}
	return 0;
}

/* Whoever adds a server through the admin API may also write its lists. False: their workspace has no room. */
static bool count_entries(const struct mcp_fetch *fetch)
{
	const struct mcp_server *server = fetch->server;
	const struct services *services = server->own->worker->services;
	struct held_owner owner = workspace_held_owner(services, server->project->workspace);

	owner.table = services->mcp_lists;
	return !owner.table ||
	       tenant_index_declares(server->snapshot->shared->keys, TENANT_PROJECT, server->project->id) ||
	       mcp_list_count(fetch->result.list, owner);
}

/* The list is good for as long as its shortest-lived page. */
static void take_ttl(struct mcp_fetch *fetch, const struct json_parser *json, json_ref result)
{
	json_ref member = json_member(json, result, SLICE("ttlMs"));
	uint64_t ttl_ns = TTL_DEFAULT_NS;
	int64_t ttl_ms;

	if (member != JSON_NONE && json_integer(json, member, &ttl_ms) && ttl_ms >= 0)
		ttl_ns = (uint64_t)ttl_ms < TTL_MAX_NS / NS_PER_MS ? (uint64_t)ttl_ms * NS_PER_MS : TTL_MAX_NS;
	if (ttl_ns < fetch->result.ttl_ns)
		fetch->result.ttl_ns = ttl_ns;
}

static void turn_page(struct mcp_fetch *fetch, struct slice cursor)
{
	if (++fetch->page_count == PAGES_MAX) {
		omit(fetch, SLICE_NONE, "the list has over 1000 pages, and the rest is left out");
		finish(fetch, NULL);
		return;
	}
	fetch->cursor = text_over(fetch->cursor_memory, sizeof(fetch->cursor_memory));
	text_literal(&fetch->cursor, CURSOR_NAME);
	text_add(&fetch->cursor, cursor);
	if (fetch->cursor.full) {
		finish(fetch, "its cursor is too long");
		return;
	}
	arena_fini(&fetch->arena);
	if (!ask_for_page(fetch))
		finish(fetch, "out of memory");
}

/* A server that does not offer such a list may say so with any error. */
static bool has_no_such_list(const struct mcp_fetch *fetch, const struct mcp_message *response)
{
	unsigned offer =
		fetch->kind == MCP_TEMPLATES ? MCP_OFFERS_RESOURCES : (unsigned)MCP_OFFERS_TOOLS << fetch->kind;
	unsigned offers = fetch->server->shared->offers;

	return !fetch->page_count && ((response->kind == MCP_ERROR && response->code == MCP_METHOD_NOT_FOUND) ||
					     (offers && !(offers & offer)));
}

/* Some servers ignore the cursor, or begin anew behind the last page. An empty page may lead to a fuller one. */
static bool is_page_again(struct mcp_fetch *fetch, const struct json_parser *json, json_ref entries, json_ref cursor)
{
	uint64_t page = seeded_hash(0, json_raw(json, entries));
	bool is_again = fetch->page_count && (page == fetch->first_page || page == fetch->last_page);

	fetch->last_page = page;
	if (!fetch->page_count)
		fetch->first_page = page;
	return is_again && (json_count(json, entries) || cursor == JSON_NONE ||
				   slice_equal(slice_after(text_slice(&fetch->cursor), strlen(CURSOR_NAME)),
					   json_raw(json, cursor)));
}

static void take_page(struct mcp_fetch *fetch, const struct json_parser *json)
{
	struct mcp_servers *own = fetch->server->own;
	int rc = take_entries(fetch, json);

	if (!count_entries(fetch))
		finish(fetch, "its workspace's lists have used up their share of memory");
	else if (rc == -EAGAIN)
		timer_arm(mcp_timers(own), &fetch->pause, mcp_now_ns(own) + PAUSE_NS);
	else if (rc == 0 && json_is(json, fetch->page.cursor, JSON_STRING))
		turn_page(fetch, json_raw(json, fetch->page.cursor));
	else
		finish(fetch, rc == -ENOMEM ? "out of memory" : NULL);
}

static void on_pause_over(struct timer *timer)
{
	struct mcp_fetch *fetch = container_of(timer, struct mcp_fetch, pause);
	struct mcp_servers *own = fetch->server->own;

	if (mcp_now_ns(own) >= fetch->result.started_ns + MCP_FETCH_NS) {
		omit(fetch, SLICE_NONE, "the list is too long for so many globs in tools, and the rest is left out");
		finish(fetch, NULL);
	} else if (json_try_parse(own->worker->json, fetch->page.document) < 0) {
		finish(fetch, "out of memory");
	} else {
		take_page(fetch, own->worker->json);
	}
}

static void on_response(void *owner, const struct mcp_message *response)
{
	struct mcp_fetch *fetch = owner;
	const struct json_parser *json = fetch->server->own->worker->json;
	json_ref entries = json_member(json, response->body, mcp_list_traits[fetch->kind].member);
	json_ref cursor = json_member(json, response->body, SLICE("nextCursor"));

	take_ttl(fetch, json, response->body);
	if (response->kind == MCP_ERROR || !json_is(json, entries, JSON_ARRAY)) {
		char problem[64] = "its result has no list";

		if (response->kind == MCP_ERROR)
			snprintf(problem, sizeof(problem), "it responded with the error %d", response->code);
		finish(fetch, has_no_such_list(fetch, response) || is_past_the_end(fetch) ? NULL : problem);
		return;
	}
	if (is_page_again(fetch, json, entries, cursor)) {
		finish(fetch, NULL);
		return;
	}
	fetch->page.document = json_document(json);
	fetch->page.next_entry = json_first(json, entries);
	fetch->page.cursor = cursor;
	take_page(fetch, json);
}

/* A server that has kept one shard waiting gets no more patience from the next. */
static uint64_t awaited_since_ns(const struct mcp_fetch *fetch)
{
	uint64_t asked_ns = 0, started_ns = fetch->result.started_ns;

	if (atomic_compare_exchange_strong(&fetch->server->shared->lists[fetch->kind].asked_ns, &asked_ns, started_ns))
		return started_ns;
	return asked_ns < started_ns ? asked_ns : started_ns;
}

uint64_t mcp_fetch_start(struct mcp_server *server, enum mcp_list_kind kind)
{
	struct mcp_fetch *fetch = server->fetches[kind];

	if (fetch)
		return awaited_since_ns(fetch);
	if (mcp_is_stranger(server)) {
		mcp_stranger_publish(server, kind);
		return 0;
	}
	fetch = calloc(1, sizeof(*fetch));
	if (!fetch)
		return 0;
	fetch->server = server;
	fetch->kind = kind;
	timer_init(&fetch->pause, on_pause_over);
	fetch->result = (struct mcp_cached){
		.list = mcp_list_make(), .started_ns = mcp_now_ns(server->own), .ttl_ns = TTL_MAX_NS};
	fetch->result.changes.all = server->shared->lists[kind].changes;
	fetch->result.changes.announced = server->shared->lists[kind].announced;
	server->fetches[kind] = fetch;
	server->holds++;
	if (ask_for_page(fetch) && fetch->result.list)
		return awaited_since_ns(fetch);
	mcp_list_give(fetch->result.list);
	close_fetch(fetch);
	return 0;
}

void mcp_fetch_ahead(struct mcp_servers *own, bool reloaded)
{
	const struct settings *settings = own->current->shared->settings;

	for (unsigned i = 0; own->worker->shard->index == 0 && !own->draining && i < settings->project_count; i++) {
		const struct project_settings *project = &settings->projects[i];

		for (unsigned index = 0; index < project->server_count; index++) {
			struct mcp_server *server = project->servers[index].upstream.per_caller
							    ? NULL
							    : mcp_server_get(own, own->current, project, index);

			if (server && (reloaded || !mcp_server_cached(server, MCP_TOOLS)->version))
				mcp_fetch_start(server, MCP_TOOLS);
		}
	}
}

void mcp_fetch_stop(struct mcp_server *server)
{
	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++) {
		if (server->fetches[kind]) {
			mcp_list_give(server->fetches[kind]->result.list);
			close_fetch(server->fetches[kind]);
		}
	}
}
