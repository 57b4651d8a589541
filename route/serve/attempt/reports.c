/*
 * Chunks of OpenAI's dialect that report something beside the answer: the moderation that a client asked for, or the
 * verdicts of Azure's filters. They have no choice, or none with a delta, and Azure's have no id. Many clients read
 * `choices[0].delta` of every chunk and take the answer's id from the first. So a report that comes before the answer
 * moves into its first chunk, and a later one passes as a chunk with an empty delta.
 */

#include "route/serve/attempt/internal.h"

enum {
	FRAME_BYTES = 4096 /* for the envelope, and what each choice gains */,
	HELD_MEMBERS_MAX = 4 /* each is an edit */
};

struct held_member {
	struct held_member *next;
	struct slice name, value, whole; /* `whole` is `"name":value` */
};

static bool says_something(const struct json_parser *json, json_ref member)
{
	static const struct slice envelope[] = {SLICE_INIT("id"), SLICE_INIT("object"), SLICE_INIT("created"),
		SLICE_INIT("model"), SLICE_INIT("choices"), SLICE_INIT("index"), SLICE_INIT("usage"),
		SLICE_INIT("service_tier"), SLICE_INIT("system_fingerprint"), SLICE_INIT("obfuscation"),
		SLICE_INIT("x-llm-gateway")};
	enum json_type type = json_type(json, member);

	if (type == JSON_NULL || (type >= JSON_ARRAY && json_first(json, member) == JSON_NONE))
		return false;
	return !slices_contain(envelope, countof(envelope), json_key(json, member));
}

/* Appends `"name":value,` for each member that says something, and counts them. */
static size_t add_reported(const struct json_parser *json, json_ref object, struct text *out)
{
	size_t count = 0;

	for (json_ref member = json_first(json, object); member != JSON_NONE; member = json_next(json, member)) {
		if (!says_something(json, member))
			continue;
		text_append(out, json_key_raw(json, member), ":", json_raw(json, member), ",");
		count++;
	}
	return count;
}

static void close_choice(const struct attempt *attempt, uint32_t number, struct text *out)
{
	text_append(out, "\"index\":", number);
	text_string(out, attempt->payload->api == API_COMPLETIONS ? ",\"text\":\"\"" : ",\"delta\":{}");
	text_literal(out, ",\"finish_reason\":null}");
}

/* Adds each choice that reports something once, or else an empty first choice. False: no choice reports anything. */
static bool add_choices(const struct attempt *attempt, json_ref choices, struct text *out)
{
	const struct json_parser *json = attempt->payload->json;
	struct chat_choices walk = chat_choices_of(json, choices, true);
	uint32_t reported = 0; /* a bit for each */

	text_literal(out, "\"choices\":[");
	for (json_ref c = chat_next_choice(json, &walk); c != JSON_NONE; c = chat_next_choice(json, &walk)) {
		size_t before = out->size;

		if (reported >> walk.number & 1 || json_type(json, c) != JSON_OBJECT)
			continue;
		text_string(out, reported ? ",{" : "{");
		if (!add_reported(json, c, out)) {
			out->size = before;
			continue;
		}
		close_choice(attempt, walk.number, out);
		reported |= 1u << walk.number;
	}
	if (!reported) {
		text_char(out, '{');
		close_choice(attempt, 0, out);
	}
	text_char(out, ']');
	return reported != 0;
}

static void add_envelope(const struct attempt *attempt, struct text *out)
{
	const struct chat_writer *writer = &attempt->stream.writer;
	struct slice id = chat_member_text(attempt->payload->json, 0, SLICE("id"));
	struct chat_frame frame;

	attempt_frame(attempt, SLICE_NONE, &frame);
	chat_write_text(out, SLICE("id"), id.size ? id : slice_of(writer->id, writer->id_size));
	chat_write_text(out, SLICE("object"),
		attempt->payload->api == API_COMPLETIONS ? SLICE("text_completion") : SLICE("chat.completion.chunk"));
	text_append(out, ",\"created\":", frame.created_s);
	chat_write_json(out, SLICE("model"), frame.model_json);
}

/* False: out of memory. */
static bool hold_member(struct attempt *attempt, json_ref member)
{
	const struct json_parser *json = attempt->payload->json;
	struct arena *arena = &attempt->request->arena;
	struct slice key = json_key_raw(json, member);
	const struct iovec pieces[] = {iovec_of(key), iovec_of(SLICE(":")), iovec_of(json_raw(json, member))};
	struct slice whole = arena_join_padded(arena, pieces, 3), name = arena_copy(arena, json_key(json, member));
	struct held_member *held = arena_alloc(arena, sizeof(*held));

	if (!whole.data || !name.data || !held)
		return false;
	*held = (struct held_member){attempt->stream.report, name, slice_after(whole, key.size + 1), whole};
	attempt->stream.report = held;
	return true;
}

static void hold(struct attempt *attempt)
{
	const struct json_parser *json = attempt->payload->json;

	for (json_ref member = json_first(json, 0); member != JSON_NONE; member = json_next(json, member)) {
		/* If a name is repeated, only one of its members counts. */
		if (!says_something(json, member) || json_member(json, 0, json_key(json, member)) != member)
			continue;
		if (!hold_member(attempt, member)) {
			attempt_fail_memory(attempt);
			return;
		}
	}
}

/* Adds the held members. A member that the chunk has itself is newer, and wins. */
void reports_add_held(struct attempt *attempt, struct json_edits *edits)
{
	const struct json_parser *json = attempt->payload->json;

	for (const struct held_member *held = attempt->stream.report; held; held = held->next) {
		json_ref own = json_member(json, 0, held->name);

		if (own == JSON_NONE)
			json_insert(edits, json, 0, held->whole);
		else if (!says_something(json, own))
			json_replace(edits, json, own, held->value);
	}
	attempt->stream.report = NULL;
}

void reports_forward(struct attempt *attempt, json_ref choices)
{
	struct text out = attempt->stream.written;
	struct iovec piece;
	size_t member_count;
	bool in_choices;

	if (!arena_text_reserve(&attempt->request->arena, &out,
		    FRAME_BYTES + attempt->model_json.size + json_document(attempt->payload->json).size)) {
		attempt_fail_memory(attempt);
		return;
	}
	attempt->stream.written = out;
	text_char(&out, '{');
	member_count = add_reported(attempt->payload->json, 0, &out);
	in_choices = add_choices(attempt, choices, &out);
	add_envelope(attempt, &out);
	text_char(&out, '}');
	piece = iovec_of(text_slice(&out));
	if (out.full) /* an id may grow as it is escaped again */
		events_fail(attempt, -E2BIG);
	else if (member_count <= HELD_MEMBERS_MAX && !in_choices && !attempt->committed && !attempt->stream.report)
		hold(attempt);
	else if (member_count || in_choices)
		sink_event(attempt, &(struct event_out){.lead = SLICE("data: "), .pieces = &piece, .count = 1});
}
