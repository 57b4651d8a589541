/*
 * What errors of providers mean. A row says it where the status alone would be misread: a quota that is used up is a
 * matter of the credential and passes with no wait (402), a key that is called invalid is one (401), a server that
 * still loads its model is busy and no broken one (503). What no row names means its status.
 */
#include "route/providers/dialects/errors.h"

#include <ctype.h>

enum { LOADING_S = 2 };

/* OpenAI, Azure, Together, and the servers that speak as they do (llama.cpp loads models while it listens). */
const struct dialect_error dialect_errors_openai[] = {
	{429, "insufficient_quota", "#token-limit", 429, 0}, /* Alibaba's link to its limit on tokens a minute */
	{429, "insufficient_quota", NULL, 402, 0},
	{429, "billing_hard_limit_reached", NULL, 402, 0},
	{400, "invalid_api_key", NULL, 401, 0},
	{400, NULL, "Incorrect API key provided", 401, 0}, /* xAI */
	{503, NULL, "oading model", 503, LOADING_S},
	{0},
};

/* A spending limit is told as a rate limit, and a closed account as a bad request. */
const struct dialect_error dialect_errors_anthropic[] = {
	{429, "enforced_spend_limit_reached", NULL, 402, 0},
	{400, NULL, "This organization has been disabled", 401, 0},
	{0, "overloaded_error", NULL, 529, 0},
	{0},
};

/* 498: the token is no good; 499: the provider's own cancellation; 501: not by this deployment. */
const struct dialect_error dialect_errors_cohere[] = {
	{498, NULL, NULL, 401, 0},
	{499, NULL, NULL, 500, 0},
	{0},
};

/* Bedrock begins an exception's name with a small letter in a stream, and with a capital in a header. */
static bool is_word(const char *word, const struct provider_error *error)
{
	struct slice s = slice_of_string(word);

	return !word || slice_equal_nocase(error->code, s) || slice_equal_nocase(error->type, s);
}

static bool has_part(const char *part, struct slice message)
{
	return !part || slice_contains(message, slice_of_string(part));
}

/* A 400 may quote the request, so only its first words can take a credential out of use. */
static bool has_words_of(const struct dialect_error *rule, struct slice message)
{
	return rule->status == 400 ? slice_starts_with(message, slice_of_string(rule->part))
				   : has_part(rule->part, message);
}

/*
 * Bedrock's 424, Gemini's 499, a tool call that Ollama cannot parse, and llama.cpp's 500 other than known faults come
 * from the request. They give 502, and count towards no breaker. A filter or safety policy gives 400 with the
 * provider's code, whatever its status. No other candidate is tried or continues the stream.
 */
static const struct wording {
	enum error_cause cause;
	unsigned status;                 /* 0: any that providers use for a request's own faults, 500 too */
	const char *word, *part, *start; /* its code or type, a part of its message, its first words; NULL: any */
	const char *json_start; /* the first bytes of the error's object; NULL: any */
} wordings[] = {
	{CAUSE_ACCOUNT_SPENT, 400, .start = "You have reached your specified"}, /* Anthropic's usage limits */
	{CAUSE_ACCOUNT_SPENT, 400, .start = "Your credit balance is too low"},  /* Anthropic */
	{CAUSE_ACCOUNT_SPENT, 400, .word = "billing_hard_limit_reached"},       /* OpenAI's images */
	{CAUSE_ACCOUNT_SPENT, 412, .start = "Account ", .part = " is suspended"}, /* Fireworks */
	{CAUSE_ACCOUNT_SPENT, 429, .word = "exceeded_current_quota_error"}, /* Kimi */
	{CAUSE_ACCOUNT_SPENT, 429, .word = "1113"}, /* Z.ai: no balance, */
	{CAUSE_ACCOUNT_SPENT, 429, .word = "1309"}, /* an expired plan, */
	{CAUSE_ACCOUNT_SPENT, 429, .word = "1314"}, /* and a company's */
	{CAUSE_ACCOUNT_SPENT, 400, .word = "Arrearage"}, /* Alibaba, as are the next three */
	{CAUSE_ACCOUNT_SPENT, 429, .word = "PrepaidBillOverdue"},
	{CAUSE_ACCOUNT_SPENT, 429, .word = "PostpaidBillOverdue"},
	{CAUSE_ACCOUNT_SPENT, 429, .word = "BudgetLimitExceeded"},
	{CAUSE_ACCOUNT_SPENT, 403, .start = "Your team ", .part = " used all available credits "}, /* xAI */
	{CAUSE_ACCOUNT_SPENT, 429, .start = "Your team ", .part = " used all available credits "},

	{CAUSE_CREDENTIAL_LIMITED, 429, .word = "1308"}, /* Z.ai's plans: for hours, */
	{CAUSE_CREDENTIAL_LIMITED, 429, .word = "1310"}, /* and for a week or a month */
	{CAUSE_CREDENTIAL_LIMITED, 429, .start = "You are using a Trial key"},       /* Cohere */
	{CAUSE_CREDENTIAL_LIMITED, 429, .start = "Rate limit exceeded for api_key"}, /* LiteLLM */

	{CAUSE_OVER_QUOTA, 413, .part = "tokens per min"},                /* Groq */
	{CAUSE_OVER_QUOTA, 413, .word = "rate_limit_exceeded"},           /* Groq */
	{CAUSE_OVER_QUOTA, 429, .start = "Request too large for"},        /* OpenAI */
	{CAUSE_OVER_QUOTA, 402, .part = "requires more credits"},         /* OpenRouter */
	{CAUSE_OVER_QUOTA, 402, .start = "Prompt tokens limit exceeded"}, /* OpenRouter */

	{CAUSE_FLAGGED, 403, .part = "input was flagged"},                  /* OpenRouter */
	{CAUSE_FLAGGED, 403, .start = "Content violates usage guidelines"}, /* xAI */

	/* OpenAI's, as a 400, as a 403 or in a stream. */
	{CAUSE_POLICY, .word = "misalignment_policy_violation"},
	{CAUSE_POLICY, .word = "cyber_policy"},
	{CAUSE_POLICY, .word = "bio_policy"},
	{CAUSE_POLICY, .word = "image_content_policy_violation"},
	{CAUSE_POLICY, .word = "moderation_blocked"},
	{CAUSE_POLICY, .word = "content_policy_violation"}, /* Azure's filter too */
	{CAUSE_POLICY, .word = "content_filter"}, /* Azure's filter */

	{CAUSE_TOO_LONG, .word = "context_length_exceeded"},
	{CAUSE_TOO_LONG, .word = "too_many_prompt_tokens"}, /* Perplexity */
	{CAUSE_TOO_LONG, .word = "1261"}, /* Z.ai */
	{CAUSE_TOO_LONG, .part = "exceeded model token limit"}, /* Kimi */
	{CAUSE_TOO_LONG, .part = "Input token length too long"}, /* Kimi */
	{CAUSE_TOO_LONG, .part = "Range of input length should be"}, /* Alibaba */
	{CAUSE_TOO_LONG, .part = "is too large to process"}, /* llama.cpp's embeddings */
	{CAUSE_TOO_LONG, .part = "context length"},                       /* OpenAI, Mistral, Together, vLLM */
	{CAUSE_TOO_LONG, .part = "exceeds the context window"},           /* OpenAI's Responses */
	{CAUSE_TOO_LONG, .part = "prompt is too long"},                   /* Anthropic */
	{CAUSE_TOO_LONG, .part = "exceed context limit"},                 /* Anthropic */
	{CAUSE_TOO_LONG, .part = "Input is too long"},                    /* Bedrock */
	{CAUSE_TOO_LONG, .part = "Too many input tokens"},                /* Bedrock */
	{CAUSE_TOO_LONG, .part = "Input Tokens Exceeded"},                /* Bedrock's Nova */
	{CAUSE_TOO_LONG, .part = "too many total text bytes"},            /* Bedrock */
	{CAUSE_TOO_LONG, .part = "exceeds the maximum number of tokens"}, /* Gemini */
	{CAUSE_TOO_LONG, .part = "too many tokens"},                      /* Cohere */
	{CAUSE_TOO_LONG, .part = "reduce the length of the messages"},    /* Groq */
	{CAUSE_TOO_LONG, .part = "maximum model length"},                 /* vLLM */
	{CAUSE_TOO_LONG, .part = "maximum prompt length"},                /* xAI */
	{CAUSE_TOO_LONG, .part = "`inputs` tokens + `max_new_tokens`"},   /* TGI, Together */
	{CAUSE_TOO_LONG, .part = "`inputs` must have less than"},         /* TGI */
	{CAUSE_TOO_LONG, .part = "exceeds the available context size"},   /* llama.cpp */

	{CAUSE_OBJECT_GONE, 404, .word = "thread_not_found"}, /* Anthropic, whose SDK then sends the history */
	{CAUSE_OBJECT_GONE, 404, .start = "File not found"}, /* Anthropic */
	{CAUSE_OBJECT_GONE, 404, .word = "previous_response_not_found"}, /* OpenAI */
	{CAUSE_OBJECT_GONE, 403, .start = "You do not have permission to access the File "}, /* Gemini, after two days */
	{CAUSE_OBJECT_GONE, 403, .start = "CachedContent not found"}, /* Gemini */

	{CAUSE_UNSUPPORTED, 404, .start = "This is a chat model"}, /* OpenAI's Completions */

	{CAUSE_MODEL_GONE, 404, .word = "model_not_found"},
	{CAUSE_MODEL_GONE, 404, .word = "DeploymentNotFound"},      /* Azure */
	{CAUSE_MODEL_GONE, 404, .start = "model"},                  /* Anthropic, Gemini, Cohere, Ollama */
	{CAUSE_MODEL_GONE, 404, .part = " model "},                 /* vLLM, Together, Bedrock */
	{CAUSE_MODEL_GONE, 404, .start = "Publisher Model `"}, /* Vertex */
	{CAUSE_MODEL_GONE, 404, .start = "No endpoints found for"}, /* OpenRouter */
	{CAUSE_MODEL_GONE, 400, .start = "Invocation of model ID ", .part = " with on-demand throughput "}, /* Bedrock */
	{CAUSE_MODEL_GONE, 400, .word = "model_not_found"},         /* OpenAI's Responses */
	{CAUSE_MODEL_GONE, 400, .word = "model_decommissioned"},    /* Groq */
	{CAUSE_MODEL_GONE, 400, .word = "1211"},                    /* Z.ai */
	{CAUSE_MODEL_GONE, 400, .word = "invalid_model"},           /* Mistral */
	{CAUSE_MODEL_GONE, 400, .start = "The provided model identifier is invalid"}, /* Bedrock */

	{CAUSE_BOUND_THINKING, 400, .part = "is bound to a different conversation"}, /* Anthropic */
	{CAUSE_MOVED_THINKING, 400, .part = "blocks in the latest assistant message cannot be modified"}, /* Anthropic */

	/* The only blank texts that the gateway sends stand between thinking blocks, and go with those. */
	{CAUSE_FOREIGN_SEAL, 400, .part = "text content blocks must contain non-whitespace"}, /* Anthropic */

	{CAUSE_FOREIGN_ITEM, 400, .word = "invalid_encrypted_content"},             /* OpenAI */
	{CAUSE_FOREIGN_SEAL, 404, .start = "Item with id 'rs_"}, /* OpenAI */
	{CAUSE_FOREIGN_SEAL, 400, .start = "Item with id 'rs_"}, /* Azure */
	{CAUSE_FOREIGN_ITEM, 400, .start = "The encrypted content"},                /* OpenAI */
	{CAUSE_FOREIGN_SEAL, 400, .part = "Invalid `signature` in `thinking`"},     /* Anthropic */
	{CAUSE_FOREIGN_SEAL, 400, .part = "Invalid `data` in `redacted_thinking`"}, /* Anthropic */
	{CAUSE_FOREIGN_SEAL, 400, .part = "Corrupted thought signature"},           /* Gemini */
	{CAUSE_FOREIGN_SEAL, 400, .part = "Thought signature is not valid"},        /* Gemini */

	{CAUSE_OBJECT_GONE, 404, .word = "invalid_request_error", .part = " with id '"}, /* its items and conversations */

	{CAUSE_NO_ROUTE, 404, .start = "Invalid URL"}, /* OpenAI */
	{CAUSE_NO_ROUTE, 404, .start = "Unknown request URL"}, /* OpenAI, Groq */
	{CAUSE_NO_ROUTE, 404, .start = "Not Found"}, /* vLLM and other servers on FastAPI, OpenRouter */
	{CAUSE_NO_ROUTE, 404, .start = "Not found"}, /* Anthropic */
	{CAUSE_NO_ROUTE, 404, .start = "not found"}, /* proxies */
	{CAUSE_NO_ROUTE, 404, .start = "404 page not found"}, /* servers in Go */
	{CAUSE_NO_ROUTE, 404, .start = "Cannot POST "}, /* servers on Express */
	{CAUSE_NO_ROUTE, 404, .start = "Resource not found"}, /* Azure */
	{CAUSE_NO_ROUTE, 404, .start = "File Not Found"}, /* llama.cpp */
	{CAUSE_NO_ROUTE, 404, .start = "no Route matched"}, /* Mistral */
	{CAUSE_NO_ROUTE, 404, .word = "UnknownOperationException"}, /* Bedrock */

	{CAUSE_UNSUPPORTED, 403, .start = "You invoked an unsupported model or your request did not allow prompt caching"}, /* Bedrock */

	/* Engines answer 500 for any exception. */
	{CAUSE_UNSUPPORTED, 500, .part = " input is not supported"}, /* llama.cpp: images, audio */
	{CAUSE_UNSUPPORTED, 500, .part = " requires --jinja flag"}, /* llama.cpp: tools */
	{CAUSE_UNSUPPORTED, 500, .part = "missing data required for image input"}, /* Ollama */
	{CAUSE_UNSUPPORTED, 500, .part = "only supports one image"}, /* Ollama */
	{CAUSE_UNSUPPORTED, 501, .word = "not_supported_error"}, /* llama.cpp: embeddings */
	{CAUSE_UNSUPPORTED, 501, .part = "does not support embeddings"}, /* Ollama */

	{CAUSE_MISTAKE, 500, .word = "BadRequestError"}, /* vLLM */
	{CAUSE_MISTAKE, 500, .part = "Jinja Exception"}, /* a chat template, at llama.cpp and Ollama */
	{CAUSE_MISTAKE, 500, .part = "raise_exception("}, /* the same at an older llama.cpp */
	{CAUSE_MISTAKE, 500, .part = "roles must alternate"}, /* the templates of Gemma and Mistral, at any engine */
	{CAUSE_MISTAKE, 500, .part = "System message must be at the beginning"}, /* Qwen's */
	{CAUSE_MISTAKE, 500, .start = "Failed to parse tool"}, /* llama.cpp: tools, and calls in the history */
	{CAUSE_MISTAKE, 500, .start = "Failed to parse messages"}, /* llama.cpp */
	{CAUSE_MISTAKE, 500, .start = "Failed to load image"}, /* llama.cpp */
	{CAUSE_MISTAKE, 500, .start = "Cannot use "}, /* llama.cpp: fields that exclude each other */
	{CAUSE_MISTAKE, 500, .start = "\"prompt\" "}, /* llama.cpp: the input of embeddings */
	{CAUSE_MISTAKE, 500, .start = "invalid JSON schema in format"}, /* Ollama */
	{CAUSE_MISTAKE, 500, .start = "invalid format: "}, /* Ollama */
	{CAUSE_MISTAKE, 500, .part = "no input provided"}, /* Ollama */
	{CAUSE_MISTAKE, 500, .part = "image: unknown format"}, /* Ollama */

	{CAUSE_THIS_CALL, 424, .word = "ModelErrorException"}, /* Bedrock, of what its model wrote */
	{CAUSE_THIS_CALL, 424, .word = "ModelStreamErrorException"},
	{CAUSE_THIS_CALL, 499, .word = "CANCELLED"}, /* Gemini */
	{CAUSE_THIS_CALL, 500, .start = "error parsing tool call"}, /* Ollama, of what its model wrote */
	{CAUSE_THIS_CALL, 500, .start = "failed to parse JSON"}, /* the same */

	/*
	 * llama.cpp has many more such exceptions than faults of its own, so here the faults are listed. It alone begins
	 * a server_error with a numeric code.
	 */
	{CAUSE_UNKNOWN, 500, .start = "Compute error"},
	{CAUSE_UNKNOWN, 500, .start = "Invalid input batch"},
	{CAUSE_UNKNOWN, 500, .start = "std::bad_alloc"},
	{CAUSE_UNKNOWN, 500, .start = "vk::"},
	{CAUSE_UNKNOWN, 500, .start = "proxy error"}, /* its router cannot reach a model, */
	{CAUSE_UNKNOWN, 500, .start = "model name="}, /* or load it */
	{CAUSE_THIS_CALL, 500, .word = "server_error", .json_start = "{\"code\":500,"},
};

enum error_cause dialect_error_cause(unsigned status, const struct provider_error *error)
{
	bool of_request = status == 400 || status == 403 || status == 413 || status == 422 || status == 500;

	for (const struct wording *w = wordings; w < wordings + sizeof(wordings) / sizeof(wordings[0]); w++)
		if ((w->status ? w->status == status : of_request) && is_word(w->word, error) &&
			has_part(w->part, error->message) && slice_starts_with(error->raw, slice_of_string(w->json_start)) &&
			slice_starts_with(error->message, slice_of_string(w->start)))
			return w->cause;
	return CAUSE_UNKNOWN;
}

unsigned dialect_error_means(
	const struct dialect *dialect, unsigned status, const struct provider_error *error, uint32_t *retry_after_s)
{
	const struct dialect_error *rule = dialect->errors;

	*retry_after_s = 0;
	for (; rule && rule->means; rule++) {
		if ((rule->status && rule->status != status) || !is_word(rule->word, error) ||
			!has_words_of(rule, error->message))
			continue;
		*retry_after_s = rule->retry_after_s;
		return rule->means;
	}
	return dialect_error_cause(status, error) == CAUSE_ACCOUNT_SPENT ? 402 : status;
}

struct slice dialect_error_code(const struct provider_error *error)
{
	return dialect_error_cause(400, error) == CAUSE_TOO_LONG ? SLICE("context_length_exceeded") : error->code;
}

#define SAMPLING_FIELD(name)                                                                                           \
	{                                                                                                              \
		name, name ": Extra inputs are not permitted", "`" name "` is deprecated for this model"               \
	}

/* Anthropic has two wordings, and Bedrock puts its own words before them. OpenAI has a code, and names the field. */
bool dialect_refuses_sampling(const struct provider_error *error)
{
	static const struct {
		const char *name, *unknown, *deprecated;
	} fields[] = {SAMPLING_FIELD("temperature"), SAMPLING_FIELD("top_p"), SAMPLING_FIELD("top_k")};
	const struct slice wrapper = SLICE("The model returned the following errors: ");
	struct slice message =
		slice_starts_with(error->message, wrapper) ? slice_after(error->message, wrapper.size) : error->message;
	bool unsupported = is_word("unsupported_value", error) || is_word("unsupported_parameter", error);

	if (slice_ends_with(message, SLICE(".")))
		message.size--;
	if (slice_starts_with(message, SLICE("This model doesn't support the temperature field")) ||
		slice_starts_with(message, SLICE("This model doesn't support the topP field"))) /* Converse's own */
		return true;
	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++) {
		if (unsupported && slice_equal(error->param, slice_of_string(fields[i].name)))
			return true;
		if (slice_equal(message, slice_of_string(fields[i].unknown)) ||
			slice_equal(message, slice_of_string(fields[i].deprecated)))
			return true;
	}
	return false;
}

/* The model's name stands before these words, and nothing else may: an error can quote the request. */
bool dialect_refuses_thinking(const struct provider_error *error)
{
	struct slice words = error->message;

	slice_cut(&words, ' ');
	return slice_equal(words, SLICE("does not support thinking"));
}

bool dialect_refuses_effort(const struct provider_error *error)
{
	return slice_starts_with(error->message, SLICE("invalid reasoning value: "));
}

uint32_t dialect_refused_media(struct slice message)
{
	static const struct {
		uint32_t need;
		const char *part;
	} refusals[] = {
		{CHAT_VISION, "image input is not supported"},                /* llama.cpp */
		{CHAT_VISION, "missing data required for image input"},       /* Ollama */
		{CHAT_VISION, "does not support image input"},                /* Ollama's cloud, Fireworks */
		{CHAT_VISION, "is not a multimodal model"},                   /* vLLM, Together */
		{CHAT_VISION, "No endpoints found that support image input"}, /* OpenRouter, Xiaomi */
		{CHAT_VISION, "unknown variant `image_url`"},                 /* DeepSeek */
		{CHAT_FILES, "unsupported content[].type"},                   /* llama.cpp */
		{CHAT_FILES, "invalid message format"},                       /* Ollama */
	};

	for (size_t i = 0; i < countof(refusals); i++)
		if (has_part(refusals[i].part, message))
			return refusals[i].need;
	return 0;
}

/* ---- bodies of other shapes ---- */

/* The member or item that leads to an error's text; JSON_NONE: there is none. */
static json_ref toward_message(const struct json_parser *json, json_ref value)
{
	static const struct slice names[] = {SLICE_INIT("message"), SLICE_INIT("msg"), SLICE_INIT("error"),
		SLICE_INIT("detail"), SLICE_INIT("errors"), SLICE_INIT("exception")};

	if (json_type(json, value) == JSON_ARRAY)
		return json_first(json, value);
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		json_ref member = json_member(json, value, names[i]);

		if (chat_given(json, member))
			return member;
	}
	return JSON_NONE;
}

static struct slice find_message(const struct json_parser *json, json_ref value)
{
	while (value != JSON_NONE && json_type(json, value) != JSON_STRING)
		value = toward_message(json, value);
	return value == JSON_NONE ? SLICE_NONE : json_string(json, value);
}

/* The first line. A web page and broken JSON are no messages. */
static struct slice plain_message(struct slice body)
{
	struct slice line = slice_cut(&body, '\n');

	if (slice_ends_with(line, SLICE("\r")))
		line.size--;
	return line.size && isalnum((unsigned char)line.data[0]) ? line : SLICE_NONE;
}

void dialect_read_error(
	const struct dialect *dialect, struct json_parser *json, struct slice body, struct provider_error *error)
{
	*error = (struct provider_error){0};
	if (!body.size || json_try_parse(json, body) < 0) {
		error->message = plain_message(body);
		return;
	}
	dialect->read_error(json, error);
	if (!error->message.size)
		error->message = find_message(json, 0);
	if (!error->raw.data && error->message.size)
		error->raw = json_raw(json, 0);
}

/* ---- errors inside a 200 ---- */

/* The status that each code or type has when it comes alone. Those of a 500 need no row. */
static const struct {
	unsigned status;
	const char *names;
} statuses[] = {
	/* OpenAI, Azure and Anthropic. A failed response has a code, and no type. */
	{400, "invalid_request_error invalid_prompt invalid_image invalid_image_format invalid_image_mode "
	      "invalid_image_url invalid_base64_image image_too_large image_too_small image_parse_error "
	      "image_file_too_large image_file_not_found unsupported_image_media_type empty_image_file "
	      "failed_to_download_image image_generation_user_error"},
	{401, "authentication_error invalid_api_key"},
	{402, "billing_error"},
	{403, "permission_error"},
	{404, "not_found_error model_not_found DeploymentNotFound previous_response_not_found"},
	{413, "request_too_large"},
	{429, "rate_limit_error rate_limit_exceeded too_many_requests flex_unavailable insufficient_quota "
	      "billing_hard_limit_reached"},
	{503, "server_is_overloaded"},
	{504, "timeout_error"},
	{529, "overloaded_error"},
	/* Google */
	{400, "INVALID_ARGUMENT FAILED_PRECONDITION OUT_OF_RANGE"},
	{401, "UNAUTHENTICATED"},
	{403, "PERMISSION_DENIED"},
	{404, "NOT_FOUND"},
	{429, "RESOURCE_EXHAUSTED"},
	{499, "CANCELLED"},
	{503, "UNAVAILABLE"},
	{504, "DEADLINE_EXCEEDED"},
	/* Bedrock */
	{400, "validationException serviceQuotaExceededException"},
	{403, "accessDeniedException"},
	{404, "resourceNotFoundException"},
	{408, "modelTimeoutException"},
	{424, "modelErrorException modelStreamErrorException"},
	{429, "throttlingException modelNotReadyException"},
	{503, "serviceUnavailableException"},
};

/* 0: it has no row. */
static unsigned status_of_name(struct slice name)
{
	for (size_t i = 0; name.size && i < sizeof(statuses) / sizeof(statuses[0]); i++)
		if (slice_lists(slice_of_string(statuses[i].names), ' ', name))
			return statuses[i].status;
	return 0;
}

/* Google, OpenRouter, vLLM and llama.cpp give it as a number, and LiteLLM as a string. 0: the error states none. */
static unsigned stated_status(const struct json_parser *json, json_ref error)
{
	static const struct slice names[] = {SLICE_INIT("code"), SLICE_INIT("status_code"), SLICE_INIT("status")};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		struct slice digits = slice_strip(chat_member_json(json, error, names[i]), "\"");
		uint64_t status;

		if (slice_decimal(digits, 3, &status) && status >= 400 && status <= 599)
			return (unsigned)status;
	}
	return 0;
}

static void read_members(const struct json_parser *json, json_ref value, struct provider_error *error)
{
	*error = (struct provider_error){.message = find_message(json, value),
		.type = chat_member_text(json, value, SLICE("type")),
		.code = chat_member_text(json, value, SLICE("code")),
		.param = chat_member_text(json, value, SLICE("param")),
		.raw = json_raw(json, value)};
	if (!error->type.size)
		error->type = chat_member_text(json, value, SLICE("status"));
}

unsigned dialect_read_inner_error(
	const struct dialect *dialect, const struct json_parser *json, json_ref value, struct provider_error *error)
{
	unsigned status = stated_status(json, value);

	*error = (struct provider_error){0};
	if (value == json_member(json, 0, SLICE("error"))) /* the event has the shape of an error's body */
		dialect->read_error(json, error);
	if (!error->message.size)
		read_members(json, value, error);
	if (!status)
		status = status_of_name(error->code);
	if (!status)
		status = status_of_name(error->type);
	if (!status)
		status = dialect_error_cause(400, error) == CAUSE_UNKNOWN ? 500 : 400;
	return status;
}
