#include "route/serve/batches/envelope.h"

#include "proto/llm/chat/chat.h"
#include "proto/llm/known/tools.h"

#include <errno.h>

enum { CUSTOM_ID_BYTES_MAX = 4096 };

bool envelope_find_api(struct slice url, enum api *api)
{
	static const struct {
		const char *path;
		enum api api;
	} rows[] = {{"/chat/completions", API_CHAT_COMPLETIONS}, {"/responses", API_RESPONSES},
		{"/embeddings", API_EMBEDDINGS}, {"/completions", API_COMPLETIONS}, {"/moderations", API_MODERATIONS}};

	if (slice_starts_with(url, SLICE("/v1/"))) /* Azure's clients leave it out */
		url = slice_after(url, strlen("/v1"));
	for (size_t i = 0; i < countof(rows); i++) {
		*api = rows[i].api;
		if (slice_equal(url, slice_of_string(rows[i].path)))
			return true;
	}
	return false;
}

static bool refuse(struct envelope *envelope, struct slice problem, struct slice param)
{
	envelope->problem = problem;
	envelope->param = param;
	return false;
}

static bool read_url(struct envelope *envelope, const struct json_parser *json)
{
	if (!slice_equal(chat_member_text(json, 0, SLICE("method")), SLICE("POST")))
		return refuse(envelope, SLICE("'method' has to be \"POST\"."), SLICE("method"));
	if (!envelope_find_api(chat_member_text(json, 0, SLICE("url")), &envelope->api))
		return refuse(envelope,
			SLICE("'url' has to be /v1/chat/completions, /v1/responses, /v1/embeddings, /v1/completions or "
			      "/v1/moderations."),
			SLICE("url"));
	envelope->url = json_raw(json, json_member(json, 0, SLICE("url")));
	return true;
}

static bool refuse_unread(struct envelope *envelope, int err, const struct json_error *error)
{
	struct text problem = text_over(envelope->problem_text, sizeof(envelope->problem_text));

	envelope->lacks_memory = err == -ENOMEM;
	if (err == -ERANGE)
		text_format(&problem, "This request has more than %u JSON values. Send fewer in one request.",
			envelope->values_max);
	else if (err != -EINVAL)
		text_literal(&problem, "This request is larger than the gateway reads.");
	else if (slice_ends_with(slice_trim(envelope->line), SLICE("},")))
		text_literal(&problem, "This is not JSON, since it ends with a comma. Put none between the lines.");
	else
		text_format(&problem, "This is not JSON, at byte %zu: %s", error->offset, error->message);
	return refuse(envelope, text_slice(&problem), SLICE_NONE);
}

static bool read_members(struct envelope *envelope, struct json_parser *json)
{
	struct slice body_name = envelope->of_file ? SLICE("body") : SLICE("params");
	struct json_error error;
	json_ref custom_id, body;
	int err;

	if (slice_starts_with(slice_trim(envelope->line), SLICE("[")))
		return refuse(envelope,
			SLICE("This begins a JSON array. Write each request as an object with its 'custom_id' on a line "
			      "of its own, without brackets around them or commas between them."),
			SLICE_NONE);
	err = json_parse_bounded(json, envelope->line, envelope->values_max, &error);
	if (err)
		return refuse_unread(envelope, err, &error);
	custom_id = json_member(json, 0, SLICE("custom_id"));
	body = json_member(json, 0, body_name);
	if (!json_is(json, custom_id, JSON_STRING) || json_raw(json, custom_id).size > CUSTOM_ID_BYTES_MAX)
		return refuse(envelope, SLICE("'custom_id' has to be a string of at most 4 kB."), SLICE("custom_id"));
	if (!json_is(json, body, JSON_OBJECT))
		return refuse(envelope, SLICE("This field has to be an object: the request."), body_name);
	envelope->custom_id = json_raw(json, custom_id);
	envelope->body = json_raw(json, body);
	envelope->hash = job_line_hash(envelope->record, json_string(json, custom_id));
	return !envelope->of_file || read_url(envelope, json);
}

/* A request has at most one. */
static void note_advisor(void *context, const struct json_parser *json, json_ref tool)
{
	struct envelope *envelope = context;
	struct slice name = chat_member_text(json, tool, SLICE("model"));

	if (!name.size || name.size > sizeof(envelope->advisor) || tool_runner_of(json, tool) != TOOL_ADVISOR)
		return;
	memcpy(envelope->advisor, name.data, name.size);
	envelope->advisor_bytes = name.size;
}

void envelope_read(struct envelope *envelope, struct json_parser *json)
{
	if (read_members(envelope, json) && slice_contains(envelope->body, SLICE("advisor")) &&
		json_try_parse(json, envelope->body) == 0)
		tools_walk(&(struct tool_walk){json, note_advisor, envelope, NULL});
}
