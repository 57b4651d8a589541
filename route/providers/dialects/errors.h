/* What providers' errors mean, by their dialect and not by their status alone: the tables of the dialects' rows. */
#ifndef ROUTE_PROVIDERS_DIALECTS_ERRORS_H
#define ROUTE_PROVIDERS_DIALECTS_ERRORS_H

#include "route/providers/dialects/dialect.h"

extern const struct dialect_error dialect_errors_openai[], dialect_errors_anthropic[], dialect_errors_cohere[];

/* What an error's words say beyond its status. Proxies and clouds pass them on, so they hold in every dialect. */
enum error_cause {
	CAUSE_UNKNOWN,
	CAUSE_TOO_LONG,   /* for the model's context */
	CAUSE_FLAGGED,    /* by moderation */
	CAUSE_POLICY,     /* a safety policy has stopped it; agents know by its code not to repeat it */
	CAUSE_OVER_QUOTA, /* this one request needs more tokens or credit than the credential has */
	CAUSE_ACCOUNT_SPENT,
	CAUSE_CREDENTIAL_LIMITED, /* a rate limit over all models */
	CAUSE_MODEL_GONE,
	CAUSE_FOREIGN_SEAL, /* its sealed thoughts were made for another account */
	CAUSE_FOREIGN_ITEM, /* the same, and the error names one of them */
	CAUSE_BOUND_THINKING, /* the prompt before a thinking block has changed since Claude wrote that */
	CAUSE_MOVED_THINKING, /* the thinking blocks of Claude's last turn are not where it wrote them */
	CAUSE_NO_ROUTE, /* the server does not know the path */
	CAUSE_OBJECT_GONE, /* the request names a stored object that the provider does not have */
	/* Three that come as a 5xx, from a provider that works. */
	CAUSE_UNSUPPORTED, /* the request needs what this model or server lacks */
	CAUSE_MISTAKE, /* the request is wrong */
	CAUSE_THIS_CALL, /* it may be the request, or what the model made of it */
};
enum error_cause dialect_error_cause(unsigned status, const struct provider_error *error);

/* Ollama's refusals: of any effort, since the model does not think; and of this one, which it does not know. */
bool dialect_refuses_thinking(const struct provider_error *error);
bool dialect_refuses_effort(const struct provider_error *error);

/* CHAT_VISION or CHAT_FILES if the message says that the model takes none of those; otherwise 0. */
uint32_t dialect_refused_media(struct slice message);

/* Reads an error's padded body: the dialect's own shape, `detail`, a list, or plain text. Replaces the view. */
void dialect_read_error(
	const struct dialect *dialect, struct json_parser *json, struct slice body, struct provider_error *error);

/*
 * Reads an error that came inside a 200: `value` in the view, which holds an event or a whole response. Returns the
 * status that the provider gives the same error when it has not yet begun to respond.
 */
unsigned dialect_read_inner_error(
	const struct dialect *dialect, const struct json_parser *json, json_ref value, struct provider_error *error);

#endif
