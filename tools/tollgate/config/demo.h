/*
 * The demo model: a provider on a loopback port, in a thread of its own. The gateway calls it like any other, so keys,
 * translation, streams and receipts are the real ones. It answers every chat with the same words.
 */
#ifndef TOOLS_TOLLGATE_CONFIG_DEMO_H
#define TOOLS_TOLLGATE_CONFIG_DEMO_H

#include <stddef.h>

#define DEMO_URL_VARIABLE "TOLLGATE_DEMO_URL"

struct demo;

/* Call with signals blocked, before system calls are restricted. On failure returns NULL and fills `why`. */
struct demo *demo_open(char *why, size_t why_bytes);
void demo_close(struct demo *demo); /* may be NULL */

const char *demo_url(const struct demo *demo);

#endif
