/* The process's variables, files and trusted CAs, as token exchanges read them. */
#include "route/provider_auth/token_exchange.h"

#include "core/kconfig.h"
#include "route/settings/small_file.h"
#include "tls/client.h"

#include <stdlib.h>

static const char *variable(const struct token_exchange_host *, const char *name)
{
	return getenv(name);
}

static int read_file(
	const struct token_exchange_host *, const char *path, struct config_memory *memory, struct slice *content)
{
	return small_file_read(path, memory, content);
}

const struct token_exchange_host token_exchange_this_host = {variable, read_file};

bool token_exchange_load_issuers(struct token_exchange *exchange, struct tls_client **issuers)
{
	const struct tls_client_options options = {.ca = exchange->credential->identity.ca};
	char why[TOKEN_EXCHANGE_WHY_BYTES] = "https needs CONFIG_TLS, which is not in this build";

	if (*issuers || !exchange->request.url.https ||
		(CONFIG(TLS) && tls_client_make(issuers, &options, why, sizeof(why)) == 0))
		return true;
	token_exchange_fail(exchange, "%s", why);
	return false;
}
