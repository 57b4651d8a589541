/* Between aws.c, which finds out where AWS credentials come from, and aws_services.c, which asks for them. */
#ifndef ROUTE_PROVIDER_AUTH_AWS_H
#define ROUTE_PROVIDER_AUTH_AWS_H

#include "route/provider_auth/source.h"
#include "route/settings/aws_profile.h"

enum { AWS_ROLES_MAX = 5 };

struct aws_role {
	const char *arn;
	const char *session_name, *external_id, *duration_s; /* each may be NULL */
};

struct aws {
	struct aws_file credentials, config;
	struct aws_role roles[AWS_ROLES_MAX]; /* still to be assumed, the last one first */
	unsigned role_count;
	const char *instance_url, *instance_token; /* NULL: the instance is not being asked */
	void (*then)(struct token_exchange *exchange);
	void *outer_progress;
};

/* For another source: finds keys, and calls then() with them in exchange->token, and with its own progress. */
void aws_find_keys(struct token_exchange *exchange, void (*then)(struct token_exchange *exchange));

/* Uses those keys up for a signed GetCallerIdentity, in the JSON that Google's STS takes as a subject token. */
char *aws_prove_identity(struct token_exchange *exchange, const char *audience);

/* exchange->token has keys: assumes the next role with them, or finishes. */
void aws_go_on(struct token_exchange *exchange);

void aws_ask_web_identity(struct token_exchange *exchange, const struct aws_role *role, const char *token_file);
bool aws_ask_container(struct token_exchange *exchange); /* false: no variable names its endpoint */
void aws_ask_instance(struct token_exchange *exchange);

#endif
