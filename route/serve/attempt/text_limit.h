/*
 * How much text a chat's body may have, because no more is paid for. Its images and files are not text. An attempt
 * whose body has more does not send it, and fails as `unwritten`.
 */
#ifndef ROUTE_SERVE_ATTEMPT_TEXT_LIMIT_H
#define ROUTE_SERVE_ATTEMPT_TEXT_LIMIT_H

#include <stdint.h>

struct attempt;
struct chat;

struct attempt_text_limit {
	uint64_t text_bytes;        /* 0: any */
	uint64_t client_text_bytes; /* of the payload; 0: the body is not measured */
};

/* Each sets attempt->notes.text_bytes for the body that was just written: from `chat`, or from the client's own. */
void text_limit_measure_translation(struct attempt *attempt, const struct chat *chat);
void text_limit_measure_edits(struct attempt *attempt);

bool attempt_has_outgrown(const struct attempt *attempt);

#endif
