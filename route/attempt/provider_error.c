/* Errors that a provider reports itself, as a status and a body or inside a stream: what they mean, and what is quoted.
 */
#include "route/attempt/internal.h"

#include "route/fleet/retry_after.h"

enum { QUOTED_BYTES_MAX = 4096 };

/* NULL data: there is nothing, or too much. */
static struct slice quote(struct attempt *attempt, struct slice words)
{
	return words.data && words.size <= QUOTED_BYTES_MAX ? arena_copy(&attempt->request->arena, words) : SLICE_NONE;
}

/* A header that names the error's type goes before the body. */
static void read_error(struct attempt *attempt, struct provider_error *error)
{
	const struct dialect *dialect = attempt->candidate->dialect;
	struct slice type =
		dialect->error_type_header.data ? http_header(&attempt->head, dialect->error_type_header) : SLICE_NONE;
	struct json_error json_error;

	*error = (struct provider_error){0};
	if (attempt->collected.body.size &&
		json_parse(attempt->payload->json, attempt->collected.body, &json_error) == 0)
		dialect->read_error(attempt->payload->json, error);
	if (type.size)
		error->type = slice_cut(&type, ':');
}

static void take_refusal(struct attempt *attempt, const struct provider_error *error)
{
	struct failure *failure = &attempt->failure;

	if (error->message.size)
		failure->message = quote(attempt, error->message);
	failure->code = quote(attempt, dialect_error_code(error));
	failure->param = quote(attempt, error->param);
	if (dialect_refuses_sampling(error) && !attempt->payload->form && deployment_learn_unsampled(attempt)) {
		failure->kind = FAILURE_STATUS;
		failure->try_same_again = true;
	}
}

void provider_error_in_body(struct attempt *attempt)
{
	struct failure *failure = &attempt->failure;
	struct provider_error error;
	uint32_t usual_wait_s;
	unsigned means;

	read_error(attempt, &error);
	means = dialect_error_means(attempt->candidate->dialect, attempt->head.status, &error, &usual_wait_s);
	attempt_fail(attempt, failure_kind_of_status(means), SLICE_NONE);
	failure->upstream = quote(attempt, error.raw);
	failure->retry_after_s = retry_after_read(&attempt->head, shard_wall_ns(attempt->request->worker->shard));
	if (!failure->retry_after_s)
		failure->retry_after_s = error.retry_after_s ? error.retry_after_s : usual_wait_s;
	if (failure->kind == FAILURE_REFUSED_REQUEST)
		take_refusal(attempt, &error);
}

/* What an error in a stream means, where its kind is told by name: Anthropic's and Bedrock's as its type,
 * Google's as its status. */
static enum failure_kind kind_in_stream(const struct json_parser *json, json_ref error)
{
	static const struct {
		const char *name;
		enum failure_kind failure;
	} kinds[] = {
		{"overloaded_error", FAILURE_OVERLOADED},
		{"UNAVAILABLE", FAILURE_OVERLOADED},
		{"rate_limit_error", FAILURE_RATE_LIMITED},
		{"RESOURCE_EXHAUSTED", FAILURE_RATE_LIMITED},
		{"timeout_error", FAILURE_STATUS_TIMEOUT},
		{"DEADLINE_EXCEEDED", FAILURE_STATUS_TIMEOUT},
		{"throttlingException", FAILURE_RATE_LIMITED},
		{"serviceUnavailableException", FAILURE_OVERLOADED},
		{"modelTimeoutException", FAILURE_STATUS_TIMEOUT},
	};
	struct slice type = chat_member_text(json, error, SLICE("type"));
	struct slice status = chat_member_text(json, error, SLICE("status"));

	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		if (slice_equal(type, slice_of_string(kinds[i].name)) ||
			slice_equal(status, slice_of_string(kinds[i].name)))
			return kinds[i].failure;
	return FAILURE_STREAM_ERROR;
}

void provider_error_in_stream(struct attempt *attempt, json_ref error)
{
	const struct json_parser *json = attempt->payload->json;

	attempt_fail(attempt, kind_in_stream(json, error), SLICE("The provider reported an error in its stream."));
	attempt->failure.upstream = quote(attempt, json_raw(json, error));
}
