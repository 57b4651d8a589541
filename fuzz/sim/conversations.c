/* See conversations.h. */
#include "fuzz/sim/conversations.h"

#include <sys/param.h>

#include "fuzz/sim/bytes.h"
#include "fuzz/sim/look.h"
#include "fuzz/sim/spending.h"
#include "fuzz/sim/words.h"

enum {
	HALF = 32768, /* of 65,536 */
	QUESTION_BYTES = 24,
	HISTORY_BYTES_MAX = BODY_MAX_BYTES / 2,
	/* A text is one letter many times. */
	PLAIN = 'a',
	DENSE = '#',
	SUMMARY = '=',
};
#define CENT_NUSD INT64_C(10000000)

void conversations_draw(struct scenario *s)
{
	struct terms *t = &s->terms;

	spending_draw(s);
	t->spending.converses = t->mixed = true;
	t->provider_tongues[0] = t->provider_tongues[1] = TONGUE_OPENAI;
	t->spending.facts = FACTS_OUTPUT;
	t->client_count = (unsigned)pick(s, 1, 4);
	t->requests_each = 60 / t->client_count;
	t->budget_nusd = (int64_t)pick(s, 10, 150) * CENT_NUSD;
	t->spending.key_budget_nusd = t->budget_nusd * (int64_t)pick(s, 5, 15) / 10;
}

/* ---- The clients ---- */

static size_t history_bytes(const struct conversation_drawn *conversation)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < conversation->turn_count; i++)
		bytes += conversation->turns[i].bytes;
	return bytes;
}

/* Each keeps the size of the conversation, and may multiply its tokens. */
static void edit(struct scenario *s, struct conversation_drawn *conversation)
{
	enum { MAKE_DENSE, DROP_SUMMARIES, MAKE_TOOL_DENSE };
	const uint64_t what = pick(s, MAKE_DENSE, MAKE_TOOL_DENSE);

	conversation->has_dense_tool |= what == MAKE_TOOL_DENSE;
	for (struct turn_drawn *turn = conversation->turns; turn < conversation->turns + conversation->turn_count;
		turn++) {
		if (what == MAKE_DENSE && turn->letter == PLAIN)
			turn->letter = DENSE;
		else if (what == DROP_SUMMARIES && turn->letter == SUMMARY)
			turn->letter = PLAIN;
	}
}

static void add_turn(struct scenario *s, struct conversation_drawn *conversation, const struct call *call)
{
	char letter = chance(s, HALF / 4) ? SUMMARY : chance(s, HALF / 4) ? DENSE : PLAIN;

	if (conversation->turn_count == TURNS_MAX || history_bytes(conversation) > HISTORY_BYTES_MAX)
		*conversation = (struct conversation_drawn){0};
	if (!conversation->turn_count)
		conversation->model = MODEL_TWO;
	else if (chance(s, HALF / 2))
		edit(s, conversation);
	if (chance(s, HALF / 2))
		conversation->model = conversation->model == MODEL_TWO ? (unsigned)MODEL_ONE : (unsigned)MODEL_TWO;
	conversation->turns[conversation->turn_count] = (struct turn_drawn){
		call->id, (unsigned)pick(s, 100, conversation->turn_count ? 4000 : HISTORY_BYTES_MAX), letter};
	conversation->turn_count++;
}

static void write_letters(struct bytes *json, char letter, unsigned count)
{
	char block[256];

	memset(block, letter, sizeof(block));
	for (; count; count -= (unsigned)MIN(count, sizeof(block)))
		bytes_add(json, slice_of(block, MIN(count, sizeof(block))));
}

/* As agents do, the last question has a cache mark, for which it becomes a list. */
static void write_turn(const struct turn_drawn *turn, bool is_last, struct bytes *json)
{
	struct bytes question = {0};

	bytes_add(json, SLICE("{\"role\":\"user\",\"content\":\""));
	write_letters(json, turn->letter, turn->bytes);
	bytes_print(json, "\"},{\"role\":\"user\",\"content\":%s\"", is_last ? "[{\"type\":\"text\",\"text\":" : "");
	scenario_text(&question, turn->call, QUESTION_BYTES);
	words_escape(json, bytes_slice(&question), turn->call % WORDS_STYLES);
	bytes_free(&question);
	bytes_print(json, "\"%s",
		is_last ? ",\"cache_control\":{\"type\":\"ephemeral\"}}]}"
			: "},{\"role\":\"assistant\",\"content\":\"Yes\"},");
}

void conversations_write_turn(struct scenario *s, struct call *call, struct bytes *json)
{
	enum { TOOL_BYTES = 16000 };
	struct conversation_drawn *conversation = &s->conversations[pick(s, 0, CONVERSATIONS_MAX - 1)];
	size_t turns_at;

	add_turn(s, conversation, call);
	call->of_colleague = chance(s, HALF / 4);
	call->model = conversation->model;
	bytes_print(json,
		"{\"model\":\"%s\",\"tools\":[{\"type\":\"function\",\"function\":{\"name\":\"f\",\"description\":\"",
		model_terms[call->model].id);
	write_letters(json, conversation->has_dense_tool ? DENSE : PLAIN, TOOL_BYTES);
	bytes_add(json, SLICE("\"}}],\"messages\":["));
	turns_at = json->size;
	for (unsigned i = 0; i < conversation->turn_count; i++) {
		if (conversation->turns[i].letter == SUMMARY)
			call->uncounted_bytes = json->size - turns_at;
		write_turn(&conversation->turns[i], i + 1 == conversation->turn_count, json);
	}
	bytes_add(json, SLICE("]"));
}

/* ---- The providers ---- */

static struct slice text_of(struct slice message)
{
	struct slice content = look_member(message, "content"), block = look_item(content, 0);

	return look_string(block.data ? look_member(block, "text") : content);
}

struct slice conversations_last_text(struct slice body)
{
	struct slice messages = look_member(body, "messages");
	unsigned last = 0;

	while (look_item(messages, last + 1).data)
		last++;
	return text_of(look_item(messages, last));
}

static unsigned tokens_of(struct slice text, unsigned model)
{
	return (unsigned)howmany(text.size, slice_starts_with(text, SLICE("#")) ? 1 : model == MODEL_ONE ? 8 : 3);
}

unsigned conversations_count(struct slice body, unsigned model)
{
	struct slice function = look_member(look_item(look_member(body, "tools"), 0), "function");
	struct slice messages = look_member(body, "messages"), message;
	unsigned tokens = 0;

	for (unsigned i = 0; (message = look_item(messages, i)).data; i++)
		tokens = tokens_of(text_of(message), model) +
			 (slice_starts_with(text_of(message), SLICE("=")) ? 0 : tokens);
	return tokens + tokens_of(look_string(look_member(function, "description")), model);
}
