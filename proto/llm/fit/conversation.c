/* A chat's messages: parts that the provider refuses go, and roles come in an order that it takes. */
#include "proto/llm/fit/internal.h"

static void append(struct chat_parts *parts, struct chat_part *part)
{
	part->next = NULL;
	*(parts->last ? &parts->last->next : &parts->first) = part;
	parts->last = part;
}

/* ---- parts ---- */

static void set_text(struct chat_part *part, struct slice plain)
{
	part->text = plain;
	part->escaped.view = NULL;
}

static bool is_signed_thought(const struct fit *fit, const struct chat_part *part)
{
	return (part->kind == CHAT_THINKING && fit_takes_signature(fit, part->signature)) ||
	       (part->kind == CHAT_REDACTED_THINKING && fit_takes_signature(fit, part->text));
}

/* NULL: none goes back to Claude in its own API. Converse refuses a blank text wherever it stands. */
static const struct chat_part *find_last_thought(const struct fit *fit, const struct chat_parts *parts)
{
	const struct chat_part *last = NULL;

	if (!fit->rules->only_claude)
		return NULL;
	for (const struct chat_part *part = parts->first; part; part = part->next)
		if (is_signed_thought(fit, part))
			last = part;
	return last;
}

/*
 * Claude refuses a turn whose thinking blocks have changed their places, and it refuses an empty text. In other APIs
 * than its own, an empty text stands for none.
 */
static bool keeps_place(const struct fit *fit, struct chat_part *part)
{
	if (!part->text.size && fit->chat->from_messages)
		set_text(part, SLICE(" "));
	return part->text.size > 0;
}

/* Chat templates put a tool loop's reasoning into the prompt. Closed models read only their own signed reasoning. */
static bool returns_reasoning(const struct fit *fit)
{
	return fit->rules->returns_reasoning && !(fit->refused_extras & FIT_EXTRA_REASONING) &&
	       fit->target->traits.thinking != THINKING_NEVER && fit_is_open_model(fit);
}

static bool keeps_thought(struct fit *fit, const struct chat_part *part)
{
	if (part->kind == CHAT_THINKING &&
		(fit_wants_reasoning(fit) || (!part->signature.size && part->text.size && returns_reasoning(fit))))
		return true;
	if (part->kind == CHAT_THINKING && !part->signature.size && fit->rules->takes_unsigned_thoughts &&
		fit->target->traits.thinking != THINKING_NEVER && !(fit->refused_extras & FIT_EXTRA_REASONING)) {
		fit->sent_extras |= FIT_EXTRA_REASONING;
		return true;
	}
	if (fit_takes_signature(fit, part->kind == CHAT_THINKING ? part->signature : part->text))
		return true;
	fit_note(fit, part->name.data ? part->name : SLICE("thinking"));
	return false;
}

static bool keeps_text(struct fit *fit, const struct chat_part *part)
{
	if (!part->text.size)
		return false;
	if (!fit->rules->refuses_blank_text || !chat_says_nothing(part->text, part->escaped))
		return true;
	fit_note(fit, SLICE("whitespace"));
	return false;
}

static void fit_citable(struct fit *fit, struct chat_part *part)
{
	enum model_vendor vendor = fit->target->traits.vendor;

	if (!part->citable || (fit->rules->takes_citations && (vendor == VENDOR_ANTHROPIC || vendor == VENDOR_UNKNOWN)))
		return;
	part->citable = false;
	fit_note(fit, SLICE("citations"));
}

static void fit_output_signature(struct fit *fit, struct chat_part *part)
{
	if (fit->without_signatures || fit->rules->signatures != FIT_SIGNATURES_GEMINI)
		fit_drop(fit, &part->signature, SLICE("thought_signature"));
}

/* Only a Gemini model that makes images accepts one in the assistant's turn. */
static bool keeps_media(struct fit *fit, struct chat_part *part)
{
	if (part->generated && (!fit->target->traits.makes_images || fit->rules->signatures != FIT_SIGNATURES_GEMINI)) {
		fit_note(fit, part->name);
		return false;
	}
	if (fit->lacks_media & (part->kind == CHAT_IMAGE ? CHAT_VISION : CHAT_FILES) && !part->generated) {
		*part = (struct chat_part){
			.kind = CHAT_TEXT, .text = SLICE(FIT_UNSEEN_MEDIA), .cache_control = part->cache_control};
		fit_note(fit, FIT_UNSEEN_MEDIA_PARAM);
		return true;
	}
	part->media_type = fit_media_type(fit, part->media_type);
	fit_citable(fit, part);
	fit_output_signature(fit, part);
	return true;
}

static void fit_parts(struct fit *fit, struct chat_parts *parts);

/* Returns false if the part is to be left out. */
static bool fit_part(struct fit *fit, struct chat_part *part, bool is_between_thoughts)
{
	switch (part->kind) {
	case CHAT_TEXT:
	case CHAT_REFUSAL:
		fit_citable(fit, part);
		return (is_between_thoughts && keeps_place(fit, part)) || keeps_text(fit, part);
	case CHAT_THINKING:
	case CHAT_REDACTED_THINKING:
		return keeps_thought(fit, part);
	case CHAT_IMAGE:
	case CHAT_FILE:
		return keeps_media(fit, part);
	case CHAT_TOOL_CALL:
		part->name = fit_name(fit, part->name, part->origin);
		part->id = fit_call_id(fit, part->id);
		if (fit->sent_parameters)
			part->arguments = fit_sent_arguments(fit, part->arguments);
		fit_output_signature(fit, part);
		break;
	case CHAT_TOOL_RESULT:
		part->id = fit_id(fit, part->id, CHAT_TOOL_RESULT);
		fit_parts(fit, &part->content);
		break;
	}
	return true;
}

static void fit_parts(struct fit *fit, struct chat_parts *parts)
{
	const struct chat_part *last_thought = find_last_thought(fit, parts);
	struct chat_parts kept = {0};
	bool is_between_thoughts = false;

	for (struct chat_part *part = parts->first, *next; part; part = next) {
		next = part->next;
		if (last_thought && is_signed_thought(fit, part))
			is_between_thoughts = part != last_thought;
		if (fit_part(fit, part, is_between_thoughts))
			append(&kept, part);
		else if (part->cache_control.data && kept.last)
			kept.last->cache_control = part->cache_control;
		else
			fit_drop(fit, &part->cache_control, chat_cache_param(fit->chat));
	}
	*parts = kept;
}

/* Joins thoughts into the one member that a message has for them. It may be empty, if another model made a call. */
static void join_thoughts(struct fit *fit, struct chat_message *message)
{
	struct chat_part *thought = fit_alloc(fit, sizeof(*thought));
	struct chat_parts parts = {0};
	size_t bytes = 1;
	struct text joined;

	if (!thought)
		return;
	for (const struct chat_part *part = message->parts.first; part; part = part->next)
		bytes += part->kind == CHAT_THINKING ? part->text.size : 0;
	joined = arena_text(fit->arena, bytes);
	fit->out_of_memory |= joined.full;
	append(&parts, thought);
	for (struct chat_part *part = message->parts.first, *next; part; part = next) {
		next = part->next;
		if (part->kind == CHAT_THINKING)
			text_add(&joined, part->text);
		else
			append(&parts, part);
	}
	thought->kind = CHAT_THINKING;
	thought->text = text_slice(&joined);
	thought->name = slice_of_string(fit->rules->reasoning_member);
	fit->sent_extras |= FIT_EXTRA_REASONING;
	message->parts = parts;
}

/* ---- order ---- */

/* NULL: out of memory. */
static struct chat_message *insert_message(struct fit *fit, struct chat_message **link, enum chat_role role)
{
	struct chat_message *message = fit_alloc(fit, sizeof(*message));

	if (!message)
		return NULL;
	*message = (struct chat_message){.next = *link, .role = role};
	*link = message;
	return message;
}

static void insert_turn(struct fit *fit, struct chat_message **link, enum chat_role role, struct slice text)
{
	struct chat_part *part = fit_alloc(fit, sizeof(*part));
	struct chat_message *message = part ? insert_message(fit, link, role) : NULL;

	if (!message)
		return;
	*part = (struct chat_part){.kind = CHAT_TEXT, .text = text};
	append(&message->parts, part);
	fit_note(fit, SLICE("messages.order"));
}

static void insert_empty_turn(struct fit *fit, struct chat_message **link, enum chat_role role)
{
	insert_turn(fit, link, role, SLICE(FIT_EMPTY_TURN));
}

/* Also sets chat->last_message, which insertions do not keep. */
static void remove_empty_messages(struct chat *chat)
{
	chat->last_message = NULL;
	for (struct chat_message **link = &chat->messages; *link;) {
		if ((*link)->parts.first) {
			chat->last_message = *link;
			link = &(*link)->next;
		} else {
			*link = (*link)->next;
		}
	}
}

/* Puts the results into the order of their calls. The search is bounded, so that a huge turn takes linear time. */
static void order_results(const struct chat_message *calls, struct chat_message *results)
{
	enum { SEARCHED_MAX = 256 };
	struct chat_part *rest = results->parts.first, *found;

	results->parts = (struct chat_parts){0};
	for (const struct chat_part *call = calls->parts.first; call; call = call->next) {
		struct chat_part **link = &rest;

		if (call->kind != CHAT_TOOL_CALL)
			continue;
		for (unsigned i = 0; *link && i < SEARCHED_MAX && !slice_equal((*link)->id, call->id); i++)
			link = &(*link)->next;
		if (!*link || !slice_equal((*link)->id, call->id))
			continue;
		found = *link;
		*link = found->next;
		append(&results->parts, found);
	}
	while ((found = rest)) {
		rest = found->next;
		append(&results->parts, found);
	}
}

/* Every provider wants tool results directly after their calls, so they move into one message of their own. */
static void gather_results(struct fit *fit, struct chat_message *calls)
{
	struct chat_message *results = insert_message(fit, &calls->next, CHAT_USER);
	bool interrupted = false;

	for (struct chat_message *m = results ? results->next : NULL; m && m->role != CHAT_ASSISTANT; m = m->next) {
		struct chat_parts rest = {0};

		for (struct chat_part *part = m->parts.first, *next; part; part = next) {
			next = part->next;
			if (part->kind == CHAT_TOOL_RESULT && interrupted)
				fit_note(fit, SLICE("messages.order"));
			append(part->kind == CHAT_TOOL_RESULT ? &results->parts : &rest, part);
		}
		m->parts = rest;
		interrupted |= rest.first != NULL;
	}
	if (results && fit->target->without_call_ids)
		order_results(calls, results);
}

/* Where tool messages hold only text, the images of a result move into a user message. */
static void move_media_to_user(struct fit *fit, struct chat_message *results)
{
	struct chat_parts media = {0};

	for (struct chat_part *result = results->parts.first; result; result = result->next) {
		struct chat_parts texts = {0};

		for (struct chat_part *part = result->content.first, *next; part; part = next) {
			next = part->next;
			append(part->kind == CHAT_TEXT ? &texts : &media, part);
		}
		result->content = texts;
		if (media.last && result->cache_control.data) { /* the mark stays behind all that it covered */
			media.last->cache_control = result->cache_control;
			result->cache_control = SLICE_NONE;
		}
	}
	if (!media.first)
		return;
	if (results->next && results->next->role == CHAT_USER) {
		media.last->next = results->next->parts.first;
		results->next->parts.first = media.first;
	} else if (insert_message(fit, &results->next, CHAT_USER)) {
		results->next->parts = media;
	}
}

static bool refuses_user_after_tool(const struct fit *fit)
{
	enum model_vendor vendor = fit->target->traits.vendor;

	return fit->rules->refuses_user_after_tool ||
	       (fit->rules->separates_results_by_vendor && (vendor == VENDOR_META || vendor == VENDOR_MISTRAL));
}

static void fit_results(struct fit *fit, struct chat_message *results)
{
	if (!fit->rules->takes_media_results ||
		(fit->rules == &fit_bedrock && fit->target->traits.converse_refuses_media_results))
		move_media_to_user(fit, results);
	if (results->next && results->next->role == CHAT_USER && refuses_user_after_tool(fit))
		insert_empty_turn(fit, &results->next, CHAT_ASSISTANT);
}

/* It never moves to the top, since the provider would then have to cache all that follows again. */
static void fit_later_system(struct fit *fit, struct chat_message *message)
{
	enum fit_later_system rule = fit->rules->later_system;

	message->in_place =
		rule == FIT_SYSTEM_STAYS || (rule == FIT_SYSTEM_BY_MODEL && fit->target->traits.system_in_place);
	if (message->in_place)
		return;
	fit_note(fit, SLICE("messages.system"));
	message->role = CHAT_USER;
}

/* Joins the texts as paragraphs of one, with the last of their cache marks. Does nothing if a part is no text. */
static void join_texts(struct fit *fit, struct chat_parts *parts)
{
	struct chat_part *first = parts->first;
	size_t bytes = 0;
	struct text joined;

	for (const struct chat_part *part = first; part; part = part->next) {
		if (part->kind != CHAT_TEXT)
			return;
		bytes += part->text.size + 2;
	}
	joined = arena_text(fit->arena, bytes);
	for (const struct chat_part *part = first; part; part = part->next) {
		text_string(&joined, part == first ? "" : "\n\n");
		text_add(&joined, chat_unescaped(part->text, part->escaped));
		if (part->cache_control.data)
			first->cache_control = part->cache_control;
	}
	fit->out_of_memory |= joined.full;
	set_text(first, text_slice(&joined));
	first->next = NULL;
	parts->last = first;
}

static void join_leading_system(struct fit *fit, struct chat_message *first)
{
	if (!first || first->role != CHAT_SYSTEM)
		return;
	for (; first->next && first->next->role == CHAT_SYSTEM; first->next = first->next->next) {
		first->parts.last->next = first->next->parts.first;
		first->parts.last = first->next->parts.last;
	}
	if (first->parts.first->next)
		join_texts(fit, &first->parts);
}

/*
 * Where a last assistant message is history and no prefill, models other than OpenAI's lose any reasoning at its end,
 * and get the user turn "Continue.".
 */
static void fit_roles(struct fit *fit, bool prefill)
{
	struct chat_message **first = &fit->chat->messages, *last = NULL;
	struct chat_part *end;

	while (*first && (*first)->role == CHAT_SYSTEM)
		first = &(*first)->next;
	if (*first ? (*first)->role == CHAT_ASSISTANT && fit->rules->needs_user_first
		   : fit->chat->messages && fit->rules->needs_turn)
		insert_empty_turn(fit, first, CHAT_USER);
	for (struct chat_message *m = *first; m; m = m->next) {
		if (m->role == CHAT_SYSTEM)
			fit_later_system(fit, m);
		last = m;
	}
	if (!last || last->role != CHAT_ASSISTANT)
		return;
	end = last->parts.last;
	if (fit->answers_anew)
		insert_turn(fit, &last->next, CHAT_USER, SLICE("Continue."));
	else if (!prefill) /* what followed is gone, and the model would continue its last answer */
		insert_empty_turn(fit, &last->next, CHAT_USER);
	else if (fit->rules->refuses_blank_text && end->kind == CHAT_TEXT)
		set_text(end, fit_prefill(fit, chat_unescaped(end->text, end->escaped)));
}

/* A stream may have broken just behind a thought, and Claude refuses a message that ends with one. */
static void drop_last_thoughts(struct fit *fit, struct chat_parts *parts)
{
	struct chat_part *last = NULL;

	for (struct chat_part *part = parts->first; part; part = part->next)
		if (part->kind != CHAT_THINKING && part->kind != CHAT_REDACTED_THINKING)
			last = part;
	if (last == parts->last)
		return;
	*(last ? &last->next : &parts->first) = NULL;
	parts->last = last;
	fit_note(fit, SLICE("messages.order"));
}

void fit_conversation(struct fit *fit)
{
	struct chat *chat = fit->chat;
	bool prefill = chat->last_message && chat->last_message->role == CHAT_ASSISTANT;

	if (prefill && fit->answers_anew)
		drop_last_thoughts(fit, &chat->last_message->parts);
	for (struct chat_message *m = chat->messages; m; m = m->next) {
		if (m->role == CHAT_ASSISTANT)
			fit_unwrap_signatures(fit, &m->parts);
		fit_parts(fit, &m->parts);
	}
	for (struct chat_message *m = chat->messages; m && fit->rules->reasoning_member; m = m->next)
		if (m->role == CHAT_ASSISTANT &&
			(chat_find_part(&m->parts, CHAT_THINKING) ||
				(fit_wants_reasoning(fit) && chat_find_part(&m->parts, CHAT_TOOL_CALL))))
			join_thoughts(fit, m);
	for (struct chat_message *m = chat->messages; m; m = m->next)
		if (m->role == CHAT_ASSISTANT && chat_find_part(&m->parts, CHAT_TOOL_CALL))
			gather_results(fit, m);
	remove_empty_messages(chat);
	if (fit->rules->needs_one_system)
		join_leading_system(fit, chat->messages);
	fit_roles(fit, prefill);
	for (struct chat_message *m = chat->messages; m; m = m->next)
		if (chat_find_part(&m->parts, CHAT_TOOL_RESULT))
			fit_results(fit, m);
	remove_empty_messages(chat);
}

enum fit_ending fit_ending_of(const struct chat *chat)
{
	enum chat_role before = CHAT_USER;
	bool calling = false, thought = false;

	for (const struct chat_message *m = chat->messages; m; m = m->next) {
		if (m->role == CHAT_ASSISTANT && before != CHAT_ASSISTANT) {
			enum chat_part_kind first = m->parts.first->kind;

			thought = (calling && thought) || first == CHAT_THINKING || first == CHAT_REDACTED_THINKING;
			calling = false;
		}
		calling |= chat_find_part(&m->parts, CHAT_TOOL_CALL) != NULL;
		before = m->role;
	}
	if (before == CHAT_ASSISTANT)
		return FIT_ENDS_IN_PREFILL;
	return calling && !thought ? FIT_ENDS_IN_UNTHOUGHT_CALL : FIT_ENDS_PLAINLY;
}
