/* The gateway's own errors, as the JSON-RPC errors that MCP clients read. */
#ifndef ROUTE_PROVIDERS_DIALECTS_MCP_H
#define ROUTE_PROVIDERS_DIALECTS_MCP_H

#include "route/providers/dialects/dialect.h"

extern const struct dialect dialect_mcp; /* only prints errors, with the id null */

/* Clients show only the message, so it begins with the code. `id` is JSON; NULL data is written as null. */
void mcp_api_error_print(const struct api_error *error, struct slice request_id, struct slice id, struct text *json);

/* The most that it prints, besides the id. */
static inline size_t mcp_api_error_bytes(const struct api_error *error)
{
	return 512 + 6 * (error->message.size + 2 * error->code.size + error->kind.size + error->scope_name.size);
}

#endif
