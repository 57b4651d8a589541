/* Reading what a client asks of a model: see payload.h. */
#include "route/serve/attempt/payload.h"

#include "core/clock.h"
#include "proto/json/arena.h"
#include "proto/json/changes.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/responses/responses.h"
#include "route/serve/attempt/form.h"
#include "route/serve/attempt/upload.h"
#include "route/serve/request/parameters.h"
#include "route/serve/request/respond.h"
#include "route/routing/deployments/allowed.h"
#include "route/content/stored/conversation.h"

#include <assert.h>
#include <errno.h>

struct slice payload_document(const struct payload *payload)
{
	return payload->form ? payload->form->document : payload->body;
}

static struct api_error error_of_parse(struct request *request, int err, const struct json_error *error)
{
	enum { MESSAGE_BYTES = 512 };
	struct text message = arena_text(&request->arena, MESSAGE_BYTES);

	if (err == -E2BIG)
		return request_error_too_large(request, "The request with all that the gateway adds to it");
	if (err == -ENOMEM || message.full)
		return api_error_no_memory();
	if (err == -ERANGE) {
		text_format(&message,
			"The body has more than the %u JSON values of http.max_json_values. Send fewer in one request.",
			request->settings->http.max_json_values);
		return api_error_of(413, SLICE("too_many_values"), text_slice(&message), SLICE_NONE);
	}
	text_format(&message, "The body is not valid JSON, at byte %zu: %s", error->offset, error->message);
	return api_error_of(400, SLICE("invalid_json"), text_slice(&message), SLICE_NONE);
}

static bool parse(struct payload *payload, struct api_error *refusal)
{
	struct request *request = payload->request;
	struct json_error error;
	int err = json_parse_bounded(
		payload->json, payload_document(payload), request->settings->http.max_json_values, &error);

	if (err)
		*refusal = error_of_parse(request, err, &error);
	return err == 0;
}

static bool drop_repeats(struct payload *payload, struct api_error *refusal)
{
	char *copy = arena_alloc(&payload->request->arena, payload->body.size + BUFFER_PADDING_BYTES);

	if (!copy)
		return api_error_refuse_memory(refusal);
	payload->body = slice_of(copy, json_copy_without_repeats(payload->json, copy));
	memset(copy + payload->body.size, 0, BUFFER_PADDING_BYTES);
	return parse(payload, refusal);
}

bool payload_parse(struct payload *payload, struct api_error *refusal)
{
	int repeats;

	if (!parse(payload, refusal))
		return false;
	repeats = json_find_repeats(payload->json);
	if (repeats == 0)
		return true;
	if (repeats < 0)
		return api_error_refuse_memory(refusal);
	if (!payload_check_repeats(payload, refusal))
		return false;
	return payload->form ? true : drop_repeats(payload, refusal); /* a form writes a list by repeating its name */
}

static bool lacks_model(const struct json_parser *json)
{
	json_ref model = json_member(json, 0, SLICE("model"));

	return model == JSON_NONE ? json_type(json, 0) == JSON_OBJECT : json_type(json, model) == JSON_NULL;
}

static const char *default_model(const struct request *request)
{
	return routing_default_model(request->settings, request->workspace, request->key);
}

/* `auto` chooses among chat models alone: each model of another API serves a purpose of its own. */
static bool takes_default_model(const struct payload *payload)
{
	if (payload->form || payload->api == API_MODERATIONS)
		return false;
	return payload_is_chat(payload) || strcmp(default_model(payload->request), "auto") != 0;
}

/* NULL data: out of memory. */
static struct slice body_with_model(const struct payload *payload, struct slice model)
{
	struct arena *arena = &payload->request->arena;
	struct text member = arena_text(arena, 16 + 6 * model.size);
	json_ref old_model = json_member(payload->json, 0, SLICE("model"));
	struct json_edits edits;

	text_append(&member, "\"model\":", QUOTED(model));
	if (member.full)
		return SLICE_NONE;
	json_edits_init(&edits);
	if (old_model != JSON_NONE)
		json_remove(&edits, payload->json, 0, old_model);
	json_insert(&edits, payload->json, 0, text_slice(&member));
	return json_edited_copy(&edits, payload->body, arena);
}

static bool name_model(struct payload *payload, struct slice model, struct api_error *refusal)
{
	struct slice named = body_with_model(payload, model);

	if (!named.data)
		return api_error_refuse_memory(refusal);
	payload->body = named;
	return parse(payload, refusal);
}

static int read_view(struct payload *payload, struct api_problem *problem)
{
	payload->generation = json_generation(payload->json);
	payload->value_count = json_value_count(payload->json);
	payload->chat_current = false;
	return payload->request->dialect->read_request(payload->json, payload->api, &payload->asked, problem);
}

static int read_pieces(struct payload *payload, struct api_problem *problem)
{
	int err;

	if (payload->api == API_RERANK) {
		payload->rerank = rerank_measure(payload->json);
		return 0;
	}
	err = openai_read_media_request(payload->json, payload->api, &payload->media, problem);
	if (payload->form)
		payload->media.given_images = payload->form->image_count;
	return err;
}

static bool read_parsed(struct payload *payload, struct api_error *refusal)
{
	struct api_problem problem;
	int err = read_view(payload, &problem);

	if (err && takes_default_model(payload) && lacks_model(payload->json)) {
		if (!name_model(payload, slice_of_string(default_model(payload->request)), refusal))
			return false;
		err = read_view(payload, &problem);
	}
	if (!err && payload_is_media(payload))
		err = read_pieces(payload, &problem);
	if (err) {
		*refusal = api_error_invalid(&problem);
		return false;
	}
	payload->stream = payload->asked.stream || payload->media.events;
	return payload_read_counts(payload, refusal);
}

/* As at Azure, the model in the path counts, whatever the body says. A form has it already. */
static __attribute__((noinline)) bool name_deployment(struct payload *payload, struct api_error *refusal)
{
	struct slice model = request_unescape(payload->request, payload->request->deployment);

	if (payload->form || json_type(payload->json, 0) != JSON_OBJECT ||
		slice_equal(model, chat_member_text(payload->json, 0, SLICE("model"))))
		return true;
	return name_model(payload, model, refusal);
}

bool payload_read(struct payload *payload, struct api_error *refusal)
{
	if (!payload_parse(payload, refusal) ||
		(payload->request->deployment.data && !name_deployment(payload, refusal)))
		return false;
	return read_parsed(payload, refusal);
}

bool payload_read_copy(struct payload *payload, const struct json_copy *copy, struct api_error *refusal)
{
	assert(!payload->form);
	payload->body = copy->bytes;
	if (payload->generation == json_generation(payload->json) && json_view_copy(payload->json, copy))
		return read_parsed(payload, refusal);
	return payload_read(payload, refusal);
}

/* The payload was read before, so this can fail only for lack of memory. */
int payload_view(struct payload *payload)
{
	struct api_problem problem;

	if (payload->generation == json_generation(payload->json))
		return 0;
	return json_try_parse(payload->json, payload_document(payload)) || read_view(payload, &problem) ? -ENOMEM : 0;
}

static void use_parser(struct payload *payload, struct json_parser *parser)
{
	if (parser == payload->json)
		return;
	payload->json = parser;
	payload->generation = UINT64_MAX;
	if (payload->conversation)
		payload->conversation->stored.scope.json = parser;
}

bool payload_offload(struct payload *payload, request_work *work, request_work *done, void *user)
{
	struct json_parser *parser = upload_is_open(payload->upload) ? NULL : request_open_parser(payload->request);

	if (!parser)
		return false;
	if (payload->vectors_size &&
		payload->vectors_size->max_bytes > payload->request->settings->http.max_response_bytes)
		json_parser_allow(
			parser, payload->vectors_size->max_bytes + OFFLOAD_BYTES); /* with what is added to it */
	use_parser(payload, parser);
	request_offload(payload->request, work, done, user);
	return true;
}

void payload_close_parser(struct payload *payload)
{
	if (payload->request->offloaded)
		return;
	use_parser(payload, payload->request->worker->json);
	request_close_parser(payload->request);
}

/* Adds what the body of a request to the Responses API does not say, or says no more. */
static int complete_response_chat(struct payload *payload)
{
	const struct named_conversation *named = payload->conversation->named;
	struct chat *chat = payload->chat;

	if (payload->api == API_COMPACT)
		return responses_ask_for_summary(chat, &payload->problem);
	if (!named)
		return 0;
	chat->echo =
		arena_join_padded(chat->arena, (const struct iovec[]){iovec_of(chat->echo), iovec_of(named->echo)}, 2);
	return chat->echo.data ? 0 : -ENOMEM;
}

int payload_read_chat(const struct payload *payload, struct chat *chat, struct api_problem *problem)
{
	if (!payload->asked.of_responses)
		return payload->is_mixed ? anthropic_read_mixed_chat(payload->json, chat, problem)
					 : payload->request->dialect->chat->read_request(payload->json, chat, problem);
	/* No conversation is stored for a chat completion, so none can be continued. */
	if (chat_member_json(payload->json, 0, SLICE("previous_response_id")).data)
		chat_need(chat, CHAT_OWN_OPTIONS, SLICE("previous_response_id"));
	return chat_responses.read_request(payload->json, chat, problem);
}

static int read_chat(struct payload *payload)
{
	struct request *request = payload->request;
	int err;

	if (!payload->chat)
		payload->chat = arena_alloc(&request->arena, sizeof(*payload->chat));
	if (!payload->chat)
		return -ENOMEM;
	chat_init(payload->chat, &request->arena);
	err = payload_read_chat(payload, payload->chat, &payload->problem);
	if (!err && payload->conversation)
		err = complete_response_chat(payload);
	return err;
}

const struct chat *payload_chat(struct payload *payload)
{
	assert(payload->generation == json_generation(payload->json));
	if (!payload->chat_current) {
		bool before = arena_use_temporary(&payload->request->arena, payload->stream);

		payload->chat_error = read_chat(payload);
		arena_use_temporary(&payload->request->arena, before);
	}
	payload->chat_current = true;
	return payload->chat_error ? NULL : payload->chat;
}

struct chat *payload_take_chat(struct payload *payload)
{
	if (!payload_chat(payload))
		return NULL;
	payload->chat_current = false;
	return payload->chat;
}

/* Gemini CLI puts a tool's media beside its result. opencode sends them in a user message with these words. */
static bool has_media_of_tools(const struct payload *payload, const struct chat_message *message)
{
	const struct chat_part *first = message->parts.first;

	if (first && first->kind == CHAT_TEXT)
		return slice_starts_with(first->text, SLICE("Attached media from tool result"));
	return payload->api == API_GEMINI && chat_find_part(&message->parts, CHAT_TOOL_RESULT);
}

uint32_t payload_media_of_tools(const struct payload *payload)
{
	const struct chat *chat = payload->chat;
	uint32_t media = chat->needs & (CHAT_VISION | CHAT_FILES);

	for (const struct chat_message *m = media ? chat->messages : NULL; m; m = m->next) {
		if (has_media_of_tools(payload, m))
			continue;
		if (chat_find_part(&m->parts, CHAT_IMAGE))
			media &= ~(uint32_t)CHAT_VISION;
		if (chat_find_part(&m->parts, CHAT_FILE))
			media &= ~(uint32_t)CHAT_FILES;
	}
	return media;
}

void payload_frame(const struct payload *payload, struct chat_frame *frame)
{
	const struct request *request = payload->request;

	*frame = (struct chat_frame){
		.created_s = request->received_wall_ns / NS_PER_S,
		.prompt_tokens_estimate = payload->body.size / USAGE_BYTES_PER_TOKEN + 1,
		.include_usage = payload->asked.include_usage,
		.include_thoughts = payload->asked.include_thoughts,
		.usage.present = true,
		.id = slice_after(request_id(request), REQUEST_ID_BYTES - ULID_TEXT_BYTES),
		.echo = payload->chat ? payload->chat->echo : SLICE_NONE,
		.compacts = payload->chat && payload->chat->compacts,
	};
	if (!payload->conversation)
		return;
	frame->previous_id = payload->conversation->previous_id;
	frame->kept = payload->conversation->store;
	frame->background = payload->conversation->background;
}
