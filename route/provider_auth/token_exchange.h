/*
 * One token exchange: from a credential's settings to a token. It makes no call itself. It says which request is due
 * and reads the response, as often as its source needs; variables and files come from its host.
 *
 *   token_exchange_begin()
 *   while it is TOKEN_EXCHANGE_ASKS: send `request`, then token_exchange_read()
 *   token_exchange_end()
 */
#ifndef ROUTE_PROVIDER_AUTH_TOKEN_EXCHANGE_H
#define ROUTE_PROVIDER_AUTH_TOKEN_EXCHANGE_H

#include "core/config_memory.h"
#include "core/text.h"
#include "route/provider_auth/token.h"
#include "route/settings/text.h"

enum { TOKEN_EXCHANGE_WHY_BYTES = 256, TOKEN_EXCHANGE_DOCUMENT_BYTES_MAX = 1 << 20 };

struct token_exchange_host {
	const char *(*variable)(const struct token_exchange_host *host, const char *name); /* NULL: it is unset */
	/* Works as small_file_read(). */
	int (*read_file)(const struct token_exchange_host *host, const char *path, struct config_memory *memory,
		struct slice *content);
};

/* The process's own variables and files. */
extern const struct token_exchange_host token_exchange_this_host;

struct token_exchange_request {
	const char *peer; /* for messages, as in "AWS STS" */
	const char *method;
	struct url_parts url;
	struct text headers; /* whole lines, but for Host and Content-Length */
	struct text body;
	bool direct; /* a service of this machine or container, which no proxy can reach */
};

enum token_exchange_state { TOKEN_EXCHANGE_ASKS, TOKEN_EXCHANGE_DONE, TOKEN_EXCHANGE_FAILED };

struct token_exchange {
	enum token_exchange_state state;
	struct token_exchange_request request;
	struct token token;                 /* TOKEN_EXCHANGE_DONE */
	bool asked;                         /* the token came from a response, not from a file or a variable */
	bool may_pass;                      /* TOKEN_EXCHANGE_FAILED: the same request may well work in a moment */
	char why[TOKEN_EXCHANGE_WHY_BYTES]; /* TOKEN_EXCHANGE_FAILED; it holds no secret */
	/* The sources' own. */
	const struct credential_settings *credential;
	const struct token_exchange_host *host;
	uint64_t wall_ns;
	struct config_memory memory;
	struct json_parser *json;
	void (*read)(struct token_exchange *exchange, struct slice body); /* reads a response with status 200 */
	void *progress;
};

/*
 * All that a token exchange depends on: the credential, with the defaults that its provider decides. It borrows from
 * both. `provider` is NULL for a project's server or route, whose source is never AWS.
 */
struct credential_settings token_exchange_settings(
	const struct provider_settings *provider, const struct credential_settings *credential);

bool token_exchange_settings_equal(const struct credential_settings *a, const struct credential_settings *b);
struct credential_settings token_exchange_settings_copy(
	const struct credential_settings *settings, struct config_memory *memory); /* see memory->failed */

/* `credential` is from token_exchange_settings(), and outlives the token exchange. */
void token_exchange_begin(struct token_exchange *exchange, const struct credential_settings *credential,
	const struct token_exchange_host *host, uint64_t wall_ns);
void token_exchange_read(struct token_exchange *exchange, unsigned status, struct slice body, uint64_t wall_ns);
void token_exchange_unanswered(
	struct token_exchange *exchange, const char *failure); /* instead of token_exchange_read() */
void token_exchange_end(struct token_exchange *exchange);      /* wipes the token and the request */

/* Makes *issuers if the request needs them and it is NULL. False: the token exchange has failed. */
struct tls_client;
bool token_exchange_load_issuers(struct token_exchange *exchange, struct tls_client **issuers);

/* Ends it with that reason, unless it has failed already. */
void token_exchange_fail(struct token_exchange *exchange, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Texts that live until token_exchange_end(). Without memory they are empty, and the token exchange has failed. */
char *token_exchange_print(struct token_exchange *exchange, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
struct text token_exchange_text(struct token_exchange *exchange, size_t capacity);
const char *token_exchange_authority(struct token_exchange *exchange); /* of the request, as the Host header has it */

/* "file", or the name of its identity's source. */
const char *token_exchange_source_name(const struct credential_settings *credential);

#endif
