/* What a call used: as a provider reports it, as it is priced, and as clients are told. */
#ifndef PROTO_CHAT_USAGE_H
#define PROTO_CHAT_USAGE_H

#include <stdbool.h>
#include <stdint.h>

enum { USAGE_BYTES_PER_TOKEN = 4 }; /* of English and code, for estimates */

struct usage {
	uint64_t prompt_tokens;     /* cached ones included */
	uint64_t completion_tokens; /* reasoning ones included */
	uint64_t cached_tokens, cache_write_tokens, reasoning_tokens;
	/* What is priced by the piece. */
	uint64_t images, characters, audio_ms;
	bool present;   /* the provider reported its tokens, and every figure is credible */
	bool estimated; /* some figure is the gateway's own */
};

/* Adds the tokens of another call. */
static inline void usage_add_tokens(struct usage *sum, const struct usage *more)
{
	sum->prompt_tokens += more->prompt_tokens;
	sum->completion_tokens += more->completion_tokens;
	sum->cached_tokens += more->cached_tokens;
	sum->cache_write_tokens += more->cache_write_tokens;
	sum->reasoning_tokens += more->reasoning_tokens;
	sum->estimated |= more->estimated;
}

#endif
