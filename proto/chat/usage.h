/* What a call used: as a provider reports it, as it is priced, and as clients are told. */
#ifndef PROTO_CHAT_USAGE_H
#define PROTO_CHAT_USAGE_H

#include <stdbool.h>
#include <stdint.h>

struct usage {
	uint64_t prompt_tokens;     /* cached ones included */
	uint64_t completion_tokens; /* reasoning ones included */
	uint64_t cached_tokens, cache_write_tokens, reasoning_tokens;
	/* What is priced by the piece. */
	uint64_t images, characters, audio_ms;
	bool present;   /* the provider reported its tokens, and every figure is credible */
	bool estimated; /* some figure is the gateway's own */
};

#endif
