/*
 * The requests of MCP's authorization, as token exchanges (route/provider_auth/token_exchange.h): they say which
 * request is due and read its response, and job.c makes the calls. Pure.
 */
#ifndef ROUTE_SERVE_ACCOUNTS_FLOW_H
#define ROUTE_SERVE_ACCOUNTS_FLOW_H

#include "route/provider_auth/source.h"
#include "route/serve/accounts/account.h"

enum { FLOW_URLS_MAX = 3 };

struct flow {
	struct token_exchange exchange;
	const struct mcp_server_settings *server;
	const struct strings *allow;  /* private_networks.allow */
	struct account_value account; /* what it starts from, and what it has found */
	/* Sees each response first; NULL: none does. True: it has dealt with it. */
	bool (*intercept)(struct flow *flow, const struct http_head *head, struct slice body);
	/* Of discovery. */
	struct account_value registration; /* the last one */
	bool may_reuse, has_registered;
	bool has_unused_link;      /* the issuer may have refused the client, which it tells only the browser */
	const char *more_scope[2]; /* what the caller's account has, and what the server has missed in it; or NULL */
	const char *scope, *authorize_url;
	const char *urls[FLOW_URLS_MAX + 1], **next_url, *peer; /* where the document that is wanted may be */
	void (*take)(struct flow *flow, json_ref document);     /* JSON_NONE: it is at none of them */
	unsigned redirects;
	/* Of a grant. */
	const char *error; /* the issuer's code */
	bool is_refused;   /* if it fails, then not for an outage or a rate limit */
	bool has_rotated;
};

/* discovery.c. It needs FIELD_REDIRECT_URI, FIELD_STATE and FIELD_VERIFIER, and ends with `authorize_url`. */
void flow_discover(struct flow *flow);

/* The addresses that a request to this URL may go to besides public ones. NULL: any, as it is the server's own host. */
const struct strings *flow_allowed(const struct flow *flow, const struct url_parts *url);
bool flow_is_own_host(const struct flow *flow, const struct url_parts *url);

/* grant.c. It trades `code`, or with NULL the refresh token, and puts the new tokens into `account`. */
void flow_grant(struct flow *flow, const char *code);

static inline struct flow *flow_of(struct token_exchange *exchange)
{
	return container_of(exchange, struct flow, exchange);
}

#endif
