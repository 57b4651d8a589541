/* A holder's spend, runs and calls. The filter on key and user is never the client's to set, and nor is a cursor. */
#include "route/serve/local/holder.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/oidc/person.h"
#include "route/serve/local/history.h"
#include "route/serve/local/pages.h"
#include "route/settings/period.h"

enum { DAYS_MAX = 93, GROUPS_MAX = 24 * (DAYS_MAX + 1) };

static bool read_by(struct slice value, enum dimension *by)
{
	static const enum dimension allowed[] = {DIMENSION_MODEL, DIMENSION_DAY, DIMENSION_HOUR};

	for (size_t i = 0; i < countof(allowed); i++) {
		*by = allowed[i];
		if (slice_equal(value, slice_of_string(dimension_names[*by])))
			return true;
	}
	return false;
}

static bool read_parameter(struct store_query *query, struct slice name, struct slice value)
{
	if (slice_equal(name, SLICE("since")))
		return period_read_since(value, &query->filter.since_ns);
	if (slice_equal(name, SLICE("until")))
		return period_read_until(value, &query->filter.until_ns);
	if (query->kind == STORE_QUERY_LIST && slice_equal(name, SLICE("run"))) {
		query->filter.equals[DIMENSION_RUN] = value;
		return value.size > 0;
	}
	if (query->kind != STORE_QUERY_BREAKDOWN || query->of_runs)
		return false;
	if (slice_equal(name, SLICE("by")))
		return read_by(value, &query->by);
	query->time_zone = value;
	return slice_equal(name, SLICE("time_zone"));
}

static bool refuse(struct request *request, const char *message, struct slice name)
{
	return request_refuse_invalid(request, SLICE("invalid_query"), slice_of_string(message), name);
}

/*
 * A team's derived key has no secret, so its holder has proved who they are. They see all that their budget counts,
 * which includes their time in another team.
 */
void holder_filter(const struct request *request, struct receipt_filter *filter)
{
	struct slice user = request->person ? slice_of_string(request->person->user) : SLICE_NONE;

	filter->equals[DIMENSION_USER] = user;
	if ((request->key->people || request->route->verb == HOLDER_OF_ALL_KEYS) && user.size)
		filter->equals[DIMENSION_WORKSPACE] = slice_of_string(request->key->workspace);
	else
		filter->equals[DIMENSION_KEY] = slice_of_string(request->key->id);
}

/* A cluster's members get the holder that the asker has admitted. False: the request was refused. */
static bool read_query(struct request *request, struct store_query *query)
{
	struct slice rest = request->http->head.query, name, value;
	struct receipt_filter *filter = &query->filter;
	uint64_t end_ns;

	if (!request->internal && !holder_admit(request))
		return false;
	while (request_next_parameter(request, &rest, &name, &value))
		if (!read_parameter(query, name, value))
			return refuse(request,
				"The parameters are since and until (RFC 3339, a day or Unix seconds), for spend also "
				"by (model, day or hour) and time_zone, and for calls also run.",
				name);
	end_ns = filter->until_ns ? filter->until_ns : request->received_wall_ns;
	if (!filter->since_ns && end_ns > HOLDER_DAYS_DEFAULT * NS_PER_DAY)
		filter->since_ns = end_ns - HOLDER_DAYS_DEFAULT * NS_PER_DAY;
	if (end_ns > filter->since_ns && end_ns - filter->since_ns > DAYS_MAX * NS_PER_DAY)
		return refuse(request, "A range has at most 93 days. Ask for a shorter one.", SLICE("since"));
	holder_filter(request, filter);
	query->holder_key = slice_of_string(request->key->id);
	return true;
}

static void page_sums(struct request *request)
{
	const bool of_runs = slice_ends_with(request->route->path, SLICE("/runs"));
	struct store_query query = {.kind = STORE_QUERY_BREAKDOWN,
		.by = of_runs ? DIMENSION_RUN : DIMENSION_MODEL,
		.then = of_runs ? DIMENSION_KEY : DIMENSION_NONE,
		.of_runs = of_runs,
		.limit = GROUPS_MAX};

	if (read_query(request, &query))
		page_ask_store(request, &query, page_answer_found);
}

void holder_sum_spend(struct request *request, uint64_t since_ns, page_found *found)
{
	struct store_query query = {.kind = STORE_QUERY_BREAKDOWN,
		.filter.since_ns = since_ns,
		.by = DIMENSION_MODEL,
		.then = DIMENSION_NONE,
		.limit = GROUPS_MAX,
		.holder_key = slice_of_string(request->key->id)};

	holder_filter(request, &query.filter);
	page_ask_store(request, &query, found);
}

/* Only a refusal for money has its message, which the holder was told before. Others may quote a prompt. */
static void print_error(const struct receipt_error *error, struct text *json)
{
	static const char *const for_money[] = {"budget_exceeded", "insufficient_balance", "run_exceeded", NULL};

	if (!json_put_known(json, "error", error->code.size))
		return;
	text_char(json, '{');
	json_put_text(json, "code", error->code);
	json_put_text_or_null(json, "kind", error->kind);
	json_put_text_or_null(json, "scope", error->scope);
	json_put_text_or_null(json, "message",
		error->scope.size && slice_is_among(error->code, for_money) ? error->message : SLICE_NONE);
	text_char(json, '}');
}

/* It begins as a receipt does, which is what a cluster merges by. */
static void print_call(const struct receipt *receipt, struct text *json)
{
	char id[REQUEST_ID_BYTES];

	request_id_print(&receipt->request_id, id);
	text_char(json, '{');
	json_put_text(json, "request_id", slice_of(id, sizeof(id)));
	json_put_time(json, "timestamp", receipt->wall_ns);
	json_put_text(json, "api", receipt_api_name(receipt->api));
	json_put_text_or_null(json, "endpoint", receipt->endpoint);
	json_put_text_or_null(json, "model", receipt->model.size ? receipt->model : receipt->requested_model);
	json_put_u64(json, "status", receipt->status);
	print_error(&receipt->error, json);
	json_put_u64(json, "prompt_tokens", receipt->prompt_tokens);
	json_put_u64(json, "completion_tokens", receipt->completion_tokens);
	json_put_u64(json, "latency_ms", receipt->latency_ns / NS_PER_MS);
	json_put_usd(json, "cost_usd", receipt_total_nusd(receipt));
	json_put_text_or_null(json, "run", receipt->run);
	json_put_u64(json, "cached_tokens", receipt->cached_tokens);
	json_put_text_or_null(json, "prompt_cache_miss", receipt_miss_name(receipt->miss));
	json_put_usd(json, "prompt_cache_miss_usd", receipt->miss_nusd);
	text_char(json, '}');
}

static void answer_calls(struct request *request, const struct store_query *query)
{
	struct text json = arena_text(&request->arena, query->json_size + sizeof("{\"data\":}"));

	text_append(&json, "{\"data\":", slice_of(query->json, query->json_size), "}");
	history_answer_object(request, text_or(&json, SLICE_NONE));
}

/* A cluster's asker merges lines. */
static void page_calls(struct request *request)
{
	struct store_query query = {.kind = STORE_QUERY_LIST,
		.format = request->internal ? STORE_FORMAT_JSONL : STORE_FORMAT_JSON,
		.print = print_call,
		.limit = HOLDER_CALLS};

	if (read_query(request, &query))
		page_ask_store(request, &query, request->internal ? page_answer_found : answer_calls);
}

const struct route page_holder_receipts_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me/spend"), ACCESS_KEY, SCOPE_RECEIPTS, .handle = page_sums},
	{HTTP_GET, SLICE_INIT("/v1/me/runs"), ACCESS_KEY, SCOPE_RECEIPTS, .handle = page_sums},
	{HTTP_GET, SLICE_INIT("/v1/me/calls"), ACCESS_KEY, SCOPE_RECEIPTS, .handle = page_calls},
	{0},
};
