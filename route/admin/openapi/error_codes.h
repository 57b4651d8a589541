/* Every error code of the gateway: on whose authority it acts and why, and what the manual and OpenAPI advise. */
#ifndef ROUTE_ADMIN_OPENAPI_ERROR_CODES_H
#define ROUTE_ADMIN_OPENAPI_ERROR_CODES_H

#include <stddef.h>

/*
 * On whose authority the gateway refuses a request or passes over a candidate. There are only three, and a guess is
 * none of them:
 *
 * - The operator's: a setting, or an object that an admin has made or left out.
 * - The provider's: its answer, or a rule of its API. So a request that it would refuse too belongs here, although the
 *   gateway does not send it. An issuer, an MCP server and an HTTP route's upstream count as providers.
 * - Self-protection: of the gateway's resources, its records, and the borders between tenants. So a message that the
 *   gateway cannot read in exactly one way belongs here, whatever a provider would make of it.
 */
enum authority { BY_NOBODY, BY_OPERATOR, BY_PROVIDER, BY_PROTECTION };

struct error_code {
	const char *code;
	enum authority authority;
	const char *reason;
	const char *status, *advice; /* Markdown for docs/reference/api.md. NULL: those of the code before. */
};

struct error_section {
	const char *heading, *preface; /* The preface may be NULL. */
	const struct error_code *codes;
	size_t code_count;
};

extern const struct error_section error_sections[]; /* The last has no heading. */

#endif
