/*
 * /admin/recommendations. A recommendation is recomputed before a decision, so none is applied on stale evidence.
 *
 * A change through the admin API is stored in one batch with its decision. A change of the file cannot be, so it takes
 * four steps: the editor plans it, the decision is stored as unconfirmed, the editor makes it, and the decision is
 * confirmed. An unconfirmed decision counts only while its change is in effect, so any step may be the last.
 *
 * The audit log gets recommendation.apply, .dismiss or .undo, and .prepare_apply or .prepare_undo before the file is
 * replaced.
 */
#include "route/admin/api/report.h"

#include "core/buffer.h"
#include "core/clock.h"
#include "route/admin/api/reload.h"
#include "route/admin/recommendations/rules.h"
#include "route/admin/recommendations/weekly.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/page_events.h"

#include <errno.h>
#include <stdio.h>

#define RETRY_NS (10 * NS_PER_MS)

enum verb { VERB_APPLY, VERB_DISMISS, VERB_UNDO, VERB_CHECK };

struct listing {
	struct report report;
	enum recommendation_status status;
};

struct decision {
	struct report report;
	enum verb verb;
	struct slice id;
	bool manual; /* the operator makes the change, or has made it */
	struct timer retry;
	struct recommendation found;
	bool undoing; /* `found` was decided before */
	bool changes; /* more than the decision changes */
	struct tenancy_ask ask;
	struct file_change file;
	char message[TENANCY_MESSAGE_BYTES];
	char body[sizeof(((struct change *)0)->undo) + BUFFER_PADDING_BYTES];
	char record[RECOMMENDATION_BYTES_MAX], before[RECOMMENDATION_BYTES_MAX], after[RECOMMENDATION_BYTES_MAX];
};

static struct review review_of(const struct report *report, struct slice wanted)
{
	return (struct review){.traffic.snapshot = report->request->snapshot,
		.coverage = report->coverage,
		.wanted = wanted,
		.store = report->services->store,
		.cancelled = &report->cancelled,
		.shelf = weekly_shelf(report->services->admin.weekly)};
}

/* ---- the list ---- */

static int list(struct report *report)
{
	struct review review = review_of(report, SLICE_NONE);
	int err = review_run(&review);

	if (!err) {
		weekly_set_counts(report->services->admin.weekly, review.open_counts);
		err = review_print(&review, container_of(report, struct listing, report)->status, &report->json);
	}
	review_fini(&review);
	return err;
}

static void admin_list(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	enum recommendation_status status = RECOMMENDATION_STATUSES;
	struct listing *listing;

	while (request_next_parameter(request, &rest, &name, &value)) {
		status = 0;
		while (status < RECOMMENDATION_STATUSES &&
			!slice_equal(value, slice_of_string(recommendation_statuses[status])))
			status++;
		if (status == RECOMMENDATION_STATUSES || !slice_equal(name, SLICE("status"))) {
			request_refuse_invalid(request, SLICE("invalid_value"),
				SLICE("The only filter is status: open, applied or dismissed."), name);
			return;
		}
	}
	listing = page_alloc(request, sizeof(*listing));
	if (!listing)
		return;
	*listing = (struct listing){{request, .work = list}, status};
	report_start(&listing->report);
}

/* ---- whether a decision can be made: on the report's thread ---- */

/* Writes the PATCH into `body`. Returns a status of 0, or the refusal. */
static struct api_error write_body(struct decision *decision, const struct snapshot *snapshot)
{
	struct text body = text_over(decision->body, sizeof(decision->body) - BUFFER_PADDING_BYTES);
	struct text message = text_over(decision->message, sizeof(decision->message));
	struct change *change = &decision->found.change;
	struct slice path = SLICE("");
	int err = decision->undoing ? change_write_undo(change, snapshot, &body, &path)
				    : change_write_patch(change, snapshot, &body);

	body.data[body.size] = '\0';
	if (!err)
		return (struct api_error){0};
	if (err == -ENOMEM)
		return api_error_of(503, SLICE("out_of_memory"),
			SLICE("The gateway is out of memory. Nothing was changed; try again in a moment."), SLICE_NONE);
	change_print_path(change, path, &message);
	text_string(&message, decision->undoing ? CHANGE_SINCE_APPLIED : " has just been changed. Try again.");
	return api_error_of(409, SLICE("setting_changed"), text_slice(&message), SLICE_NONE);
}

static struct api_error judge(struct decision *decision, const struct recommendation *found)
{
	const struct snapshot *snapshot = decision->report.request->snapshot;

	if (!found)
		return api_error_of(404, SLICE("recommendation_not_found"),
			SLICE("No recommendation has this id now. GET /admin/recommendations lists them."), SLICE_NONE);
	decision->found = *found;
	decision->undoing = found->status != RECOMMENDATION_OPEN;
	if (decision->undoing && decision->verb < VERB_UNDO)
		return api_error_of(409, SLICE("already_decided"),
			SLICE("This recommendation was already applied or dismissed."), SLICE_NONE);
	if (!decision->undoing && decision->verb == VERB_UNDO)
		return api_error_of(409, SLICE("not_decided"),
			SLICE("This recommendation is open, so there is nothing to undo."), SLICE_NONE);
	if (decision->manual || decision->verb == VERB_DISMISS || found->not_changed[0])
		return (struct api_error){0};
	if (found->status == RECOMMENDATION_APPLIED && found->patch[0] && !found->change.settings[0])
		return api_error_of(409, SLICE("cannot_undo"),
			SLICE("This recommendation was applied without a record of "
			      "the old value. Put it back by hand, and have the decision forgotten."),
			SLICE_NONE);
	decision->changes = decision->undoing ? found->change.undo[0]
					      : found->change.settings[0] && !change_holds(&found->change, snapshot);
	if (!decision->changes && !decision->undoing && found->change.settings[0])
		WRITE(decision->found.not_changed,
			"Nothing was changed, since the settings have these values already.");
	return decision->changes && !found->change.in_file ? write_body(decision, snapshot) : (struct api_error){0};
}

static int find(struct report *report)
{
	struct decision *decision = container_of(report, struct decision, report);
	struct review review = review_of(report, decision->id);
	int err = review_run(&review);

	if (!err)
		report->refusal = judge(decision, trie_get(&review.all, decision->id));
	review_fini(&review);
	return err;
}

/* ---- the decision's record ---- */

static struct slice print(const struct recommendation *recommendation, char memory[static RECOMMENDATION_BYTES_MAX])
{
	struct text json = text_over(memory, RECOMMENDATION_BYTES_MAX);

	recommendation_print(recommendation, false, &json);
	return text_slice(&json);
}

static struct tenancy_note note_of(struct decision *decision, const char *verb, bool keeps_record)
{
	const struct recommendation *found = &decision->found;
	struct slice id = slice_of_string(found->id);
	struct tenancy_note note = {"recommendation", verb, id, .record = {RECORDS_RECOMMENDATIONS, .id = id}};

	if (keeps_record)
		note.record.value = slice_of(decision->record, recommendation_encode(found, decision->record));
	return note;
}

/* The note's `after` is also the response. An undone decision has no record, so its recommendation can come back. */
static struct tenancy_note final_note(struct decision *decision)
{
	static const char *const verbs[] = {[VERB_APPLY] = "apply", [VERB_DISMISS] = "dismiss", [VERB_UNDO] = "undo"};
	struct tenancy_note note = note_of(decision, verbs[decision->verb], !decision->undoing);
	struct recommendation reopened = decision->found;

	reopened.status = RECOMMENDATION_OPEN;
	reopened.change.undo[0] = '\0';
	note.before = decision->undoing ? print(&decision->found, decision->before) : SLICE_NONE;
	note.after = print(decision->undoing ? &reopened : &decision->found, decision->after);
	return note;
}

/* ---- a change through the admin API ---- */

/* The settings may have changed while the receipts were read, so the PATCH is written anew. */
static bool compose(struct tenancy_ask *ask, struct settings_ref *current)
{
	struct decision *decision = ask->context;
	struct api_error refusal = write_body(decision, snapshot_of(current));

	ask->status = refusal.status;
	ask->code = refusal.code;
	snprintf(ask->message, sizeof(ask->message), "%.*s", (int)refusal.message.size, refusal.message.data ?: "");
	ask->body = slice_of_string(decision->body);
	ask->note = note_of(decision, decision->ask.note.verb, !decision->undoing);
	ask->note.before = decision->ask.note.before;
	ask->note.after = decision->ask.note.after;
	return !refusal.status;
}

static void change_stored(struct decision *decision, struct admin_ask *ask)
{
	const struct change *change = &decision->found.change;
	bool is_tenant = change->target < TARGET_MODEL;

	decision->ask = (struct tenancy_ask){.verb = is_tenant ? TENANCY_UPDATE : TENANCY_SECTION,
		.section = SECTION_ROUTING,
		.kind = is_tenant ? (enum tenant_kind)change->target : TENANT_KEY,
		.id = slice_of_string(change->id),
		.note = final_note(decision),
		.compose = compose,
		.context = decision};
	admin_ask_composed(ask, &decision->ask, decision->ask.note.after);
}

static void store_decision(struct decision *decision)
{
	struct request *request = decision->report.request;
	struct admin_ask *ask = admin_ask_make(request);
	struct tenancy_note note;

	if (!ask) {
		request_refuse_memory(request);
	} else if (decision->changes) {
		change_stored(decision, ask);
	} else {
		note = final_note(decision);
		admin_ask_note(ask, &note, note.after);
	}
}

/* ---- a change of the file ---- */

static void only_mark(struct decision *decision)
{
	struct recommendation *found = &decision->found;

	WRITE(found->not_changed, "Nothing was changed, and the recommendation is only marked as applied. "
				  "The file has the change already, and the next reload puts it into effect.");
	found->unconfirmed = decision->changes = false;
	found->change.undo[0] = '\0';
	store_decision(decision);
}

static void on_refused(struct file_change *file, const struct api_error *error)
{
	request_refuse(container_of(file, struct decision, file)->report.request, error);
}

static void answer_check(struct decision *decision, struct slice diff)
{
	struct request *request = decision->report.request;
	struct text json = arena_text(&request->arena, RECOMMENDATION_BYTES_MAX + diff.size);

	text_char(&json, '{');
	recommendation_print_action(&decision->found.change, decision->body, json_put(&json, "action"));
	text_add(json_put(&json, "diff"), diff);
	text_literal(&json, "}\n");
	request_answer_json(request, &json);
}

static void store_note(struct decision *decision, struct tenancy_note note, void (*done)(struct tenancy_ask *ask))
{
	struct request *request = decision->report.request;
	const struct tenancy_actor actor = decision->ask.actor;

	decision->ask = (struct tenancy_ask){
		.shard = request->worker->shard, .done = done, .verb = TENANCY_NOTE, .note = note, .actor = actor};
	request_hold(request);
	tenancy_ask_start(request->worker->services->tenancy, &decision->ask);
}

/* The change stands even if the store could not confirm it. */
static void on_confirmed(struct tenancy_ask *ask)
{
	struct request *request = container_of(ask, struct decision, ask)->report.request;

	if (!request->gone)
		request_answer(request, 200, MEDIA_JSON, ask->note.after);
	request_release(request);
}

static void on_made(struct file_change *file, struct slice)
{
	struct decision *decision = container_of(file, struct decision, file);

	decision->found.unconfirmed = false;
	store_note(decision, final_note(decision), on_confirmed);
}

static void on_prepared(struct tenancy_ask *ask)
{
	struct decision *decision = container_of(ask, struct decision, ask);
	struct request *request = decision->report.request;

	decision->file.task = TASK_MAKE_CHANGE;
	decision->file.done = on_made;
	if (!request->gone && ask->status == 200)
		admin_change_file(request, &decision->file);
	else if (!request->gone)
		page_refuse_ask(request, ask);
	request_release(request);
}

static void on_planned(struct file_change *file, struct slice diff)
{
	struct decision *decision = container_of(file, struct decision, file);
	const char *undo = decision->found.change.undo;

	if (decision->verb == VERB_CHECK) {
		answer_check(decision, diff);
		return;
	}
	if (!decision->undoing && !undo[strspn(undo, (const char[]){CHANGE_UNDO_END, '\0'})]) {
		only_mark(decision);
		return;
	}
	decision->found.unconfirmed = true;
	store_note(
		decision, note_of(decision, decision->undoing ? "prepare_undo" : "prepare_apply", true), on_prepared);
}

static void change_file(struct decision *decision)
{
	struct request *request = decision->report.request;
	const struct api_error forbidden = api_error_of(403, SLICE("role_missing"),
		SLICE("This changes the configuration file, which only the role owner may do."), SLICE_NONE);

	request_actor(request, &decision->ask.actor);
	decision->file = (struct file_change){
		TASK_PLAN_CHANGE, &decision->found.change, decision->undoing, on_planned, on_refused};
	if (role_may(request_role(request), ACTION_CONFIGURE))
		admin_change_file(request, &decision->file);
	else
		request_refuse(request, &forbidden);
}

/* ---- deciding ---- */

static void decide(struct report *report)
{
	struct decision *decision = container_of(report, struct decision, report);
	struct recommendation *found = &decision->found;

	if (!decision->undoing) {
		found->status = decision->verb == VERB_DISMISS ? RECOMMENDATION_DISMISSED : RECOMMENDATION_APPLIED;
		found->decided_ns = shard_wall_ns(report->request->worker->shard);
	}
	if (decision->changes && found->change.in_file)
		change_file(decision);
	else if (decision->verb == VERB_CHECK)
		answer_check(decision, SLICE("null"));
	else
		store_decision(decision);
}

static void end_turn(struct request *request)
{
	const struct decision *decision = request_handler(request, HANDLER_RECOMMENDATION_DECISION);

	if (request->status == 200 && decision->verb != VERB_CHECK)
		weekly_count_decision(request->worker->services->admin.weekly,
			recommendation_rules[decision->found.kind]->type, decision->undoing);
	request->worker->services->admin.deciding = false;
}

/* Decisions run one at a time, so each sees the previous one. A request is held until its decision is stored. */
static void take_turn(struct timer *retry)
{
	static const struct request_events events = {.broken = page_broken, .done = page_done, .freed = end_turn};
	struct decision *decision = container_of(retry, struct decision, retry);
	struct request *request = decision->report.request;

	if (request->gone) {
		request_release(request);
	} else if (atomic_exchange(&request->worker->services->admin.deciding, true)) {
		timer_arm(request_timers(request), retry, request_now_ns(request) + RETRY_NS);
	} else {
		request->events = &events;
		request_set_handler(request, HANDLER_RECOMMENDATION_DECISION, decision);
		report_start(&decision->report);
		request_release(request);
	}
}

/* False: the request was refused. */
static bool read_manual(struct request *request, bool *manual)
{
	struct slice rest = request->http->head.query, name, value;

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (!slice_equal(name, SLICE("manual")))
			continue;
		*manual = slice_equal(value, SLICE("true"));
		if (!*manual && !slice_equal(value, SLICE("false")))
			return request_refuse_invalid(
				request, SLICE("invalid_value"), SLICE("manual is true or false."), name);
	}
	return true;
}

static void admin_decide(struct request *request)
{
	struct decision *decision = arena_zalloc(&request->arena, sizeof(*decision));
	struct slice id = arena_copy(&request->arena, request->argument);

	if (!decision || !id.data) {
		request_refuse_memory(request);
		return;
	}
	if (!read_manual(request, &decision->manual))
		return;
	decision->report = (struct report){request, find, .done = decide};
	decision->verb = request->route->verb;
	decision->id = id;
	request_hold(request);
	timer_init(&decision->retry, take_turn);
	take_turn(&decision->retry);
}

#define DECISION_ROUTE(path, what)                                                                                     \
	ADMIN_ROUTE(HTTP_POST, "/admin/recommendations/*/" path, ACTION_CHANGE_ROUTING, admin_decide), .verb = (what)

/* Whoever may change the routing may also change keys, teams and workspaces. change_file() guards the file. */
const struct route admin_recommendations_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/recommendations", ACTION_VIEW_SPEND, admin_list)},
	{DECISION_ROUTE("check", VERB_CHECK)},
	{DECISION_ROUTE("apply", VERB_APPLY)},
	{DECISION_ROUTE("dismiss", VERB_DISMISS)},
	{DECISION_ROUTE("undo", VERB_UNDO)},
	{0},
};
