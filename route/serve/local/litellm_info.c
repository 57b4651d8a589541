#include "route/serve/local/litellm_info.h"

#include "core/buffer.h"
#include "core/json_write.h"
#include "proto/llm/chat/chat.h"
#include "route/metering/limits/user.h"
#include "route/serve/call/own_budget.h"
#include "route/serve/call/user.h"
#include "route/serve/local/holder.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/disabled_user.h"
#include "route/settings/text.h"

enum { INFO_BYTES = 4096, ESCAPE_BYTES = 6 };

/* `budget` is NULL if there is none, and `month_usd` then is the spend, as JSON. */
static void print_money(const struct own_budget *budget, struct slice month_usd, struct text *json)
{
	static const char *const durations[] = {
		[BUDGET_DAILY] = "1d", [BUDGET_WEEKLY] = "7d", [BUDGET_MONTHLY] = "30d"};

	if (budget) {
		json_put_usd(json, "spend", budget->used_nusd);
		json_put_usd(json, "max_budget", budget->limit_nusd);
	} else {
		text_add(json_put(json, "spend"), month_usd);
		json_put_null(json, "max_budget");
	}
	json_put_string(json, "budget_duration", budget ? durations[budget->window] : NULL);
	json_put_time_or_null(json, "budget_reset_at", budget ? budget->span.end * BUDGET_QUARTER_NS : 0);
}

static void print_limits(const struct limit_settings *limits, struct text *json)
{
	json_put_u64_or_null(json, "rpm_limit", limits->rpm);
	json_put_u64_or_null(json, "tpm_limit", limits->tpm);
	json_put_u64_or_null(json, "max_parallel_requests", limits->concurrency);
}

static struct slice parameter_of(struct request *request, struct slice wanted)
{
	for (struct slice rest = request->http->head.query, name, value;
		request_next_parameter(request, &rest, &name, &value);)
		if (slice_equal(name, wanted))
			return value;
	return SLICE_NONE;
}

/* ---- the key ---- */

/* LiteLLM's clients name a key by its secret or by the hash. */
static bool asks_for_own_key(struct request *request)
{
	const struct slice named = parameter_of(request, SLICE("key")), secret = key_presented(&request->http->head);
	uint8_t named_hash[SECRET_HASH_BYTES], own_hash[SECRET_HASH_BYTES];

	if (!named.size || slice_equal(named, secret) || slice_equal(named, slice_of_string(request->key->id)))
		return true;
	return parse_sha256_hex(named, named_hash, NULL) && secret_hash(secret, own_hash) &&
	       memcmp(named_hash, own_hash, sizeof(own_hash)) == 0;
}

static bool key_needs_sums(struct request *request)
{
	bool has_signed_in = request->person && request->person->issuer;

	return (has_signed_in || !budget_has_amount(request->key->budget.nusd)) && asks_for_own_key(request);
}

static size_t info_bytes(const struct key_settings *key)
{
	size_t bytes = INFO_BYTES;

	for (unsigned i = 0; i < key->models.count; i++)
		bytes += ESCAPE_BYTES * (strlen(key->models.list[i]) + 1);
	return bytes;
}

/* In LiteLLM an empty list of models allows all. */
static void respond_with_key(struct request *request, struct slice month_usd)
{
	const struct key_settings *key = request->key;
	struct text json = arena_text(&request->arena, info_bytes(key));
	struct own_budget budget = {0};
	bool has_budget = holder_has_key_alone(request) && own_budget_of_key(request, &budget);

	text_char(&json, '{');
	json_put_string(&json, "key", key->id);
	json_put_object(&json, "info");
	json_put_string(&json, "key_alias", key->name);
	json_put_nonempty(&json, "user_id", request->person ? request->person->user : NULL);
	json_put_string(&json, "team_id", key->team);
	json_put_time_or_null(&json, "expires",
		request->identifying.personal_key_id ? request->person->expires_at_ns : key->expires_at_ns);
	json_put_strings(&json, "models", key->models.list, strings_contain(&key->models, "*") ? 0 : key->models.count);
	print_money(has_budget ? &budget : NULL, month_usd, &json);
	print_limits(&key->limits, &json);
	text_literal(&json, "}}\n");
	request_answer_json(request, &json);
}

/* ---- the person ---- */

/* Anybody with a key can put any name into a header, so that shows nobody's spend. */
static bool asks_for_own_user(struct request *request)
{
	const struct slice own = slice_of_string(request_proven_user(request));
	const struct slice named = parameter_of(request, SLICE("user_id"));

	return own.size && request->workspace && (!named.size || slice_equal(named, own));
}

static struct person_terms own_terms(const struct request *request)
{
	return request_user_terms(request, slice_of_string(request_proven_user(request)));
}

static bool user_needs_sums(struct request *request)
{
	struct person_terms terms;

	if (!asks_for_own_user(request))
		return false;
	terms = own_terms(request);
	return !budget_has_amount(terms.budget.nusd);
}

static void respond_with_user(struct request *request, const struct own_budget *budget, struct slice month_usd)
{
	const struct person_terms terms = own_terms(request);
	struct text json = arena_text(&request->arena, INFO_BYTES);

	text_char(&json, '{');
	json_put_string(&json, "user_id", request->person->user);
	json_put_object(&json, "user_info");
	json_put_string(&json, "user_id", request->person->user);
	json_put_strings(&json, "teams", &request->key->team, request->key->team != NULL);
	print_money(budget, month_usd, &json);
	print_limits(&terms.limits, &json);
	text_literal(&json, "}}\n");
	request_answer_json(request, &json);
}

static void on_meter(struct request *request)
{
	const struct limit_user_binding *user = holder_meter(request);
	const struct budget_scope scope = limit_user_scope(user->user, &user->terms.budget);
	struct own_budget budget = {0};

	respond_with_user(request, own_budget_of_scope(request, &scope, &budget) ? &budget : NULL, SLICE("null"));
}

/* ---- both pages ---- */

uint64_t litellm_info_since_ns(const struct request *request)
{
	return budget_span_at(NULL, BUDGET_MONTHLY, budget_moment(request->received_wall_ns)).start * BUDGET_QUARTER_NS;
}

bool litellm_info_needs_sums(struct request *request)
{
	return request->key->scopes & SCOPE_RECEIPTS &&
	       (request->route->verb == HOLDER_OF_ALL_KEYS ? user_needs_sums(request) : key_needs_sums(request));
}

void litellm_info_respond(struct request *request, struct slice sums)
{
	struct text copy = arena_text(&request->arena, sums.size + BUFFER_PADDING_BYTES);
	struct json_parser *json = request->worker->json;
	struct slice month_usd = SLICE_NONE;

	text_add(&copy, sums);
	sums = text_padded(&copy);
	if (sums.size && json_try_parse(json, sums) == 0)
		month_usd = chat_member_json(json, json_member(json, 0, SLICE("total")), SLICE("spend_usd"));
	if (!month_usd.size)
		page_refuse_store(request);
	else if (request->route->verb == HOLDER_OF_ALL_KEYS)
		respond_with_user(request, NULL, month_usd);
	else
		respond_with_key(request, month_usd);
}

static void on_sums(struct request *request, const struct store_query *query)
{
	litellm_info_respond(request, slice_of(query->json, query->json_size));
}

static void page_key_info(struct request *request)
{
	if (!holder_admit(request))
		return;
	if (litellm_info_needs_sums(request))
		holder_sum_spend(request, litellm_info_since_ns(request), on_sums);
	else if (asks_for_own_key(request))
		respond_with_key(request, SLICE("null"));
	else
		page_refuse(request, 404, SLICE("key_not_found"),
			SLICE("This path shows only your own key. An admin finds the others at /admin/keys."),
			SLICE("key"));
}

/* A cluster's member sends its sums to the node that was asked. */
static void page_user_info(struct request *request)
{
	if (request->internal)
		holder_sum_spend(request, litellm_info_since_ns(request), page_answer_found);
	else if (!asks_for_own_user(request))
		page_refuse(request, 404, SLICE("person_not_found"),
			SLICE("This path shows only the owner of your key, or you if you have signed in."), SLICE_NONE);
	else if (!litellm_info_needs_sums(request))
		holder_open_meter(request, on_meter);
	else if (holder_admit(request))
		holder_sum_spend(request, litellm_info_since_ns(request), on_sums);
}

const struct route page_litellm_info_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/key/info"), ACCESS_KEY, UINT32_MAX, .handle = page_key_info},
	{HTTP_GET, SLICE_INIT("/v1/user/info"), ACCESS_KEY, UINT32_MAX, .verb = HOLDER_OF_ALL_KEYS,
		.handle = page_user_info},
	{0},
};
