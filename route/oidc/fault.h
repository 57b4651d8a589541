/* Why a token is refused. */
#ifndef ROUTE_OIDC_FAULT_H
#define ROUTE_OIDC_FAULT_H

#include "core/slice.h"

enum token_fault {
	TOKEN_GOOD,
	TOKEN_MALFORMED,
	TOKEN_ALGORITHM,
	TOKEN_UNSUPPORTED, /* by its `typ`, `crit` or `cnf` */
	TOKEN_ISSUER,
	TOKEN_AUDIENCE,
	TOKEN_CLAIMS,
	TOKEN_EXPIRED,
	TOKEN_EARLY,
	TOKEN_SIGNATURE,
	TOKEN_UNKNOWN_KEY,
	TOKEN_UNVERIFIED, /* Its address is somebody else's. */
	/* These two say nothing against the token. */
	TOKEN_ISSUER_DOWN,
	TOKEN_BUSY,
	TOKEN_FAULTS
};

#endif
