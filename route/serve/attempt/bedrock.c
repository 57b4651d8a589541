#include "route/serve/attempt/bedrock.h"

#include "core/log.h"
#include "proto/llm/bedrock/invoke.h"
#include "route/serve/attempt/client_headers.h"
#include "route/serve/attempt/internal.h"

static struct slice asked_betas(const struct attempt *attempt)
{
	return client_betas(attempt->request, SLICE("anthropic-beta"));
}

/* A beta among the model's defaults is sent anyway. */
bool bedrock_streams_arguments(const struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;

	return candidate->deployment->traits.vendor == VENDOR_ANTHROPIC &&
	       !slice_contains(slice_of_string(candidate->model->defaults.native), SLICE(BETA_STREAMED_ARGUMENTS)) &&
	       bedrock_asks_for_streamed_arguments(attempt->payload->json, asked_betas(attempt));
}

int bedrock_write_invoke(struct attempt *attempt, struct chat *notes)
{
	const struct candidate *candidate = attempt->candidate;
	struct arena *arena = &attempt->request->arena;
	struct json_parser *json = attempt->payload->json;
	bool before = arena_use_temporary(arena, attempt->payload->stream);
	struct text body =
		arena_text(arena, iovec_bytes(attempt->body, attempt->http.body_count) + BUFFER_PADDING_BYTES);
	const struct invoke_request request = {.json = json,
		.body = body.data,
		.asked_betas = asked_betas(attempt),
		.streams_arguments = bedrock_asks_for_streamed_arguments(json, SLICE_NONE),
		.traits = &candidate->deployment->traits,
		.extra_betas = &candidate->provider->aws.extra_betas,
		.extra_fields = &candidate->provider->aws.extra_fields,
		.notes = notes};

	arena_use_temporary(arena, before);
	text_add_pieces(&body, attempt->body, attempt->http.body_count);
	if (body.full || json_try_parse(json, text_padded(&body)) < 0)
		return -ENOMEM;
	attempt->http.body_count = 2;
	return invoke_write_body(&request, attempt->body);
}

/* The failure that led this attempt's candidate to its second way; NULL: none did. */
static const struct failure *first_refusal(const struct attempt *attempt)
{
	for (const struct attempt *other = attempt->earlier; other; other = other->earlier)
		if (other->candidate == attempt->candidate && other->state == ATTEMPT_FAILED &&
			other->failure.try_second_way)
			return &other->failure;
	return NULL;
}

/* A policy may allow only the first way. A client's mistake must then not count as a rejected credential. */
static void restore_first_refusal(struct attempt *attempt)
{
	const struct failure *first = first_refusal(attempt);

	if (!first || (failure_status(first) != 400 && first->kind_of_first_way != FAILURE_REFUSED_REQUEST))
		return;
	attempt->failure = *first;
	attempt->failure.kind = first->kind_of_first_way;
	attempt->failure.try_same_again = attempt->failure.try_second_way = false;
}

/* Claude Code gives up a beta that is refused by name. Through Converse, each of its turns would lose all betas. */
static bool client_gives_up_beta(const struct attempt *attempt)
{
	if (attempt->candidate->dialect != &dialect_bedrock_invoke || !client_mends_refusals(attempt->payload))
		return false;
	for (struct slice rest = asked_betas(attempt); rest.size;) {
		struct slice beta = slice_trim(slice_cut(&rest, ','));

		if (beta.size && slice_contains(attempt->failure.words, beta))
			return true;
	}
	return false;
}

void bedrock_take_failure(struct attempt *attempt, unsigned means)
{
	struct failure *failure = &attempt->failure;
	enum second_way way = attempt->candidate->second_way;

	if (failure->try_same_again || (means != 400 && means != 403 && means != 404))
		return;
	if (failure_status(failure) == 400 && client_gives_up_beta(attempt))
		return;
	if (way == SECOND_WAY_OPEN) {
		failure->kind_of_first_way = failure->kind;
		failure->kind = FAILURE_STATUS;
		failure->try_same_again = failure->try_second_way = true;
	} else if (way == SECOND_WAY_UNFIT) {
		failure->only_this_call = true;
	} else if (means != 400) {
		restore_first_refusal(attempt);
	}
}

/* The provider's message may quote the prompt, so the log has only its status. */
void bedrock_warn_of_second_way(const struct attempt *attempt)
{
	static const char of_profile[] = "Bedrock refused a call to a model's upstream_model (LiteLLM's model_id), and "
					 "Converse served it with the plain model: check that profile and its policy";
	static const char of_api[] = "InvokeModel refused a call that Converse then served, without Claude's betas: "
				     "if that keeps happening, set claude_api";
	struct deployment *deployment = attempt->candidate->option->of;
	struct log_writer *log = attempt->request->worker->log;
	const struct failure *first = first_refusal(attempt);
	const struct log_field fields[] = {LOG_TEXT("deployment", slice_of_string(deployment->name)),
		LOG_INT("status", first ? first->status : 0), LOG_TEXT("request_id", request_id(attempt->request))};

	if (log && !atomic_exchange(&deployment->warned_of_second_way, true))
		log_say(log, LOG_WARN, attempt->candidate->deployment->bedrock.plain_model ? of_profile : of_api,
			fields, countof(fields));
}
