/*
 * The kinds of limit. A new kind needs a row here, a member of struct limit_settings and a row in its schema.
 * Meters, leases, refusals, headers and metrics follow from the row.
 */
#ifndef ROUTE_METERING_LIMITS_KIND_H
#define ROUTE_METERING_LIMITS_KIND_H

#include "route/metering/limits/window.h"
#include "route/settings/settings.h"

enum limit_counts { LIMIT_REQUESTS, LIMIT_TOKENS };

enum limit_span {
	LIMIT_SLIDING, /* what was admitted within the window */
	LIMIT_DAILY,   /* what was admitted since midnight, UTC */
	LIMIT_AT_ONCE, /* what has not ended */
};

/* Constant, name (also its member in the settings and in the meter), unit, what it counts, span, window. */
#define LIMIT_KIND_TABLE(ROW)                                                                                          \
	ROW(LIMIT_RPM, rpm, "requests a minute", LIMIT_REQUESTS, LIMIT_SLIDING, LIMIT_MINUTE_NS)                       \
	ROW(LIMIT_RPH, rph, "requests an hour", LIMIT_REQUESTS, LIMIT_SLIDING, LIMIT_HOUR_NS)                          \
	ROW(LIMIT_RPD, rpd, "requests a day", LIMIT_REQUESTS, LIMIT_DAILY, 0)                                          \
	ROW(LIMIT_TPM, tpm, "tokens a minute", LIMIT_TOKENS, LIMIT_SLIDING, LIMIT_MINUTE_NS)                           \
	ROW(LIMIT_CONCURRENCY, concurrency, "requests at once", LIMIT_REQUESTS, LIMIT_AT_ONCE, 0)

#define LIMIT_KIND_CONSTANT(kind, ...) kind,
enum limit_kind { LIMIT_KIND_TABLE(LIMIT_KIND_CONSTANT) LIMIT_KINDS };

struct limit_kind_row {
	const char *name, *unit;
	enum limit_counts counts;
	enum limit_span span;
	uint64_t window_ns;
	size_t setting_at, meter_at; /* offsets in struct limit_settings and struct limit_meter */
};

extern const struct limit_kind_row limit_kinds[LIMIT_KINDS];

/* Returns the configured limit of that kind, or 0 if it is not limited. */
static inline uint64_t limit_setting(const struct limit_settings *limits, enum limit_kind kind)
{
	return *(const uint64_t *)(const void *)((const char *)limits + limit_kinds[kind].setting_at);
}

static inline uint64_t *limit_setting_at(struct limit_settings *limits, enum limit_kind kind)
{
	return (uint64_t *)(void *)((char *)limits + limit_kinds[kind].setting_at);
}

bool limit_settings_any(const struct limit_settings *limits);        /* false for NULL */
uint64_t limit_settings_tokens(const struct limit_settings *limits); /* the tightest limit of tokens; 0: none */

#endif
