/*
 * What a client asks of a model: the body of its request, and what was read of it. A call has one payload, and each of
 * its attempts sends it in the words of its provider.
 *
 * The shard has one JSON view. "The view holds the payload" from payload_read() or payload_view() until anybody's next
 * parse, so never across a wait; the references in `asked` and the texts in `chat` are valid for that long.
 */
#ifndef ROUTE_SERVE_ATTEMPT_PAYLOAD_H
#define ROUTE_SERVE_ATTEMPT_PAYLOAD_H

#include "proto/llm/cohere/rerank.h"
#include "proto/llm/fit/rules.h"
#include "proto/llm/openai/media.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/routing/deployments/plan.h"
#include "route/serve/request/offload.h"

/* Providers differ in which of several fields they heed, so each count is the largest that the payload gives. */
struct payload_counts {
	uint32_t prompts, answers; /* the answers to all prompts together */
	uint32_t output_tokens;    /* the limit of one answer */
	bool output_bounded;       /* the request sets that limit under a name that its API defines */
};

/* See refused_reasoning.h. */
struct refused_reasoning {
	const struct model_settings *model; /* that has refused a part of the history's reasoning; NULL: none has */
	struct slice words;                 /* of its error, which may name that part */
};

/* What a request for embeddings says of its response's size. */
struct vectors_size {
	size_t least_bytes, likely_bytes, max_bytes; /* The first two differ if it names no dimensions. */
};
enum { VECTORS_COPIES = 2 }; /* such a response and its parsed form */

struct payload {
	struct request *request;
	struct json_parser *json;
	enum api api;
	struct slice body;    /* padded; an endpoint's template or a conversation may have replaced the client's */
	uint64_t complete_ns; /* when enough had arrived to begin; a provider's total_ms counts from here */
	uint64_t generation;  /* of the JSON view when it last held the payload */
	uint32_t value_count; /* of JSON, in the document */
	struct api_request asked;
	struct payload_counts counts;
	struct slice own_credential;    /* the caller's header lines, if the plan is to use them; else NULL data */
	struct slice tools, tool_names; /* as struct chat_reader has them */
	struct slice used_call_ids;     /* as struct call_ids has them */
	struct slice token_mark;        /* names the only deployment that can continue its answer; NULL data: none */
	bool stream;
	bool has_content;        /* an attempt has streamed some of the answer's text */
	bool ends_in_history;    /* its last message is the assistant's, and the model is to answer anew behind it */
	bool without_media;      /* no candidate takes the images or files in its tools' results, so they may go */
	bool doubts_catalog;     /* no candidate takes its API or its own tools, so the provider decides on them */
	bool without_signatures; /* a provider could not read its signatures: they are left out */
	bool fails_at_cap;       /* an answer that reaches the attempt's cap gets an error in place of its finish */
	bool is_form;            /* the body is announced as one */
	bool may_be_for_litellm; /* false: it has none of LiteLLM's own fields, as the reading of counts has seen */
	bool is_mixed;           /* a chat completion with another API's tools, blocks or `system` */
	bool names_thinking;     /* it has `thinking`, `reasoning` or `extra_body` */
	struct refused_reasoning refused_reasoning;
	bool withholds_search; /* a budget has no room for the chat's spare search */
	struct openai_media media;
	struct rerank rerank;
	const struct vectors_size *vectors_size; /* NULL: no large response of embeddings is expected */
	struct form *form;                       /* NULL: the body is JSON */
	struct upload *upload;                   /* NULL: the form was gathered whole */
	struct conversation *conversation;       /* NULL: it is no request of the Responses API */
	struct attempt *attempts;                /* the attempts that were started, the latest first */
	struct chat *chat;                       /* NULL: nobody needed it so far */
	bool chat_current;                       /* `chat` was read from this view, and is unchanged */
	int chat_error;
	struct api_problem problem; /* why the payload is no valid chat, or why a candidate cannot serve it */
};

static inline bool payload_is_chat(const struct payload *payload)
{
	return api_traits[payload->api].chat;
}

/* The API whose members the body has. The response has the form of payload->api. */
static inline enum api payload_body_api(const struct payload *payload)
{
	return payload->asked.of_responses ? API_RESPONSES : payload->api;
}

/*
 * Whether the candidate gets a chat through the neutral form. Even in its own dialect it does if the body mixes APIs,
 * or asks OpenAI for thinking in other providers' words. Other servers may know those words, and get them.
 */
static inline bool payload_must_translate(const struct payload *payload, const struct candidate *candidate)
{
	if (dialect_translates(payload->request->dialect, candidate->dialect) || payload->is_mixed ||
		payload->asked.of_responses)
		return true;
	return payload->names_thinking && payload->api == API_CHAT_COMPLETIONS &&
	       candidate->deployment->traits.vendor == VENDOR_OPENAI &&
	       provider_kind_of(candidate->provider, candidate->deployment)->rules == &fit_openai;
}

/* Whether translation gives the candidate the chat's web search. Other servers of Messages have none of Claude's. */
static inline bool payload_sends_search(const struct payload *payload, const struct candidate *candidate)
{
	const uint32_t needs = payload->chat ? payload->chat->needs : 0;
	const struct dialect *dialect = candidate->dialect;

	if (!(needs & CHAT_SPARE_SEARCH))
		return needs & CHAT_WEB_SEARCH;
	return !payload->withholds_search && dialect->chat == &chat_anthropic && !(dialect->lacks & CHAT_WEB_SEARCH) &&
	       candidate->deployment->traits.vendor == VENDOR_ANTHROPIC;
}

static inline enum chat_search_form payload_search_form(const struct payload *payload)
{
	if (payload->api == API_MESSAGES)
		return CHAT_SEARCH_BY_BLOCKS;
	return payload->api == API_RESPONSES ? CHAT_SEARCH_BY_ITEMS : CHAT_SEARCH_BY_CITATIONS;
}

/* Whether a request is translated from one of OpenAI's two APIs to the other, which has the same service tiers. */
static inline bool payload_keeps_tier(const struct payload *payload, const struct candidate *candidate)
{
	const struct chat_dialect *from = payload->request->dialect->chat;

	return (from == &chat_openai || from == &chat_responses) && from != candidate->dialect->chat &&
	       provider_kind_of(candidate->provider, candidate->deployment)->rules == &fit_openai;
}

/* Images, audio and searches, which are priced by the piece. */
static inline bool payload_is_media(const struct payload *payload)
{
	return api_traits[payload->api].media;
}

static inline bool payload_wants_text(const struct payload *payload)
{
	return api_traits[payload->api].text;
}

static inline bool payload_wants_binary(const struct payload *payload)
{
	return api_traits[payload->api].binary && !payload->stream;
}

static inline bool payload_wants_images(const struct payload *payload)
{
	return payload->api == API_IMAGES || payload->api == API_IMAGE_EDITS;
}

/*
 * Whether a payload that was read is small enough for the shard to plan, price and estimate it, even if it had to be
 * parsed on the offload thread. Such work grows with its values, and far less with its bytes.
 */
static inline bool payload_is_light(const struct payload *payload)
{
	enum { BYTES_MAX = 3 * OFFLOAD_BYTES, VALUES_MAX = 16384 };

	return !payload->form && payload->body.size <= BYTES_MAX && payload->value_count <= VALUES_MAX;
}

/*
 * Whether a large payload is light and still in the view. The shard then does all the work that skips most of its
 * bytes in one stretch, while they are in the processor's cache.
 */
static inline bool payload_stays_on_shard(const struct payload *payload)
{
	return payload->body.size >= OFFLOAD_BYTES && payload_is_light(payload) &&
	       payload->generation == json_generation(payload->json);
}

/* embeddings_size.c. Sets vectors_size from the view. False: no such response could be held, or memory is out. */
bool payload_measure_vectors(struct payload *payload, struct api_error *refusal);

static inline uint64_t payload_response_bytes_max(const struct payload *payload)
{
	return payload->vectors_size ? payload->vectors_size->max_bytes
				     : payload->request->settings->http.max_response_bytes;
}

/* The request as JSON: the body, or the fields of a form. */
struct slice payload_document(const struct payload *payload);

/* Parses the document. A repeated name in the body is either refused or reduced to one member. */
bool payload_parse(struct payload *payload, struct api_error *refusal);

/* Parses the payload and checks it in the client's dialect. A body without a model may get the default one. */
bool payload_read(struct payload *payload, struct api_error *refusal);

/* The same for an edited copy of the body that was read, which becomes the body. It is parsed only if need be. */
struct json_copy;
bool payload_read_copy(struct payload *payload, const struct json_copy *copy, struct api_error *refusal);

/* Brings a payload that was read back into the view, if the view has gone to another document. 0; -ENOMEM. */
int payload_view(struct payload *payload);

/*
 * Like request_offload(), and `json` becomes the request's own parser. Returns false if out of memory or if the client
 * is still sending; the caller then does the work itself.
 */
bool payload_offload(struct payload *payload, request_work *work, request_work *done, void *user);

/* Returns to the shard's parser, unless the request is offloaded again. A view can be larger than its document. */
void payload_close_parser(struct payload *payload);

/* The payload as a chat; the view must hold it. NULL: chat_error is -ENOMEM, or -EINVAL with `problem`. */
const struct chat *payload_chat(struct payload *payload);

/* The same for a caller that changes the chat: the next caller gets it read again. */
struct chat *payload_take_chat(struct payload *payload);

/* After payload_chat(): those of CHAT_VISION and CHAT_FILES that only the results of tools need. */
uint32_t payload_media_of_tools(const struct payload *payload);

/* Reads the view into a chat of the caller's, by the reader of the form that the body has. */
int payload_read_chat(const struct payload *payload, struct chat *chat, struct api_problem *problem);

/* Fills in the parts of the request that a written response repeats. */
void payload_frame(const struct payload *payload, struct chat_frame *frame);

/* payload_fields.c, for payload.c: the view holds the payload, and its repeats were found. */
bool payload_check_repeats(const struct payload *payload, struct api_error *refusal);
bool payload_read_counts(struct payload *payload, struct api_error *refusal);

/* Lowers each token limit above `tokens` that has no edit yet. The view holds the payload. 0; -ENOMEM. */
int payload_lower_limits(const struct payload *payload, uint64_t tokens, struct json_edits *edits);

/* payload_gemini.c, for a client of Gemini's API: see proto/llm/gemini/client.h. They use the request's route. */
bool payload_asks_for_array(const struct payload *payload);                 /* for a stream that has no events */
bool payload_normalize(struct payload *payload, struct api_error *refusal); /* before payload_read() */
/* Turns OpenAI's list of vectors, which such a call was served with, into Google's. */
struct response;
bool payload_reshape_vectors(struct payload *payload, struct response *response, struct api_error *error);

/* payload_tokens.c. Estimates the prompt's tokens from its size alone. */
uint64_t payload_tokens_by_size(const struct payload *payload);

/* The view holds the payload for these. */
json_ref payload_messages(const struct payload *payload);      /* JSON_NONE: it has none */
uint64_t payload_prompt_tokens(const struct payload *payload); /* an estimate that knows images from text */
uint64_t payload_output_tokens(const struct payload *payload); /* of one answer, at most; 0: it does not say */
uint64_t payload_answer_count(const struct payload *payload);

#endif
