/* The bounds on bodies that the file leaves open. They are as high as the providers' own, if the memory allows that. */
#ifndef ROUTE_SETTINGS_BODY_LIMITS_H
#define ROUTE_SETTINGS_BODY_LIMITS_H

#include "route/settings/settings.h"

#define BODY_LIMITS_NONE (UINT64_C(1) << 60) /* parts of it may be added without overflow */

/* Of arriving bodies. `memory_shift` is a shard's (core/shard.h). */
uint64_t body_limits_receiving_bytes(const struct http_settings *http);
uint64_t body_limits_workspace_bytes(const struct http_settings *http, unsigned memory_shift);

/* Sets the largest body, the largest responses and a call's memory. `memory_bytes` is the process's; 0: any amount. */
void body_limits_derive(struct http_settings *http, unsigned memory_shift, uint64_t memory_bytes);

#endif
