/*
 * See thoughts.h. What is sealed after the mark is the signature, a NUL and the thought.
 *
 * A sealed block is put back without a scan. All other reasoning is scanned and can be blocked, so a client cannot hide
 * a text behind a forged signature.
 */
#include "route/content/guardrails/thoughts.h"

#include "core/search.h"
#include "proto/llm/chat/chat.h"
#include "proto/llm/gemini/thoughts.h"
#include "proto/llm/responses/responses.h"
#include "route/content/guardrails/seal.h"

#include <errno.h>

enum { DECIDED_BYTES_MAX = 4096 }; /* a thought that takes more work to search is simply encrypted */

/* ---- encryption ---- */

static struct seal seal_of(const struct guard *guard)
{
	return (struct seal){guard->master_key, guard->workspace, "sealed thought"};
}

/* NULL data: the guard has refused the call. */
static struct slice seal(struct guard *guard, struct slice signature, struct slice thought)
{
	const struct iovec plain[] = {iovec_of(signature), iovec_of(slice_of("", 1)), iovec_of(thought)};
	const struct seal own = seal_of(guard);

	return guard_allocated(guard, seal_text(&own, guard->arena, SEALED_THOUGHT_MARK, plain, countof(plain)));
}

/* NULL data: `code` was altered, or belongs to another workspace or master key. */
static struct slice unseal(struct guard *guard, struct slice code)
{
	const struct seal own = seal_of(guard);
	struct slice plain = SLICE_NONE;

	if (seal_open(&own, guard->arena, code, &plain) == -ENOMEM)
		guard_refuse(guard, api_error_no_memory());
	return plain;
}

/* ---- where the dialects have a thought ---- */

static const struct shape {
	struct slice type, text_key, signature_key;
} shapes[] = {
	{SLICE_INIT("thinking"), SLICE_INIT("thinking"), SLICE_INIT("signature")}, /* Messages, `thinking_blocks` */
	{SLICE_INIT("signature_delta"), SLICE_INIT("thinking"), SLICE_INIT("signature")},
	{SLICE_INIT("reasoning"), SLICE_INIT("summary"), SLICE_INIT("encrypted_content")}, /* Responses */
	{SLICE_INIT("reasoning.text"), SLICE_INIT("text"), SLICE_INIT("signature")},       /* `reasoning_details` */
};
static const struct shape *const item_shape = &shapes[2], *const detail_shape = &shapes[3];

/* Returns the shape of the object that has this member. NULL: the object is not a thought. */
static const struct shape *shape_around(const struct walk *walk, const struct place *place)
{
	struct slice type = chat_member_text(walk->json, place->up->value, SLICE("type"));

	for (size_t i = 0; i < countof(shapes); i++)
		if (slice_equal(type, shapes[i].type))
			return &shapes[i];
	return NULL;
}

/* The start of "reasoning.text" would stop the search at each "finish_reason". */
bool thoughts_may_be_in(struct slice json)
{
	static const struct slice signs[] = {SLICE_INIT("thinking"), SLICE_INIT("signature"),
		SLICE_INIT("\"reasoning_content\""), SLICE_INIT("oning.text"), SLICE_INIT(GEMINI_PACKED_MARK)};

	return search_words(json, signs, countof(signs));
}

/* ---- responses ---- */

static void gather(struct walk *walk, struct text *gathered, json_ref value)
{
	const struct slice text = value == JSON_NONE ? SLICE_NONE : json_string(walk->json, value);

	guard_add(walk->editor->guard, gathered, text);
	if (!text.size)
		return;
	walk->gathered = gathered;
	walk->gathered_value = walk->gathered_value ? JSON_NONE : value;
}

static void follow_detail(struct thought_sealer *sealer, struct walk *walk, json_ref detail)
{
	json_ref member = json_member(walk->json, detail, SLICE("index"));
	int64_t index;

	if (member != JSON_NONE && json_integer(walk->json, member, &index) && index != sealer->detail_index) {
		sealer->detail_index = index;
		sealer->detail.size = 0;
	}
	gather(walk, &sealer->detail, json_member(walk->json, detail, SLICE("text")));
}

static void follow_delta(
	struct thought_sealer *sealer, struct walk *walk, const struct place *place, const struct shape *shape)
{
	if (shape == detail_shape) {
		if (slice_equal(place->key, shape->text_key) &&
			!chat_member_text(walk->json, place->up->value, shape->signature_key).size)
			follow_detail(sealer, walk, place->up->value);
	} else if (slice_equal(place->key, SLICE("thinking")) || slice_equal(place->key, SLICE("reasoning_content"))) {
		if (slice_equal(place->up->key, SLICE("content_block")))
			sealer->thinking.size = 0;
		else if (!slice_equal(place->up->key, SLICE("delta")))
			return;
		gather(walk, &sealer->thinking, place->value);
	}
}

/* Returns the text that the object's signature covers, valid until the next delta. */
static struct slice take_thought(
	struct thought_sealer *sealer, struct walk *walk, json_ref object, const struct shape *shape)
{
	const struct json_parser *json = walk->json;
	struct text *gathered = shape == detail_shape ? &sealer->detail : &sealer->thinking;
	struct slice own = chat_member_text(json, object, shape->text_key), thought;

	walk->gathered_value = JSON_NONE;
	if (!walk->locate || shape == item_shape)
		gathered->size = 0;
	if (shape == detail_shape)
		follow_detail(sealer, walk, object);
	if (shape == item_shape)
		for (json_ref part = chat_first(json, json_member(json, object, shape->text_key)); part != JSON_NONE;
			part = json_next(json, part))
			guard_add(walk->editor->guard, gathered, chat_member_text(json, part, SLICE("text")));
	thought = own.size && shape != detail_shape ? own : text_slice(gathered);
	gathered->size = 0;
	return thought;
}

static bool has_value(struct guard *guard, const struct pii_rules *rules, struct slice text)
{
	struct pii_scanner *scanner = &guard->tools->scanner;
	const size_t decided_bytes = scanner->decided_bytes, decided_bytes_max = scanner->decided_bytes_max;
	struct pii_found found;
	int err;

	if (!text.size || (guard->policy.binding_kinds & (REWRITING_KINDS | FINDING_KINDS)))
		return text.size;
	scanner->decided_bytes = 0;
	scanner->decided_bytes_max = DECIDED_BYTES_MAX;
	err = pii_find(scanner, rules, (struct pii_text){.bytes = text}, &found);
	scanner->decided_bytes = decided_bytes;
	scanner->decided_bytes_max = decided_bytes_max;
	return err || found.count;
}

/* A client of Gemini's API could decode its packed thoughts, so one with a value keeps nothing but its ciphertext. */
static bool seal_packed(const struct pii_rules *rules, struct walk *walk, json_ref value)
{
	struct guard *guard = walk->editor->guard;
	struct slice packed = json_string(walk->json, value), rest;
	char *memory = gemini_is_packed(packed) ? guard_alloc(guard, packed.size) : NULL;
	struct text list = {0}, signature = {0};
	struct gemini_thought thought;
	bool sealed = false;

	if (!memory)
		return false;
	for (rest = gemini_unpack_thoughts(packed, memory); gemini_next_thought(&rest, &thought);) {
		struct slice carried = thought.signature;

		slice_cut(&carried, ' '); /* see SIGNATURE_DETAIL_MARK */
		if (!thought.redacted && (has_value(guard, rules, thought.text) || has_value(guard, rules, carried))) {
			thought = (struct gemini_thought){.signature = seal(guard, thought.signature, thought.text)};
			sealed = true;
		}
		if (guard_reserve(guard, &list, GEMINI_THOUGHT_HEAD_BYTES + thought.text.size + thought.signature.size))
			gemini_add_thought(&list, &thought);
	}
	if (!sealed || !guard_reserve(guard, &signature, gemini_packed_bytes(list.size)))
		return false;
	gemini_pack_thoughts(&signature, text_slice(&list));
	walk_replace(walk, value, text_slice(&signature));
	return true;
}

/* In a chat stream a block finds its text by offset, which an earlier edit shifts. So encrypt all later blocks too. */
bool thought_seal(
	struct thought_sealer *sealer, const struct pii_rules *rules, struct walk *walk, const struct place *place)
{
	struct guard *guard = walk->editor->guard;
	const struct shape *shape = shape_around(walk, place);
	struct slice signature, thought, carried;

	if (json_type(walk->json, place->value) != JSON_STRING)
		return false;
	if (!shape && slice_equal(place->key, SLICE("thoughtSignature")))
		return seal_packed(rules, walk, place->value);
	if (!shape || !slice_equal(place->key, shape->signature_key)) {
		if (walk->locate)
			follow_delta(sealer, walk, place, shape);
		return false;
	}
	carried = signature = json_string(walk->json, place->value);
	if (!signature.size || (shape == item_shape && !slice_starts_with(signature, RESPONSES_SIGNATURE_MARK)))
		return false;
	thought = take_thought(sealer, walk, place->up->value, shape);
	slice_cut(&carried, ' '); /* see SIGNATURE_DETAIL_MARK */
	if (!(sealer->has_sealed && slice_equal(place->up->key, SLICE("thinking_blocks"))) &&
		!has_value(guard, rules, thought) && !has_value(guard, rules, carried))
		return false;
	sealer->has_sealed = true;
	walk_replace(walk, place->value, seal(guard, signature, thought));
	return true;
}

/* ---- requests ---- */

/* NULL: this is neither the text nor the signature of an encrypted thought. */
static const struct shape *sealed_shape(const struct walk *walk, const struct place *place)
{
	const struct shape *shape = shape_around(walk, place);

	if (!shape || !(slice_equal(place->key, shape->text_key) || slice_equal(place->key, shape->signature_key)))
		return NULL;
	return slice_starts_with(
		       chat_member_text(walk->json, place->up->value, shape->signature_key), SEALED_THOUGHT_MARK)
		       ? shape
		       : NULL;
}

bool thought_is_sealed(struct walk *walk, const struct place *place)
{
	return sealed_shape(walk, place);
}

static void note_opened(struct guard *guard, struct slice text)
{
	if (guard->policy.binding_kinds && text.size && !placeholder_add(&guard->opened, text, SLICE("")))
		guard_refuse(guard, api_error_no_memory());
}

/* A thought that fails to decrypt keeps only the mark, so it is later dropped like another provider's. */
static void open_object(struct thought_opener *opener, struct walk *walk, json_ref object, const struct shape *shape)
{
	struct slice sealed = chat_member_text(walk->json, object, shape->signature_key);
	struct slice plain = unseal(walk->editor->guard, slice_after(sealed, SEALED_THOUGHT_MARK.size)), carried;

	opener->object = object;
	opener->signature = plain.data ? slice_cut(&plain, '\0') : SEALED_THOUGHT_MARK;
	opener->thought = plain.data ? plain : SLICE("");
	carried = opener->signature;
	slice_cut(&carried, ' '); /* see SIGNATURE_DETAIL_MARK */
	note_opened(walk->editor->guard, opener->thought);
	note_opened(walk->editor->guard, carried);
}

static void add_thought(struct guard *guard, struct text *json, const struct shape *shape, struct slice thought)
{
	guard_add(guard, json, shape == item_shape ? SLICE("[{\"type\":\"summary_text\",\"text\":") : SLICE(""));
	guard_add_quoted(guard, json, thought);
	guard_add(guard, json, shape == item_shape ? SLICE("}]") : SLICE(""));
}

/* A duplicate member becomes null, so that a request cannot multiply a thought. */
bool thought_open(struct thought_opener *opener, struct walk *walk, const struct place *place)
{
	const struct shape *shape = sealed_shape(walk, place);
	struct guard *guard = walk->editor->guard;
	json_ref object = place->up->value, text;
	struct text json = {0};

	if (!shape)
		return false;
	if (!opener->signature.data || opener->object != object)
		open_object(opener, walk, object, shape);
	text = json_member(walk->json, object, shape->text_key);
	if (place->value == text) {
		add_thought(guard, &json, shape, opener->thought);
	} else if (place->value == json_member(walk->json, object, shape->signature_key)) {
		guard_add_quoted(guard, &json, opener->signature);
		if (text == JSON_NONE) {
			guard_add(guard, &json, SLICE(","));
			guard_add_quoted(guard, &json, shape->text_key);
			guard_add(guard, &json, SLICE(":"));
			add_thought(guard, &json, shape, opener->thought);
		}
	}
	walk_replace_json(walk, json_raw(walk->json, place->value), json.size ? text_slice(&json) : SLICE("null"));
	return true;
}
