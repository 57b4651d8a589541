/* See report.h. What cannot be read is an error and never a zero, since a zero could look like an agreement. */
#include "tools/tollgate/reconcile/report.h"

#include "core/clock.h"
#include "core/decimal.h"
#include "core/text.h"
#include "route/settings/text.h"
#include "tools/tollgate/reconcile/report_request.h"

#include <stdckdint.h>

/* A page holds a day or more, so only cursors that go in a circle use up the spare pages. */
enum { SPARE_PAGES = 100, CURSOR_BYTES = 2048 };

struct reading {
	struct client *client;
	const struct reconcile_account *account;
	const struct report_form *form;
	struct comparison *comparison;
	enum report_kind kind;
	bool picks_part;           /* the provider cannot filter by the part, so results are grouped by it */
	char cursor[CURSOR_BYTES]; /* of the next page; "": the first, or none */
};

static bool refuse(const struct reading *r, const char *member, const char *expected)
{
	return report_fail(r->client, r->account, r->kind, "%s is missing or invalid (expected %s)", member, expected);
}

static bool refuse_sum(const struct reading *r)
{
	return report_fail(r->client, r->account, r->kind, "the report is too large to add up");
}

/* ---- the query ---- */

static bool add_midnight(
	const struct reading *r, char target[static CLIENT_PATH_BYTES], const char *name, uint32_t index)
{
	char time[CLIENT_TIME_BYTES], day[DAY_TEXT_BYTES];

	if (r->form->has_unix_times)
		snprintf(time, sizeof(time), "%lld", (long long)(r->comparison->first_day + index) * DAY_S);
	else
		snprintf(time, sizeof(time), "%sT00:00:00Z", comparison_day_text(r->comparison, index, day));
	return client_add_query(target, name, time);
}

static bool write_target(const struct reading *r, char target[static CLIENT_PATH_BYTES])
{
	bool fits;

	snprintf(target, CLIENT_PATH_BYTES, "%s?bucket_width=1d&limit=31", r->form->paths[r->kind]);
	fits = add_midnight(r, target, r->form->start, 0) &&
	       add_midnight(r, target, r->form->end, r->comparison->day_count);
	if (r->kind == REPORT_USAGE)
		fits &= client_add_query(target, "group_by[]", "model");
	if (r->picks_part)
		fits &= client_add_query(target, "group_by[]", r->form->part_member);
	else if (r->account->part)
		fits &= client_add_query(target, r->form->part_filters[r->kind], r->account->part);
	if (*r->cursor)
		fits &= client_add_query(target, "page", r->cursor);
	return fits || report_fail(r->client, r->account, r->kind, "the query is too long");
}

/* ---- a page ---- */

static bool read_usage(const struct reading *r, json_ref result, struct day *day)
{
	int64_t tokens[TOKEN_KINDS] = {0}, count;

	for (const struct token_member *member = r->form->tokens; member->path; member++) {
		json_ref value = client_find(r->client, result, member->path);

		if (value == JSON_NONE && !member->required)
			continue;
		if (value == JSON_NONE || !json_integer(r->client->parser, value, &count) || count < 0)
			return refuse(r, member->path, "a number of tokens");
		if (ckd_add(&tokens[member->kind], tokens[member->kind], count))
			return refuse_sum(r);
	}
	return comparison_add_tokens(
		       r->comparison, day, SIDE_PROVIDER, client_text(r->client, result, "model"), tokens, true) ||
	       refuse_sum(r);
}

static bool read_cost(const struct reading *r, json_ref result, struct day *day)
{
	const struct report_form *form = r->form;
	int64_t nusd;

	if (!form->amount_required && client_find(r->client, result, form->amount) == JSON_NONE) {
		json_ref amount = client_find(r->client, result, "amount");

		if (amount == JSON_NONE || json_is(r->client->parser, amount, JSON_OBJECT))
			return true;
	}
	if (!decimal_read(client_text(r->client, result, form->amount), form->unit, DECIMAL_ROUNDED, &nusd))
		return refuse(
			r, form->amount, form->unit == AMOUNT_CENTS ? "a number of cents" : "a number of dollars");
	if (client_find(r->client, result, form->currency) != JSON_NONE &&
		!slice_equal_nocase(client_text(r->client, result, form->currency), SLICE("usd")))
		return refuse(r, form->currency, "USD");
	return comparison_add_usd(r->comparison, day, SIDE_PROVIDER, nusd) || refuse_sum(r);
}

static bool is_of_part(const struct reading *r, json_ref result)
{
	struct slice id;

	if (!r->picks_part)
		return true;
	id = client_find(r->client, result, r->form->part_member) == JSON_NONE
		     ? slice_of_string(r->form->unnamed_part)
		     : client_text(r->client, result, r->form->part_member);
	return slice_equal(id, slice_of_string(r->account->part));
}

static bool read_start(const struct reading *r, json_ref bucket, uint64_t *unix_s)
{
	struct slice text = client_text(r->client, bucket, r->form->start);
	uint64_t wall_ns;

	if (r->form->has_unix_times)
		return slice_decimal(text, 18, unix_s) || refuse(r, r->form->start, "Unix seconds");
	if (!read_time(text, &wall_ns))
		return refuse(r, r->form->start, EXPECTED_RFC3339);
	*unix_s = wall_ns / NS_PER_S;
	return true;
}

static bool read_bucket(const struct reading *r, json_ref bucket)
{
	const struct json_parser *json = r->client->parser;
	json_ref results = client_find(r->client, bucket, "results");
	uint64_t start_s = 0;
	struct day *day;

	if (!json_is(json, results, JSON_ARRAY))
		return refuse(r, "results", "a list in each bucket");
	if (!read_start(r, bucket, &start_s))
		return false;
	day = comparison_day(r->comparison, start_s);
	for (json_ref result = json_first(json, results); day && result != JSON_NONE; result = json_next(json, result))
		if (is_of_part(r, result) && !(r->kind == REPORT_USAGE ? read_usage : read_cost)(r, result, day))
			return false;
	return true;
}

static bool read_cursor(struct reading *r)
{
	const struct json_parser *json = r->client->parser;
	json_ref more = client_find(r->client, 0, "has_more"), page = client_find(r->client, 0, "next_page");
	struct slice next = json_is(json, page, JSON_STRING) ? json_string(json, page) : SLICE("");

	if (json_is(json, more, JSON_FALSE)) {
		*r->cursor = '\0';
		return true;
	}
	if (!json_is(json, more, JSON_TRUE))
		return refuse(r, "has_more", "true or false");
	if (!next.size || next.size >= sizeof(r->cursor) || memchr(next.data, '\0', next.size))
		return refuse(r, "next_page", "a cursor, since has_more is true");
	if (slice_equal(next, slice_of_string(r->cursor)))
		return report_fail(
			r->client, r->account, r->kind, "next_page repeats (expected the next page's cursor)");
	snprintf(r->cursor, sizeof(r->cursor), "%.*s", SLICE_ARGUMENTS(next));
	return true;
}

static bool read_page(struct reading *r)
{
	const struct json_parser *json = r->client->parser;

	if (!json_is(json, client_find(r->client, 0, "data"), JSON_ARRAY))
		return refuse(r, "data", "a list of buckets");
	for (json_ref bucket = client_first_row(r->client); bucket != JSON_NONE; bucket = json_next(json, bucket))
		if (!read_bucket(r, bucket))
			return false;
	return read_cursor(r);
}

static bool read_pages(struct reading *r)
{
	uint32_t pages_max = r->comparison->day_count + SPARE_PAGES;
	char target[CLIENT_PATH_BYTES];

	for (uint32_t page = 0; page < pages_max; page++) {
		if (!write_target(r, target) || !report_request(r->client, r->account, r->kind, target) ||
			!read_page(r))
			return false;
		if (!*r->cursor)
			return true;
	}
	return report_fail(r->client, r->account, r->kind,
		"there is no end after %u pages (expected one for each day at most)", pages_max);
}

bool report_read(struct client *client, const struct reconcile_account *account, struct comparison *comparison)
{
	const struct report_form *form = account->form;
	bool is_unnamed = account->part && form->unnamed_part && strcmp(account->part, form->unnamed_part) == 0;
	struct reading r = {.client = client, .account = account, .form = form, .comparison = comparison};

	for (r.kind = 0; r.kind < REPORT_KINDS; r.kind++) {
		r.picks_part = account->part && (is_unnamed || !form->part_filters[r.kind]);
		if (!read_pages(&r))
			return false;
	}
	return true;
}
