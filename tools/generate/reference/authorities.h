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
#ifndef TOOLS_GENERATE_REFERENCE_AUTHORITIES_H
#define TOOLS_GENERATE_REFERENCE_AUTHORITIES_H

#include "core/text.h"

enum authority { BY_NOBODY, BY_OPERATOR, BY_PROVIDER, BY_PROTECTION };

/* One line for each, with tabs between `error` or `verdict`, its name, its authority, and a sentence. */
void authorities_print(struct text *page);

#endif
