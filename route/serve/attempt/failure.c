/* The kinds of failure: see failure.h. */
#include "route/serve/attempt/failure.h"

#include "proto/http/client.h"

#include <assert.h>

static_assert((int)FAILURE_TOTAL_TIMEOUT == (int)HTTP_FAILURE_TOTAL_TIMEOUT, "the HTTP client's failures come first");

static const struct api_error broken = {.status = 502, .code = SLICE_INIT("upstream_error")};
static const struct api_error rejected = {.status = 502, .code = SLICE_INIT("upstream_auth_error")};
static const struct api_error late = {.status = 504, .code = SLICE_INIT("upstream_timeout")};
static const struct api_error limited = {
	.status = 429, .code = SLICE_INIT("upstream_rate_limited"), .retry_after_s = 5};
static const struct api_error overloaded = {
	.status = 503, .code = SLICE_INIT("upstream_overloaded"), .retry_after_s = 5};
static const struct api_error exhausted = {.status = 503, .code = SLICE_INIT("gateway_exhausted"), .retry_after_s = 1};
static const struct api_error invalid = {.status = 400};
static const struct api_error too_large = {.status = 413, .code = SLICE_INIT("upstream_quota_too_small")};
static const struct api_error gone = {
	.status = 404, .code = SLICE_INIT("model_not_found"), .param = SLICE_INIT("model")};

/* A temporary fault's message has the words "Try again", which some agents look for. */
static const struct {
	const char *name;
	const struct api_error *error;
	const char *message;
} kinds[FAILURE_KINDS] = {
	[FAILURE_RESOLVE] = {"resolve", &broken, "The provider's name could not be resolved."},
	[FAILURE_CONNECT] = {"connect", &broken, "The provider could not be reached."},
	[FAILURE_CONNECT_TIMEOUT] = {"connect_timeout", &late, "The provider could not be reached in time."},
	[FAILURE_TLS] = {"tls", &broken, "No secure connection to the provider could be made."},
	[FAILURE_SEND] = {"send", &broken, "The provider closed the connection before it responded."},
	[FAILURE_HEAD_TIMEOUT] = {"head_timeout", &late, "The provider did not respond in time."},
	[FAILURE_PROTOCOL] = {"protocol", &broken, "The provider's response is not valid HTTP, or is too large."},
	[FAILURE_IDLE_TIMEOUT] = {"idle_timeout", &late, "The provider stopped in the middle of its response."},
	[FAILURE_TRUNCATED] = {"truncated", &broken, "The provider broke off its response."},
	[FAILURE_TOTAL_TIMEOUT] = {"total_timeout", &late, "The provider did not finish its response in time."},
	[FAILURE_FIRST_TOKEN_TIMEOUT] = {"first_token_timeout", &late,
		"The provider did not begin its response in time."},
	[FAILURE_REFUSED_REQUEST] = {"refused_request", &invalid, "The provider refused the request."},
	[FAILURE_CREDENTIAL] = {"credential", &rejected,
		"The provider did not accept the gateway's credential. Tell the gateway's operator."},
	[FAILURE_RATE_LIMITED] = {"rate_limited", &limited, "The provider's rate limit is reached. Try again later."},
	[FAILURE_OVER_QUOTA] = {"over_quota", &too_large,
		"The provider's quota is too small for this request. Send less, or allow fewer output tokens."},
	[FAILURE_MODEL_GONE] = {"model_gone", &gone, "The provider does not have this model. Use another model."},
	[FAILURE_OVERLOADED] = {"overloaded", &overloaded, "The provider is overloaded. Try again later."},
	[FAILURE_STATUS_TIMEOUT] = {"status_timeout", &late, "The provider did not respond in time."},
	[FAILURE_STATUS] = {"status", &broken, "The provider failed to answer. Try again later."},
	[FAILURE_BAD_ANSWER] = {"bad_answer", &broken, "The provider's response is not this API's JSON."},
	[FAILURE_BROKEN_STREAM] = {"broken_stream", &broken, "The provider's stream contains invalid JSON."},
	[FAILURE_STREAM_ERROR] = {"stream_error", &broken, "The provider reported an error in its stream."},
	[FAILURE_NO_MEMORY] = {"no_memory", &exhausted, API_NO_MEMORY_MESSAGE},
	[FAILURE_NO_SOCKET] = {"no_socket", &exhausted,
		"The gateway has no socket left to call the provider with. Try again in a moment."},
};

const struct failure failure_no_token = {.kind = FAILURE_CREDENTIAL,
	.name = SLICE_INIT("no_token"),
	.message = SLICE_INIT("The gateway has no valid token for the provider, because it could not renew its "
			      "credential. Tell the gateway's operator.")};

const char *failure_kind_name(enum failure_kind kind)
{
	assert(kind < FAILURE_KINDS && kinds[kind].name);
	return kinds[kind].name;
}

enum failure_kind failure_kind_of_status(unsigned status)
{
	static const struct {
		unsigned status;
		enum failure_kind kind;
	} rows[] = {{400, FAILURE_REFUSED_REQUEST}, {413, FAILURE_REFUSED_REQUEST}, {422, FAILURE_REFUSED_REQUEST},
		{401, FAILURE_CREDENTIAL}, {402, FAILURE_CREDENTIAL}, {403, FAILURE_CREDENTIAL},
		{429, FAILURE_RATE_LIMITED}, {408, FAILURE_STATUS_TIMEOUT}, {504, FAILURE_STATUS_TIMEOUT},
		{524, FAILURE_STATUS_TIMEOUT}, {503, FAILURE_OVERLOADED}, {529, FAILURE_OVERLOADED}};

	for (size_t i = 0; i < countof(rows); i++)
		if (rows[i].status == status)
			return rows[i].kind;
	return FAILURE_STATUS;
}

struct slice failure_name(const struct failure *failure)
{
	return failure->name.data ? failure->name : slice_of_string(failure_kind_name(failure->kind));
}

static unsigned status_for_client(const struct failure *failure)
{
	unsigned status = failure_status(failure);
	bool is_refusal = status == 404 || failure_kind_of_status(status) == FAILURE_REFUSED_REQUEST;

	if (failure->told_status)
		return failure->told_status;
	return failure->kind == FAILURE_REFUSED_REQUEST && is_refusal ? status : kinds[failure->kind].error->status;
}

struct api_error failure_error(const struct failure *failure)
{
	struct api_error error = *kinds[failure->kind].error;

	if (failure->relayed)
		return *failure->relayed;
	error.type = api_error_type(failure->told_status ? failure->told_status : error.status);
	error.message = failure->message.data ? failure->message : slice_of_string(kinds[failure->kind].message);
	error.failure = failure_name(failure);
	error.own_message = error.message.data == failure->words.data ? slice_of_string(kinds[failure->kind].message)
								      : error.message;
	if (failure->kind != FAILURE_CREDENTIAL) { /* providers quote parts of the key */
		error.upstream = failure->upstream;
		error.provider_message = failure->words;
	}
	if (error.retry_after_s && failure->retry_after_s)
		error.retry_after_s = failure->retry_after_s;
	error.status = status_for_client(failure);
	if (failure->kind == FAILURE_REFUSED_REQUEST || failure->told_status || failure->stops_codex) {
		error.members = failure->members;
		error.code = failure->code.data ? failure->code : error.code;
		error.param = failure->param;
	}
	error.provider_names = failure->names;
	error.headers = failure->headers;
	error.final = failure->too_large || failure->forbids_retry;
	return error;
}

/* False for a request that was corrected after a rejection: that goes to the same deployment without a pause. */
bool failure_may_pass(const struct failure *failure)
{
	if (failure->retry_after_s || failure->too_large || failure->try_same_again || failure->forbids_repeat)
		return false;
	switch (failure->kind) {
	case FAILURE_CONNECT:
	case FAILURE_CONNECT_TIMEOUT:
	case FAILURE_SEND:
	case FAILURE_TRUNCATED:
	case FAILURE_STATUS_TIMEOUT:
	case FAILURE_OVERLOADED:
		return true;
	default:
		return failure->kind == FAILURE_STATUS && failure->status >= 500;
	}
}
