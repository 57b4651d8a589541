/* The services of AWS that speak the vendors' own APIs: Bedrock's Mantle endpoint, and Claude Platform on AWS. */
#ifndef ROUTE_PROVIDERS_DIALECTS_BEDROCK_H
#define ROUTE_PROVIDERS_DIALECTS_BEDROCK_H

#include "route/providers/dialects/dialect.h"

extern const struct dialect dialect_mantle_responses, dialect_mantle_chats, dialect_mantle_claude,
	dialect_mantle_claude_count, dialect_aws_claude, dialect_aws_claude_count;

#endif
