/*
 * The request to the provider. Where it speaks the client's dialect, the body is edited and never rebuilt: untouched
 * slices and small patches. Else it is read as a chat and written anew.
 */
#include "route/attempt/internal.h"

#include "proto/responses/responses.h"
#include "route/attempt/upload.h"
#include "route/dialects/upstream.h"

#include <assert.h>
#include <errno.h>

enum { DROPPED_BYTES = 256, GROWTHS_MAX = 5 };

static_assert((int)FORM_PIECES_MAX <= (int)JSON_PIECES_MAX, "a form fits attempt->body");

static struct slice upstream_model(const struct attempt *attempt)
{
	return slice_of_string(attempt->candidate->deployment->upstream_model);
}

static struct chat_target target_of(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct chat_target target = dialect_target(candidate->model, candidate->deployment, candidate->provider);

	if (deployment_is_unsampled(attempt))
		target.sampling = false;
	return target;
}

/* No more than the model writes, which its provider might refuse. */
static uint64_t output_cap_tokens(const struct attempt *attempt)
{
	uint64_t cap = attempt->options.output_cap_tokens, most = attempt->candidate->model->max_output_tokens;

	return most && cap > most ? most : cap;
}

/* ---- written anew ---- */

/* Few requests grow by more than a quarter: many tiny parts, arguments that are escaped. */
static int write_growing(struct attempt *attempt, struct chat *chat, struct text *body)
{
	struct payload *payload = attempt->payload;
	size_t capacity = payload->body.size + payload->body.size / 4 + 4096;
	struct chat_target target = target_of(attempt);
	int err;

	for (unsigned tries = 0; tries < GROWTHS_MAX; tries++, capacity *= 2) {
		*body = arena_text(&attempt->request->arena, capacity);
		if (body->full)
			break;
		if (attempt->vectors)
			err = vectors_write_request(attempt, chat, body);
		else
			err = attempt->candidate->dialect->chat->write_request(chat, &target, body, &payload->problem);
		if (err || !body->full)
			return err;
	}
	return -ENOMEM;
}

static int write_anew(struct attempt *attempt, struct chat *chat)
{
	struct text dropped = arena_text(&attempt->request->arena, DROPPED_BYTES), body;
	int err = write_growing(attempt, chat, &body);

	if (err)
		return err;
	chat_print_dropped(chat, &dropped);
	attempt->dropped = text_slice(&dropped);
	attempt->body[0] = iovec_of(text_slice(&body));
	attempt->http.body_count = 1;
	return 0;
}

static int translate_chat(struct attempt *attempt)
{
	struct chat *chat = payload_take_chat(attempt->payload);

	if (!chat)
		return attempt->payload->chat_error;
	if (attempt->options.continues && continuation_edit_chat(attempt, chat) < 0)
		return -ENOMEM;
	if (!chat->max_tokens)
		chat->max_tokens = (int64_t)output_cap_tokens(attempt);
	return write_anew(attempt, chat);
}

/* ---- edited ---- */

/* A client of Messages asks in a version of its own, so only the model counts, not its provider's version. */
static const struct dialect_field *sampling_fields(const struct attempt *attempt)
{
	struct chat_target target = target_of(attempt);

	if (attempt->payload->api == API_MESSAGES)
		target.sampling = !deployment_is_unsampled(attempt) && dialect_samples(attempt->candidate->model);
	return target.sampling ? NULL : dialect_unsampled_fields(target.max_completion_tokens);
}

/* A provider that speaks the Responses API itself cannot read the reasoning that the gateway sealed for another. */
static int drop_foreign_reasoning(struct attempt *attempt, struct json_edits *edits, struct text *dropped)
{
	const struct payload *payload = attempt->payload;
	const struct slice mark = SLICE("\"tollgate1.");
	struct text input;

	if (!memmem(payload->body.data, payload->body.size, mark.data, mark.size))
		return 0;
	input = arena_text(&attempt->request->arena, payload->body.size);
	if (input.full)
		return -ENOMEM;
	if (!responses_write_unmarked(payload->json, &input))
		return 0;
	json_replace(edits, payload->json, payload_messages(payload), text_slice(&input));
	text_string(dropped, dropped->size ? ",reasoning_items" : "reasoning_items");
	return 0;
}

/* What this provider, or this model, knows otherwise than the client. */
static int edit_fields(struct attempt *attempt, struct json_edits *edits)
{
	const struct dialect_field *fields = attempt->candidate->dialect->fields, *sampling = sampling_fields(attempt);
	const struct payload *payload = attempt->payload;
	struct arena *arena = &attempt->request->arena;
	struct text dropped;
	int err;

	if (!fields && !sampling && !payload->conversation)
		return 0;
	dropped = arena_text(arena, DROPPED_BYTES);
	if (dropped.full)
		return -ENOMEM;
	err = dialect_edit_fields(fields, payload->api, payload->json, arena, edits, &dropped);
	if (!err)
		err = dialect_edit_fields(sampling, payload->api, payload->json, arena, edits, &dropped);
	if (!err && payload->conversation)
		err = drop_foreign_reasoning(attempt, edits, &dropped);
	attempt->dropped = text_slice(&dropped);
	return err;
}

static int list_edits(struct attempt *attempt, struct json_edits *edits)
{
	const struct payload *payload = attempt->payload;
	struct request *request = attempt->request;
	struct slice model_json = arena_quote(&request->arena, upstream_model(attempt));
	char *added = arena_alloc(&request->arena, model_json.size + OPENAI_ADDED_BYTES);
	struct api_request asked = payload->asked;

	if (!model_json.data || !added)
		return -ENOMEM;
	asked.output_cap = output_cap_tokens(attempt);
	if (asked.output_cap)
		asked.output_cap_name = dialect_output_cap_name(attempt->candidate->provider, payload->api);
	/* A workspace that keeps nothing here has nothing kept at the provider. */
	asked.unstored = payload->conversation && !kept_allows_conversations(request->workspace);
	json_edits_init(edits);
	attempt->candidate->dialect->edit_request(payload->json, &asked, model_json, added, edits);
	return edit_fields(attempt, edits);
}

static int edit_body(struct attempt *attempt)
{
	struct json_edits edits;
	size_t size;
	int err = list_edits(attempt, &edits);

	if (err)
		return err;
	if (!edits.full) {
		attempt->http.body_count = json_edited(&edits, attempt->payload->body, attempt->body, &size);
		return 0;
	}
	/* More than edits hold, as names in many messages. */
	if (payload_is_chat(attempt->payload) && attempt->candidate->dialect->chat->write_request)
		return translate_chat(attempt);
	return -E2BIG;
}

/* ---- by API ---- */

static int write_chat(struct attempt *attempt)
{
	bool foreign = dialect_translates(attempt->request->dialect, attempt->candidate->dialect);

	if (attempt->options.recoverable)
		continuation_prepare(attempt);
	attempt->translates = foreign || attempt->recovery.possible;
	return foreign || attempt->options.continues ? translate_chat(attempt) : edit_body(attempt);
}

static int write_embeddings(struct attempt *attempt)
{
	int foreign = vectors_open(attempt);
	struct chat dropped;

	if (foreign < 0)
		return foreign;
	attempt->translates = foreign;
	return foreign ? write_anew(attempt, &dropped) : edit_body(attempt);
}

static int write_form(struct attempt *attempt)
{
	struct upload *upload = attempt->payload->upload;
	int count = form_write(attempt->payload->form, &attempt->request->arena, upstream_model(attempt),
		upload != NULL, attempt->body);

	if (count < 0)
		return count;
	attempt->http.body_count = (unsigned)count;
	attempt->http.upload = upload ? &upload->body : NULL;
	return 0;
}

/* 0; -EINVAL with payload->problem; another for want of memory. */
static int write_body(struct attempt *attempt)
{
	struct payload *payload = attempt->payload;

	attempt->http.body = attempt->body;
	if (payload->form)
		return write_form(attempt);
	if (payload_view(payload) < 0)
		return -ENOMEM;
	if (payload_is_chat(payload))
		return write_chat(attempt);
	return payload->api == API_EMBEDDINGS ? write_embeddings(attempt) : edit_body(attempt);
}

/* ---- the head ---- */

/* Of the lines that show a credential, at most. */
static size_t credential_bytes(const struct credential_settings *credential)
{
	enum { SIGNATURE_BYTES = 512 }; /* the hash, the time, and all that stands around them and the signature */
	size_t bytes = 0;

	if (credential && credential->api_key)
		bytes += strlen(credential->api_key);
	if (credential && credential->access_key_id)
		bytes += SIGNATURE_BYTES + strlen(credential->access_key_id);
	if (credential && credential->region)
		bytes += strlen(credential->region);
	if (credential && credential->session_token)
		bytes += strlen(credential->session_token);
	return bytes;
}

static size_t head_bytes(const struct upstream_request *upstream)
{
	enum { FIXED_BYTES = 448 };
	const struct provider_settings *provider = upstream->provider;

	return FIXED_BYTES + 3 * upstream->model.size + strlen(provider->host) +
	       credential_bytes(upstream->credential) + slice_of_string(provider->path_prefix).size +
	       slice_of_string(provider->api_version).size + upstream->traceparent.size + upstream->tracestate.size +
	       upstream->anthropic_version.size + upstream->anthropic_beta.size + upstream->content_type.size;
}

static int write_head(struct attempt *attempt)
{
	const struct payload *payload = attempt->payload;
	struct request *request = attempt->request;
	struct upstream_request upstream = {
		.provider = attempt->candidate->provider,
		.credential = attempt->candidate->credential,
		.dialect = attempt->candidate->dialect,
		.api = payload->api,
		.model = upstream_model(attempt),
		.stream = payload->stream,
		.body_bytes = iovec_bytes(attempt->body, attempt->http.body_count) +
			      (payload->upload ? payload->upload->announced_bytes : 0),
		.content_type =
			payload->form ? form_content_type(payload->form, &request->arena) : SLICE("application/json"),
		.body = attempt->body,
		.body_count = attempt->http.body_count,
		.wall_ns = shard_wall_ns(request->worker->shard),
		.traceparent = request_header(request, SLICE("traceparent")),
		.tracestate = request_header(request, SLICE("tracestate")),
	};
	struct text head;

	if (!attempt->translates && (payload->api == API_MESSAGES || payload->api == API_COUNT_TOKENS)) {
		upstream.anthropic_version = request_header(request, SLICE("anthropic-version"));
		upstream.anthropic_beta = request_header(request, SLICE("anthropic-beta"));
	}
	head = arena_text(&request->arena, head_bytes(&upstream));
	if (head.full || !upstream.content_type.data)
		return -ENOMEM;
	upstream_head(&upstream, &head);
	attempt->http.request_head = text_slice(&head);
	return head.full ? -E2BIG : 0;
}

/* A request that the provider's dialect cannot express is refused in the provider's place. */
static void refuse(struct attempt *attempt, const struct api_problem *problem)
{
	attempt_fail(attempt, FAILURE_REFUSED_REQUEST, problem->message);
	attempt->failure.status = 400;
	attempt->failure.code = problem->code;
	attempt->failure.param = problem->param;
}

bool send_write_request(struct attempt *attempt)
{
	int err;

	attempt->model_json = arena_quote(&attempt->request->arena, slice_of_string(attempt->candidate->model->id));
	err = attempt->model_json.data ? write_body(attempt) : -ENOMEM;
	if (!err)
		err = write_head(attempt);
	if (err == -EINVAL)
		refuse(attempt, &attempt->payload->problem);
	else if (err)
		attempt_fail_memory(attempt);
	return err == 0;
}
