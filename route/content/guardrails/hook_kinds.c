/*
 * The kinds of hooks: how each is asked, and what its reply means. A reply that does not say in so many words that all
 * was checked has failed. Replies quote the texts, so only names are taken from them.
 */
#include "route/content/guardrails/hook_check.h"

#include "core/utf8.h"
#include "proto/llm/chat/chat.h"
#include "route/content/guardrails/spelling.h"
#include "route/providers/dialects/upstream.h"

#include <sys/param.h>

enum { PATH_BYTES_MAX = 1024, AZURE_CATEGORIES = 4, FINDING_BYTES_MAX = 7 };
enum { LISTED_PIECES = 10, JOINED_PIECES = 48 }; /* After a match, each joined piece needs a question of its own. */

#define MEMBER(object, name) json_member(reply, object, SLICE(name))
#define IS(object, name, word) slice_equal(chat_member_text(reply, object, SLICE(name)), SLICE(word))
#define FOR_EACH_IN(item, container)                                                                                   \
	for (json_ref item = chat_first(reply, container); item != JSON_NONE; item = json_next(reply, item))

static size_t length_of(const struct json_parser *json, json_ref list)
{
	return json_is(json, list, JSON_ARRAY) ? json_count(json, list) : 0;
}

static void put(struct hook_check *check, struct text *text, const char *bytes)
{
	guard_add(check->texts.editor.guard, text, slice_of_string(bytes));
}

static void put_plain(struct hook_check *check, struct text *body, const char *before, const char *after)
{
	put(check, body, before);
	guard_add_quoted(check->texts.editor.guard, body, text_slice(&check->plain));
	put(check, body, after);
}

/* Appends each piece as a JSON string, between `before` and `after`, with commas between. */
static void put_listed(struct hook_check *check, const struct hook_question *question, struct text *body,
	const char *before, const char *after)
{
	for (const struct hook_piece *piece = question->pieces; piece; piece = piece->beside[0]) {
		check->plain.size = 0;
		spelling_add_decoded(check->texts.editor.guard, &check->plain, piece->bytes);
		put(check, body, piece == question->pieces ? "" : ",");
		put_plain(check, body, before, after);
	}
}

/* Leaves all pieces as one text, for put_plain(). */
static void decode_joined(struct hook_check *check, const struct hook_question *question)
{
	check->plain.size = 0;
	for (const struct hook_piece *piece = question->pieces; piece; piece = piece->beside[question->of_shield]) {
		put(check, &check->plain, piece == question->pieces ? "" : HOOK_JOINT);
		spelling_add_decoded(check->texts.editor.guard, &check->plain, piece->bytes);
	}
}

/* For a member that is true if the text must not pass. */
static enum hook_verdict denies_if(const struct json_parser *reply, json_ref flag)
{
	return json_is(reply, flag, JSON_TRUE)    ? HOOK_DENIES
	       : json_is(reply, flag, JSON_FALSE) ? HOOK_ALLOWS
						  : HOOK_FAILS;
}

/* A service that has found something, but returns no text to go on with, denies. */
static enum hook_verdict rewrite(struct hook_check *check, struct hook_piece *piece, struct slice text)
{
	struct guard *guard = check->texts.editor.guard;

	if (!text.data)
		return HOOK_DENIES;
	piece->result = spelling_restore(guard, piece->bytes, text);
	check->changes = true;
	return HOOK_REPLACES;
}

/* ---- a hook of the operator's ---- */

static void write_own(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	guard_add(check->texts.editor.guard, &message->body, check->facts);
	hook_texts_print(&check->texts, &message->body);
	put(check, &message->body, "}");
	for (const struct hook_text *text = check->texts.first; text; text = text->next)
		question->characters += text->shown_as == text ? utf8_count(text_slice(&text->text)) : 0;
}

static enum hook_verdict read_own(struct hook_check *check, struct hook_question *, const struct json_parser *reply)
{
	check->reason = chat_member_text(reply, 0, SLICE("reason"));
	check->changes = IS(0, "action", "replace") && hook_texts_read(&check->texts, reply);
	if (check->changes)
		return HOOK_REPLACES;
	return IS(0, "action", "allow") ? HOOK_ALLOWS : IS(0, "action", "deny") ? HOOK_DENIES : HOOK_FAILS;
}

/* ---- Bedrock's ApplyGuardrail ---- */

static void write_bedrock(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	const struct hook_settings *hook = check->texts.hook;

	guard_reserve(check->texts.editor.guard, &message->path, PATH_BYTES_MAX);
	text_literal(&message->path, "/guardrail/");
	upstream_add_segment(&message->path, slice_of_string(hook->service.guardrail_id));
	text_append(&message->path, "/version/", hook->service.guardrail_version, "/apply");
	put(check, &message->body, hook->when == HOOK_REQUEST ? "{\"source\":\"INPUT\"" : "{\"source\":\"OUTPUT\"");
	put(check, &message->body, ",\"content\":[");
	put_listed(check, question, &message->body, "{\"text\":{\"text\":", "}}");
	put(check, &message->body, "]}");
}

/* Each list of a policy has items with an `action`. A custom word has no name but itself, so its list names it. */
static enum hook_verdict read_policy(struct hook_check *check, const struct json_parser *reply, json_ref policy)
{
	enum hook_verdict verdict = HOOK_ALLOWS;

	FOR_EACH_IN (list, policy) {
		FOR_EACH_IN (item, list) {
			struct slice name = chat_member_text(reply, item, SLICE("name"));

			if (MEMBER(item, "action") == JSON_NONE || IS(item, "action", "NONE"))
				continue;
			name = name.size ? name : chat_member_text(reply, item, SLICE("type"));
			hook_check_add_category(check, name.size ? name : json_key(reply, list));
			verdict = IS(item, "action", "ANONYMIZED") && verdict != HOOK_DENIES ? HOOK_REPLACES
											     : HOOK_DENIES;
		}
	}
	return verdict;
}

/* After a block, `outputs` has a stock message, which must not pass for the text. */
static enum hook_verdict read_intervention(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	enum hook_verdict verdict = HOOK_ALLOWS;
	struct hook_piece *piece = question->pieces;

	FOR_EACH_IN (assessment, MEMBER(0, "assessments")) {
		FOR_EACH_IN (policy, assessment) {
			const enum hook_verdict own = read_policy(check, reply, policy);

			verdict = MAX(verdict, own);
		}
	}
	if (verdict != HOOK_REPLACES || length_of(reply, MEMBER(0, "outputs")) != question->piece_count)
		return HOOK_DENIES;
	FOR_EACH_IN (output, MEMBER(0, "outputs")) {
		if (rewrite(check, piece, chat_member_text(reply, output, SLICE("text"))) == HOOK_DENIES)
			return HOOK_DENIES;
		piece = piece->beside[0];
	}
	return HOOK_REPLACES;
}

/* Returns -1 unless the value is an integer. */
static int64_t integer_of(const struct json_parser *json, json_ref value)
{
	int64_t integer;

	return value != JSON_NONE && json_integer(json, value, &integer) ? integer : -1;
}

static enum hook_verdict read_bedrock(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	const json_ref coverage = MEMBER(MEMBER(0, "guardrailCoverage"), "textCharacters");
	enum hook_verdict verdict = IS(0, "action", "NONE") ? HOOK_ALLOWS : HOOK_FAILS;

	if (IS(0, "action", "GUARDRAIL_INTERVENED"))
		verdict = read_intervention(check, question, reply);
	if (integer_of(reply, MEMBER(coverage, "guarded")) < integer_of(reply, MEMBER(coverage, "total")))
		return MAX(verdict, HOOK_FAILS);
	return verdict;
}

/* ---- Azure AI Content Safety ---- */

static bool is_document(const struct hook_question *question)
{
	return question->pieces->text->roles & ROLE_TOOL_RESULT;
}

static void write_azure(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	put(check, &message->path,
		question->of_shield ? "/contentsafety/text:shieldPrompt" : "/contentsafety/text:analyze");
	put(check, &message->path, "?api-version=2024-09-01");
	decode_joined(check, question);
	if (!question->of_shield)
		put_plain(check, &message->body, "{\"text\":", ",\"outputType\":\"EightSeverityLevels\"}");
	else if (is_document(question))
		put_plain(check, &message->body, "{\"documents\":[", "]}");
	else
		put_plain(check, &message->body, "{\"userPrompt\":", ",\"documents\":[]}");
}

static enum hook_verdict read_shield(
	struct hook_check *check, const struct hook_question *question, const struct json_parser *reply)
{
	const struct slice name = is_document(question) ? SLICE("documentsAnalysis") : SLICE("userPromptAnalysis");
	const json_ref analysis = json_member(reply, 0, name);
	const enum hook_verdict verdict = denies_if(
		reply, MEMBER(is_document(question) ? chat_first(reply, analysis) : analysis, "attackDetected"));

	if (verdict == HOOK_DENIES)
		hook_check_add_category(check, name);
	return verdict;
}

static enum hook_verdict read_azure(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	unsigned rated = 0, denied = 0;

	if (question->of_shield)
		return read_shield(check, question, reply);
	FOR_EACH_IN (item, MEMBER(0, "categoriesAnalysis")) {
		const int64_t severity = integer_of(reply, MEMBER(item, "severity"));

		rated += severity >= 0;
		if (severity < check->texts.hook->service.threshold)
			continue;
		hook_check_add_category(check, chat_member_text(reply, item, SLICE("category")));
		denied++;
	}
	return denied ? HOOK_DENIES : rated < AZURE_CATEGORIES ? HOOK_FAILS : HOOK_ALLOWS;
}

/* ---- Google's Model Armor ---- */

static void write_armor(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	const bool of_request = check->texts.hook->when == HOOK_REQUEST;

	put(check, &message->path, "/v1/");
	put(check, &message->path, check->texts.hook->service.template_name);
	put(check, &message->path, of_request ? ":sanitizeUserPrompt" : ":sanitizeModelResponse");
	decode_joined(check, question);
	put_plain(check, &message->body,
		of_request ? "{\"userPromptData\":{\"text\":" : "{\"modelResponseData\":{\"text\":", "}}");
}

/* A filter's result lies in an object of its own, and that of `sdp` in two. */
static enum hook_verdict read_filter(
	struct hook_check *check, struct hook_piece *piece, const struct json_parser *reply, json_ref filter)
{
	const json_ref sdp = MEMBER(filter, "sdpFilterResult"), deidentified = MEMBER(sdp, "deidentifyResult");
	const json_ref result = chat_first(reply, sdp == JSON_NONE ? filter : sdp);

	if (!IS(result, "matchState", "MATCH_FOUND"))
		return IS(result, "executionState", "EXECUTION_SUCCESS") ? HOOK_ALLOWS : HOOK_FAILS;
	hook_check_add_category(check, json_key(reply, filter));
	FOR_EACH_IN (type, MEMBER(result, "raiFilterTypeResults"))
		if (IS(type, "matchState", "MATCH_FOUND"))
			hook_check_add_category(check, json_key(reply, type));
	if (result != deidentified)
		return HOOK_DENIES;
	return rewrite(check, piece, chat_member_text(reply, MEMBER(result, "data"), SLICE("text")));
}

static enum hook_verdict read_armor(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	const json_ref result = MEMBER(0, "sanitizationResult");
	enum hook_verdict verdict = IS(result, "invocationResult", "SUCCESS") ? HOOK_ALLOWS : HOOK_FAILS;

	FOR_EACH_IN (filter, MEMBER(result, "filterResults")) {
		const enum hook_verdict own = read_filter(check, question->pieces, reply, filter);

		verdict = MAX(verdict, own);
	}
	if (IS(result, "filterMatchState", "MATCH_FOUND"))
		return question->pieces->result.data ? verdict : HOOK_DENIES;
	return IS(result, "filterMatchState", "NO_MATCH_FOUND") ? verdict : MAX(verdict, HOOK_FAILS);
}

/* ---- OpenAI's moderations ---- */

static void write_openai(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	put(check, &message->path, "/moderations");
	put(check, &message->body, "{\"model\":\"");
	put(check, &message->body, check->texts.hook->service.model);
	put(check, &message->body, "\",\"input\":[");
	put_listed(check, question, &message->body, "", "");
	put(check, &message->body, "]}");
}

static enum hook_verdict read_openai(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	const json_ref results = MEMBER(0, "results");
	enum hook_verdict verdict = length_of(reply, results) == question->piece_count ? HOOK_ALLOWS : HOOK_FAILS;

	FOR_EACH_IN (result, results) {
		const enum hook_verdict own = denies_if(reply, MEMBER(result, "flagged"));

		verdict = MAX(verdict, own);
		FOR_EACH_IN (category, MEMBER(result, "categories"))
			if (json_is(reply, category, JSON_TRUE))
				hook_check_add_category(check, json_key(reply, category));
	}
	return verdict;
}

/* ---- Presidio's analyzer ---- */

/* Its model splits words at spaces, so it finds no name in {"name":"Ann Lee","id":3}. */
static void blank_json_quotes(struct text *plain)
{
	if (!plain->size || (!slice_contains(text_slice(plain), SLICE("\":")) &&
				    !slice_contains(text_slice(plain), SLICE("\",\""))))
		return;
	for (size_t at = 0; at < plain->size; at++)
		if (plain->data[at] == '"')
			plain->data[at] = ' ';
}

static void write_presidio(struct hook_check *check, struct hook_question *question, struct hook_message *message)
{
	const struct hook_service *service = &check->texts.hook->service;

	put(check, &message->path, "/analyze");
	decode_joined(check, question);
	blank_json_quotes(&check->plain);
	put_plain(check, &message->body, "{\"text\":", ",\"language\":\"");
	put(check, &message->body, service->language);
	for (unsigned i = 0; i < service->entities.count; i++) {
		put(check, &message->body, i ? "\",\"" : "\",\"entities\":[\"");
		put(check, &message->body, service->entities.list[i]);
	}
	put(check, &message->body, "\"],\"score_threshold\":");
	guard_reserve(check->texts.editor.guard, &message->body, strlen("0.001"));
	text_milli(&message->body, service->score_milli);
	put(check, &message->body, "}");
}

/* Its offsets count code points. */
static enum hook_verdict read_presidio(
	struct hook_check *check, struct hook_question *question, const struct json_parser *reply)
{
	const struct strings *entities = &check->texts.hook->service.entities;
	const size_t bytes = length_of(reply, 0) * FINDING_BYTES_MAX + 1;
	struct hook_piece *piece = question->pieces;
	char *memory = json_is(reply, 0, JSON_ARRAY) ? guard_alloc(check->texts.editor.guard, bytes) : NULL;
	struct packer findings;

	if (!memory)
		return HOOK_FAILS;
	findings = packer_over(memory, bytes);
	FOR_EACH_IN (item, 0) {
		const struct slice type = chat_member_text(reply, item, SLICE("entity_type"));
		const int64_t begin = integer_of(reply, MEMBER(item, "start")),
			      end = integer_of(reply, MEMBER(item, "end"));
		unsigned entity = 0;

		while (entity < entities->count && !slice_equal(type, slice_of_string(entities->list[entity])))
			entity++;
		if (entity == entities->count || begin < 0 || end < begin || (size_t)end > piece->characters)
			return HOOK_FAILS;
		hook_findings_pack(&findings, spelling_skip(piece->bytes, &(size_t){(size_t)begin}),
			spelling_skip(piece->bytes, &(size_t){(size_t)end}), entity);
	}
	piece->result = packed(&findings);
	return HOOK_ALLOWS;
}

/* Presidio's findings depend on the words around them. Joined texts would be masked differently at each node. */
const struct hook_kind_row hook_kinds[HOOK_KINDS] = {
	[HOOK_TOLLGATE] = {write_own, read_own, .pieces_max = 0},
	[HOOK_BEDROCK] = {write_bedrock, read_bedrock, .pieces_max = LISTED_PIECES, .quota_window_s = 2},
	[HOOK_AZURE] = {write_azure, read_azure, .pieces_max = JOINED_PIECES, .joins = true, .quota_window_s = 10,
		.key_header = SLICE_INIT("Ocp-Apim-Subscription-Key")},
	[HOOK_MODEL_ARMOR] = {write_armor, read_armor, .pieces_max = JOINED_PIECES, .joins = true,
		.quota_window_s = 60},
	[HOOK_OPENAI] = {write_openai, read_openai, .pieces_max = LISTED_PIECES, .quota_window_s = 60},
	[HOOK_PRESIDIO] = {write_presidio, read_presidio, .pieces_max = 1},
};
