/*
 * Sums all receipts of the chosen days, which are downloaded with those of other providers. A batch's line counts on
 * the day when it was booked. Tokens of embeddings, images and audio count only if the provider's report lists their
 * model. Prompt tokens include cache reads and writes.
 */
#include "tools/tollgate/reconcile/receipt_sums.h"

#include "core/array.h"
#include "core/clock.h"
#include "core/decimal.h"
#include "route/settings/text.h"

#include <stdlib.h>

struct summing {
	struct client *client;
	const struct reconcile_account *account;
	struct comparison *comparison;
	uint64_t receipt_count; /* of the provider, whoever paid */
	char *line;
	size_t line_bytes, line_capacity;
	bool failed;
};

static struct slice field(const struct summing *s, const char *path)
{
	return client_text(s->client, 0, path);
}

static int64_t count_at(const struct client *client, json_ref object, const char *path)
{
	uint64_t count;

	return slice_decimal(client_text(client, object, path), 18, &count) ? (int64_t)count : 0;
}

/* ---- who pays ---- */

/* `call` is a receipt's execution, or an item of its `cost.attempts`. */
static bool is_at_provider(const struct summing *s, json_ref call)
{
	return slice_equal(client_text(s->client, call, "provider"), slice_of_string(s->account->provider));
}

/* A connection is a workspace's own key, and so another account, as a caller's is. Its id is conn_ and a ULID. */
static bool is_at_account(const struct summing *s, json_ref call)
{
	struct slice credential = client_text(s->client, call, "credential");

	if (!is_at_provider(s, call) || slice_equal(field(s, "cost.paid_by"), SLICE("caller")))
		return false;
	if (s->account->credential)
		return slice_equal(credential, slice_of_string(s->account->credential));
	return !(slice_starts_with(credential, SLICE("conn_")) && credential.size == strlen("conn_") + 26);
}

/* ---- a receipt ---- */

/* The reports of usage have only models that write. A batch's line of embeddings has no tokens of output. */
static bool belongs_in_report(const struct summing *s, const int64_t tokens[static TOKEN_KINDS])
{
	static const char *const writing[] = {"chat.completions", "completions", "responses", "responses.compact",
		"messages", "gemini.generate_content", "endpoint", "realtime", NULL};

	return slice_is_among(field(s, "api"), writing) ||
	       (slice_equal(field(s, "api"), SLICE("batch")) && tokens[TOKENS_COMPLETION]);
}

/* Where the last attempt's figures stand in a receipt, and where those of an item of `cost.attempts` do. */
static const struct paths {
	const char *prompt, *cached, *completion;
} of_execution = {"tokens.prompt", "tokens.cached", "tokens.completion"},
  of_attempt = {"prompt_tokens", "cached_tokens", "completion_tokens"};

static bool add_tokens(const struct summing *s, struct day *day, json_ref call, const struct paths *paths)
{
	static const char *const counting[] = {
		"messages.count_tokens", "responses.input_tokens", "gemini.count_tokens", NULL};
	const int64_t tokens[TOKEN_KINDS] = {
		[TOKENS_PROMPT] = count_at(s->client, call, paths->prompt),
		[TOKENS_CACHED] = count_at(s->client, call, paths->cached),
		[TOKENS_COMPLETION] = count_at(s->client, call, paths->completion),
	};
	struct slice model = client_find(s->client, call, "upstream_model") != JSON_NONE
				     ? client_text(s->client, call, "upstream_model")
				     : account_upstream_model(s->account, client_text(s->client, call, "model"),
					       client_text(s->client, call, "credential"));

	return slice_is_among(field(s, "api"), counting) ||
	       comparison_add_tokens(s->comparison, day, SIDE_RECEIPTS, model, tokens, belongs_in_report(s, tokens));
}

static void add_doubt(struct doubt *doubt, bool applies, int64_t nusd)
{
	doubt->count += applies;
	doubt->nusd += applies ? nusd : 0;
}

/* `cost` has the attempt's cost, and `call` its payer and its tokens. */
static bool add_attempt(struct summing *s, struct day *day, json_ref call, json_ref cost, const struct paths *paths)
{
	struct comparison *c = s->comparison;
	int64_t nusd;

	if (!decimal_read(client_text(s->client, cost, "provider_cost_usd"), USD_DIGITS, DECIMAL_ROUNDED, &nusd))
		return client_fail(
			s->client, "%.100s did not respond with receipts; is it a tollgate?", s->client->url);
	if (!is_at_account(s, call))
		return true;
	c->account_count++;
	add_doubt(&c->incomplete,
		slice_equal(field(s, "cost.incomplete"), SLICE("true")) ||
			slice_equal(field(s, "execution.tokens.estimated"), SLICE("true")),
		nusd);
	add_doubt(&c->free_tokens, count_at(s->client, cost, "free_allowance_used_tokens") > 0, nusd);
	return (comparison_add_usd(c, day, SIDE_RECEIPTS, nusd) &&
		       (s->account->bill || add_tokens(s, day, call, paths))) ||
	       client_fail(s->client, "the receipts are too many to add up (expected a shorter range)");
}

static bool add_receipt(struct summing *s, struct day *day)
{
	static const char *const hits[] = {"hit", "semantic", "shared", NULL};
	const struct json_parser *json = s->client->parser;
	json_ref execution = client_find(s->client, 0, "execution"),
		 attempts = client_find(s->client, 0, "cost.attempts");

	if (slice_is_among(field(s, "cache.status"), hits))
		return true;
	if (!json_is(json, attempts, JSON_ARRAY))
		return add_attempt(s, day, execution, client_find(s->client, 0, "cost"), &of_execution);
	for (json_ref attempt = json_first(json, attempts); attempt != JSON_NONE; attempt = json_next(json, attempt))
		if (!add_attempt(s, day, attempt, attempt, &of_attempt))
			return false;
	return true;
}

static bool read_line(struct summing *s)
{
	struct day *day;
	uint64_t wall_ns;

	if (json_try_parse(s->client->parser, slice_of(s->line, s->line_bytes)) < 0 ||
		!read_time(field(s, "timestamp"), &wall_ns))
		return client_fail(
			s->client, "%.100s did not respond with receipts; is it a tollgate?", s->client->url);
	s->line_bytes = 0;
	s->receipt_count += is_at_provider(s, client_find(s->client, 0, "execution"));
	day = comparison_day(s->comparison, wall_ns / NS_PER_S);
	return !day || add_receipt(s, day);
}

/* ---- all receipts ---- */

static bool extend_line(struct summing *s, struct slice piece)
{
	if (!ARRAY_RESERVE(s->line, s->line_capacity, s->line_bytes + piece.size + HTTP_GET_PADDING))
		return client_fail(s->client, "out of memory");
	memcpy(s->line + s->line_bytes, piece.data, piece.size);
	s->line_bytes += piece.size;
	memset(s->line + s->line_bytes, 0, HTTP_GET_PADDING);
	return true;
}

static bool take_lines(void *context, const char *bytes, size_t size)
{
	struct summing *s = context;

	for (struct slice rest = slice_of(bytes, size); rest.size && !s->failed;) {
		struct slice piece = slice_cut(&rest, '\n');

		s->failed = !extend_line(s, piece) || (rest.data && !read_line(s));
	}
	return !s->failed;
}

/* There is no filter by provider: that is the one tried last, and an earlier attempt may have been at ours. */
static bool read_receipts(struct summing *s)
{
	const struct utc_days days = comparison_utc_days(s->comparison);
	const struct client_filter filters[] = {{"format", "jsonl"}, {"since", days.first}, {"until", days.after}, {0}};
	bool good = client_stream(s->client, "/admin/receipts", filters, take_lines, s) && !s->failed;

	s->comparison->lacks_nodes |= s->client->answer.incomplete;
	free(s->line);
	return good;
}

/* The running totals also count the receipts that have expired. */
static bool count_requests(const struct summing *s, uint64_t *count)
{
	const struct utc_days days = comparison_utc_days(s->comparison);
	const struct client_filter filters[] = {{"from", days.first}, {"to", days.last}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";
	struct client *client = s->client;

	do {
		if (!client_get_page(client, "/admin/spend?by=provider&limit=1000", filters, cursor))
			return false;
		for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row))
			if (is_at_provider(s, row))
				*count += (uint64_t)count_at(client, row, "requests");
	} while (*cursor);
	return true;
}

bool receipt_sums_read(struct client *client, const struct reconcile_account *account, struct comparison *comparison)
{
	struct summing s = {.client = client, .account = account, .comparison = comparison};
	uint64_t request_count = 0;

	/* In this order, a request that ends in between does not look like an expired one. */
	if (!count_requests(&s, &request_count) || !read_receipts(&s))
		return false;
	if (request_count > s.receipt_count && !comparison->lacks_nodes)
		comparison->expired_count = request_count - s.receipt_count;
	return true;
}
