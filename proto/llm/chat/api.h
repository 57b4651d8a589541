/*
 * What the gateway reads of a request, an answer, a stream's event and an error, in whichever dialect they are written.
 * References and slices point into the JSON view, and are valid until its next parse.
 */
#ifndef PROTO_LLM_CHAT_API_H
#define PROTO_LLM_CHAT_API_H

#include "proto/llm/chat/usage.h"
#include "proto/json/json.h"
#include "store/api.h"

struct api_request {
	struct slice model;   /* unescaped */
	json_ref model_value; /* JSON_NONE: absent, which only moderations allow */
	bool stream;
	bool include_usage;       /* the client itself asked for the usage chunk */
	bool include_thoughts;    /* a client of Gemini's API asked to see the model's thoughts */
	bool more_stream_options; /* stream_options has more than include_usage */
	bool of_responses;        /* a body of the Responses API, which Cursor sends to chat completions */
	json_ref stream_value, stream_options, include_usage_value;
	json_ref hints,
		chain; /* x-routing-hints (an object), x-fallback-chain (an array of strings), JSON_NONE when absent */
	/* The caller sets these for edit_request(). An output limit to add under that name; 0: none. */
	uint64_t output_cap;
	struct slice output_cap_name;
	struct slice body_version;   /* as in struct chat_target */
	bool unstored;               /* the provider is not to keep the conversation */
	bool without_stream_options; /* the provider refuses stream_options */
};

/* What is wrong with a request. */
struct api_problem {
	struct slice code, message, param; /* static */
};

/* A unary answer. */
struct api_answer {
	json_ref model,
		gateway; /* members of the root, or JSON_NONE; gateway: an "x-llm-gateway" that was there already */
	struct slice finish_reason; /* of the first choice; NULL data: none */
	struct usage usage;
	uint64_t output_bytes; /* text, refusals, tool calls */
	bool calls;            /* it calls tools */
	bool hollow;           /* it has no message with a content, not even an empty text */
};

/* One event of a stream. */
struct api_chunk {
	json_ref model, usage_value, error, gateway, choices;
	bool calls;      /* holds pieces of tool calls */
	bool content;    /* holds something that a reader sees: text, reasoning, refusal, tool call, audio */
	bool has_text;   /* has a text member, which may be empty */
	bool usage_only; /* the extra chunk: usage, and no choice */
	bool per_choice; /* its usage counts the answer tokens of one choice alone */
	bool empty;      /* says nothing to a client: no choice, or one with neither delta nor text nor a reason */
	struct slice finish_reason;
	struct usage usage;
	uint64_t output_bytes;
};

/* An error in a provider's own words. */
struct provider_error {
	struct slice message, type, code, param;
	struct slice raw;       /* the error's own JSON */
	uint32_t retry_after_s; /* where the body says it; 0: it does not */
};

#endif
