/*
 * See demands.h. A demand has a name, a number and a list of what it allows. A lower number and a shorter list are
 * stricter, so one comparison serves all kinds.
 */
#include "route/content/guardrails/demands.h"

#include "core/arena_text.h"
#include "core/pack.h"
#include "store/sealed.h"

#include <stdlib.h>

/* Rows store these numbers. */
enum demand_kind {
	DEMAND_SEARCH,
	DEMAND_PII_KIND,
	DEMAND_PII_PATTERN,
	DEMAND_DENIED,
	DEMAND_HOOK,
	DEMAND_SIZE,
	DEMAND_TOOLS,
	DEMAND_LANGUAGES,
};

enum { NAME_BYTES = 1 + SEALED_HASH_BYTES };

struct demand {
	struct slice name;    /* its kind, and the hash of its subject */
	uint64_t most;        /* bytes; or 1 where a request may pass in spite of a finding or a failure */
	struct slice allowed; /* sorted hashes */
};

/* ---- writing ---- */

static int compare_hashes(const void *a, const void *b)
{
	return memcmp(a, b, SEALED_HASH_BYTES);
}

struct writer {
	struct arena *arena;
	struct text bytes;
	bool failed;
};

static void add_with_lists(struct writer *writer, enum demand_kind kind, const char *subject, uint64_t most,
	const struct strings *const *lists, unsigned list_count)
{
	char hash[SEALED_HASH_BYTES], *allowed;
	size_t count = 0, bytes;
	struct packer p;

	for (unsigned i = 0; i < list_count; i++)
		count += lists[i]->count;
	bytes = NAME_BYTES + 2 * PACK_VARINT_BYTES_MAX + count * sizeof(hash);
	writer->failed |= !arena_text_reserve(writer->arena, &writer->bytes, bytes);
	if (writer->failed)
		return;
	p = packer_over(writer->bytes.data + writer->bytes.size, bytes);
	sealed_hash(slice_of_string(subject), hash);
	pack_u8(&p, (uint8_t)kind);
	pack_bytes(&p, hash, sizeof(hash));
	pack_varint(&p, most);
	pack_varint(&p, count * sizeof(hash));
	allowed = writer->bytes.data + writer->bytes.size + packed_bytes(&p);
	for (unsigned i = 0; i < list_count; i++) {
		for (unsigned j = 0; j < lists[i]->count; j++) {
			sealed_hash(slice_of_string(lists[i]->list[j]), hash);
			pack_bytes(&p, hash, sizeof(hash));
		}
	}
	qsort(allowed, count, sizeof(hash), compare_hashes);
	writer->bytes.size += packed_bytes(&p);
}

static void add(struct writer *writer, enum demand_kind kind, const char *subject, uint64_t most)
{
	add_with_lists(writer, kind, subject, most, NULL, 0);
}

/* An empty list allows everything. */
static void add_list(struct writer *writer, enum demand_kind kind, const struct strings *list)
{
	if (list->count)
		add_with_lists(writer, kind, "", 0, &list, 1);
}

static void add_search(struct writer *writer, const struct guard_policy *policy)
{
	const struct pii_rules *rules = &policy->rules;

	add_with_lists(writer, DEMAND_SEARCH, "", policy->action != GUARD_BLOCK, rules->allowed, rules->allowed_count);
	for (unsigned kind = 0; kind < PII_KIND_PLACEHOLDER; kind++)
		if (rules->kinds >> kind & 1)
			add(writer, DEMAND_PII_KIND, pii_kind_names[kind], 0);
	for (unsigned set = 0; set < rules->custom_count; set++)
		for (unsigned i = 0; i < policy->custom_counts[set]; i++)
			add(writer, DEMAND_PII_PATTERN, policy->custom[set][i].pattern, 0);
}

static void add_level(struct writer *writer, const struct guard_policy *policy, const struct guardrails *level)
{
	for (unsigned i = 0; i < level->deny_patterns.count; i++)
		add(writer, DEMAND_DENIED, level->deny_patterns.list[i], 0);
	for (unsigned i = 0; i < level->hook_count; i++) {
		const struct hook_settings *hook = &level->hooks[i];

		if (hook->when == HOOK_REQUEST && !hook->only_flags && guard_hook_is_on(policy, hook))
			add(writer, DEMAND_HOOK, hook->kind == HOOK_TOLLGATE ? hook->url : hook->service.identity,
				hook->fails_open);
	}
	if (level->max_input_bytes)
		add(writer, DEMAND_SIZE, "", level->max_input_bytes);
	add_list(writer, DEMAND_TOOLS, &level->allowed_tools);
	add_list(writer, DEMAND_LANGUAGES, &level->languages);
}

struct slice demands_encode(const struct guard_policy *policy, struct arena *arena)
{
	struct writer writer = {.arena = arena};

	if (policy->searches_requests && policy->action != GUARD_FLAG)
		add_search(&writer, policy);
	for (unsigned i = 0; i < policy->level_count; i++)
		add_level(&writer, policy, policy->levels[i]);
	if (writer.failed)
		return SLICE_NONE;
	return writer.bytes.size ? text_slice(&writer.bytes) : SLICE("");
}

/* ---- comparing ---- */

static bool read_demand(struct unpacker *u, struct demand *demand)
{
	demand->name = unpack_slice(u, NAME_BYTES);
	demand->most = unpack_varint(u);
	demand->allowed = unpack_string(u);
	return !u->bad && demand->allowed.size % SEALED_HASH_BYTES == 0;
}

static bool is_subset(struct slice some, struct slice all)
{
	for (size_t at = 0; at < some.size; at += SEALED_HASH_BYTES)
		if (!bsearch(some.data + at, all.data, all.size / SEALED_HASH_BYTES, SEALED_HASH_BYTES, compare_hashes))
			return false;
	return true;
}

/* Reads on to behind a demand that meets `wanted`. False: there is none. */
static bool find_meeting(struct unpacker *passed, const struct demand *wanted)
{
	struct demand each;

	while (unpack_has_more(passed) && read_demand(passed, &each))
		if (slice_equal(each.name, wanted->name) && each.most <= wanted->most &&
			is_subset(each.allowed, wanted->allowed))
			return true;
	return false;
}

/* Long lists of patterns mostly keep their order, so each search begins where the last one ended. */
bool demands_cover(struct slice passed, struct slice wanted)
{
	struct unpacker u = unpacker_over(wanted), rest = unpacker_over(passed);
	struct demand each;

	while (unpack_has_more(&u)) {
		if (!read_demand(&u, &each))
			return false;
		if (find_meeting(&rest, &each))
			continue;
		rest = unpacker_over(passed);
		if (!find_meeting(&rest, &each))
			return false;
	}
	return true;
}
