/*
 * Errors as clients see them (contract, section 5): one row per kind of refusal, rendered in the client's dialect.
 * Messages say what to do next and never hold a secret.
 */
#ifndef ROUTE_PROVIDERS_DIALECTS_API_ERROR_H
#define ROUTE_PROVIDERS_DIALECTS_API_ERROR_H

#include "core/text.h"
#include "proto/llm/chat/api.h"

struct api_error {
	unsigned status;
	struct slice type; /* "invalid_request_error" ...; NULL data: api_error_type() of the status */
	struct slice code; /* stable word; NULL data: null */
	struct slice message;
	struct slice param;     /* NULL data: null */
	struct slice kind;      /* NULL data: left out */
	uint32_t retry_after_s; /* 0: left out */
	struct slice upstream;  /* a provider's own error as JSON text; NULL data: left out */
	struct slice details;   /* JSON text, by which Anthropic's SDKs recover; NULL data: left out */
	struct slice members;   /* more of the provider's, as JSON text without braces; NULL data: none */
	struct slice headers;   /* whole lines that its answer has besides the usual ones */
	bool final;             /* SDKs are told not to try again */
	bool relayed;           /* it is about the caller's own credential, so its limits' headers are the provider's */
	bool whole;             /* `message` has a bound of its own, and is not cut */
	struct slice scope_name; /* with it, the client is told `scope` too; NULL data: both are left out */
	uint64_t resets_at_ns;   /* wall, when a budget's window ends; 0: left out */
	/* For the receipt alone. Each is NULL where it does not apply. */
	const char *scope;             /* whose limit or budget refused */
	struct slice rule;             /* the setting of the guardrail that blocked */
	struct slice failure;          /* how a provider failed */
	struct slice own_message;      /* with `failure`: the same in the gateway's words alone */
	struct slice provider_message; /* without secrets; it may quote a prompt or an answer */
	const struct error_names *provider_names;
	const struct kept_refusal *refusal; /* by a budget or a balance */
};

#define API_NO_MEMORY_MESSAGE "The gateway is out of memory. Try again in a moment."

static inline struct api_error api_error_of(
	unsigned status, struct slice code, struct slice message, struct slice param)
{
	return (struct api_error){.status = status, .code = code, .message = message, .param = param};
}

static inline struct api_error api_error_invalid(const struct api_problem *problem)
{
	return api_error_of(400, problem->code, problem->message, problem->param);
}

static inline struct api_error api_error_overloaded(struct slice code, struct slice message)
{
	return (struct api_error){.status = 503, .code = code, .message = message, .retry_after_s = 1};
}

static inline struct api_error api_error_draining(void)
{
	return api_error_overloaded(
		SLICE("draining"), SLICE("This gateway is shutting down. Try again; another will respond."));
}

static inline struct api_error api_error_no_memory(void)
{
	return api_error_overloaded(SLICE("out_of_memory"), SLICE(API_NO_MEMORY_MESSAGE));
}

/* What a dialect calls a status. A table of these ends with a row of zeros. */
struct status_word {
	unsigned status;
	const char *word;
};

struct slice status_word(const struct status_word *words, unsigned status, const char *otherwise);
/* The contract's `type` for a status, where the caller has none of its own. */
struct slice api_error_type(unsigned status);

/* Errors quote what clients and providers sent, so `message` and `param` are printed up to these sizes. */
enum { API_ERROR_MESSAGE_BYTES_MAX = 4096, API_ERROR_NAME_BYTES_MAX = 256 };

/* The beginning of `text`, cut between two characters. */
struct slice api_error_excerpt(struct slice text, size_t bytes_max);

/* Appends `scope`, `scope_name` and `resets_at` to an object, as far as the error has them. */
void api_error_put_scope(const struct api_error *error, struct text *json);

/* {"error":{...}}; request_id may be empty. */
void api_error_print(const struct api_error *error, struct slice request_id, struct text *json);

/* Whether the gateway writes a member of this name, so that `members` must not have it. */
bool api_error_has_member(struct slice name);

/* The member alone, `"error":{...}`, for another envelope. */
void api_error_print_member(const struct api_error *error, struct slice request_id, struct text *json);

/* For a function that returns false with its error: sets that to api_error_no_memory(), and returns false. */
static inline bool api_error_refuse_memory(struct api_error *error)
{
	*error = api_error_no_memory();
	return false;
}

#endif
