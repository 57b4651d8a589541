/* POST /admin/what-if. Its body is read on the report's thread. */
#include "route/admin/api/report.h"

#include "core/clock.h"
#include "core/decimal.h"
#include "proto/llm/chat/chat.h"
#include "route/admin/what_if/what_if.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/metering/limits/reset.h"
#include "route/metering/limits/shard.h"
#include "route/settings/period.h"

#include <errno.h>
#include <sys/param.h>

enum { BODY_BYTES = 4 << 20, ERRORS_BYTES = 16384, LIMIT_DEFAULT = 100, LIMIT_MAX = 1000 };
#define SPAN_DEFAULT_NS (7 * 86400 * NS_PER_S)

struct job {
	struct report report;
	struct slice body, config; /* config has NULL data for the running configuration */
	struct what_if question;
	struct text errors, ignored;
};

/* Adds to *known if the budget has that member. */
static bool read_amount(const struct json_parser *json, json_ref budget, const char *name, int64_t *nusd, size_t *known)
{
	json_ref value = json_member(json, budget, slice_of_string(name));

	*nusd = -1;
	*known += value != JSON_NONE;
	return !chat_given(json, value) || (decimal_read(json_raw(json, value), USD_DIGITS, DECIMAL_PLAIN, nusd) &&
						   *nusd >= 0 && *nusd <= INT64_C(1000000000) * 1000000000);
}

static bool read_budget(struct job *job, const struct json_parser *json, json_ref value)
{
	struct slice scope = chat_member_text(json, value, SLICE("scope")),
		     id = chat_member_text(json, value, SLICE("id"));
	struct other_budget *budget = &job->question.budget;
	size_t known = 2;

	budget->kind = TENANT_KEY;
	while (budget->kind <= TENANT_WORKSPACE &&
		!slice_equal(scope, slice_of_string(tenant_shapes[budget->kind].name)))
		budget->kind++;
	if (budget->kind > TENANT_WORKSPACE || !id.size || id.size > TENANT_ID_BYTES_MAX ||
		!tenant_index_item(job->report.request->snapshot->keys, budget->kind, id))
		return false;
	*(char *)mempcpy(budget->id, id.data, id.size) = '\0';
	return read_amount(json, value, "daily_usd", &budget->nusd[BUDGET_DAILY], &known) &&
	       read_amount(json, value, "weekly_usd", &budget->nusd[BUDGET_WEEKLY], &known) &&
	       read_amount(json, value, "monthly_usd", &budget->nusd[BUDGET_MONTHLY], &known) &&
	       json_count(json, value) == known;
}

static bool read_member(struct job *job, const struct json_parser *json, json_ref value)
{
	struct slice name = json_key(json, value);
	bool is_text = json_type(json, value) == JSON_STRING;
	struct slice text = is_text ? json_string(json, value) : json_raw(json, value);
	uint64_t limit;

	if (slice_equal(name, SLICE("config"))) {
		job->config = text;
		return is_text;
	}
	if (slice_equal(name, SLICE("budget")))
		return json_type(json, value) == JSON_OBJECT && read_budget(job, json, value);
	if (slice_equal(name, SLICE("since")))
		return period_read_since(text, &job->question.coverage.since_ns);
	if (slice_equal(name, SLICE("until")))
		return period_read_until(text, &job->question.coverage.until_ns);
	if (!slice_equal(name, SLICE("limit")) || !parameter_u64(text, &limit))
		return false;
	job->question.differences_max = (unsigned)limit;
	return limit <= LIMIT_MAX;
}

static bool refuse(struct job *job, struct slice param)
{
	text_add(&job->errors, api_error_excerpt(param, API_ERROR_NAME_BYTES_MAX));
	job->report.refusal = api_error_of(400, SLICE("invalid_value"),
		SLICE("Send a JSON object with any of: config (YAML as a string), since and until (RFC 3339 or Unix "
		      "seconds, "
		      "since being the earlier and in the past), limit (0 to 1000), budget (the scope key, team or "
		      "workspace, the id of one that exists, and any of daily_usd, weekly_usd and monthly_usd)."),
		param.size ? text_slice(&job->errors) : SLICE_NONE);
	return false;
}

static bool read_body(struct job *job, struct json_parser *json)
{
	struct coverage *coverage = &job->question.coverage;

	coverage->since_ns = coverage->until_ns - SPAN_DEFAULT_NS;
	if (json_try_parse(json, job->body) || json_type(json, 0) != JSON_OBJECT)
		return refuse(job, SLICE(""));
	for (json_ref value = json_first(json, 0); value != JSON_NONE; value = json_next(json, value))
		if (json_type(json, value) != JSON_NULL && !read_member(job, json, value))
			return refuse(job, json_key(json, value));
	coverage->until_ns = MIN(coverage->until_ns, job->report.coverage.until_ns);
	return coverage->since_ns <= coverage->until_ns ? true : refuse(job, SLICE("since"));
}

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	struct text *errors = context;

	text_append(errors, "\n", line, ":", column, ": ", message);
}

static int replay(struct job *job)
{
	struct what_if *question = &job->question;
	const struct settings *running = question->settings;
	int err = 0;

	question->has_reset = limit_book_has_reset(
		job->report.request->worker->limits->book, (uint32_t)(question->coverage.since_ns / NS_PER_DAY));
	if (!job->config.data)
		return what_if_run(question, &job->report.json);
	text_literal(&job->errors, "The configuration cannot be replayed:");
	question->settings = what_if_parse(job->config, running, complain, &job->errors);
	if (question->settings && (what_if_print_ignored(running, question->settings, &job->ignored, &job->errors) ||
					  *question->budget.id))
		err = what_if_run(question, &job->report.json);
	else
		job->report.refusal = (struct api_error){.status = 400,
			.code = SLICE("invalid_configuration"),
			.message = text_slice(&job->errors),
			.whole = true};
	settings_free(question->settings);
	return err;
}

static int work(struct report *report)
{
	struct job *job = container_of(report, struct job, report);
	struct json_parser *json = json_parser_open(BODY_BYTES);
	int err;

	if (!json)
		return -ENOMEM;
	job->question = (struct what_if){.store = report->services->store,
		.running = report->request->snapshot,
		.settings = report->request->snapshot->base->settings,
		.stored = &report->stored,
		.coverage = report->coverage,
		.ignored = &job->ignored,
		.differences_max = LIMIT_DEFAULT,
		.cancelled = &report->cancelled};
	err = read_body(job, json) ? replay(job) : 0;
	json_parser_close(json);
	return err;
}

static void admin_what_if(struct request *request)
{
	struct job *job = arena_alloc(&request->arena, sizeof(*job));

	if (job)
		*job = (struct job){.report = {request, .work = work},
			.body = arena_copy_padded(&request->arena, request->http->body),
			.errors = arena_text(&request->arena, ERRORS_BYTES),
			.ignored = arena_text(&request->arena, WHAT_IF_IGNORED_BYTES)};
	if (job && job->body.data && !job->errors.full && !job->ignored.full)
		report_start(&job->report);
	else
		request_refuse_memory(request);
}

const struct route admin_what_if_routes[] = {
	{HTTP_POST, SLICE_INIT("/admin/what-if"), ACCESS_ADMIN, ACTION_OPERATE, BODY_BYTES, .handle = admin_what_if},
	{0},
};
