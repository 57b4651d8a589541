/*
 * The conversation of a request in Gemini's dialect. A turn is one content; the results of a turn's calls are a content
 * of their own, since the provider counts them. A result names its call's function, which only the call tells, so calls
 * are kept by id.
 */
#include "proto/llm/gemini/client.h"
#include "proto/llm/gemini/gemini.h"
#include "proto/llm/chat/media_type.h"
#include "proto/llm/chat/turns.h"

#include <xxhash.h>

struct calls {
	size_t slot_mask;
	const struct chat_part **slots; /* open addressing, at most half full */
};

struct writing {
	struct chat *chat;
	struct text *t;
	const struct chat_target *target;
	struct calls calls;
	bool wants_signatures; /* the model refuses calls of its own that carry none */
	bool signs_all;        /* and, if it makes images, every image and the first text of its turns */
	bool first_content, in_content, call_signed;
	bool text_unsigned, in_model_turn;
};

/* ---- calls by id -------------------------------------------------------------------------------------------- */

static int open_calls(struct calls *calls, struct chat *chat)
{
	size_t count = 16;

	while (count < 2 * (size_t)chat->part_count)
		count *= 2;
	calls->slot_mask = count - 1;
	calls->slots = arena_zalloc(chat->arena, count * sizeof(*calls->slots));
	return calls->slots ? 0 : -ENOMEM;
}

static const struct chat_part **slot_of(struct calls *calls, struct slice id)
{
	size_t slot = XXH3_64bits(id.data, id.size) & calls->slot_mask;

	while (calls->slots[slot] && !slice_equal(calls->slots[slot]->id, id))
		slot = (slot + 1) & calls->slot_mask;
	return &calls->slots[slot];
}

/* ---- parts -------------------------------------------------------------------------------------------------- */

/* What comes from elsewhere has no signature. For that the provider documents a word that it takes instead. */
static void write_signature(struct writing *w, struct slice signature, bool wanted)
{
	if (signature.size)
		chat_write_text(w->t, SLICE("thoughtSignature"), signature);
	else if (wanted)
		text_literal(w->t, ",\"thoughtSignature\":\"" GEMINI_NO_SIGNATURE "\"");
}

static void write_inline(struct writing *w, const struct chat_part *part)
{
	text_append(w->t, "{\"inlineData\":{\"mimeType\":", QUOTED(part->media_type));
	text_append(w->t, ",\"data\":", QUOTED(chat_source_to_write(part)), "}");
	write_signature(w, part->signature, w->signs_all && w->in_model_turn);
	text_char(w->t, '}');
}

/* Where the provider insists on a type, a URL without a known extension gets the most usual one. */
static struct slice type_of_link(const struct writing *w, const struct chat_part *part)
{
	struct slice type = media_type_of_url(part->url);

	if (type.data || part->media_type.size)
		return type.data ? type : part->media_type;
	if (!w->target->needs_media_types)
		return SLICE_NONE;
	return part->kind == CHAT_IMAGE ? SLICE("image/jpeg") : SLICE("application/pdf");
}

static void write_media(struct writing *w, const struct chat_part *part)
{
	gemini_separate(w->t);
	if (part->data.data) {
		write_inline(w, part);
		return;
	}
	text_append(w->t, "{\"fileData\":{\"fileUri\":", QUOTED(chat_source_to_write(part)));
	chat_write_text(w->t, SLICE("mimeType"), type_of_link(w, part));
	text_literal(w->t, "}}");
}

static void write_text(struct writing *w, const struct chat_part *part)
{
	if (!part->text.size)
		return;
	gemini_separate(w->t);
	text_literal(w->t, "{\"text\":");
	chat_write_string(w->t, part->text, part->escaped);
	write_signature(w, SLICE_NONE, w->text_unsigned);
	w->text_unsigned = false;
	text_char(w->t, '}');
}

/* Writes the members that a call and its result share. */
static void write_call_names(struct writing *w, const struct chat_part *call)
{
	if (!w->target->without_call_ids)
		text_append(w->t, "\"id\":", QUOTED(call->id), ",");
	text_append(w->t, "\"name\":", QUOTED(call->name));
}

/* The first call of a turn carries the signature of the thought that led to it. */
static void write_call(struct writing *w, const struct chat_part *part)
{
	*slot_of(&w->calls, part->id) = part;
	gemini_separate(w->t);
	text_literal(w->t, "{\"functionCall\":{");
	write_call_names(w, part);
	chat_write_json(w->t, SLICE("args"), part->arguments);
	text_char(w->t, '}');
	write_signature(w, part->signature, w->wants_signatures && !w->call_signed);
	w->call_signed = true;
	text_char(w->t, '}');
}

/* All texts as one. */
static void write_joined(struct text *t, const struct chat_parts *parts)
{
	text_char(t, '"');
	for (const struct chat_part *part = parts->first; part; part = part->next) {
		if (part->kind == CHAT_TEXT && part->escaped.view)
			text_add(t, part->text);
		else if (part->kind == CHAT_TEXT)
			text_json_unquoted(t, part->text);
	}
	text_char(t, '"');
}

/* A text is unescaped only if it can begin with a brace. */
static bool says_plain_object(const struct chat_part *part)
{
	struct slice rest = slice_trim(part->text);

	if (part->escaped.view && rest.size && rest.data[0] != '{' && rest.data[0] != '\\')
		return false;
	rest = chat_unescaped(part->text, part->escaped);
	/* Gemini takes a member `$ref` for the name of a media part, and refuses a request that lacks the part. */
	return chat_is_object(rest) && !slice_contains(rest, SLICE("$ref")) && !slice_contains(rest, SLICE("\\u0024"));
}

/* The response is an object: the result itself where it is one. */
static void write_response(struct text *t, const struct chat_part *part)
{
	const struct chat_part *only = part->content.first;

	if (only && !only->next && only->kind == CHAT_TEXT && !part->is_error && says_plain_object(only)) {
		text_add(t, chat_unescaped(only->text, only->escaped));
		return;
	}
	text_string(t, part->is_error ? "{\"error\":" : "{\"result\":");
	write_joined(t, &part->content);
	text_char(t, '}');
}

static int write_result(struct writing *w, const struct chat_part *part)
{
	const struct chat_part *call = *slot_of(&w->calls, part->id);

	if (!call)
		return -EINVAL;
	gemini_separate(w->t);
	text_literal(w->t, "{\"functionResponse\":{");
	write_call_names(w, call);
	text_literal(w->t, ",\"response\":");
	write_response(w->t, part);
	text_literal(w->t, "}}");
	return 0;
}

/* ---- turns -------------------------------------------------------------------------------------------------- */

/* The provider takes back the thoughts that led to calls, by their signatures alone. */
static bool is_told(struct chat *chat, const struct chat_part *part)
{
	if (part->kind == CHAT_THINKING || part->kind == CHAT_REDACTED_THINKING) {
		chat_drop(chat, SLICE("thinking"));
		return false;
	}
	return (part->kind != CHAT_TEXT && part->kind != CHAT_REFUSAL) || part->text.size > 0;
}

static int write_part(struct writing *w, const struct chat_part *part)
{
	switch (part->kind) {
	case CHAT_TOOL_RESULT:
		return write_result(w, part);
	case CHAT_TOOL_CALL:
		write_call(w, part);
		return 0;
	case CHAT_IMAGE:
	case CHAT_FILE:
		write_media(w, part);
		return 0;
	default:
		write_text(w, part);
		return 0;
	}
}

/* Opens a content of the turn, or another one: results are in one of their own. */
static void open_content(struct writing *w, const struct chat_turns *turns)
{
	if (w->in_content)
		text_literal(w->t, "]}");
	text_string(w->t, w->first_content ? "" : ",");
	text_string(
		w->t, turns->role == CHAT_USER ? "{\"role\":\"user\",\"parts\":[" : "{\"role\":\"model\",\"parts\":[");
	w->in_content = true;
	w->first_content = false;
	w->call_signed = false;
	w->in_model_turn = turns->role != CHAT_USER;
	w->text_unsigned = w->signs_all && w->in_model_turn;
}

static int write_turn(struct writing *w, const struct chat_turns *turns)
{
	struct chat_turn_part at = {0};
	const struct chat_part *part = chat_next_part(turns, &at);
	int err = 0;

	w->in_content = false;
	if (part && !at.rest)
		open_content(w, turns);
	for (; part && !at.rest && !err; part = chat_next_part(turns, &at))
		err = write_part(w, part);
	if (part)
		open_content(w, turns);
	for (; part && !err; part = chat_next_part(turns, &at))
		err = write_part(w, part);
	text_literal(w->t, "]}");
	return err;
}

static int write_turns(struct writing *w)
{
	struct chat_turns turns;
	int err = 0;

	text_literal(w->t, "\"contents\":[");
	for (chat_turns_open(&turns, w->chat, false, is_told); !err && chat_next_turn(&turns);)
		err = write_turn(w, &turns);
	text_char(w->t, ']');
	return err;
}

static void write_system(struct writing *w)
{
	struct chat_turn_part at = {0};
	struct chat_turns turns;
	bool first = true;

	w->text_unsigned = false;
	chat_turns_open(&turns, w->chat, true, is_told);
	if (!chat_next_turn(&turns))
		return;
	for (const struct chat_part *part; (part = chat_next_part(&turns, &at));) {
		if (part->kind != CHAT_TEXT)
			continue;
		text_string(w->t, first ? ",\"systemInstruction\":{\"parts\":[" : "");
		first = false;
		write_part(w, part);
	}
	text_string(w->t, first ? "" : "]}");
}

int gemini_write_contents(
	struct chat *chat, const struct chat_target *target, struct text *t, struct api_problem *problem)
{
	struct writing w = {.chat = chat,
		.t = t,
		.target = target,
		.wants_signatures = target->traits.thinking == THINKING_BY_EFFORT, /* both came with Gemini 3 */
		.first_content = true};

	w.signs_all = w.wants_signatures && target->traits.makes_images;
	if (open_calls(&w.calls, chat) < 0)
		return -ENOMEM;
	if (write_turns(&w) < 0)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("A tool's result answers a call that no message before it made."), SLICE("messages"));
	if (w.first_content)
		return chat_refuse(problem, SLICE("invalid_value"),
			SLICE("This model needs at least one user message that is not empty."), SLICE("messages"));
	write_system(&w);
	return 0;
}
