#include "route/content/guardrails/guard.h"

#include "core/buffer.h"

#include <errno.h>
#include <stdlib.h>

enum { ADMIN_LEVELS = 2 }; /* the gateway's and the workspace's */
enum { COUNTS_BYTES_MAX = 255 /* a receipt's limit */, NAME_BYTES_MAX = 200, FIRST_SPARE_BYTES = 192 };
enum { RULE_BYTES_MAX = 64 };

struct guard_tools *guard_tools_open(const struct json_parser *like)
{
	struct guard_tools *tools = calloc(1, sizeof(*tools));

	if (tools)
		tools->json = json_parser_open_like(like);
	if (tools && tools->json)
		return tools;
	free(tools);
	return NULL;
}

void guard_tools_close(struct guard_tools *tools)
{
	if (!tools)
		return;
	pii_scanner_fini(&tools->scanner);
	json_parser_close(tools->json);
	free(tools);
}

static void replace_search(struct guard_policy *policy, const struct guardrails *level)
{
	if (level->pii_detection >= 0)
		policy->searches_requests = level->pii_detection;
	if (level->pii_responses >= 0)
		policy->searches_answers = level->pii_responses;
	if (level->pii_action >= 0)
		policy->action = level->pii_action;
	if (level->pii_types)
		policy->rules.kinds = level->pii_types;
}

static void tighten_search(struct guard_policy *policy, const struct guardrails *level)
{
	policy->searches_requests |= level->pii_detection > 0;
	policy->searches_answers |= level->pii_responses > 0;
	policy->had_to_hide |= policy->action == GUARD_MASK || policy->action == GUARD_REDACT;
	if (level->pii_action >= 0 && level->pii_action != GUARD_FLAG)
		policy->action = level->pii_action;
	policy->rules.kinds |= level->pii_types;
}

/* A limited admin may change teams, keys and endpoints, so those cannot loosen a search that is on. */
static void add_level(struct guard_policy *policy, const struct guardrails *level, unsigned place)
{
	if (place < ADMIN_LEVELS || (!policy->searches_requests && !policy->searches_answers))
		replace_search(policy, level);
	else
		tighten_search(policy, level);
	if (level->custom_count) {
		policy->custom[policy->rules.custom_count] = level->custom;
		policy->custom_counts[policy->rules.custom_count] = level->custom_count;
		policy->rules.custom[policy->rules.custom_count++] = level->custom->compiled;
	}
	if (!level->active)
		return;
	policy->places[policy->level_count] = (uint8_t)place;
	policy->levels[policy->level_count++] = level;
	policy->limits_tools |= level->allowed_tools.count > 0;
	policy->limits_languages |= level->languages.count > 0;
	policy->denies |= level->deny_patterns.count > 0;
	for (unsigned i = 0; i < level->hook_count; i++) {
		policy->hook_moments |= (uint8_t)(1 << level->hooks[i].when);
		policy->binding_moments |= (uint8_t)(!level->hooks[i].only_flags << level->hooks[i].when);
		policy->binding_kinds |= (uint8_t)(!level->hooks[i].only_flags << level->hooks[i].kind);
	}
}

static bool turns_search_on(const struct guardrails *level)
{
	return level && (level->pii_detection > 0 || level->pii_responses > 0);
}

/* Allowed values loosen a search, so those below a workspace count only if no other level asks for one. */
static bool may_allow_values(const struct guardrails *const levels[static PII_CUSTOM_SETS_MAX], unsigned level)
{
	for (unsigned other = 0; level >= ADMIN_LEVELS && other < PII_CUSTOM_SETS_MAX; other++)
		if (other != level && turns_search_on(levels[other]))
			return false;
	return true;
}

void guard_init(struct guard *guard, const struct guardrails *const levels[static PII_CUSTOM_SETS_MAX], uint64_t seed)
{
	struct guard_policy *policy = &guard->policy;

	guard->placeholders.arena = guard->opened.arena = guard->redacted.arena = guard->arena;
	guard->placeholders.seed = guard->opened.seed = guard->redacted.seed = seed;
	for (unsigned i = 0; i < PII_CUSTOM_SETS_MAX; i++) {
		if (!levels[i])
			continue;
		add_level(policy, levels[i], i);
		if (levels[i]->allowed_values.count && may_allow_values(levels, i))
			policy->rules.allowed[policy->rules.allowed_count++] = &levels[i]->allowed_values;
	}
	/* Only the file's own list loads without compiling: see guardrails_finish(). */
	if (policy->rules.custom_count && !policy->rules.custom[0] &&
		(policy->searches_requests || policy->searches_answers))
		guard_refuse(guard, api_error_overloaded(SLICE("guardrail_unavailable"),
					    SLICE("The gateway's 'guardrails.pii_custom' cannot be used. Ask its "
						  "operator to correct it.")));
}

void guard_refuse(struct guard *guard, struct api_error error)
{
	if (!guard_refuses(guard))
		guard->refusal = error;
}

void guard_block(struct guard *guard, const char *kind, const char *before, struct slice name, const char *after)
{
	struct text message;

	if (guard_refuses(guard))
		return;
	message = arena_text(guard->arena, strlen(before) + NAME_BYTES_MAX + strlen(after));
	text_string(&message, before);
	text_add(&message, slice_of(name.data, name.size < NAME_BYTES_MAX ? name.size : NAME_BYTES_MAX));
	text_string(&message, after);
	guard->refusal = (struct api_error){.status = 422,
		.type = SLICE("guardrail_blocked"),
		.code = SLICE("guardrail_blocked"),
		.message = text_or(&message, SLICE("A guardrail blocked this call.")),
		.kind = slice_of_string(kind),
		.final = true};
}

void guard_name_rule(struct guard *guard, unsigned level, const char *setting, int item)
{
	static const char *const owners[PII_CUSTOM_SETS_MAX] = {"", "workspace.", "team.", "key.", "endpoint."};
	struct text rule = arena_text(guard->arena, RULE_BYTES_MAX);

	text_append(&rule, owners[guard->policy.places[level]], "guardrails.", setting);
	if (item >= 0)
		text_append(&rule, "[", (uint64_t)item, "]");
	guard->refusal.rule = text_or(&rule, SLICE_NONE);
}

bool guard_may_search(struct guard *guard, size_t bytes)
{
	guard->searched_bytes += bytes;
	if (!guard_is_exhausted(guard))
		return true;
	guard_refuse(guard, api_error_no_memory());
	return false;
}

void *guard_alloc(struct guard *guard, size_t bytes)
{
	void *memory = arena_zalloc(guard->arena, bytes);

	if (!memory)
		guard_refuse(guard, api_error_no_memory());
	return memory;
}

struct slice guard_allocated(struct guard *guard, struct slice bytes)
{
	if (!bytes.data)
		guard_refuse(guard, api_error_no_memory());
	return bytes;
}

static __attribute__((noinline)) bool grow(struct guard *guard, struct text *text, size_t more_bytes)
{
	if (!text->capacity) /* Allocate exactly: growing rounds up, which a large body cannot afford. */
		*text = arena_text(guard->arena, more_bytes + FIRST_SPARE_BYTES);
	if (!text->full && arena_text_reserve(guard->arena, text, more_bytes))
		return true;
	guard_refuse(guard, api_error_no_memory());
	return false;
}

bool guard_reserve(struct guard *guard, struct text *text, size_t more_bytes)
{
	more_bytes += BUFFER_PADDING_BYTES;
	return (more_bytes <= text->capacity - text->size && !text->full) || grow(guard, text, more_bytes);
}

void guard_add(struct guard *guard, struct text *text, struct slice bytes)
{
	if (!guard_reserve(guard, text, bytes.size))
		return;
	text_add(text, bytes);
	memset(text->data + text->size, 0, BUFFER_PADDING_BYTES);
}

/* Reserving the worst case, six times the size, would exhaust the arena for a large body. */
void guard_add_quoted(struct guard *guard, struct text *text, struct slice string)
{
	const size_t size = text->size;

	for (size_t room = string.size + string.size / 8 + 8; guard_reserve(guard, text, room); room *= 2) {
		text_json(text, string);
		if (!text->full)
			return;
		text->size = size;
		text->full = false;
	}
}

bool guard_parse(struct guard *guard, struct json_parser *json, struct slice padded)
{
	int err;

	if (guard_refuses(guard))
		return false;
	err = json_try_parse(json, padded);
	if (err == -ENOMEM)
		guard_refuse(guard, api_error_no_memory());
	else if (err)
		guard_refuse(guard,
			api_error_overloaded(SLICE("guardrail_unavailable"),
				SLICE("The guardrails could not read this call's content, so it was withheld.")));
	return !err;
}

struct found_kind *guard_kind(struct guard *guard, const char *name)
{
	struct found_kind **place = &guard->kinds;

	while (*place && strcmp((*place)->name, name) != 0)
		place = &(*place)->next;
	if (!*place)
		*place = guard_alloc(guard, sizeof(**place));
	if (*place)
		(*place)->name = name;
	return *place;
}

struct slice guard_counts(struct guard *guard)
{
	struct text text = guard->kinds ? arena_text(guard->arena, COUNTS_BYTES_MAX) : (struct text){0};
	struct slice counts = SLICE_NONE;

	for (const struct found_kind *kind = guard->kinds; kind; kind = kind->next) {
		if (!kind->count)
			continue;
		text_append(&text, text.size ? "," : "", kind->name, "=", kind->count);
		counts = text_or(&text, counts);
	}
	return counts;
}

bool guard_hook_is_on(const struct guard_policy *policy, const struct hook_settings *hook)
{
	return hook->kind != HOOK_PRESIDIO || policy->searches_requests;
}

const struct patterns *guard_find_unready(const struct guard_policy *policy)
{
	bool searches = policy->searches_requests || policy->searches_answers;

	for (unsigned i = 0; i < policy->level_count; i++) {
		const struct patterns *denied = policy->levels[i]->deny_patterns.compiled;

		if (denied && denied->state != PATTERNS_READY)
			return denied;
	}
	for (unsigned i = 0; searches && i < policy->rules.custom_count; i++)
		if (policy->rules.custom[i] && policy->rules.custom[i]->state != PATTERNS_READY)
			return policy->rules.custom[i];
	return NULL;
}
