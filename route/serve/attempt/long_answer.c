/* See long_answer.h. This file keeps what the requests have in common, and attempt.c makes them. */
#include "route/serve/attempt/internal.h"

#include "proto/llm/gemini/gemini.h"

#include <stdlib.h>

enum { REQUESTS_MAX = 32 }; /* a provider that never ends an answer must not be paid for ever */

enum { FIRST_GENERATION = 4, REQUEST_TOKENS_MAX = 65536 }; /* Google's guide "Long decode" */

/* 0: the name does not tell, as that of an alias or of a tuned model does not. */
static unsigned generation_of(const struct attempt *attempt)
{
	const char *name = strstr(attempt->candidate->deployment->upstream_model, "gemini-");

	return name ? (unsigned)strtoul(name + strlen("gemini-"), NULL, 10) : 0;
}

/* Money is reserved for the model's `max_output_tokens` in each request, so no lower one may be passed over. */
uint32_t long_answer_most_tokens(const struct attempt *attempt, uint32_t model_most)
{
	bool is_per_request = model_most == REQUEST_TOKENS_MAX && generation_of(attempt) >= FIRST_GENERATION;

	return is_per_request ? attempt->candidate->model->context_window : model_most;
}

/* Google's SDKs continue only the first of several answers. */
bool long_answer_is_possible(const struct attempt *attempt)
{
	return attempt->translates && attempt->candidate->dialect->chat == &chat_gemini &&
	       payload_answer_count(attempt->payload) <= 1 &&
	       (!generation_of(attempt) || generation_of(attempt) >= FIRST_GENERATION);
}

/* Without a usage nothing says how much of the limit is left. */
static bool has_room(const struct attempt *attempt, const struct usage *usage)
{
	const struct long_answer *whole = attempt->long_answer;
	uint64_t tokens = usage->completion_tokens + (whole ? whole->usage.completion_tokens : 0);

	return usage->present && (!attempt->whole.limit_tokens || tokens < attempt->whole.limit_tokens) &&
	       (!whole || attempt->notes.items->count + 1 < REQUESTS_MAX);
}

static int open_answer(struct attempt *attempt)
{
	struct arena *arena = &attempt->request->arena;
	struct long_answer *whole = arena_zalloc(arena, sizeof(*whole));
	struct usage_items *items = arena_zalloc(arena, sizeof(*items));
	struct usage_item *list = arena_alloc(arena, REQUESTS_MAX * sizeof(*list));

	if (!whole || !items || !list)
		return -ENOMEM;
	assert(attempt->http.body_count == 1);
	whole->attempt = attempt;
	whole->first_body = slice_of(attempt->body[0].iov_base, attempt->body[0].iov_len - strlen("}"));
	timer_init(&whole->timer, attempt_continue_answer);
	chat_init(&whole->owner, arena);
	items->list = list;
	attempt->notes.items = items;
	attempt->long_answer = whole;
	return 0;
}

int long_answer_take_finish(struct attempt *attempt, const struct usage *usage)
{
	enum { FRAME_BYTES = 32 };
	struct slice token = long_answer_is_possible(attempt) && has_room(attempt, usage)
				     ? gemini_continuation(attempt->payload->json)
				     : SLICE_NONE;
	struct text end;

	if (!token.data) {
		if (attempt->long_answer)
			attempt->long_answer->state = LONG_ANSWER_COMPLETE;
		return 0;
	}
	end = arena_text(&attempt->request->arena, token.size + FRAME_BYTES);
	chat_write_json(&end, SLICE(GEMINI_TOKEN), token);
	text_char(&end, '}');
	if (end.full || (!attempt->long_answer && open_answer(attempt) < 0))
		return -ENOMEM;
	attempt->long_answer->body_end = text_slice(&end);
	attempt->long_answer->state = LONG_ANSWER_HAS_TOKEN;
	return 1;
}

static bool keep(struct long_answer *whole, struct slice *text)
{
	if (!text->data)
		return true;
	whole->kept_bytes += text->size;
	*text = arena_copy(whole->owner.arena, *text);
	return text->data != NULL;
}

/* A text that two requests wrote is one part, since many clients read only the first. */
static bool keep_part(struct long_answer *whole, const struct chat_part *part)
{
	struct chat_part *last = whole->answer.parts.last;

	if (!last || last->kind != part->kind || !part->text.size) {
		last = chat_add_part(&whole->owner, &whole->answer.parts, part->kind);
		if (!last)
			return false;
		*last = *part;
		last->next = NULL;
		whole->last_text = text_over(NULL, 0);
	}
	if (!part->text.size)
		return keep(whole, &last->id) && keep(whole, &last->name) && keep(whole, &last->arguments) &&
		       keep(whole, &last->signature) && keep(whole, &last->media_type) && keep(whole, &last->data);
	if (!arena_text_reserve(whole->owner.arena, &whole->last_text, part->text.size))
		return false;
	text_add(&whole->last_text, part->text);
	last->text = text_slice(&whole->last_text);
	whole->kept_bytes += part->text.size;
	return true;
}

int long_answer_join(struct long_answer *whole, struct chat_answer *latest)
{
	if (!whole->answer.id.data) {
		whole->answer.id = latest->id;
		if (!keep(whole, &whole->answer.id))
			return -ENOMEM;
	}
	for (const struct chat_part *part = latest->parts.first; part; part = part->next)
		if (!keep_part(whole, part))
			return -ENOMEM;
	latest->id = whole->answer.id;
	latest->parts = whole->answer.parts;
	return 0;
}

/* The next request is billed for the prompt and for all that was written, which is its estimate. */
void long_answer_book_request(struct attempt *attempt)
{
	struct usage_items *items = attempt->notes.items;

	items->list[items->count++] = (struct usage_item){.kind = USAGE_ITEM_EARLIER, .usage = attempt->usage};
	usage_add_tokens(&attempt->long_answer->usage, &attempt->usage);
	attempt->notes.prompt_estimate = attempt->usage.prompt_tokens + attempt->usage.completion_tokens;
	attempt->usage = (struct usage){.way = attempt->usage.way};
	attempt->output_bytes = 0;
	attempt->http.sent_ns = attempt->http.head_received_ns = 0;
	attempt->http.handed_over = false;
}
