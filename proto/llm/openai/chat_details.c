/*
 * `reasoning_details`, in which OpenRouter, Vercel, Snowflake and others hand on the reasoning of any maker's model,
 * and which they want back. Each detail becomes a signature that holds all of it:
 *
 *   MARK PROVIDER|type|format|id|index|signature or data, a space, and its text
 *
 * The text is in there because the thinking that a client sees may be cut otherwise, or missing. It stays plain so that
 * guardrails can read it. PROVIDER is a hash of the name of the only provider that gets the detail back.
 */
#include "proto/llm/openai/chat.h"

#include "core/arena_text.h"
#include "proto/llm/chat/signature.h"

enum { HASH_BYTES = 4, FRAME_BYTES = 96 };

static const struct detail_type {
	struct slice name, text_key, encrypted_key;
} types[] = {
	{SLICE_INIT("reasoning.text"), SLICE_INIT("text"), SLICE_INIT("signature")},
	{SLICE_INIT("reasoning.summary"), SLICE_INIT("summary"), SLICE_INIT("signature")},
	{SLICE_INIT("reasoning.encrypted"), SLICE_INIT("text"), SLICE_INIT("data")},
};

struct detail {
	const struct detail_type *type; /* NULL: an unknown one */
	struct slice format, id, index, encrypted, text;
};

static const struct detail_type *type_named(struct slice name)
{
	for (size_t i = 0; i < countof(types); i++)
		if (slice_equal(name, types[i].name))
			return &types[i];
	return NULL;
}

static bool is_index(struct slice json)
{
	for (size_t i = 0; i < json.size; i++)
		if (json.data[i] < '0' || json.data[i] > '9')
			return false;
	return json.size == 1 || (json.size && json.data[0] != '0');
}

/* Reads a member as one word. A value with a separator counts as empty, since these providers send none. */
static struct slice read_word(const struct json_parser *p, json_ref value, struct slice key)
{
	struct slice word = chat_member_text(p, value, key);

	return word.size && !memchr(word.data, '|', word.size) && !memchr(word.data, ' ', word.size) ? word : SLICE("");
}

/* Returns false if the detail holds nothing that could be sent back. */
static bool read_detail(const struct json_parser *p, json_ref value, struct detail *detail)
{
	struct slice index = chat_member_json(p, value, SLICE("index"));

	*detail = (struct detail){.type = type_named(chat_member_text(p, value, SLICE("type")))};
	if (!detail->type)
		return false;
	detail->format = read_word(p, value, SLICE("format"));
	detail->id = read_word(p, value, SLICE("id"));
	detail->index = is_index(index) ? index : SLICE("");
	detail->encrypted = read_word(p, value, detail->type->encrypted_key);
	detail->text = chat_member_text(p, value, detail->type->text_key);
	return detail->encrypted.size || detail->text.size;
}

/* ---- signatures ---- */

static void write_owner(struct text *t, const char *provider)
{
	uint64_t hash = chat_hash(slice_of_string(provider));

	text_add(t, SIGNATURE_DETAIL_MARK);
	for (unsigned i = 0; i < HASH_BYTES; i++)
		text_hex(t, &(unsigned char){(unsigned char)(hash >> 8 * i)}, 1);
}

bool chat_openai_owns_detail(const char *provider, struct slice signature)
{
	LOCAL_TEXT(owner, FRAME_BYTES);

	write_owner(&owner, provider);
	return slice_starts_with(signature, text_slice(&owner));
}

/* NULL data: out of memory. */
static struct slice wrap_detail(struct arena *arena, const char *provider, const struct detail *d)
{
	const struct slice words[] = {d->type->name, d->format, d->id, d->index, d->encrypted};
	struct text signature = arena_text(
		arena, FRAME_BYTES + d->format.size + d->id.size + d->index.size + d->encrypted.size + d->text.size);

	write_owner(&signature, provider);
	for (size_t i = 0; i < countof(words); i++)
		text_append(&signature, "|", words[i]);
	text_append(&signature, " ", d->text);
	return text_or(&signature, SLICE_NONE);
}

/* The signature comes from a client, and may be anything. */
static bool unwrap_detail(struct slice signature, struct detail *detail)
{
	struct slice words = slice_cut(&signature, ' ');

	if (!slice_starts_with(slice_cut(&words, '|'), SIGNATURE_DETAIL_MARK))
		return false;
	detail->type = type_named(slice_cut(&words, '|'));
	detail->format = slice_cut(&words, '|');
	detail->id = slice_cut(&words, '|');
	detail->index = slice_cut(&words, '|');
	detail->encrypted = words;
	detail->text = signature;
	return detail->type;
}

bool chat_openai_is_detail(struct slice signature)
{
	return slice_starts_with(signature, SIGNATURE_DETAIL_MARK) && unwrap_detail(signature, &(struct detail){0});
}

static void write_if_said(struct text *t, struct slice key, struct slice text)
{
	if (text.size)
		chat_write_text(t, key, text);
}

void chat_openai_write_detail(struct text *t, struct slice signature)
{
	struct detail detail;

	if (!unwrap_detail(signature, &detail))
		return;
	text_append(t, "{\"type\":", QUOTED(detail.type->name));
	write_if_said(t, detail.type->text_key, detail.text);
	write_if_said(t, detail.type->encrypted_key, detail.encrypted);
	write_if_said(t, SLICE("id"), detail.id);
	write_if_said(t, SLICE("format"), detail.format);
	if (is_index(detail.index))
		chat_write_json(t, SLICE("index"), detail.index);
	text_char(t, '}');
}

void chat_openai_write_details(struct text *t, const struct chat_parts *parts)
{
	bool first = true;

	for (const struct chat_part *part = parts->first; part; part = part->next) {
		struct slice signature = part->kind == CHAT_REDACTED_THINKING ? part->text : part->signature;

		if (signature_is_on_output(part) || !chat_openai_is_detail(signature))
			continue;
		text_string(t, first ? ",\"reasoning_details\":[" : ",");
		first = false;
		chat_openai_write_detail(t, signature);
	}
	text_string(t, first ? "" : "]");
}

/* ---- whole answers ---- */

int chat_openai_read_details(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref list)
{
	for (json_ref v = chat_first(p, list); v != JSON_NONE && chat->provider; v = json_next(p, v)) {
		struct chat_part *thought = answer->parts.last;
		struct detail detail;

		if (!read_detail(p, v, &detail))
			continue;
		if (!thought || thought->signature.size)
			thought = chat_add_part(chat, &answer->parts, CHAT_THINKING);
		if (!thought)
			return chat->err;
		if (!thought->text.data)
			thought->text = SLICE("");
		thought->signature = wrap_detail(chat->arena, chat->provider, &detail);
		if (!thought->signature.data)
			return -ENOMEM;
	}
	return 0;
}

/* ---- streams ---- */

/* A detail comes in pieces, of which the last one has the signature. All its slices are copies. */
struct held_detail {
	struct held_detail *next;
	struct detail detail;
	struct text text;
};

static bool is_continued(const struct held_detail *held, const struct detail *piece)
{
	return held && !held->detail.encrypted.size && held->detail.type == piece->type &&
	       slice_equal(held->detail.index, piece->index);
}

static bool keep_first(struct arena *arena, struct slice *kept, struct slice word)
{
	if (kept->size || !word.size)
		return true;
	*kept = arena_copy(arena, word);
	return kept->data;
}

static int hold(struct chat_reader *reader, const struct detail *piece)
{
	struct held_detail *held = reader->last_detail;
	struct arena *arena = reader->arena;

	if (!is_continued(held, piece)) {
		held = arena_zalloc(arena, sizeof(*held));
		if (!held)
			return -ENOMEM;
		held->detail.type = piece->type;
		*(reader->last_detail ? &reader->last_detail->next : &reader->first_detail) = held;
		reader->last_detail = held;
	}
	if (!keep_first(arena, &held->detail.format, piece->format) ||
		!keep_first(arena, &held->detail.id, piece->id) ||
		!keep_first(arena, &held->detail.index, piece->index) ||
		!keep_first(arena, &held->detail.encrypted, piece->encrypted) ||
		!arena_text_reserve(arena, &held->text, piece->text.size))
		return -ENOMEM;
	text_add(&held->text, piece->text);
	held->detail.text = text_slice(&held->text);
	return 0;
}

int chat_openai_hold_details(const struct chat_telling *t, json_ref list)
{
	int err = 0;

	if (t->choice || !t->reader->provider)
		return 0;
	for (json_ref v = chat_first(t->p, list); v != JSON_NONE && !err; v = json_next(t->p, v)) {
		struct detail piece;

		if (read_detail(t->p, v, &piece))
			err = hold(t->reader, &piece);
	}
	return err;
}

int chat_openai_tell_details(const struct chat_telling *t)
{
	struct chat_reader *reader = t->reader;
	struct chat_event event = {.kind = CHAT_EVENT_SIGNATURE, .first_piece = true, .error = JSON_NONE};

	if (t->choice)
		return 0;
	for (; reader->first_detail; reader->first_detail = reader->first_detail->next) {
		event.text = wrap_detail(reader->arena, reader->provider, &reader->first_detail->detail);
		if (!event.text.data)
			return -ENOMEM;
		chat_tell(t, event);
	}
	reader->last_detail = NULL;
	return 0;
}
