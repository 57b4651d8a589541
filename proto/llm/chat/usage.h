/* What a call used: as a provider reports it, as it is priced, and as clients are told. */
#ifndef PROTO_LLM_CHAT_USAGE_H
#define PROTO_LLM_CHAT_USAGE_H

#include "proto/llm/chat/way.h"

#include <stdint.h>

enum { USAGE_BYTES_PER_TOKEN = 4 }; /* of English and code, for estimates */

/* Whether the provider says what the call cost. */
enum usage_cost : uint8_t { USAGE_COST_UNTOLD, USAGE_COST_REPORTED, USAGE_COST_ABSURD };

/* Tokens of one medium other than text: parts of the usage's prompt, cached and completion tokens. */
struct usage_medium {
	uint32_t prompt_tokens; /* cached ones included */
	uint32_t cached_tokens, completion_tokens;
};

/* This struct is copied for every event of a stream, so the rare counts are narrow. */
struct usage {
	uint64_t prompt_tokens;     /* cached ones included */
	uint64_t completion_tokens; /* reasoning ones included */
	uint64_t cached_tokens, cache_write_tokens, reasoning_tokens;
	/* What is priced by the piece. */
	uint64_t images, characters, audio_ms;
	int64_t reported_nusd; /* with USAGE_COST_REPORTED; it holds even where no tokens are `present` */
	struct usage_medium audio, image;
	uint32_t cache_write_1h_tokens,
		cache_write_12h_tokens; /* the parts of cache_write_tokens that are kept so long */
	uint32_t web_searches;
	uint16_t searches; /* of rerank */
	struct way way;    /* in which the provider says it served */
	enum usage_cost cost;
	bool itemized;       /* the response or event also lists items: see usage_items.h */
	bool search_preview; /* the web searches are those of the tool web_search_preview */
	bool search_maps;    /* one of them is a request to Google Maps before Gemini 3 */
	bool unpriced;       /* the provider charges for something that is not counted here, such as a file search */
	bool waived;         /* the provider counts it and does not bill it */
	bool adds_up;        /* its total has output, and leaves no room for reasoning that it does not count */
	bool present;        /* the provider reported its tokens, and every figure is credible */
	bool estimated;      /* some figure is the gateway's own */
};

static inline void usage_add_medium(struct usage_medium *sum, const struct usage_medium *more)
{
	sum->prompt_tokens += more->prompt_tokens;
	sum->cached_tokens += more->cached_tokens;
	sum->completion_tokens += more->completion_tokens;
}

/* Adds the tokens of another call. */
static inline void usage_add_tokens(struct usage *sum, const struct usage *more)
{
	sum->prompt_tokens += more->prompt_tokens;
	sum->completion_tokens += more->completion_tokens;
	sum->cached_tokens += more->cached_tokens;
	sum->cache_write_tokens += more->cache_write_tokens;
	sum->reasoning_tokens += more->reasoning_tokens;
	usage_add_medium(&sum->audio, &more->audio);
	usage_add_medium(&sum->image, &more->image);
	sum->cache_write_1h_tokens += more->cache_write_1h_tokens;
	sum->cache_write_12h_tokens += more->cache_write_12h_tokens;
	sum->web_searches += more->web_searches;
	sum->estimated |= more->estimated;
}

#endif
