/*
 * Keeps secrets out of messages that quote a configuration. A secret in the wrong field is known only by its looks, so
 * this finds generated keys and the passwords of URLs, and misses a password that reads like a name.
 */
#ifndef CORE_REDACT_H
#define CORE_REDACT_H

#include <stddef.h>

/* Puts "[redacted]" in place of each. `message` ends with a NUL, and is cut if it outgrows `bytes`. */
void redact_message(char *message, size_t bytes);

#endif
