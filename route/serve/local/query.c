/* Pages that wait for the store's reader, including the page of a key's own receipts. */
#include "route/serve/local/pages.h"

#include "core/clock.h"
#include "route/control/tenancy/bounds.h"
#include "route/control/tenancy/tenant_names.h"
#include "route/oidc/person.h"
#include "route/serve/local/history.h"
#include "route/serve/request/offload.h"

#include <errno.h>

struct page_query {
	struct store_query query;
	struct request *request;
	page_found *found;
};

/* The workspace of a missing receipt is unknown, so for an admin the shortest retention counts. */
static uint32_t receipts_days(const struct request *request)
{
	struct tenant_walk workspaces = tenant_workspaces(request->snapshot->keys);
	const struct workspace_settings *workspace;
	uint32_t days = UINT32_MAX;

	if (request->workspace)
		return request->workspace->receipts_days;
	while ((workspace = bounds_walk_next(request->admin.bounds, &workspaces)))
		if (workspace->receipts_days < days)
			days = workspace->receipts_days;
	return days;
}

static void refuse_expired_receipt(struct request *request, uint32_t days)
{
	struct slice message = arena_format(&request->arena, SLICE_NONE,
		"There is no receipt with this id any more: they are kept for %u days %s "
		"('retention.receipts_days'), and its request is older.",
		days, request->workspace ? "here" : "in one of the workspaces");

	page_refuse(request, 404, SLICE("receipt_expired"), message, SLICE_NONE);
}

static void refuse_receipt(struct request *request)
{
	uint32_t days = receipts_days(request);
	struct ulid id;

	if (request_id_parse(request->argument, &id) &&
		ulid_wall_ns(&id) + days * NS_PER_DAY <= request->received_wall_ns)
		refuse_expired_receipt(request, days);
	else
		page_refuse(request, 404, SLICE("receipt_not_found"),
			SLICE("There is no receipt with this id. An id looks like req_01J... and comes in x-request-id."),
			SLICE_NONE);
}

static void refuse_busy_holder(struct request *request)
{
	struct api_error error = api_error_of(429, SLICE("rate_limit_exceeded"),
		SLICE("Too many of your requests for usage are still running. Try again in a moment."), SLICE_NONE);

	error.retry_after_s = 1;
	request_refuse(request, &error);
}

void page_refuse_store(struct request *request)
{
	request_refuse_overloaded(
		request, SLICE("store_failed"), SLICE("The store could not be read. Try again in a moment."));
}

void page_refuse_query(struct request *request, const struct store_query *query)
{
	if (query->result == -ENOENT)
		refuse_receipt(request);
	else if (query->result == -EBUSY)
		refuse_busy_holder(request);
	else if (query->result == -ESRCH)
		request_refuse_invalid(request, SLICE("invalid_query"),
			SLICE("The gateway's host has no time zone of this name. Expected one such as Europe/Berlin."),
			SLICE("time_zone"));
	else if (query->result == -E2BIG && query->kind < STORE_QUERY_SPEND)
		request_refuse_overloaded(request, SLICE("range_too_large"),
			SLICE("These receipts fall into too many groups. Ask for fewer days, or add a filter."));
	else if (query->result == -ENODATA && spend_needs_receipts(query))
		page_refuse(request, 409, SLICE("receipts_expired"),
			SLICE("With then, team, key or user this sum comes from receipts, and some of those days' have expired "
			      "('retention.receipts_days'). Ask for later days, or without these parameters."),
			SLICE_NONE);
	else if (query->result == -ENODATA && query->filter.bounds)
		page_refuse(request, 409, SLICE("receipts_expired"),
			SLICE("For your teams or workspaces this sum comes from receipts, and some of those days' have expired "
			      "('retention.receipts_days'). Ask for later days, or in UTC by team, workspace or day."),
			SLICE_NONE);
	else if (query->result == -ENODATA)
		page_refuse(request, 409, SLICE("receipts_expired"),
			SLICE("In this time zone the month begins or ends within a day of UTC, and receipts of that day have "
			      "expired ('retention.receipts_days'), so no exact sum is possible. Ask for the month in UTC."),
			SLICE("time_zone"));
	else if (query->result == -E2BIG && (query->filter.bounds || spend_has_filter(query)))
		request_refuse_overloaded(request, SLICE("range_too_large"),
			SLICE("These days hold too many rows. Ask for fewer days at a time."));
	else if (query->result == -E2BIG && query->spend_export)
		request_refuse_overloaded(request, SLICE("range_too_large"),
			SLICE("This month has too many rows for a statement. Export them from /admin/spend."));
	else if (query->result == -E2BIG)
		request_refuse_overloaded(request, SLICE("range_too_large"),
			SLICE("These days hold too many rows. Ask for fewer days at a time, or for format=csv or "
			      "jsonl."));
	else
		page_refuse_store(request);
}

static void replied(struct store_query *query)
{
	struct page_query *page = container_of(query, struct page_query, query);

	assert_on_shard(page->request->worker->shard);
	if (!page->request->gone)
		(query->result < 0 ? page_refuse_query : page->found)(page->request, query);
	store_query_fini(query);
	request_release(page->request);
}

struct namer page_namer(const struct request *request)
{
	return (struct namer){tenant_name_of, request->snapshot->keys};
}

void page_ask_store(struct request *request, const struct store_query *query, page_found *found)
{
	struct page_query *page = page_alloc(request, sizeof(*page));

	if (!page)
		return;
	*page = (struct page_query){*query, request, found};
	page->query.shard = request->worker->shard;
	page->query.done = replied;
	page->query.filter.bounds = request->admin.bounds;
	page->query.namer = page_namer(request);
	request_hold(request);
	history_query_start(request, &page->query);
}

/* Copying a result of many megabytes would hold the shard. */
struct slice page_keep_result(struct request *request, const struct store_query *query)
{
	struct store_query *own = (struct store_query *)(uintptr_t)query; /* as replied() has it */
	const struct slice result = query->json ? slice_of(query->json, query->json_size) : SLICE(""); /* no lines */

	if (!request_adopt(request, own->json, own->json_size))
		return arena_copy(&request->arena, result);
	own->json = NULL;
	return result;
}

void page_answer_found(struct request *request, const struct store_query *query)
{
	if (query->kind != STORE_QUERY_BY_ID && request->admin.history)
		history_answer_object(request, query->json ? slice_of(query->json, query->json_size) : SLICE(""));
	else
		request_answer(request, 200, MEDIA_JSON, page_keep_result(request, query));
}

void page_ask_receipt(struct request *request, struct store_query query, page_found *found)
{
	query.kind = STORE_QUERY_BY_ID;
	if (request_id_parse(request->argument, &query.request_id))
		page_ask_store(request, &query, found);
	else
		refuse_receipt(request);
}

static void page_receipt(struct request *request)
{
	struct store_query query = {
		.workspace = slice_of_string(request->key->workspace), .print = receipt_print_for_holder};

	if (request->person)
		query.filter.equals[DIMENSION_USER] = slice_of_string(request->person->user);
	page_ask_receipt(request, query, page_answer_found);
}

const struct route page_receipts_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/receipts/**"), ACCESS_KEY, SCOPE_RECEIPTS, .handle = page_receipt},
	{0},
};
