/* /v1/me/keys: a person who has signed in lists, makes, renews and revokes keys of their own. */
#include "route/serve/local/holder_keys.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/control/tenancy/tenancy.h"
#include "route/oidc/jwt.h"
#include "route/oidc/key_claims.h"
#include "route/serve/call/revocation.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/authenticate.h"
#include "route/serve/request/personal_key.h"

#include <stdlib.h>
#include <sys/param.h>

enum { FRAME_BYTES = 2048, JSON_BYTES_A_BYTE = 6 };

struct change {
	struct tenancy_ask ask;
	struct request *request;
	holder_key_made *respond;
	void *context;
	struct slice new_key;                   /* its settings, while others are removed first; NULL data: none */
	unsigned replaced_count, removed_count; /* how many working keys have to go, and how many have */
	const struct personal_key_settings *removed[];
};

static bool refuse_off(struct request *request, struct slice message)
{
	return page_refuse(request, 403, SLICE("personal_keys_off"), message, SLICE_NONE);
}

/* False: refused. */
static bool admit(struct request *request)
{
	if (request->person && !request->identifying.personal_key_id)
		return holder_admit(request);
	return refuse_off(
		request, SLICE("Only a person who has signed in manages personal keys. Send the issuer's token."));
}

bool holder_admit_maker(struct request *request)
{
	if (!admit(request))
		return false;
	return request->person->key_rule->personal_keys ||
	       refuse_off(
		       request, SLICE("You may not make keys here. Ask the gateway's operator to set personal_keys."));
}

/* ---- listing ---- */

static void print_keys(const struct request *request, struct text *json)
{
	char person[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_personal_keys(request->snapshot->keys, request->person->user, person);
	const struct personal_key_settings *key;

	text_literal(json, "{\"object\":\"list\",\"data\":[");
	while ((key = tenant_walk_next(&walk))) {
		json_put_object(json, NULL);
		tenant_print(TENANT_PERSONAL_KEY, key, container_of(key, struct tenant, item.personal_key),
			request->received_wall_ns, json);
		text_char(json, '}');
	}
	text_char(json, ']');
	json_put_u64(json, "max", request->person->key_rule->personal_keys);
	text_literal(json, "}\n");
}

static void page_keys(struct request *request)
{
	if (admit(request))
		request_answer_printed(request, MEDIA_JSON, print_keys);
}

/* ---- the choice of a team ---- */

/* Leaves the token's claims in the shard's view. Its signature was checked when the request began. False: refused. */
static bool view_claims(struct request *request)
{
	struct slice token = key_presented(&request->http->head);
	char *memory = arena_alloc(&request->arena, jwt_memory_bytes(token));
	struct jwt jwt;

	return (memory && jwt_read(token, request->worker->json, memory, &jwt) == TOKEN_GOOD) ||
	       request_refuse_memory(request);
}

/* NULL: the rule's team does not exist, or the person is disabled there. */
static const struct key_settings *key_of_rule(const struct request *request, const struct claim_rule *rule)
{
	const struct tenant_index *index = request->snapshot->keys;
	const struct key_settings *key = key_find_by_id(index, slice_of_string(rule->key_id));

	return key && !people_disable(&index->people, key, slice_of_string(request->person->user)) ? key : NULL;
}

bool holder_find_teams(struct request *request, struct strings *teams)
{
	const struct person *person = request->person;
	const struct claim_rule *rule = NULL;

	*teams = (struct strings){0};
	if (!person || !person->key_rule || request->identifying.personal_key_id)
		return true;
	teams->list = page_alloc(request, person->issuer->key_count * sizeof(*teams->list));
	if (!teams->list || !view_claims(request))
		return false;
	while ((rule = person_next_team(request->worker->json, person, rule)))
		if (!strings_contain(teams, rule->team) && key_of_rule(request, rule))
			teams->list[teams->count++] = rule->team;
	return true;
}

/* ---- keys that give up their place ---- */

static bool works(const struct request *request, const struct personal_key_settings *key)
{
	return key->expires_at_ns > request->received_wall_ns;
}

/* A key that is in use counts as newer than those made within the next hour, which may never be used. */
static uint64_t last_needed_s(const struct personal_key_settings *key)
{
	const struct tenant *tenant = container_of(key, struct tenant, item.personal_key);

	return MAX(tenant->used_s + UINT64_C(3600), tenant->meta.created_ns / NS_PER_S);
}

/* Returns the key of the device flow that was needed longest ago, and among equals the oldest. Ids rise with the time.
 */
static const struct personal_key_settings *least_used(const struct request *request, const struct change *change)
{
	char person[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_personal_keys(request->snapshot->keys, request->person->user, person);
	const struct personal_key_settings *key, *least = NULL;

	while ((key = tenant_walk_next(&walk))) {
		bool is_gone = false;

		for (unsigned i = 0; change && i < change->removed_count; i++)
			is_gone |= change->removed[i] == key;
		if (key->device_flow && works(request, key) && !is_gone &&
			(!least || last_needed_s(key) < last_needed_s(least)))
			least = key;
	}
	return least;
}

/* More than one has to go after the limit was lowered. None goes unless that makes room. */
static unsigned count_replaced(const struct request *request)
{
	char person[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_personal_keys(request->snapshot->keys, request->person->user, person);
	unsigned count = 0, by_hand = 0, max = request->person->key_rule->personal_keys;

	for (const struct personal_key_settings *key; (key = tenant_walk_next(&walk));) {
		count += works(request, key);
		by_hand += works(request, key) && !key->device_flow;
	}
	return count >= max && by_hand < max ? count + 1 - max : 0;
}

const struct personal_key_settings *holder_replaced_key(const struct request *request)
{
	return count_replaced(request) ? least_used(request, NULL) : NULL;
}

/* NULL: the person has none. */
static const struct personal_key_settings *find_expired(const struct request *request)
{
	char person[PERSON_DIGEST_BYTES];
	struct tenant_walk walk = tenant_personal_keys(request->snapshot->keys, request->person->user, person);
	const struct personal_key_settings *key;

	do
		key = tenant_walk_next(&walk);
	while (key && (works(request, key) || tenant_item_is_refused(key)));
	return key;
}

/* ---- a change ---- */

static void ask(struct change *change, enum tenancy_verb verb, struct slice id, struct slice body)
{
	const struct tenancy_ask last = change->ask;

	change->ask = (struct tenancy_ask){.shard = last.shard,
		.done = last.done,
		.actor = last.actor,
		.personal_keys_max = last.personal_keys_max,
		.verb = verb,
		.kind = TENANT_PERSONAL_KEY,
		.id = id,
		.query = SLICE(""),
		.body = body};
	request_hold(change->request);
	tenancy_ask_start(change->request->worker->services->tenancy, &change->ask);
}

static void go_on_making(struct change *change)
{
	struct slice settings = change->new_key;

	if (change->removed_count < change->replaced_count) {
		const struct personal_key_settings *key = least_used(change->request, change);

		change->removed[change->removed_count++] = key;
		ask(change, TENANCY_REMOVE, slice_of_string(key->id), SLICE_NONE);
	} else {
		change->new_key = SLICE_NONE;
		ask(change, TENANCY_CREATE, SLICE_NONE, settings);
	}
}

static void pass_answer(void *context, const struct tenancy_ask *done)
{
	struct request *request = context;

	if (request->gone)
		return;
	if (done->answer)
		request_answer(request, done->status, MEDIA_JSON,
			arena_copy(&request->arena, slice_of(done->answer, done->answer_bytes)));
	else
		page_refuse_ask(request, done);
}

static void on_changed(struct tenancy_ask *done)
{
	struct change *change = container_of(done, struct change, ask);
	struct request *request = change->request;
	/* A key that only this client could have learnt is not made for one that has left. */
	bool goes_on = change->new_key.data && !(request->gone && change->respond == pass_answer);

	assert_on_shard(request->worker->shard);
	assert(!change->new_key.data || done->verb != TENANCY_CREATE); /* a new key waits only for a removal */
	if (!goes_on)
		change->respond(change->context, done);
	if (done->answer)
		explicit_bzero(done->answer, done->answer_bytes);
	free(done->answer);
	free(done->replication.unconfirmed);
	if (goes_on)
		go_on_making(change);
	request_release(request);
}

/* NULL: refused. */
static struct change *make_change(struct request *request)
{
	struct change *change = page_alloc(request, sizeof(*change) + count_replaced(request) * sizeof(void *));

	if (!change)
		return NULL;
	change->request = request;
	change->respond = pass_answer;
	change->context = request;
	change->ask.shard = request->worker->shard;
	change->ask.done = on_changed;
	change->ask.personal_keys_max = request->person->key_rule->personal_keys;
	request_actor(request, &change->ask.actor);
	return change;
}

/* Returns the person's key that the path names. NULL: refused. */
static const struct personal_key_settings *find_own(struct request *request)
{
	const struct personal_key_settings *key =
		tenant_index_item(request->snapshot->keys, TENANT_PERSONAL_KEY, request->argument);

	if (key && strcmp(key->user, request->person->user) == 0)
		return key;
	page_refuse(request, 404, SLICE("key_not_found"),
		SLICE("You have no key with this id. GET /v1/me/keys lists them."), SLICE("id"));
	return NULL;
}

static void page_revoke(struct request *request)
{
	const struct personal_key_settings *key = admit(request) ? find_own(request) : NULL;
	struct change *change = key ? make_change(request) : NULL;

	if (change)
		ask(change, TENANCY_REMOVE, slice_of_string(key->id), SLICE_NONE);
}

/* ---- making one ---- */

/* A member that is absent or null leaves `text` alone. False: it is no text. */
static bool read_text(struct request *request, const char *name, struct slice *text, unsigned *count)
{
	const struct json_parser *json = request->worker->json;
	json_ref member = json_member(json, 0, slice_of_string(name));

	*count += member != JSON_NONE;
	if (member == JSON_NONE || json_type(json, member) == JSON_NULL)
		return true;
	if (json_type(json, member) != JSON_STRING)
		return false;
	*text = arena_copy_padded(&request->arena, json_string(json, member));
	return text->data;
}

bool holder_read_order(struct request *request, struct key_order *order)
{
	struct json_parser *json = request->worker->json;
	bool is_named = order->name.data;
	unsigned count = 0;

	if (is_named && !request->http->body.size)
		return true;
	if (json_try_parse(json, request->http->body) == 0 && json_type(json, 0) == JSON_OBJECT &&
		(is_named || read_text(request, "name", &order->name, &count)) && order->name.data &&
		read_text(request, "team", &order->team, &count) && json_count(json, 0) == count)
		return true;
	return request_refuse_invalid(request, SLICE("invalid_value"),
		is_named ? SLICE("Send a JSON object with a team or nothing: {\"team\": \"web\"}.")
			 : SLICE("Send a JSON object with a name, and a team or nothing else: {\"name\": \"laptop\"}."),
		is_named ? SLICE("team") : SLICE("name"));
}

/* With the claims in view. NULL: the person may not choose that team. */
static const struct claim_rule *find_rule(const struct request *request, struct slice team)
{
	struct person person = *request->person;

	if (!team.data)
		return person.key_rule;
	if (!person_choose_team(request->worker->json, team, &person) || !key_of_rule(request, person.key_rule))
		return NULL;
	return person.key_rule;
}

/* With the claims in view. `order` is NULL for a renewal. NULL data: refused. */
static struct slice print_settings(
	struct request *request, const struct claim_rule *rule, const struct key_order *order)
{
	const struct key_settings *key = key_find_by_id(request->snapshot->keys, slice_of_string(rule->key_id));
	size_t token_bytes = key_presented(&request->http->head).size;
	uint64_t expires_at_ns =
		(request->received_wall_ns / NS_PER_S) * NS_PER_S + rule->personal_keys_days * NS_PER_DAY;
	struct text claims = arena_text(&request->arena, token_bytes + KEY_CLAIMS_FRAME_BYTES);
	struct text settings =
		arena_text(&request->arena, KEY_ORDER_BODY_BYTES + FRAME_BYTES + JSON_BYTES_A_BYTE * token_bytes);
	struct person by_rules = {.issuer = request->person->issuer}; /* whose team may have disabled them */
	struct slice padded = SLICE_NONE;

	person_apply_rules(request->worker->json, &by_rules);
	key_claims_print(request->person->issuer, request->worker->json, expires_at_ns, &claims);
	text_char(&settings, '{');
	if (order) {
		json_put_text(&settings, "name", order->name);
		json_put_bool(&settings, "team_chosen", order->team.data || rule != by_rules.key_rule);
		json_put_bool(&settings, "device_flow", order->device_flow);
	}
	json_put_string(&settings, "user", request->person->user);
	json_put_string(&settings, "key_id", key->id);
	json_put_string(&settings, "workspace", key->workspace);
	json_put_string(&settings, "team", key->team);
	json_put_time(&settings, "expires_at", expires_at_ns);
	json_put_text(&settings, "claims", text_slice(&claims));
	text_char(&settings, '}');
	if (!claims.full && !settings.full)
		padded = arena_copy_padded(&request->arena, text_slice(&settings));
	if (!padded.data)
		request_refuse_memory(request);
	return padded;
}

struct slice holder_print_key(struct request *request, const struct key_order *order)
{
	const struct claim_rule *rule;

	if (!view_claims(request))
		return SLICE_NONE;
	rule = find_rule(request, order->team);
	if (rule)
		return print_settings(request, rule, order);
	request_refuse_invalid(request, SLICE("invalid_value"),
		SLICE("No rule lets you make a key for this team. GET /v1/me lists your teams."), SLICE("team"));
	return SLICE_NONE;
}

/* A new key takes the place of an expired one, so that a person's rows do not pile up. */
bool holder_make_key(
	struct request *request, struct slice settings, bool device_flow, holder_key_made *made, void *context)
{
	const struct personal_key_settings *expired = find_expired(request);
	struct change *change = make_change(request);

	if (!change)
		return false;
	change->respond = made;
	change->context = context;
	change->new_key = settings;
	change->replaced_count = device_flow ? count_replaced(request) : 0;
	if (expired)
		ask(change, TENANCY_REMOVE, slice_of_string(expired->id), SLICE_NONE);
	else
		go_on_making(change);
	return true;
}

static void page_create(struct request *request)
{
	struct key_order order = {.device_flow = false};
	struct slice settings;

	if (!holder_admit_maker(request) || !holder_read_order(request, &order))
		return;
	settings = holder_print_key(request, &order);
	if (settings.data)
		holder_make_key(request, settings, false, pass_answer, request);
}

/* ---- renewing one ---- */

/* Nobody guards a secret that has stopped working, so a renewal never brings one back. False: refused. */
static bool check_renewable(struct request *request, const struct personal_key_settings *key)
{
	const struct key_settings *acts_as = personal_key_acts_as(request, key);

	if (revocation_key_end(acts_as, request->received_wall_ns) != KEY_END_NONE ||
		people_disable(&request->snapshot->keys->people, acts_as, slice_of_string(key->user)))
		return page_refuse(request, 409, SLICE("key_not_renewable"),
			SLICE("This key has stopped working, so it cannot be renewed. Make a new one."), SLICE("id"));
	if (!key->team_chosen && strcmp(key->workspace, request->key->workspace) != 0)
		return page_refuse(request, 409, SLICE("key_not_renewable"),
			SLICE("You have moved to another workspace. Revoke this key, and make a new one."),
			SLICE("id"));
	return true;
}

static void page_renew(struct request *request)
{
	const struct personal_key_settings *key = holder_admit_maker(request) ? find_own(request) : NULL;
	const struct claim_rule *rule;
	struct change *change;
	struct slice settings;

	if (!key || !check_renewable(request, key) || !view_claims(request))
		return;
	rule = find_rule(request, key->team_chosen ? slice_of_string(key->team) : SLICE_NONE);
	if (!rule) {
		page_refuse(request, 409, SLICE("key_not_renewable"),
			SLICE("You have left this key's team. Revoke this key, and make a new one."), SLICE("id"));
		return;
	}
	settings = print_settings(request, rule, NULL);
	change = settings.data ? make_change(request) : NULL;
	if (change)
		ask(change, TENANCY_UPDATE, slice_of_string(key->id), settings);
}

const struct route page_holder_keys_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me/keys"), ACCESS_KEY, UINT32_MAX, .handle = page_keys},
	{HTTP_POST, SLICE_INIT("/v1/me/keys"), ACCESS_KEY, UINT32_MAX, KEY_ORDER_BODY_BYTES, .handle = page_create},
	{HTTP_POST, SLICE_INIT("/v1/me/keys/*/renew"), ACCESS_KEY, UINT32_MAX, KEY_ORDER_BODY_BYTES,
		.handle = page_renew},
	{HTTP_DELETE, SLICE_INIT("/v1/me/keys/*"), ACCESS_KEY, UINT32_MAX, .handle = page_revoke},
	{0},
};
