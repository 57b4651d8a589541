/* Errors that a provider reports itself, as a status and a body or inside a stream: what they mean, and what is quoted.
 */
#include "route/attempt/internal.h"

#include "route/dialects/aws_region.h"
#include "route/dialects/dialect_errors.h"
#include "route/fleet/retry_after.h"
#include "route/fleet/secrets.h"

enum { QUOTED_BYTES_MAX = 4096, MESSAGE_BYTES = 1024 };

/* A provider's words reach the client through these two alone. NULL data: there is nothing, or too much. */
static struct slice quote(struct attempt *attempt, struct slice words)
{
	const struct secrets secrets = {attempt->candidate->provider, attempt->candidate->credential};

	return words.size <= QUOTED_BYTES_MAX ? secrets_remove(&secrets, words, &attempt->request->arena) : SLICE_NONE;
}

static struct slice quote_json(struct attempt *attempt, struct slice json)
{
	const struct secrets secrets = {attempt->candidate->provider, attempt->candidate->credential};

	return json.size <= QUOTED_BYTES_MAX ? secrets_remove_from_json(&secrets, json, &attempt->request->arena)
					     : SLICE_NONE;
}

/* A header that names the error's type goes before the body. */
static void read_error(struct attempt *attempt, struct provider_error *error)
{
	const struct dialect *dialect = attempt->candidate->dialect;
	struct slice type =
		dialect->error_type_header.data ? http_header(&attempt->head, dialect->error_type_header) : SLICE_NONE;

	dialect_read_error(dialect, attempt->payload->json, attempt->collected.body, error);
	if (type.size)
		error->type = slice_cut(&type, ':');
}

/* Whether the refusal taught the gateway something to leave out of the next attempt. */
static bool learn(struct attempt *attempt, const struct provider_error *error, enum error_cause cause)
{
	struct payload *payload = attempt->payload;

	if (cause == CAUSE_FOREIGN_SEAL && payload_is_chat(payload) && !payload->without_seals) {
		payload->without_seals = true;
		return true;
	}
	return dialect_refuses_sampling(error) && !payload->form && deployment_learn_unsampled(attempt);
}

static void take_refusal(struct attempt *attempt, const struct provider_error *error, enum error_cause cause)
{
	struct failure *failure = &attempt->failure;

	if (error->message.size)
		failure->message = quote(attempt, error->message);
	failure->code = cause == CAUSE_FLAGGED ? SLICE("content_filter") : quote(attempt, dialect_error_code(error));
	failure->param = quote(attempt, error->param);
	if (learn(attempt, error, cause)) {
		failure->kind = FAILURE_STATUS;
		failure->try_same_again = true;
	}
}

static void name_model(struct attempt *attempt)
{
	const struct candidate *candidate = attempt->candidate;
	struct text message = arena_text(&attempt->request->arena, MESSAGE_BYTES);

	text_literal(&message, "The provider ");
	text_string(&message, candidate->provider->name);
	text_literal(&message, " has no model \"");
	text_string(&message, candidate->deployment->upstream_model);
	text_literal(&message, "\", which serves ");
	text_string(&message, candidate->model->id);
	text_literal(&message, " here. Use another model, and tell the gateway's operator.");
	attempt->failure.message = text_or(&message, SLICE_NONE);
}

/* Without its query. */
static void print_address(const struct attempt *attempt, struct text *message)
{
	const struct provider_settings *provider = attempt->candidate->provider;
	struct slice line = attempt->http.request_head, url = slice_of_string(provider->base_url), target;

	slice_cut(&line, ' ');
	target = slice_cut(&line, ' ');
	text_add(message, slice_cut(&url, '/'));
	text_literal(message, "//");
	slice_cut(&url, '/');
	if (provider->host_follows_region)
		aws_region_add_host(provider, attempt->candidate->credential, message);
	else
		text_add(message, slice_cut(&url, '/'));
	text_add(message, slice_cut(&target, '?'));
}

static void name_address(struct attempt *attempt)
{
	struct text message = arena_text(&attempt->request->arena, MESSAGE_BYTES);

	text_literal(&message, "The provider ");
	text_string(&message, attempt->candidate->provider->name);
	text_literal(&message, " answered ");
	text_u64(&message, attempt->head.status);
	text_literal(&message, " at ");
	print_address(attempt, &message);
	text_literal(
		&message, ". Ask the gateway's operator to check its base_url, which has to include the version path.");
	attempt->failure.message = quote(attempt, text_or(&message, SLICE_NONE));
}

static enum failure_kind kind_of(enum error_cause cause, unsigned status)
{
	switch (cause) {
	case CAUSE_TOO_LONG:
	case CAUSE_FLAGGED:
	case CAUSE_FOREIGN_SEAL:
		return FAILURE_REFUSED_REQUEST;
	case CAUSE_OVER_QUOTA:
		return FAILURE_OVER_QUOTA;
	case CAUSE_MODEL_GONE:
		return FAILURE_MODEL_GONE;
	default:
		return failure_kind_of_status(status);
	}
}

void provider_error_read(struct attempt *attempt, struct error_reading *reading)
{
	read_error(attempt, &reading->error);
	reading->means = dialect_error_means(
		attempt->candidate->dialect, attempt->head.status, &reading->error, &reading->usual_wait_s);
	reading->cause = dialect_error_cause(reading->means, &reading->error);
}

void provider_error_take(struct attempt *attempt, const struct error_reading *reading)
{
	const struct provider_error *error = &reading->error;
	struct failure *failure = &attempt->failure;
	unsigned means = reading->means;

	attempt_fail(attempt, kind_of(reading->cause, means), SLICE_NONE);
	failure->all_models = reading->cause == CAUSE_CREDENTIAL_LIMITED;
	failure->upstream = quote_json(attempt, error->raw);
	failure->retry_after_s = retry_after_read(&attempt->head, shard_wall_ns(attempt->request->worker->shard));
	if (!failure->retry_after_s)
		failure->retry_after_s = error->retry_after_s ? error->retry_after_s : reading->usual_wait_s;
	if (failure->kind == FAILURE_REFUSED_REQUEST)
		take_refusal(attempt, error, reading->cause);
	else if (failure->kind == FAILURE_MODEL_GONE)
		name_model(attempt);
	else if (means == 404 || means == 405 || means / 100 == 3)
		name_address(attempt);
}

/* What an error in a stream means, where its kind is told by name: Anthropic's and Bedrock's as its type,
 * Google's as its status, OpenAI's as its code. */
static enum failure_kind kind_in_stream(const struct json_parser *json, json_ref error)
{
	static const struct {
		const char *name;
		enum failure_kind failure;
	} kinds[] = {
		{"overloaded_error", FAILURE_OVERLOADED},
		{"UNAVAILABLE", FAILURE_OVERLOADED},
		{"rate_limit_error", FAILURE_RATE_LIMITED},
		{"rate_limit_exceeded", FAILURE_RATE_LIMITED},
		{"RESOURCE_EXHAUSTED", FAILURE_RATE_LIMITED},
		{"timeout_error", FAILURE_STATUS_TIMEOUT},
		{"DEADLINE_EXCEEDED", FAILURE_STATUS_TIMEOUT},
		{"throttlingException", FAILURE_RATE_LIMITED},
		{"serviceUnavailableException", FAILURE_OVERLOADED},
		{"modelTimeoutException", FAILURE_STATUS_TIMEOUT},
	};
	struct slice type = chat_member_text(json, error, SLICE("type"));
	struct slice status = chat_member_text(json, error, SLICE("status"));
	struct slice code = chat_member_text(json, error, SLICE("code"));

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (slice_equal(type, slice_of_string(kinds[i].name)) ||
			slice_equal(status, slice_of_string(kinds[i].name)) ||
			slice_equal(code, slice_of_string(kinds[i].name)))
			return kinds[i].failure;
	return FAILURE_STREAM_ERROR;
}

void provider_error_in_stream(struct attempt *attempt, json_ref error)
{
	const struct json_parser *json = attempt->payload->json;
	const struct provider_error words = {.message = chat_member_text(json, error, SLICE("message")),
		.code = chat_member_text(json, error, SLICE("code"))};

	/* The Responses API and vLLM answer 200 before they find a prompt too long. */
	if (!attempt->committed && !attempt->options.continues && dialect_error_cause(400, &words) == CAUSE_TOO_LONG &&
		kind_in_stream(json, error) == FAILURE_STREAM_ERROR) {
		attempt_fail(attempt, FAILURE_REFUSED_REQUEST, SLICE_NONE);
		take_refusal(attempt, &words, CAUSE_TOO_LONG);
	} else {
		attempt_fail(
			attempt, kind_in_stream(json, error), SLICE("The provider reported an error in its stream."));
	}
	attempt->failure.upstream = quote_json(attempt, json_raw(json, error));
}
