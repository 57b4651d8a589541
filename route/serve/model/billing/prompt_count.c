/*
 * A start is all members of a request that a model reads, and its first messages. It counts as unchanged only if later
 * messages were appended to it. An edit could bring back what the provider had left out, such as the history before a
 * compaction, so it gives another name. Agents move their cache marks in each turn, so a name ignores those.
 */
#include "route/serve/model/billing/prompt_count.h"

#include "core/seeded_hash.h"
#include "route/content/memo/stream.h"
#include "route/serve/model/billing/prompt_guess.h"
#include "route/serve/model/billing/sent_prompt.h"

#include <sys/param.h>

enum {
	STARTS_MAX = 64,     /* a start ends at one of so many last messages */
	MARGIN_PARTS = 32,   /* providers call their counts estimates */
	FRAME_TOKENS = 1024, /* for what a provider adds to one request and not to another, such as a beta's prompt */
	UNREAD_BYTES = 512,  /* allowed for members such as `metadata` */
};

struct remembered {
	uint64_t reader, tokens;
	uint64_t text_bytes; /* that the provider got. It may get more of the same start once messages follow it. */
};

uint64_t prompt_count_reader(const struct candidate *candidate)
{
	uint64_t hash = seeded_hash(1, slice_of_string(candidate->provider->name));

	hash = seeded_hash(hash, slice_of_string(candidate->deployment->upstream_model));
	return seeded_hash(hash, slice_of_string(candidate->dialect->name)) >> 32 | 1;
}

/* Whether a count of this prompt would bound it. The usage of a call with a compaction may be that of the summary. */
bool prompt_count_holds(const struct model_call *call)
{
	return !call->body.prompt.may_vary && !call->body.prompt.unbounded.data && !call->body.side.nusd &&
	       !call->body.side.growing;
}

/* ---- names ---- */

struct naming {
	const struct json_parser *json;
	struct memo_stream stream;
	uint64_t mark_bytes; /* of cache marks, which the name leaves out */
	uint64_t bytes;      /* of what the name stands for, as JSON without white space */
};

/* Returns the text of a list of one text block, or else `value`. Clients switch forms to add or drop a cache mark. */
static json_ref plain_form(struct naming *naming, json_ref value)
{
	const struct json_parser *json = naming->json;
	json_ref block = json_is(json, value, JSON_ARRAY) ? json_first(json, value) : JSON_NONE;
	json_ref text = json_member(json, block, SLICE("text"));
	bool marked = json_member(json, block, SLICE("cache_control")) != JSON_NONE;

	if (!json_is(json, text, JSON_STRING) || json_count(json, value) != 1 ||
		json_count(json, block) != 2u + marked ||
		!slice_equal(chat_member_text(json, block, SLICE("type")), SLICE("text")))
		return value;
	naming->bytes += strlen("[{\"type\":\"text\",\"text\":}]");
	naming->mark_bytes += marked ? json_raw(json, block).size - json_raw(json, text).size : 0;
	return text;
}

static void add(struct naming *naming, struct slice bytes)
{
	memo_stream_add(&naming->stream, bytes);
	naming->bytes += bytes.size;
}

static void add_list(struct naming *naming, json_ref list);

/*
 * Adds a message or a block to the prompt's name, without its cache mark. What is added reads like JSON, so two
 * different values never add the same bytes.
 */
static void add_item(struct naming *naming, json_ref item, bool is_message)
{
	const struct json_parser *json = naming->json;

	if (!json_is(json, item, JSON_OBJECT)) {
		add(naming, json_raw(json, item));
		add(naming, SLICE(","));
		return;
	}
	add(naming, SLICE("{"));
	for (json_ref member = json_first(json, item); member != JSON_NONE; member = json_next(json, member)) {
		struct slice name = json_key(json, member);

		if (slice_equal(name, SLICE("cache_control"))) {
			naming->mark_bytes += json_key_raw(json, member).size + json_raw(json, member).size;
			continue;
		}
		add(naming, json_key_raw(json, member));
		naming->bytes += strlen(":,");
		if (is_message && slice_equal(name, SLICE("content")))
			add_list(naming, plain_form(naming, member));
		else
			add(naming, json_raw(json, member));
	}
	add(naming, SLICE("}"));
}

static void add_list(struct naming *naming, json_ref list)
{
	const struct json_parser *json = naming->json;

	if (!json_is(json, list, JSON_ARRAY)) {
		add(naming, json_raw(json, list));
		return;
	}
	add(naming, SLICE("["));
	for (json_ref item = json_first(json, list); item != JSON_NONE; item = json_next(json, item))
		add_item(naming, item, false);
	add(naming, SLICE("]"));
}

/* Whether a prompt's name leaves this member out. No model reads these, and clients change them between turns. */
static bool is_unread(struct slice name)
{
	static const struct slice names[] = {SLICE_INIT("max_tokens"), SLICE_INIT("max_completion_tokens"),
		SLICE_INIT("max_output_tokens"), SLICE_INIT("stream"), SLICE_INIT("stream_options"),
		SLICE_INIT("metadata"), SLICE_INIT("client_metadata"), SLICE_INIT("cache_control")};

	return slices_contain(names, countof(names), name);
}

static void add_members(struct naming *naming, json_ref messages)
{
	const struct json_parser *json = naming->json;

	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		if (member == messages || is_unread(json_key(json, member)))
			continue;
		add(naming, json_key_raw(json, member));
		add_list(naming, member);
	}
	add(naming, SLICE(";"));
}

/*
 * Begins a prompt's name with the key and the dialect. A key finds only its own counts, so that no reservation tells it
 * what another key has sent. A workspace that keeps no conversations keeps no counts either.
 */
static void begin_name(struct naming *naming, const struct model_call *call)
{
	const struct request *request = call->request;
	struct memo *memo =
		stored_allows_conversations(request->workspace) ? request->worker->services->memos.prompt_counts : NULL;
	struct memo_name name = memo_name_of(memo, slice_of_string(request->key->workspace), 0, request->received_ns);

	memo_name_add(&name, slice_of_string(request->key->id));
	memo_name_add(&name, slice_of_string(request->dialect->name));
	naming->json = call->payload.json;
	naming->mark_bytes = naming->bytes = 0;
	memo_stream_begin(&naming->stream, &name);
}

/* ---- finding a start ---- */

struct start {
	const struct candidate *candidate; /* whose provider counted it; NULL: none was found */
	uint64_t tokens, text_bytes;
	json_ref rest; /* the first message after it */
};

/*
 * Takes the count that is remembered under `name`, if a candidate's provider made it. It replaces that of a shorter
 * prefix, but another candidate's count never replaces the first candidate's.
 */
static void look_up(const struct plan *plan, const struct memo_name *name, json_ref rest, struct start *start)
{
	char memory[MEMO_VALUE_BYTES_MAX];
	struct slice value = memo_get(name, memory);
	unsigned count = start->candidate == plan->candidates ? 1 : plan->candidate_count;
	struct remembered found;

	if (value.size != sizeof(found))
		return;
	memcpy(&found, value.data, sizeof(found));
	for (unsigned i = 0; i < count; i++) {
		if (prompt_count_reader(&plan->candidates[i]) == found.reader) {
			*start = (struct start){&plan->candidates[i], found.tokens, found.text_bytes, rest};
			return;
		}
	}
}

static uint64_t with_margin(uint64_t tokens)
{
	return tokens + tokens / MARGIN_PARTS + FRAME_TOKENS;
}

static void take_start(struct model_call *call, const struct start *start, json_ref messages, uint64_t mark_bytes)
{
	const struct candidate *candidate = start->candidate;
	struct prompt_bound rest;
	uint64_t rest_tokens, likely_tokens, text_bytes;

	prompt_bound_read_rest(call->payload.json, messages, start->rest, &rest);
	text_bytes =
		start->text_bytes + rest.bytes + mark_bytes + UNREAD_BYTES + sent_prompt_frame_bytes(rest.messages);
	call->body.count->is_whole = start->rest == JSON_NONE;
	call->limits.known_tokens =
		call->limits.prompt_tokens - MIN(prompt_bound_estimate(&rest), call->limits.prompt_tokens);
	likely_tokens = start->tokens + prompt_bound_estimate(&rest);
	rest.bytes += mark_bytes + call->body.prompt.unloaded_bytes;
	rest.asked_window = call->body.prompt.asked_window;
	if (prompt_count_holds(call) &&
		prompt_bound_tokens(&rest, provider_kind_of(candidate->provider, candidate->deployment),
			candidate->model->context_window, &rest_tokens))
		call->budget.counted = (struct counted_bound){prompt_count_reader(candidate),
			with_margin(start->tokens) + rest_tokens, text_bytes, likely_tokens};
}

/* No provider takes a prompt that ends between a tool's call and its result, so no start ends there. */
static bool is_tool_result(const struct json_parser *json, json_ref message)
{
	const struct slice role = chat_member_text(json, message, SLICE("role"));
	json_ref content;

	if (!role.size)
		return slice_ends_with(chat_member_text(json, message, SLICE("type")), SLICE("_call_output"));
	if (!slice_equal(role, SLICE("user")))
		return slice_equal(role, SLICE("tool"));
	content = json_member(json, message, SLICE("content"));
	return json_is(json, content, JSON_ARRAY) &&
	       slice_equal(chat_member_text(json, json_first(json, content), SLICE("type")), SLICE("tool_result"));
}

bool prompt_count_find(struct model_call *call)
{
	const struct json_parser *json = call->payload.json;
	json_ref messages = payload_messages(&call->payload);
	uint32_t left = json_is(json, messages, JSON_ARRAY) ? json_count(json, messages) : 0;
	json_ref next = left ? json_first(json, messages) : JSON_NONE;
	struct prompt_count *count = call->body.count = arena_zalloc(&call->request->arena, sizeof(*count));
	struct start start = {0};
	struct naming naming;

	if (!count)
		return false;
	begin_name(&naming, call);
	add_members(&naming, left ? messages : JSON_NONE);
	for (;; left--, next = json_next(json, next)) {
		if (!left || (left < STARTS_MAX && !is_tool_result(json, next))) {
			count->name = memo_stream_name(&naming.stream);
			look_up(&call->plan, &count->name, next, &start);
		}
		if (!left)
			break;
		add_item(&naming, next, true);
	}
	count->unnamed_bytes = json_document(json).size - MIN(naming.bytes, json_document(json).size);
	if (start.candidate)
		take_start(call, &start, messages, naming.mark_bytes);
	if (call->body.turn && call->request->settings->cluster.enabled) {
		uint64_t seen_tokens = start.candidate ? call->limits.known_tokens : 0;

		call->limits.known_tokens = MAX(seen_tokens, prompt_guess_known_tokens(call));
		call->limits.guessed_tokens = (uint32_t)(call->limits.known_tokens - seen_tokens);
	}
	return true;
}

/* ---- remembering ---- */

/*
 * Remembers the provider's count of the whole prompt. What the name leaves out may have been sent too, and must not
 * make room for text in a later request.
 */
static void remember(
	const struct model_call *call, const struct candidate *candidate, uint64_t tokens, uint64_t text_bytes)
{
	const struct remembered value = {
		prompt_count_reader(candidate), tokens, text_bytes - MIN(call->body.count->unnamed_bytes, text_bytes)};

	/* A provider that has refused the history's thoughts got less than a later turn may send. */
	if (!call->payload.without_signatures && !call->payload.refused_reasoning.model)
		memo_put(&call->body.count->name, slice_of(&value, sizeof(value)));
}

void prompt_count_learn(struct model_call *call, const struct attempt *served)
{
	const struct usage *usage = &served->usage;

	if (call->body.count->query)
		count_query_refund(call);
	if (usage->present && !usage->estimated && usage->prompt_tokens && usage->prompt_tokens <= UINT32_MAX &&
		call->payload.api != API_COMPACT && !served->long_answer)
		remember(call, served->candidate, usage->prompt_tokens, served->notes.text_bytes);
}

void prompt_count_take(struct model_call *call, const struct candidate *candidate, uint64_t tokens, uint64_t text_bytes)
{
	remember(call, candidate, tokens, text_bytes);
	call->budget.counted = (struct counted_bound){
		prompt_count_reader(candidate), with_margin(tokens), text_bytes + sent_prompt_frame_bytes(0), tokens};
}
