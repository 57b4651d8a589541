#include "route/serve/request/personal_key.h"

#include "core/clock.h"
#include "proto/json/arena.h"
#include "route/oidc/key_claims.h"
#include "route/serve/request/challenge.h"

#include <errno.h>

enum { WARNING_DAYS = 3, ADVICE_BYTES = 512 };

/* 0, -ENOMEM, or -EPERM if the rules give it no key. */
static int read_person(const struct request *request, const struct snapshot *snapshot,
	const struct personal_key_settings *key, struct arena *arena, struct person *person)
{
	struct json_parser *json = request->worker->json;
	int rc = json_parse_copy(json, arena, slice_of_string(key->claims));

	if (rc == -ENOMEM)
		return rc;
	if (rc == 0 && json_type(json, 0) == JSON_OBJECT &&
		key_claims_read(&snapshot->settings->access.callers, json, key, request->received_wall_ns, person))
		return 0;
	return -EPERM;
}

/* Shards share the word, so it is written at most once a second. */
static void note_use(const struct request *request, const struct personal_key_settings *key)
{
	struct tenant *tenant = (struct tenant *)(uintptr_t)container_of(key, struct tenant, item.personal_key);
	const uint32_t now_s = (uint32_t)(request->received_wall_ns / NS_PER_S);

	if (atomic_load_explicit(&tenant->used_s, memory_order_relaxed) != now_s)
		atomic_store_explicit(&tenant->used_s, now_s, memory_order_relaxed);
}

void personal_key_identify(struct request *request, struct slice secret)
{
	const struct snapshot *snapshot = request->snapshot;
	const struct personal_key_settings *key = personal_key_find(snapshot->keys, secret);
	struct person person;
	int rc;

	if (!key)
		return;
	note_use(request, key);
	request->identifying.personal_key_id = arena_copy_padded(&request->arena, slice_of_string(key->id)).data;
	if (request->identifying.personal_key_id && key->expires_at_ns <= request->received_wall_ns)
		return;
	rc = request->identifying.personal_key_id ? read_person(request, snapshot, key, &request->arena, &person)
						  : -ENOMEM;
	if (rc == 0 && request_set_person(request, &person))
		request->caller = caller_of_key_id(snapshot->keys, snapshot->limits, person.key_id);
	else if (rc != -EPERM)
		request->token_fault = TOKEN_BUSY;
}

const struct personal_key_settings *personal_key_in(const struct request *request, const struct snapshot *snapshot)
{
	return tenant_index_item(
		snapshot->keys, TENANT_PERSONAL_KEY, slice_of_string(request->identifying.personal_key_id));
}

void personal_key_print_page(const struct request *request, struct text *text)
{
	challenge_print_public_origin(request, text);
	text_literal(text, "/ui/me");
}

bool personal_key_ends_soon(const struct request *request)
{
	return request->person &&
	       request->person->expires_at_ns <= request->received_wall_ns + WARNING_DAYS * NS_PER_DAY;
}

void personal_key_add_header(const struct request *request, struct text *headers)
{
	if (!personal_key_ends_soon(request))
		return;
	text_literal(headers, "X-Gateway-Key-Expires: ");
	text_rfc3339(headers, request->person->expires_at_ns);
	text_literal(headers, "\r\n");
}

/* No punctuation follows the address, because a terminal would take it for a part of the link. */
static struct slice with_advice(struct request *request, struct slice cause)
{
	struct text message = arena_text(&request->arena, cause.size + ADVICE_BYTES);

	text_append(&message, cause, " Sign in at ");
	personal_key_print_page(request, &message);
	text_literal(&message, " and make a new key.");
	return text_or(&message, cause);
}

struct slice personal_key_explain_unknown(struct request *request)
{
	return with_advice(request, SLICE("This personal key is not known here, so it was revoked or has a typo."));
}

struct api_error personal_key_refusal(struct request *request)
{
	const struct personal_key_settings *key = personal_key_in(request, request->snapshot);
	struct slice message = SLICE("No rule allows this personal key any more. Ask the gateway's operator.");
	struct person person = {.key_needs = NULL};

	if (key->expires_at_ns <= request->received_wall_ns)
		return api_error_of(401, SLICE("expired_api_key"),
			with_advice(request, SLICE("This personal key has expired.")), SLICE_NONE);
	if (read_person(request, request->snapshot, key, &request->arena, &person) == -EPERM && person.key_needs)
		message = with_advice(
			request, arena_format(&request->arena, message,
					 "This personal key lacks the claim '%s', which a rule here now needs.",
					 person.key_needs));
	else if (key->team_chosen && person.key_rule && person.key_rule->personal_keys)
		message = with_advice(
			request, arena_format(&request->arena, message,
					 "This personal key is for the team '%s', which no rule gives you any more.",
					 key->team));
	return api_error_of(403, SLICE("key_missing"), message, SLICE_NONE);
}

bool personal_key_stands(const struct request *request, const struct snapshot *current)
{
	const struct personal_key_settings *key = personal_key_in(request, current);
	struct person person;
	struct arena arena;
	int rc;

	if (!key)
		return false;
	arena_init(&arena, &request->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	rc = read_person(request, current, key, &arena, &person);
	arena_fini(&arena);
	return rc == -ENOMEM || (rc == 0 && strcmp(person.key_id, request->key->id) == 0);
}

const struct key_settings *personal_key_acts_as(struct request *request, const struct personal_key_settings *key)
{
	struct person person;

	if (key->expires_at_ns <= request->received_wall_ns ||
		read_person(request, request->snapshot, key, &request->arena, &person) < 0)
		return NULL;
	return key_find_by_id(request->snapshot->keys, slice_of_string(person.key_id));
}
