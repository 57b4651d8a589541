/* Searches a text that arrives in pieces. However the text is split, the matches equal those of one whole search. */
#ifndef PROTO_PII_STREAM_H
#define PROTO_PII_STREAM_H

#include "core/arena_text.h"
#include "proto/pii/pii.h"

struct pii_stream {         /* begins zeroed */
	struct text window; /* context, then the bytes that are held back */
	size_t decided;
	size_t context_bytes; /* without escapes, so that no search has to read these again */
	char context[PII_CONTEXT_BYTES_MAX];
	size_t held_bytes; /* after the last search */
	enum pii_tail tail;
	struct pii_table table;
	struct pii_private_key private_key;
};

/* The bytes from `from` to found.decided may be forwarded, except for the matches. Valid until the next piece. */
struct pii_release {
	const char *bytes;
	size_t from;
	struct pii_found found;
};

/* `piece` must hold whole characters. With `last`, nothing is held back. Returns 0 or -ENOMEM. */
int pii_stream_add(struct pii_stream *stream, struct arena *arena, struct pii_scanner *scanner,
	const struct pii_rules *rules, struct slice piece, bool last, struct pii_release *release);

#endif
