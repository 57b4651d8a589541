/* The OpenAI dialect, the provider's side: unary answers and stream events, their usage, and the edits that clients
 * get. */
#include "proto/llm/openai/openai.h"

#include <errno.h>

/* llama.cpp's own figures: what was read anew and from its cache, and what was written. */
static void read_timings(const struct json_parser *p, json_ref timings, struct usage *usage)
{
	struct usage u = {.present = true};
	uint64_t anew = 0;

	if (usage->present || timings == JSON_NONE || json_type(p, timings) != JSON_OBJECT)
		return;
	if (!openai_read_figure(p, timings, SLICE("prompt_n"), &anew) ||
		!openai_read_figure(p, timings, SLICE("cache_n"), &u.cached_tokens) ||
		!openai_read_figure(p, timings, SLICE("predicted_n"), &u.completion_tokens))
		return;
	u.prompt_tokens = anew + u.cached_tokens;
	if (u.prompt_tokens > 0)
		*usage = u;
}

static uint64_t text_bytes(const struct json_parser *p, json_ref value)
{
	struct slice raw;

	if (value == JSON_NONE)
		return 0;
	raw = json_raw(p, value);
	switch (json_type(p, value)) {
	case JSON_STRING:
		return raw.size - 2;
	case JSON_ARRAY:
	case JSON_OBJECT:
		return json_first(p, value) == JSON_NONE ? 0 : raw.size;
	default:
		return 0;
	}
}

static bool is_true_like(const struct json_parser *p, json_ref value)
{
	return value != JSON_NONE && json_type(p, value) != JSON_NULL && json_type(p, value) != JSON_FALSE;
}

/* What the choices of an answer or a chunk hold. */
struct choices {
	uint64_t bytes;
	struct slice finish_reason;
	json_ref error;
	bool calls, has_text; /* the text may be empty */
};

/* Every member counts as something that a reader sees, but those that are known to be no content. */
static void read_message(const struct json_parser *p, json_ref message, struct choices *choices)
{
	for (json_ref m = json_first(p, message); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);
		uint64_t bytes;

		if (slice_equal(key, SLICE("role")) || slice_equal(key, SLICE("annotations")))
			continue;
		bytes = text_bytes(p, m);
		choices->bytes += bytes;
		if (bytes)
			choices->calls |= slice_equal(key, SLICE("tool_calls"));
		else if (slice_equal(key, SLICE("content")))
			choices->has_text |= json_type(p, m) == JSON_STRING;
	}
}

static void read_choice(const struct json_parser *p, json_ref choice, struct choices *choices)
{
	for (json_ref m = json_first(p, choice); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m), reason;

		if (slice_equal(key, SLICE("delta")) || slice_equal(key, SLICE("message"))) {
			if (json_type(p, m) == JSON_OBJECT)
				read_message(p, m, choices);
		} else if (slice_equal(key, SLICE("text"))) {
			choices->bytes += text_bytes(p, m);
			choices->has_text |= json_type(p, m) == JSON_STRING;
		} else if (slice_equal(key, SLICE("finish_reason"))) {
			reason = json_string(p, m);
			if (!choices->finish_reason.size && reason.data)
				choices->finish_reason = reason;
			if (slice_equal(reason, SLICE("error")) && choices->error == JSON_NONE)
				choices->error = choice;
		} else if (slice_equal(key, SLICE("error")) && is_true_like(p, m)) {
			choices->error = m;
		}
	}
}

static json_ref first_choice(const struct json_parser *p, json_ref list)
{
	return list != JSON_NONE && json_type(p, list) == JSON_ARRAY ? json_first(p, list) : JSON_NONE;
}

static struct choices read_choices(const struct json_parser *p, json_ref list)
{
	struct choices choices = {.error = JSON_NONE};

	for (json_ref c = first_choice(p, list); c != JSON_NONE; c = json_next(p, c))
		read_choice(p, c, &choices);
	return choices;
}

static void read_tier(const struct json_parser *p, json_ref tier, struct usage *usage)
{
	if (tier != JSON_NONE && usage->present)
		usage->way.tier = way_tier_of(json_string(p, tier));
}

int openai_read_answer(const struct json_parser *p, struct api_answer *answer)
{
	json_ref error = JSON_NONE, usage = JSON_NONE, choices = JSON_NONE, timings = JSON_NONE, tier = JSON_NONE;
	struct choices found;

	*answer = (struct api_answer){.model = JSON_NONE, .gateway = JSON_NONE};
	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, SLICE("model")))
			answer->model = m;
		else if (slice_equal(key, SLICE("usage")))
			usage = m;
		else if (slice_equal(key, SLICE("choices")))
			choices = m;
		else if (slice_equal(key, SLICE("error")))
			error = m;
		else if (slice_equal(key, SLICE("timings")))
			timings = m;
		else if (slice_equal(key, SLICE("service_tier")))
			tier = m;
		else if (slice_equal(key, SLICE("x-llm-gateway")))
			answer->gateway = m;
	}
	found = read_choices(p, choices);
	answer->output_bytes = found.bytes;
	answer->finish_reason = found.finish_reason;
	answer->calls = found.calls;
	answer->hollow = !found.bytes && !found.has_text;
	openai_read_usage(p, usage, false, &answer->usage);
	read_timings(p, timings, &answer->usage);
	read_tier(p, tier, &answer->usage);
	return is_true_like(p, error) || found.error != JSON_NONE ? -EPROTO : 0;
}

void openai_edit_answer(const struct json_parser *p, const struct api_answer *answer, struct slice model_json,
	struct slice members, size_t value_at, char *added, struct json_edits *edits)
{
	size_t size = 0;

	if (answer->model != JSON_NONE) {
		json_replace(edits, p, answer->model, model_json);
	} else {
		memcpy(added, "\"model\":", 8);
		memcpy(added + 8, model_json.data, model_json.size);
		size = 8 + model_json.size;
	}
	if (answer->gateway != JSON_NONE) {
		json_replace(edits, p, answer->gateway, slice_after(members, value_at));
	} else {
		if (size)
			added[size++] = ',';
		memcpy(added + size, members.data, members.size);
		size += members.size;
	}
	if (size)
		json_insert(edits, p, 0, slice_of(added, size));
}

/* A choice that says nothing is one of a filter that reports beside the text: it has no delta. */
static bool is_empty(const struct json_parser *p, json_ref choices)
{
	static const struct slice said[] = {{"delta", 5}, {"text", 4}, {"finish_reason", 13}};

	for (json_ref c = first_choice(p, choices); c != JSON_NONE; c = json_next(p, c))
		for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++) {
			json_ref value = json_type(p, c) == JSON_OBJECT ? json_member(p, c, said[i]) : JSON_NONE;

			if (value != JSON_NONE && json_type(p, value) != JSON_NULL)
				return false;
		}
	return true;
}

int openai_read_chunk(const struct json_parser *p, struct api_chunk *chunk)
{
	json_ref choices = JSON_NONE, groq = JSON_NONE, timings = JSON_NONE, tier = JSON_NONE;
	struct choices found;

	*chunk = (struct api_chunk){
		.model = JSON_NONE, .usage_value = JSON_NONE, .error = JSON_NONE, .gateway = JSON_NONE};
	if (json_type(p, 0) != JSON_OBJECT)
		return -EPROTO;
	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, SLICE("model")))
			chunk->model = m;
		else if (slice_equal(key, SLICE("usage")))
			chunk->usage_value = m;
		else if (slice_equal(key, SLICE("choices")))
			choices = m;
		else if (slice_equal(key, SLICE("error")) && is_true_like(p, m))
			chunk->error = m;
		else if (slice_equal(key, SLICE("x_groq")) && json_type(p, m) == JSON_OBJECT)
			groq = m;
		else if (slice_equal(key, SLICE("timings")))
			timings = m;
		else if (slice_equal(key, SLICE("service_tier")))
			tier = m;
		else if (slice_equal(key, SLICE("x-llm-gateway")))
			chunk->gateway = m;
	}
	found = read_choices(p, choices);
	if (chunk->error == JSON_NONE)
		chunk->error = found.error;
	chunk->choices = choices;
	chunk->output_bytes = found.bytes;
	chunk->finish_reason = found.finish_reason;
	chunk->has_text = found.has_text;
	chunk->calls = found.calls;
	chunk->content = chunk->output_bytes > 0;
	openai_read_usage(p, chunk->usage_value, false, &chunk->usage);
	if (groq != JSON_NONE && !chunk->usage.present)
		openai_read_usage(p, json_member(p, groq, SLICE("usage")), false, &chunk->usage);
	if (groq != JSON_NONE && is_true_like(p, json_member(p, groq, SLICE("error"))))
		chunk->error = json_member(p, groq, SLICE("error"));
	read_timings(p, timings, &chunk->usage);
	read_tier(p, tier, &chunk->usage);
	chunk->per_choice = timings != JSON_NONE;
	chunk->usage_only = chunk->usage_value != JSON_NONE && json_type(p, chunk->usage_value) == JSON_OBJECT &&
			    first_choice(p, choices) == JSON_NONE;
	chunk->empty = !chunk->content && chunk->error == JSON_NONE && !chunk->usage_only && is_empty(p, choices);
	return 0;
}

/* However often it is there: what is left of a name given twice would be read in its place. */
static void remove_each(const struct json_parser *p, struct slice key, struct json_edits *edits)
{
	enum { REPEATED_MAX = JSON_EDITS_MAX / 3 }; /* more is nonsense and stays: other edits need room */
	unsigned count = 0;

	for (json_ref m = json_first(p, 0); m != JSON_NONE && count < REPEATED_MAX; m = json_next(p, m)) {
		if (!slice_equal(json_key(p, m), key))
			continue;
		json_remove(edits, p, 0, m);
		count++;
	}
}

void openai_edit_chunk(const struct json_parser *p, const struct api_chunk *chunk, struct slice model_json,
	bool keep_usage, struct slice members, struct json_edits *edits)
{
	if (chunk->model != JSON_NONE)
		json_replace(edits, p, chunk->model, model_json);
	if (chunk->gateway != JSON_NONE)
		remove_each(p, SLICE("x-llm-gateway"), edits);
	if (chunk->usage_value != JSON_NONE && !keep_usage)
		remove_each(p, SLICE("usage"), edits);
	if (members.size)
		json_insert(edits, p, 0, members);
}
