/* What is told of budgets: see alert.h. */
#include "route/outputs/notify/alert.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/latest.h"
#include "core/ulid.h"
#include "route/control/tenancy/keys.h"
#include "route/metering/limits/cluster.h"
#include "route/metering/money/share.h"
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
	struct slice team, name; /* of a key, or of a user by the call that is the cause; empty: unknown */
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

void alert_add_id(struct text *json, const char *id)
{
	for (size_t i = 0; i < TEXT_ID_BYTES_MAX && id[i]; i++) {
		bool follows_scheme = i && id[i] == '/' && (id[i - 1] == ':' || id[i - 1] == '/');

		text_char(json, !follows_scheme && (isalnum((unsigned char)id[i]) || strchr("_-.=/:*", id[i])) ? id[i] : '?');
	}
}

void alert_begin_text(struct text *json, const char *what, const char *workspace, const char *kind, const char *id)
{
	text_format(json, ",\"text\":\"tollgate: %s (workspace %s", what, workspace);
	if (id) {
		text_format(json, ", %s ", kind);
		alert_add_id(json, id);
	}
	text_char(json, ')');
}

/* A chat service takes an @ for a mention only at the start of a word. */
void alert_add_name(struct text *json, struct slice name)
{
	for (size_t at = 0, bytes; at < name.size && at < TEXT_ID_BYTES_MAX; at += bytes ? bytes : 1) {
		unsigned char c = (unsigned char)name.data[at];
		bool is_in_word = at && isalnum((unsigned char)name.data[at - 1]);

		bytes = text_utf8_bytes(name.data + at, name.size - at);
		if (bytes > 1 || isalnum(c) || (c && strchr(" _-.,'", c)) || (c == '@' && is_in_word))
			text_add(json, slice_of(name.data + at, bytes));
		else
			text_char(json, '?');
	}
}

void alert_add_minute(struct text *json, uint64_t wall_ns)
{
	LOCAL_TEXT(time, 64);

	text_rfc3339(&time, wall_ns);
	text_format(json, "%.10s at %.5s UTC", time.data, time.data + sizeof("2026-01-01"));
}

static const char *what_of(const struct report *r)
{
	return r->full ? "a budget has too little left for a call" : "a budget comes near its end";
}

static void print_text(const struct report *r, bool with_spend, struct text *json)
{
	alert_begin_text(json, what_of(r), r->workspace->id, budget_scope_name(r->scope->place),
		r->id[0] ? r->id : NULL);
	text_literal(json, ": ");
	alert_add_name(json, r->name);
	text_string(json, !r->name.size ? "" : with_spend ? " has spent " : " has ");
	if (with_spend)
		text_usd(json, r->account->used_nusd);
	else
		text_literal(json, "a budget");
	text_literal(json, " of ");
	text_usd(json, r->scope->limits_nusd[r->window]);
	text_format(json, " USD %s", budget_window_name(r->window));
	if (with_spend && r->account->lost_nusd) {
		text_literal(json, ", and another ");
		text_usd(json, r->account->lost_nusd);
		text_literal(json, " USD are unaccounted");
	}
	text_format(json, ". %s. To allow more, raise it on the dashboard's page %s\"",
		r->full ? "Calls that it cannot pay for get 402 until it resets" : "Once it is spent, calls get 402",
		r->scope->place == BUDGET_USER ? "People" : "Budgets");
}

static void print_body(const struct webhook_shard *own, const struct report *r, bool with_spend, struct text *json)
{
	int64_t limit_nusd = r->scope->limits_nusd[r->window];

	alert_begin(json, own->shard, r->full ? "budget.exceeded" : "budget.threshold", own->node, r->workspace->id);
	json_put_string(json, "scope", budget_scope_name(r->scope->place));
	json_put_string(json, "scope_id", scope_id(r));
	json_put_string(json, "window", budget_window_name(r->window));
	print_day(json_put(json, "window_begins"), budget_first_day(r->window, r->day));
	json_put_u64(json, "threshold_percent", r->full ? 100 : r->workspace->alert_threshold_percent);
	json_put_usd(json, "budget_usd", limit_nusd);
	if (with_spend) {
		json_put_usd(json, "spent_usd", r->account->used_nusd);
		json_put_usd(json, "reserved_usd", r->account->reserved_nusd);
		json_put_usd(json, "unaccounted_usd", r->account->lost_nusd);
	}
	print_text(r, with_spend, json);
	text_char(json, '}');
}

/* It has no URL unless the workspace has such a team. */
static struct webhook_target team_webhook(
	const struct webhook_shard *own, const struct workspace_settings *workspace, struct slice id)
{
	const struct team_settings *team = id.size ? tenant_index_item(own->snapshot->keys, TENANT_TEAM, id) : NULL;

	return team && strcmp(team->workspace, workspace->id) == 0 ? webhook_of_team(team) : (struct webhook_target){0};
}

void alert_send_to_team(
	struct webhook_shard *own, const struct workspace_settings *workspace, struct slice team, struct slice body)
{
	webhook_send(own, team_webhook(own, workspace, team), body, NULL, NULL);
}

/* Adds the team that the budget concerns, and a key's name. A bound by model has its scope's id, a colon and its match. */
static struct report with_owner(const struct webhook_shard *own, struct report r)
{
	struct slice rest = slice_of_string(r.id), id = slice_cut(&rest, ':');
	const struct key_settings *key = r.scope->place == BUDGET_KEY ? key_find_by_id(own->snapshot->keys, id) : NULL;

	if (key) {
		r.team = slice_of_string(key->team);
		r.name = slice_of_string(key->name);
	} else if (r.scope->place == BUDGET_TEAM) {
		r.team = id;
	}
	return r;
}

static void deliver_to(struct webhook_shard *own, struct webhook_target target, const struct report *r, bool with_spend)
{
	LOCAL_TEXT(body, WEBHOOK_BODY_BYTES);

	print_body(own, r, with_spend, &body);
	if (!body.full)
		webhook_send(own, target, text_slice(&body), NULL, NULL);
}

/* A person's spend is one count across teams, so no team is told it. */
static void deliver(struct webhook_shard *own, const struct report *report)
{
	const struct report named = with_owner(own, *report), *r = &named;
	bool is_about_person = r->scope->place == BUDGET_USER;

	if (!is_about_person || r->workspace->alerts_people)
		deliver_to(own, webhook_of_workspace(r->workspace, WEBHOOK_ALERTS), r, true);
	deliver_to(own, team_webhook(own, r->workspace, r->team), r, !is_about_person);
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

static void name_caller(struct report *report, const struct limit_subject *subject, struct budget_caller *memory)
{
	struct latest_caller *latest = report->scope->meter->caller;

	report->team = slice_of_string(subject->key ? subject->key->team : NULL);
	if (!latest)
		return;
	latest_read(&latest->busy, &latest->caller, memory, sizeof(*memory));
	report->name = slice_of_string(memory->name);
}

static void alert_budget(struct webhook_shard *own, const struct limit_subject *subject,
	const struct budget_scope *scope, uint32_t moment, const struct budget_refusal *refusal)
{
	for (enum budget_window window = 0; !scope->balance && window < BUDGET_WINDOWS; window++) {
		bool refused = refusal && refusal->meter == scope->meter && refusal->window == window &&
			       budget_refusal_is_alarming(refusal);
		const struct budget_account *account;
		struct budget_account since_reset;
		struct budget_caller caller;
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
			budget_day(scope->meter, window, moment), &since_reset, .full = false};
		if (scope->place == BUDGET_USER)
			name_caller(&report, subject, &caller);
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
			refusal && refusal->place == BUDGET_BALANCE && refusal->is_for_unaccounted,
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
	struct slice name = alert->scope_id, id = slice_cut(&name, '\0'), team = slice_cut(&name, '\0');

	if (!subject->workspace)
		return;
	if (window < BUDGET_WINDOWS) {
		scope.limits_nusd[window] = alert->limit_nusd;
		tell(own, &(struct report){subject->workspace, id.data, &scope, window,
				  alert->id.first_day, &account, alert->mark == BUDGET_FULL, team, name});
	} else if (subject->balance && !own->retired) {
		auto_reload_look(own, subject->workspace, subject->balance->meter, alert->mark == BUDGET_FULL,
			&(struct auto_reload_cluster){limit_book_escrow(limits->book),
				limit_balance_share(limits->book, subject->balance->meter)->elsewhere,
				limit_balance_share(limits->book, subject->balance->meter)->used_elsewhere,
				alert->has_open_top_up});
	}
}
