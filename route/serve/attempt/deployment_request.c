#include "route/serve/attempt/deployment_request.h"

#include "core/clock.h"
#include "core/log.h"

#include <xxhash.h>

/* Two workspaces may have users of the same name, and a key may name another key's user. */
uint64_t deployment_request_caller(const struct request *request, struct slice user)
{
	const char *proven = request_proven_user(request);

	if (!request->key)
		return 0;
	if (!user.size && proven)
		user = slice_of_string(proven);
	if (!user.size)
		return party_number(request->key->id);
	return XXH3_64bits_withSeed(
		       user.data, user.size, party_number(proven ? request->key->workspace : request->key->id)) |
	       1;
}

enum deployment_outcome deployment_request_outcome(const struct failure *failure)
{
	if (failure->only_this_call)
		return DEPLOYMENT_ANSWERED;
	switch (failure->kind) {
	case FAILURE_REFUSED_REQUEST:
	case FAILURE_OVER_QUOTA:
	case FAILURE_MODEL_GONE:
		return DEPLOYMENT_ANSWERED;
	case FAILURE_CREDENTIAL: /* Bedrock denies a vendor's models with a 404, until its form has been sent */
		return failure_status(failure) == 403 || failure_status(failure) == 404 ? DEPLOYMENT_FORBIDDEN
											: DEPLOYMENT_REJECTED;
	case FAILURE_RATE_LIMITED:
		return failure->all_models ? DEPLOYMENT_ALL_THROTTLED : DEPLOYMENT_THROTTLED;
	case FAILURE_OVERLOADED:
		return failure->retry_after_s ? DEPLOYMENT_THROTTLED : DEPLOYMENT_FAULT;
	case FAILURE_STATUS:
		return failure_status(failure) >= 500 ? DEPLOYMENT_FAULT : DEPLOYMENT_ANSWERED;
	case FAILURE_NO_MEMORY:
	case FAILURE_NO_SOCKET:
		return DEPLOYMENT_ABANDONED;
	default:
		return DEPLOYMENT_FAULT;
	}
}

/* Returns what stands before anything that a message may quote. AWS begins with the caller's ARN, which has colons. */
static struct slice opening_of(struct slice words)
{
	if (!words.size || slice_starts_with(words, SLICE("User: arn:")))
		return words;
	for (size_t at = 0; at < words.size; at++)
		if (strchr(":\"\n", words.data[at]) || slice_starts_with(slice_after(words, at), SLICE(" '")))
			return slice_of(words.data, at);
	return words;
}

/* Other errors can quote a prompt. So can a content filter's 403, so a 403 must open with words about access. */
static bool may_keep_words(const struct failure *failure)
{
	static const char *const signs[] = {"ermission", "uthoriz", "uthenticat", "ccess", "disabled", "not enabled",
		"API key", "API Key", "security token", "signature", "redential", "credit", "illing", "not supported"};
	const struct slice opening = opening_of(failure->words);

	if (failure->kind != FAILURE_CREDENTIAL)
		return failure->kind == FAILURE_MODEL_GONE;
	for (size_t i = 0; i < countof(signs); i++)
		if (opening.size && slice_contains(opening, slice_of_string(signs[i])))
			return true;
	return failure_status(failure) != 403;
}

/* A request can cause a status up to 501, and a response that is broken, empty, missing or late. */
void deployment_request_describe_failure(struct deployment_end *end, const struct failure *failure, bool reached)
{
	end->may_be_provoked = reached && failure_status(failure) <= 501 && failure->kind >= FAILURE_SEND &&
			       failure->kind != FAILURE_OVERLOADED;
	end->unanswered = failure->kind <= FAILURE_FIRST_TOKEN_TIMEOUT || failure->kind == FAILURE_BAD_ANSWER ||
			  failure->kind == FAILURE_BROKEN_STREAM;
	end->hung_up = failure->kind == FAILURE_SEND;
	end->overloaded = end->outcome == DEPLOYMENT_THROTTLED && failure->kind == FAILURE_OVERLOADED;
	end->wait_ns = failure->brief_wait_ns ? failure->brief_wait_ns : failure->retry_after_s * NS_PER_S;
	if (end->outcome < DEPLOYMENT_FAULT && !failure->provider_fault &&
		(failure->kind != FAILURE_MODEL_GONE || failure->only_this_call))
		return;
	end->error = failure_name(failure);
	end->status = reached ? (uint16_t)failure->status : 0;
	end->cause = failure->cause;
	end->lacks_credit = failure->lacks_credit;
	end->words = may_keep_words(failure) ? failure->words : SLICE_NONE;
}

static void log_change(struct log_writer *log, const struct deployment *deployment, const struct deployment_end *end,
	enum deployment_change change)
{
	static const char *const texts[] = {
		[DEPLOYMENT_BREAKER_OPENED] = "a breaker opened: the deployment is left alone for a while",
		[DEPLOYMENT_BREAKER_CLOSED] = "a breaker closed: the deployment is in use again",
		[DEPLOYMENT_COOLING] = "a deployment has to wait: the provider limits it",
		[DEPLOYMENT_CREDENTIAL_OUT] = "a credential was not accepted: it is left alone for a while",
	};
	struct slice cause = end->lacks_credit ? SLICE("no_credit") : receipt_cause_name(end->cause);
	struct log_field fields[] = {LOG_TEXT("deployment", slice_of_string(deployment->trunk->name)),
		LOG_TEXT("family", slice_of_string(family_names[deployment->family])), LOG_TEXT("error", end->error),
		LOG_INT("status", end->status), LOG_TEXT("cause", cause)};
	unsigned known_count = end->error.data ? 4u + (cause.size > 0) : 2;

	log_say(log, change == DEPLOYMENT_BREAKER_CLOSED ? LOG_INFO : LOG_WARN, texts[change], fields, known_count);
}

void deployment_request_take_content(struct deployment_call *call, const struct worker *worker)
{
	enum deployment_change change = deployment_call_take_content(call, worker->health);

	if (change != DEPLOYMENT_SAME && worker->log)
		log_change(worker->log, call->deployment, &(struct deployment_end){0}, change);
}

void deployment_request_count_overdue(
	struct deployment_call *call, const struct deployment_end *end, const struct worker *worker)
{
	enum deployment_change change = deployment_call_count_overdue(call, end, worker->health);

	if (change != DEPLOYMENT_SAME && worker->log)
		log_change(worker->log, call->deployment, end, change);
}

void deployment_request_end(struct deployment_call *call, const struct deployment_end *end, const struct worker *worker)
{
	const struct deployment *deployment = call->deployment;
	enum deployment_change change = deployment ? deployment_call_end(call, end, worker->health) : DEPLOYMENT_SAME;

	if (change != DEPLOYMENT_SAME && worker->log)
		log_change(worker->log, deployment, end, change);
}
