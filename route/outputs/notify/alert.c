/* What is told of budgets: see alert.h. */
#include "route/outputs/notify/alert.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/ulid.h"
#include "route/metering/limits/cluster.h"
#include "route/outputs/notify/auto_reload.h"

#include <ctype.h>

enum { TEXT_ID_BYTES_MAX = 64 };

struct report {
	const struct workspace_settings *workspace;
	const char *id;
	const struct budget_scope *scope;
	enum budget_window window;
	uint32_t day;
	const struct budget_account *account;
	bool full;
};

static const char *scope_id(const struct report *r)
{
	return r->id[0] ? r->id : r->workspace->id;
}

static void print_day(struct text *json, uint32_t day)
{
	char memory[64];
	struct text time = text_over(memory, sizeof(memory));

	text_rfc3339(&time, day * UINT64_C(86400) * NS_PER_S);
	text_json(json, slice_of(memory, sizeof("2026-01-01") - 1));
}

void alert_begin(struct text *json, struct shard *shard, const char *type, struct slice node, const char *workspace)
{
	struct ulid ulid = ulid_make(&shard->rand, shard_wall_ns(shard));
	char id[ULID_TEXT_BYTES];

	ulid_print(&ulid, id);
	text_format(json, "{\"id\":\"alert_%.*s\"", ULID_TEXT_BYTES, id);
	json_put_string(json, "type", type);
	json_put_time(json, "created_at", shard_wall_ns(shard));
	json_put_text(json, "node", node);
	json_put_string(json, "workspace", workspace);
}

void alert_begin_text(struct text *json, const char *what, const char *workspace, const char *kind, const char *id)
{
	text_format(json, ",\"text\":\"tollgate: %s (workspace %s", what, workspace);
	if (id) {
		text_format(json, ", %s ", kind);
		for (size_t i = 0; i < TEXT_ID_BYTES_MAX && id[i]; i++)
			text_char(json, isalnum((unsigned char)id[i]) || strchr("_-.=/:*", id[i]) ? id[i] : '?');
	}
	text_char(json, ')');
}

static const char *what_of(const struct report *r)
{
	return r->full ? "a budget has no room for a call" : "a budget comes near its end";
}

static void print_text(const struct report *r, struct text *json)
{
	alert_begin_text(json, what_of(r), r->workspace->id, budget_scope_name(r->scope->place),
		r->id[0] ? r->id : NULL);
	text_literal(json, ": ");
	text_usd(json, r->account->used_nusd);
	text_literal(json, " of ");
	text_usd(json, r->scope->limits_nusd[r->window]);
	text_format(json, " USD %s\"", budget_window_name(r->window));
}

static void print_body(const struct webhook_shard *own, const struct report *r, struct text *json)
{
	int64_t limit_nusd = r->scope->limits_nusd[r->window];

	alert_begin(json, own->shard, r->full ? "budget.exceeded" : "budget.threshold", own->node, r->workspace->id);
	json_put_string(json, "scope", budget_scope_name(r->scope->place));
	json_put_string(json, "scope_id", scope_id(r));
	json_put_string(json, "window", budget_window_name(r->window));
	print_day(json_put(json, "window_begins"), budget_first_day(r->window, r->day));
	json_put_u64(json, "threshold_percent", r->full ? 100 : r->workspace->alert_threshold_percent);
	json_put_usd(json, "budget_usd", limit_nusd);
	json_put_usd(json, "spent_usd", r->account->used_nusd);
	json_put_usd(json, "reserved_usd", r->account->reserved_nusd);
	json_put_usd(json, "unaccounted_usd", r->account->lost_nusd);
	print_text(r, json);
	text_char(json, '}');
}

static void deliver(struct webhook_shard *own, const struct report *report)
{
	const struct workspace_settings *workspace = report->workspace;
	char memory[WEBHOOK_BODY_BYTES];
	struct text body = text_over(memory, sizeof(memory));

	if (!workspace->alert_webhook_url)
		return;
	print_body(own, report, &body);
	if (!body.full)
		webhook_send(own, workspace, WEBHOOK_ALERTS, text_slice(&body), NULL, NULL);
}

/* ---- what was reached ---- */

static void tell(struct webhook_shard *own, const struct report *report)
{
	struct log_field fields[] = {LOG_TEXT("workspace", slice_of_string(report->workspace->id)),
		LOG_TEXT("scope", slice_of_string(budget_scope_name(report->scope->place))),
		LOG_TEXT("id", slice_of_string(scope_id(report))),
		LOG_TEXT("window", slice_of_string(budget_window_name(report->window))),
		LOG_INT("budget_nusd", report->scope->limits_nusd[report->window]),
		LOG_INT("spent_nusd", report->account->used_nusd)};

	if (own->log)
		log_say(own->log, LOG_WARN,
			what_of(report), fields,
			sizeof(fields) / sizeof(fields[0]));
	deliver(own, report);
}

static void alert_budget(struct webhook_shard *own, const struct limit_subject *subject,
	const struct budget_scope *scope, uint32_t moment, const struct budget_refusal *refusal)
{
	for (enum budget_window window = 0; !scope->balance && window < BUDGET_WINDOWS; window++) {
		bool refused = refusal && refusal->meter == scope->meter && refusal->window == window &&
			       budget_refusal_is_alarming(refusal);
		const struct budget_account *account;
		struct budget_account since_reset;
		struct report report;
		unsigned reached;

		if (scope->limits_nusd[window] < 0)
			continue;
		reached = budget_reached(
			scope, window, moment, subject->workspace->alert_threshold_percent, refused, &account);
		if (!reached)
			continue;
		since_reset = (struct budget_account){.reserved_nusd = account->reserved_nusd,
			.used_nusd = budget_spent_nusd(scope->meter, window, moment),
			.lost_nusd = budget_unaccounted_nusd(scope->meter, window, moment)};
		report = (struct report){subject->workspace, scope->meter->id, scope, window,
			budget_day(scope->meter, window, moment), &since_reset, false};
		if (reached & BUDGET_NEAR)
			tell(own, &report);
		report.full = true;
		if (reached & BUDGET_FULL)
			tell(own, &report);
	}
}

void alert_budgets(struct webhook_shard *own, const struct limit_subject *subject, uint32_t moment,
	const struct budget_refusal *refusal)
{
	if (!subject->workspace)
		return;
	for (unsigned i = 0; i < subject->budget_count; i++)
		alert_budget(own, subject, &subject->budgets[i], moment, refusal);
	if (subject->has_balance && !own->retired)
		auto_reload_look(own, subject->workspace, subject->budgets[subject->budget_count].balance,
			&(struct auto_reload_cluster){0});
}

void alert_cluster(struct webhook_shard *own, const struct limit_shard *limits, const char *workspace,
	const struct escrow_alert *alert)
{
	const struct limit_subject *subject =
		limit_subject_of(limits->table, &(struct key_settings){.workspace = (char *)workspace});
	const struct budget_account account = {
		.used_nusd = alert->used_nusd, .reserved_nusd = alert->reserved_nusd, .lost_nusd = alert->lost_nusd};
	struct budget_scope scope = {.place = alert->place};
	enum budget_window window = (enum budget_window)alert->id.kind;

	if (!subject->workspace)
		return;
	if (window < BUDGET_WINDOWS) {
		scope.limits_nusd[window] = alert->limit_nusd;
		tell(own, &(struct report){subject->workspace, alert->scope_id.data, &scope, window,
				  alert->id.first_day, &account, alert->mark == BUDGET_FULL});
	} else if (subject->balance && !own->retired) {
		auto_reload_look(own, subject->workspace, subject->balance->meter,
			&(struct auto_reload_cluster){limit_book_escrow(limits->book),
				limit_balance_elsewhere_nusd(limits->book, subject->balance->meter),
				limit_balance_booked_elsewhere_nusd(limits->book, subject->balance->meter),
				alert->has_open_top_up});
	}
}
