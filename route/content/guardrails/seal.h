/*
 * Text that a client carries for the gateway, and may neither read nor alter. Its key derives from the master key and
 * the workspace, so any node opens it, and only for that workspace. Equal text gives an equal result.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_SEAL_H
#define ROUTE_CONTENT_GUARDRAILS_SEAL_H

#include "core/arena_text.h"

/* A text opens only where all three are the same. Clients keep texts across an upgrade, so a purpose never changes. */
struct seal {
	const char *master_key, *workspace, *purpose;
};

/* Returns `mark`, followed by base64. NULL data: out of memory. */
struct slice seal_text(
	const struct seal *seal, struct arena *arena, struct slice mark, const struct iovec *plain, unsigned count);

/* `code` is what followed the mark. 0; -EBADMSG; -ENOMEM. */
int seal_open(const struct seal *seal, struct arena *arena, struct slice code, struct slice *plain);

#endif
