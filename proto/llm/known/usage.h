/*
 * The members of providers' usage objects that the gateway knows, and whether its readers take them. The unit test
 * holds this table against those readers, and an end-to-end test holds it against the providers' SDKs.
 */
#ifndef PROTO_LLM_KNOWN_USAGE_H
#define PROTO_LLM_KNOWN_USAGE_H

#include "store/api.h"

struct known_usage {
	enum api api;
	const char *path; /* a dot leads into an object, or into each object of a list */
	bool read;        /* false: other members have all that it says about the cost */
};

extern const struct known_usage known_usages[]; /* ends with a row of zeros */

#endif
