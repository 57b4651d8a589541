#include "route/admin/what_if/callers.h"

#include "route/control/tenancy/tenant_index.h"
#include "route/serve/call/user.h"

#include <errno.h>
#include <sys/param.h>

enum {
	KEPT_MAX = 16384, /* each takes some kilobytes; further callers are worked out for each call */
	NAME_BYTES = 1024,
};

struct row {
	const struct key_settings *key;
	const struct limit_subject *key_subject;
	const struct workspace_settings *workspace;
	uint64_t until_ns; /* what follows holds before this time */
	const struct endpoint *endpoint;
	struct call_user *user;
	struct what_if_caller caller;
};

static bool has_terms(const struct budget_settings *budget, const struct limit_settings *limits)
{
	return person_budget_is_given(budget) || budget->unbounded_reserve_nusd > 0 || person_limits_are_given(limits);
}

static bool has_terms_for_users(const struct tenant_index *tenants)
{
	struct tenant_walk workspaces = tenant_workspaces(tenants);
	bool has_any = tenants->people.by_place.count > 0;

	for (const struct workspace_settings *workspace; (workspace = tenant_walk_next(&workspaces));) {
		struct tenant_walk teams =
			tenant_members(tenants, TENANT_TEAM, TENANT_WORKSPACE, slice_of_string(workspace->id));

		has_any |= has_terms(&workspace->users.budget, &workspace->users.limits);
		for (const struct team_settings *team; (team = tenant_walk_next(&teams));)
			has_any |= has_terms(&team->users.budget, &team->users.limits);
	}
	return has_any;
}

/* With an issuer, a call reserves less if its user is from another team. */
void what_if_callers_init(struct what_if_callers *callers, const struct snapshot *snapshot, struct arena_pool *pool)
{
	callers->users_differ = snapshot->settings->access.callers.issuer_count || has_terms_for_users(snapshot->keys);
	arena_init(&callers->arena, pool, SIZE_MAX / 2);
}

void what_if_callers_fini(struct what_if_callers *callers)
{
	row_table_fini(&callers->rows);
	arena_fini(&callers->arena);
}

/* ---- working a caller out ---- */

/* Returns the receipt's tags that have a budget, as a header would list them. NULL data if out of memory. */
static struct slice budgeted_tags(struct request *request, const struct receipt *receipt)
{
	struct text header =
		arena_text(&request->arena, request->workspace->tag_budget_count * (size_t)OUTCOME_NAME_BYTES);

	for (unsigned t = 0; t < request->workspace->tag_budget_count; t++) {
		const char *tag = request->workspace->tag_budgets[t].tag;
		struct slice value = slice_of_string(tag), name = slice_cut(&value, '=');
		bool found = false;

		for (unsigned i = 0; i < receipt->tag_count; i++)
			found |= slice_equal(receipt->tags[i].name, name) && slice_equal(receipt->tags[i].value, value);
		text_string(&header, found ? tag : "");
		text_char(&header, ',');
	}
	return text_or(&header, SLICE_NONE);
}

static void set_key(struct row *row, struct request *request, const struct receipt *receipt)
{
	const struct snapshot *snapshot = request->snapshot;

	if (!row->key && (row->key = key_find_by_id(snapshot->keys, receipt->key_id))) {
		row->key_subject = limit_subject_of(snapshot->limits, row->key);
		row->workspace = row->key_subject->workspace;
	}
	request->key = row->key;
	request->subject = row->key_subject;
	request->workspace =
		row->key ? row->workspace : tenant_index_item(snapshot->keys, TENANT_WORKSPACE, receipt->workspace);
}

/* These two return the status of a rejection, 0 or -ENOMEM. */
static int bind_endpoint(struct call *call, const struct receipt *receipt)
{
	const struct request *request = call->request;

	if (!request->key)
		return 401;
	if (!receipt->endpoint.data)
		return 0;
	call->endpoint = endpoint_find(request->snapshot->endpoints, receipt->endpoint);
	return call->endpoint && endpoint_is_of(call->endpoint, request->key) ? 0 : 404;
}

static int bind_user(struct call *call, const struct receipt *receipt)
{
	const struct request *request = call->request;
	int err = 0;

	if (request->key->user && request->workspace)
		err = call_bind_user(call, slice_of_string(request->key->user));
	else if (receipt->user.size && (call_names_users(call) || request->settings->access.callers.issuer_count))
		err = call_bind_user(call, slice_of(receipt->user.data, MIN(receipt->user.size, OUTCOME_NAME_BYTES)));
	return err == -EDQUOT ? 403 : err;
}

/* Returns when the user's own settings next lapse, or UINT64_MAX. */
static uint64_t next_lapse_ns(const struct request *request, const struct receipt *receipt)
{
	const struct key_settings *key = request->key;
	const struct slice user = key->user ? slice_of_string(key->user) : receipt->user;
	const struct slice teams[] = {SLICE_NONE, slice_of_string(key->team)};
	uint64_t next_ns = UINT64_MAX;

	for (unsigned i = 0; user.size && i < (key->team ? 2 : 1); i++) {
		const struct person_settings *own = people_find(&request->snapshot->keys->people,
			(struct person_place){slice_of_string(key->workspace), user, teams[i]});

		if (own && person_phase_at(own, receipt->wall_ns).until_ns)
			next_ns = MIN(next_ns, person_phase_at(own, receipt->wall_ns).until_ns);
	}
	return next_ns;
}

/* Fills in the row with memory of the call's arena. A rejection may not last, so such a row holds for no other call. */
static bool work_out(const struct what_if_callers *callers, struct row *row, struct meters *meters,
	struct model_call *call, const struct receipt *receipt)
{
	struct call *base = &call->base;
	int refusal = bind_endpoint(base, receipt);

	if (!refusal && callers->users_differ)
		refusal = bind_user(base, receipt);
	row->until_ns = 0;
	row->endpoint = base->endpoint;
	row->user = base->user;
	row->caller = (struct what_if_caller){.refusal = (unsigned)MAX(refusal, 0)};
	if (refusal)
		return refusal > 0;
	row->caller.subject = limits_subject(base);
	if (!row->caller.subject)
		return false;
	row->caller.lines = lines_of(meters, call, row->caller.subject, 0);
	if (base->endpoint && !endpoint_is_allowed(base->endpoint, call->request->key))
		row->caller.refusal = 403;
	return true;
}

/* ---- keeping it ---- */

static bool keep(struct what_if_callers *callers, struct row *row, struct meters *meters, struct model_call *call,
	const struct receipt *receipt)
{
	struct request *request = call->request;
	const struct arena own = request->arena;
	bool is_done;

	request->arena = callers->arena;
	is_done = work_out(callers, row, meters, call, receipt);
	callers->arena = request->arena;
	request->arena = own;
	callers->kept_count++;
	if (is_done && !row->caller.refusal)
		row->until_ns = next_lapse_ns(request, receipt);
	return is_done;
}

static void add_part(struct text *name, struct slice part)
{
	text_char(name, (char)(part.data ? part.size + 1 : 0));
	text_add(name, part);
}

/* Returns `spare` if the caller gets no row. */
static struct row *row_of_name(struct what_if_callers *callers, const struct text *name, struct row *spare)
{
	struct row *row = NULL;

	if (!name->full && callers->rows.count < KEPT_MAX)
		row = row_table_add(&callers->rows, text_slice(name), sizeof(*row));
	else if (!name->full)
		row = row_table_find(&callers->rows, text_slice(name));
	return row ? row : memset(spare, 0, sizeof(*spare));
}

/* Which tags count depends on the key's workspace, so a call with such tags goes on to a second row. */
static struct row *find_row(
	struct what_if_callers *callers, struct call *call, const struct receipt *receipt, struct row *spare)
{
	struct request *request = call->request;
	LOCAL_TEXT(name, NAME_BYTES);
	struct row *row;

	add_part(&name, receipt->key_id);
	add_part(&name, receipt->endpoint);
	add_part(&name, callers->users_differ ? receipt->user : SLICE_NONE);
	row = row_of_name(callers, &name, spare);
	set_key(row, request, receipt);
	call->tags_header = SLICE("");
	if (!row->workspace || !row->workspace->tag_budget_count)
		return row;
	call->tags_header = budgeted_tags(request, receipt);
	text_add(&name, call->tags_header);
	return call->tags_header.data ? row_of_name(callers, &name, spare) : NULL;
}

/* A user whom nothing limits still needs a place in the workspace. */
static bool place_user(struct call *call, const struct receipt *receipt, struct what_if_caller *caller)
{
	int refusal = bind_user(call, receipt);

	call->user = NULL;
	if (refusal > 0)
		*caller = (struct what_if_caller){.refusal = (unsigned)refusal};
	return refusal >= 0;
}

bool what_if_callers_find(struct what_if_callers *callers, struct meters *meters, struct model_call *call,
	const struct receipt *receipt, struct what_if_caller *caller)
{
	struct row spare, *row = find_row(callers, &call->base, receipt, &spare);

	if (!row)
		return false;
	if (receipt->wall_ns >= row->until_ns) {
		bool keeps = row != &spare && !row->caller.refusal && callers->kept_count < KEPT_MAX;

		if (!(keeps ? keep(callers, row, meters, call, receipt)
			    : work_out(callers, row, meters, call, receipt)))
			return false;
	}
	call->base.endpoint = row->endpoint;
	call->base.user = row->user;
	*caller = row->caller;
	lines_pass_to(&caller->lines, call);
	return callers->users_differ || !caller->subject || place_user(&call->base, receipt, caller);
}
