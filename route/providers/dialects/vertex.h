/* Vertex AI, which serves Gemini's and Anthropic's bodies under the paths of a Google Cloud project. Pure. */
#ifndef ROUTE_PROVIDERS_DIALECTS_VERTEX_H
#define ROUTE_PROVIDERS_DIALECTS_VERTEX_H

#include "route/providers/dialects/dialect.h"

#define VERTEX_CLAUDE_VERSION "vertex-2023-10-16"

extern const struct dialect dialect_vertex_gemini, dialect_vertex_claude, dialect_vertex_claude_count;

/* Appends the scheme and host of the provider's location. */
void vertex_write_url(const struct provider_settings *provider, struct text *url);

/* Appends the path of the provider's project and location to `path`, which holds that of base_url. */
void vertex_extend_path(const struct provider_settings *provider, struct text *path);

/* The anthropic_version that stands for an anthropic-version header. It needs no escapes in JSON. */
struct slice vertex_claude_version(struct slice asked);

#endif
