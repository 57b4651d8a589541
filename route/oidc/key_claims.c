#include "route/oidc/key_claims.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/json/json.h"
#include "route/oidc/jwt.h"

#define LEFT_OUT "_claim_names"

/* Whether a claim's name or path leads into the member `name`. */
static bool leads_into(const char *claim, struct slice name)
{
	struct slice path = slice_of_string(claim);

	return claim && slice_starts_with(path, name) && (path.size == name.size || path.data[name.size] == '.');
}

static bool is_rewritten(struct slice name)
{
	return slice_equal(name, SLICE("exp")) || slice_equal(name, SLICE(LEFT_OUT));
}

static bool is_kept(const struct issuer_settings *issuer, struct slice name)
{
	const char *const always[] = {"iss", "aud", "client_id", "sub", "iat", "hasgroups", "email_verified",
		issuer->user_claim, issuer->name_claim};

	for (size_t i = 0; i < countof(always); i++)
		if (leads_into(always[i], name))
			return true;
	for (unsigned i = 0; i < issuer->key_count; i++)
		if (leads_into(issuer->keys[i].claim, name))
			return true;
	return false;
}

/* Adds the claims that are not kept to those that the issuer left out, so that no rule takes them for absent. */
static void print_left_out(const struct issuer_settings *issuer, const struct json_parser *claims, struct text *json)
{
	json_ref names = json_member(claims, 0, SLICE(LEFT_OUT));

	json_put_object(json, LEFT_OUT);
	for (json_ref at = json_is(claims, names, JSON_OBJECT) ? json_first(claims, names) : JSON_NONE; at != JSON_NONE;
		at = json_next(claims, at))
		text_add(json_put_key(json, json_key(claims, at)), json_raw(claims, at));
	for (json_ref at = json_first(claims, 0); at != JSON_NONE; at = json_next(claims, at))
		if (!is_kept(issuer, json_key(claims, at)) && !is_rewritten(json_key(claims, at)))
			text_char(json_put_key(json, json_key(claims, at)), '0');
	text_char(json, '}');
}

void key_claims_print(const struct issuer_settings *issuer, const struct json_parser *claims, uint64_t expires_at_ns,
	struct text *json)
{
	text_char(json, '{');
	json_put_u64(json, "exp", expires_at_ns / NS_PER_S);
	for (json_ref at = json_first(claims, 0); at != JSON_NONE; at = json_next(claims, at))
		if (is_kept(issuer, json_key(claims, at)) && !is_rewritten(json_key(claims, at)))
			text_add(json_put_key(json, json_key(claims, at)), json_raw(claims, at));
	print_left_out(issuer, claims, json);
	text_char(json, '}');
}

/* Keycloak and Entra ID name the client in `azp`, Okta in `cid`. An ID token need only have it as its audience. */
static bool is_for_client(const struct json_parser *claims, struct slice client)
{
	static const char *const names[] = {"azp", "client_id", "cid", "appid"};
	json_ref audience = json_member(claims, 0, SLICE("aud"));

	for (size_t i = 0; i < countof(names); i++)
		if (json_member(claims, 0, slice_of_string(names[i])) != JSON_NONE)
			return slice_equal(jwt_member_text(claims, 0, slice_of_string(names[i])), client);
	if (json_is(claims, audience, JSON_ARRAY) && json_count(claims, audience) == 1)
		audience = json_first(claims, audience);
	return json_is(claims, audience, JSON_STRING) && slice_equal(json_string(claims, audience), client);
}

bool key_claims_are_whole(const struct person *person, const struct json_parser *claims)
{
	return person->issuer->client_id && !person->projects &&
	       is_for_client(claims, slice_of_string(person->issuer->client_id)) &&
	       !person_lacks_claims(person->issuer, claims);
}

uint64_t key_claims_issued_ns(const struct json_parser *claims)
{
	const json_ref issued = json_member(claims, 0, SLICE("iat"));
	double seconds = 0;

	if (issued == JSON_NONE || !json_number(claims, issued, &seconds) || seconds < 0 || seconds > 1e10)
		return 0;
	return (uint64_t)seconds * NS_PER_S;
}

/* Whoever has got a leaver's address has their subject as their id: see route/control/tenancy/person_ids.h. */
static bool is_subject(
	const struct caller_settings *callers, const struct json_parser *claims, const char *id, struct person *person)
{
	return strchr(person->user, '@') &&
	       person_make_id(callers, person->issuer, jwt_member_text(claims, 0, SLICE("sub")), person->user) &&
	       strcmp(person->user, id) == 0;
}

bool key_claims_read(const struct caller_settings *callers, const struct json_parser *claims,
	const struct personal_key_settings *key, uint64_t wall_ns, struct person *person)
{
	if (person_read(callers, claims, wall_ns, person) != TOKEN_GOOD ||
		(strcmp(person->user, key->user) != 0 && !is_subject(callers, claims, key->user, person)) ||
		person->projects || !person->key_rule || !person->key_rule->personal_keys)
		return false;
	if (key->team_chosen && !person_choose_team(claims, slice_of_string(key->team), person))
		return false;
	person->has_role = false;
	person->expires_at_ns -= person->issuer->clock_skew_ns; /* that time is the gateway's own */
	return true;
}
