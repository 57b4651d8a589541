/* See summary_values.h. What is sealed is the number of a row of `kinds`, in one byte, and then the value. */
#include "route/content/guardrails/summary_values.h"

#include "core/search.h"
#include "proto/llm/chat/chat.h"
#include "route/content/guardrails/seal.h"

#include <errno.h>

/* ---- which texts are summaries ---- */

static bool has_prompt(struct slice text)
{
	static const struct slice prompts[] = {
		SLICE_INIT("Your task is to create a detailed summary of"),       /* Claude Code */
		SLICE_INIT("You are performing a CONTEXT CHECKPOINT COMPACTION"), /* Codex */
		SLICE_INIT("Create a new anchored summary"),                      /* opencode */
		SLICE_INIT("The <prior-summary> is discarded"),                   /* and its later ones */
		SLICE_INIT("generate the updated <state_snapshot>"),              /* Gemini CLI */
		SLICE_INIT("Critically evaluate the <state_snapshot>"),           /* and its second pass */
		SLICE_INIT("The history is being compacted"),                     /* Copilot CLI */
	};

	return text.size && search_words(text, prompts, countof(prompts));
}

/* A tool's result has no `text`, so a file that quotes such a prompt asks for nothing. */
static bool turn_asks(const struct json_parser *json, json_ref turn)
{
	json_ref parts = json_member(json, turn, SLICE("content"));

	if (!slice_equal(chat_member_text(json, turn, SLICE("role")), SLICE("user")))
		return false;
	if (parts == JSON_NONE)
		parts = json_member(json, turn, SLICE("parts"));
	for (json_ref part = chat_first(json, parts); part != JSON_NONE; part = json_next(json, part))
		if (has_prompt(chat_member_text(json, part, SLICE("text"))))
			return true;
	return has_prompt(chat_member_text(json, turn, SLICE("content")));
}

/* A system message may follow the prompt. */
bool summary_is_asked_for(const struct json_parser *request)
{
	json_ref last = JSON_NONE, before = JSON_NONE;

	for (json_ref turn = chat_first(request, turns_of_request(request)); turn != JSON_NONE;
		turn = json_next(request, turn)) {
		before = last;
		last = turn;
	}
	return turn_asks(request, last) || turn_asks(request, before);
}

/* The APIs have a type for a summary: `compaction`, and `compaction_delta` in a stream of Messages. */
bool piece_is_summary(const struct guard *guard, const struct piece *piece)
{
	if (!(piece->traits & TEXT_PROSE))
		return false;
	return guard->answer_is_summary ||
	       (piece->place && slice_starts_with(chat_member_text(piece->json, piece->place->up->value, SLICE("type")),
					SLICE("compaction")));
}

/* ---- sealing and opening ---- */

/* Clients keep summaries across an upgrade, so a row never changes its place. */
static const struct {
	struct slice label;
	enum pii_kind kind;
} kinds[] = {{SLICE_INIT("<API_KEY_"), PII_KIND_API_KEY}, {SLICE_INIT("<PHONE_"), PII_KIND_PHONE},
	{SLICE_INIT("<SSN_"), PII_KIND_SSN}, {SLICE_INIT("<CREDIT_CARD_"), PII_KIND_CARD}};

enum { KIND_COUNT = countof(kinds) };

static struct seal seal_of(const struct guard *guard)
{
	return (struct seal){guard->master_key, guard->workspace, "sealed value"};
}

static struct slice seal_value(struct guard *guard, uint8_t row, struct slice value)
{
	const struct iovec plain[] = {iovec_of(slice_of(&row, 1)), iovec_of(value)};
	const struct seal seal = seal_of(guard);
	struct text sealed = {0};

	guard_add(guard, &sealed,
		guard_allocated(guard, seal_text(&seal, guard->arena, SLICE(PII_SEALED_MARK), plain, 2)));
	guard_add(guard, &sealed, SLICE(">"));
	return guard_refuses(guard) ? SLICE_NONE : text_slice(&sealed);
}

/* KIND_COUNT: it has none. */
static unsigned row_of(const struct placeholder *entry)
{
	unsigned row = 0;

	while (row < KIND_COUNT && !slice_starts_with(entry->text[PLACEHOLDER_NAME], kinds[row].label))
		row++;
	return row;
}

bool value_may_depend_on_words(const struct placeholder *entry, enum pii_kind *kind)
{
	const unsigned row = row_of(entry);

	if (row < KIND_COUNT)
		*kind = kinds[row].kind;
	return row < KIND_COUNT;
}

struct slice summary_value_write(struct guard *guard, const struct placeholder *entry)
{
	const unsigned row = row_of(entry);
	const struct slice value = entry->text[PLACEHOLDER_VALUE];

	return row < KIND_COUNT ? seal_value(guard, (uint8_t)row, value) : value;
}

struct slice summary_value_open(struct guard *guard, struct slice sealed, struct pii_match *match)
{
	const struct seal seal = seal_of(guard);
	struct slice rest = slice_after(sealed, strlen(PII_SEALED_MARK)), plain = SLICE_NONE;
	const struct slice code = slice_cut(&rest, '>');
	const int err = rest.size ? -EBADMSG : seal_open(&seal, guard->arena, code, &plain);

	if (err == -ENOMEM)
		guard_refuse(guard, api_error_no_memory());
	if (err || (uint8_t)plain.data[0] >= KIND_COUNT)
		return SLICE_NONE;
	match->kind = (uint8_t)kinds[(uint8_t)plain.data[0]].kind;
	match->by_words = true;
	return slice_after(plain, 1);
}
