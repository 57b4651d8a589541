/* The step that finds the end user whom a token, a key, a header or the request's body names. */
#include "route/serve/call/user.h"

#include "route/metering/limits/user.h"
#include "route/serve/call/estimates.h"
#include "route/serve/request/disabled_user.h"
#include "route/serve/request/user_header.h"
#include "store/receipt_block.h"

#include <errno.h>
#include <sys/param.h>

#define HASHED_PREFIX "sha256:"

struct call_user {
	struct limit_entry *entry;
	struct person_terms terms; /* in the request's own snapshot */
	int result;
	struct slice given; /* the name that the call has brought, for its receipt */
	char name[];        /* the id under which that counts */
};

struct user_wait {
	struct limit_user_opening opening;
	struct call *call;
	struct call_user *user;
	enum call_step step; /* that waits */
};

struct person_terms request_user_terms(const struct request *request, struct slice name)
{
	return people_terms_with_key(
		&request->snapshot->keys->people, request->workspace, request->key, name, request->received_wall_ns);
}

bool request_list_models(struct request *request, struct person_terms *terms)
{
	struct model_budget_settings *memory = arena_alloc(&request->arena, terms->model_entry_count * sizeof(*memory));

	if (memory)
		people_list_models(terms, memory);
	return memory != NULL;
}

static struct limit_user_binding binding_of(const struct call *call, const struct store *store, bool is_person)
{
	const struct request *request = call->request;

	return (struct limit_user_binding){.book = request->worker->limits->book,
		.settings = request->settings,
		.store = store,
		.workspace = request->workspace,
		.name = call->user->name,
		.key = request->key,
		.is_person = is_person,
		.terms = call->user->terms};
}

static void on_bound(struct limit_user_opening *opening)
{
	const struct user_wait *wait = container_of(opening, struct user_wait, opening);
	struct request *request = wait->call->request;

	assert_on_shard(request->worker->shard);
	wait->user->entry = opening->binding.user;
	wait->user->result = opening->binding.result;
	call_wake(wait->call, wait->step);
	request_release(request);
}

static enum call_step refuse_header(struct call *call, const char *header)
{
	struct text message = arena_text(&call->request->arena, 256);

	text_format(&message, "The header %s has to name the end user, once, in %s.", header, EXPECTED_LABEL);
	if (message.full)
		return call_refuse_memory(call);
	return call_refuse(
		call, api_error_of(400, SLICE("invalid_user"), text_slice(&message), slice_of_string(header)));
}

enum call_step call_refuse_nameless(struct call *call)
{
	return call_refuse(call,
		api_error_of(400, SLICE("invalid_user"),
			SLICE("This workspace requires an end user. A request to a model can name one in 'user', or in "
			      "'metadata.user_id' of the Messages API. Other requests need the workspace's users.header."),
			SLICE("user")));
}

static struct call_user *make_user(struct call *call, struct slice name)
{
	struct request *request = call->request;
	char memory[PERSON_NAME_BYTES];
	const struct slice id = person_resolve(&request->snapshot->keys->people.ids, name, memory);
	const size_t given_at = id.data == name.data ? 0 : id.size + 1;
	struct call_user *user = arena_alloc(&request->arena, sizeof(*user) + given_at + name.size + 1);

	if (!user)
		return NULL;
	*user = (struct call_user){
		.terms = request_user_terms(request, id), .given = slice_of(user->name + given_at, name.size)};
	if (user->terms.model_entry_count && !request_list_models(request, &user->terms))
		return NULL;
	if (given_at)
		*(char *)mempcpy(user->name, id.data, id.size) = '\0';
	*(char *)mempcpy(user->name + given_at, name.data, name.size) = '\0';
	call->user = user;
	user->entry = limit_user_find(request->worker->limits->book, request->workspace->id, user->name);
	return user;
}

/* Meters that the user has already go on counting, for a budget that may come later. */
static enum call_step note_user(struct call *call, struct slice name)
{
	struct call_user *user = make_user(call, name);

	if (!user)
		return call_refuse_memory(call);
	if (!user->entry)
		call->user = NULL;
	call->receipt.user = user->given;
	return CALL_NEXT;
}

int call_bind_user(struct call *call, struct slice name)
{
	const struct person_terms terms = request_user_terms(call->request, name);
	struct limit_user_binding binding;
	struct call_user *user;

	if (call->request->workspace->users.from_body && !person_is_bounded(&terms))
		return 0;
	user = make_user(call, name);
	if (!user)
		return -ENOMEM;
	if (user->entry)
		return 0;
	binding = binding_of(call, NULL, true);
	limit_user_bind(&binding);
	user->entry = binding.user;
	return binding.result;
}

/* The request is held, and with it the snapshot that has its workspace. */
static enum call_step ask_for_meters(struct call *call)
{
	struct request *request = call->request;
	const struct services *services = request->worker->services;
	struct user_wait *wait = arena_alloc(&request->arena, sizeof(*wait));

	if (!wait)
		return call_refuse_memory(call);
	*wait = (struct user_wait){
		.opening = {.binding = binding_of(call, services->store, request_proven_user(request)),
			.shard = request->worker->shard,
			.binding_thread = services->tenancy_thread,
			.done = on_bound},
		.call = call,
		.user = call->user,
		.step = call->step};
	request_hold(request);
	limit_user_open(&wait->opening);
	return CALL_WAIT;
}

static bool is_ready(const struct call_user *user)
{
	enum limit_user_stage stage = user->entry ? limit_user_stage(user->entry) : LIMIT_USER_METERED;

	if (stage == LIMIT_USER_METERED || (stage == LIMIT_USER_PLACED && budget_has_amount(user->terms.budget.nusd)))
		return false;
	return !user->terms.budget.model_count || limit_user_has_bounds(user->entry, &user->terms.budget);
}

/* A name takes its place for good, so a request that its key's limits of requests refuse gets none. */
enum call_step call_find_user(struct call *call, struct slice name)
{
	struct call_user *user = make_user(call, name);

	if (!user)
		return call_refuse_memory(call);
	if (is_ready(user))
		return step_user_found(call);
	return request_proven_user(call->request) ? ask_for_meters(call) : call_try_admission(call, ask_for_meters);
}

bool call_renew_user(struct call *call)
{
	const struct call_user *user;

	if (!call->receipt.user.size || !call->request->workspace)
		return true;
	user = make_user(call, call->receipt.user);
	if (user && !user->entry)
		call->user = nullptr;
	return user && (is_ready(user) || !person_is_bounded(&user->terms));
}

const char *user_label_of(struct arena *arena, struct slice name)
{
	bool fits = check_label(name);
	struct text label = arena_text(arena, 1 + (fits ? name.size : strlen(HASHED_PREFIX) + 2 * sizeof(struct hash)));

	if (fits) {
		text_add(&label, name);
	} else {
		struct hash hash = hash_of(name);

		text_literal(&label, HASHED_PREFIX);
		text_hex(&label, hash.bytes, sizeof(hash.bytes));
	}
	text_char(&label, '\0');
	return label.full ? NULL : label.data;
}

/* Some clients send a new name for each session, so a name gets meters only where they can refuse something. */
enum call_step call_claim_user(struct call *call, const char *label)
{
	const struct slice name = slice_of_string(label);
	const struct person_terms terms = request_user_terms(call->request, name);

	if (revocation_check_user(call, name) == CALL_REFUSE)
		return CALL_REFUSE;
	return person_is_bounded(&terms) ? call_find_user(call, name) : note_user(call, name);
}

static bool names_users_like_litellm(const struct request *request)
{
	return request->settings->http.litellm_user_headers && request->workspace->users.from_body;
}

/* These headers stand in for the body's name. Empty: nobody. */
static struct slice name_in_litellm_headers(const struct request *request)
{
	struct slice name;

	if (!names_users_like_litellm(request))
		return SLICE_NONE;
	name = request_header(request, SLICE("x-litellm-customer-id"));
	return name.size ? name : request_header(request, SLICE("x-litellm-end-user-id"));
}

static enum call_step find_in_head(struct call *call, bool required)
{
	const struct request *request = call->request;
	struct slice header, claimed, name = SLICE_NONE;
	const char *label;

	if (request_proven_user(request))
		return call_find_user(call, slice_of_string(request_proven_user(request)));
	header = slice_of_string(request->workspace->users.header);
	claimed = name_in_litellm_headers(request);
	if (header.data && !user_header_read(&request->http->head, header, required && !claimed.size, &name))
		return refuse_header(call, header.data);
	if (name.size)
		return call_find_user(call, name);
	if (!claimed.size)
		return required ? call_refuse_nameless(call) : CALL_NEXT;
	label = user_label_of(&call->request->arena, claimed);
	return label ? call_claim_user(call, label) : call_refuse_memory(call);
}

/* LiteLLM requires a user only of a POST that is not for MCP, so its clients name none elsewhere. */
static enum call_step find_without_body(struct call *call, bool litellm_requires)
{
	const struct request *request = call->request;

	if (!call_names_users(call))
		return CALL_NEXT;
	return find_in_head(
		call, request->workspace->users.required && (litellm_requires || !names_users_like_litellm(request)));
}

enum call_step step_user(struct call *call)
{
	return find_without_body(call, call->request->http->head.method == HTTP_POST);
}

enum call_step step_user_of_mcp(struct call *call)
{
	return find_without_body(call, false);
}

enum call_step step_user_of_head(struct call *call)
{
	const struct workspace_settings *workspace = call->request->workspace;

	if (!call_names_users(call))
		return CALL_NEXT;
	return find_in_head(call, workspace->users.required && !workspace->users.from_body);
}

enum call_step step_user_found(struct call *call)
{
	if (call->user->result == -EDQUOT)
		return call_refuse(call, api_error_of(403, SLICE("too_many_users"), SLICE(TOO_MANY_USERS), SLICE_NONE));
	if (call->user->result < 0)
		return call_refuse_memory(call);
	call->receipt.user = call->user->given;
	return CALL_NEXT;
}

/* A key without a team is out of every team's reach, so its word counts like the issuer's. */
static bool first_called_outside(const struct limit_entry *user, const char *team)
{
	const char *first_team;

	if (limit_user_stage(user) == LIMIT_USER_METERED)
		return false;
	first_team = limit_user_first_team(user);
	return !first_team || (limit_user_first_signed_in(user) && strcmp(first_team, team) != 0);
}

/* Every node knows a person's personal keys. Without any, this node goes by the first call that it saw. */
static __attribute__((noinline)) bool signs_in_outside(const struct call *call, const struct key_settings *key)
{
	struct person_id_list ids;
	struct owned_walk walk = {call->request->snapshot->keys, TENANT_PERSONAL_KEY, .ids = &ids};
	const struct slice team = slice_of_string(key->team);
	const struct personal_key_settings *own;
	bool is_outside = first_called_outside(call->user->entry, key->team);

	person_list_ids(&walk.index->people.ids, call->user->given, &ids);
	while ((own = owned_walk_next(&walk))) {
		if (slice_equal(team, slice_of_string(own->team)))
			return false;
		is_outside |= strcmp(own->workspace, key->workspace) == 0;
	}
	return is_outside;
}

bool call_names_outsider(const struct call *call)
{
	const struct request *request = call->request;

	return !request_proven_user(request) && request->key->team && !request->key->people &&
	       request->settings->access.callers.issuer_count && signs_in_outside(call, request->key);
}

/*
 * A team's admin must not block an outsider's budget with money that nobody pays. So the call reserves no more for an
 * unbounded cost than those budgets say which that admin cannot change.
 */
static __attribute__((noinline)) void spare_outsider(const struct call *call, struct limit_subject *joined)
{
	const struct request *request = call->request;
	const struct team_settings *team =
		tenant_index_item(request->snapshot->keys, TENANT_TEAM, slice_of_string(request->key->team));
	int64_t default_nusd =
		default_reserve_nusd(request->settings, settings_estimate(request->settings) && joined->reserve_unset);
	int64_t granted_nusd = MAX(default_nusd, request->workspace->budget.unbounded_reserve_nusd);

	if (team)
		granted_nusd = MAX(granted_nusd, team->budget.unbounded_reserve_nusd);
	if (!call->user->terms.has_budget_in_team)
		granted_nusd = MAX(granted_nusd, call->user->terms.budget.unbounded_reserve_nusd);
	if (granted_nusd > 0)
		joined->unbounded_reserve_nusd = MIN(joined->unbounded_reserve_nusd, granted_nusd);
}

const struct limit_subject *call_with_user(struct call *call, const struct limit_subject *subject)
{
	struct limit_subject *joined = arena_alloc(&call->request->arena, sizeof(*joined));
	const struct person *person = call->request->person;

	if (person_has_budget(&call->user->terms))
		limit_user_note_caller(call->user->entry, call->request->key->team,
			person && person->reports_name ? person->name : NULL);
	if (joined) {
		*joined = *subject;
		limit_user_join(joined, call->user->entry, &call->user->terms);
		if (call_names_outsider(call))
			spare_outsider(call, joined);
	}
	return joined;
}

bool call_user_has_budget(const struct call *call)
{
	struct person_terms terms;

	if (!call->user)
		return false;
	terms = request_user_terms(call->request, slice_of_string(call->user->name));
	return person_has_budget(&terms);
}

bool call_user_scope(const struct call *call, struct budget_scope *scope)
{
	if (!call->user || !call->user->entry)
		return false;
	*scope = limit_user_scope(call->user->entry, &call->user->terms.budget);
	return true;
}

const char *call_user_name(const struct call *call)
{
	return call->user->given.data;
}
