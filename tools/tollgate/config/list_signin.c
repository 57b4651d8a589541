#include "tools/tollgate/config/list_signin.h"

#include "core/clock.h"
#include "route/identity/signin.h"
#include "route/providers/dialects/upstream.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/proxy.h"

#include <stdio.h>
#include <stdlib.h>

enum { TIMEOUT_S = 5, MEMORY_BYTES_MAX = 1 << 20 };

struct list_signin {
	struct config_memory memory;
	struct credential_settings settings;
	struct provider_settings provider; /* only what a dialect needs to authorize */
	struct proxy_rules *proxy_rules;
};

struct list_signin *list_signin_open(
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	const struct credential_settings settings = signin_settings(provider, credential);
	struct list_signin *own = calloc(1, sizeof(*own));

	if (!own)
		return NULL;
	config_memory_init(&own->memory, MEMORY_BYTES_MAX);
	own->settings = signin_settings_copy(&settings, &own->memory);
	own->provider.kind = provider->kind;
	if (provider->api_version)
		own->provider.api_version = config_copy(&own->memory, slice_of_string(provider->api_version));
	if (!own->memory.failed && proxy_rules_copy(&own->proxy_rules, credential->identity.proxy_rules))
		return own;
	list_signin_close(own);
	return NULL;
}

static void ask(const struct list_signin *own, struct signin *signin)
{
	const struct signin_request *request = &signin->request;
	const struct url_parts *url = &request->url;
	const struct http_trust trust = {.ca = own->settings.identity.ca};
	const struct http_question question = {.method = request->method,
		.path = signin_print(signin, "%.*s", (int)url->path.size, url->path.data),
		.headers = request->headers.data,
		.body = request->body.data,
		.proxy = request->direct ? NULL : proxy_choose(own->proxy_rules, url->https, url->host, url->port),
		.timeout_s = TIMEOUT_S};
	const char *origin = signin_print(signin, "%s://%s", url->https ? "https" : "http", signin_authority(signin));
	char why[HTTP_GET_WHY_BYTES];
	struct http_answer answer;
	int rc = http_ask(origin, &trust, &question, &answer, why);

	if (rc < 0) {
		signin_unanswered(signin, strerror(-rc));
		return;
	}
	if (signin->state == SIGNIN_ASKS)
		signin_read(signin, answer.status, slice_of(answer.body, answer.body_bytes), clock_wall_ns());
	if (answer.body)
		explicit_bzero(answer.body, answer.body_bytes);
	http_answer_fini(&answer);
}

static void authorize(const struct list_signin *own, const struct token *token, struct text *headers)
{
	struct credential_settings credential = own->settings;
	const struct upstream_request request = {
		.provider = &own->provider, .credential = &credential, .dialect = own->provider.kind->dialect};

	token_apply(token->parts, &credential);
	request.dialect->authorize(&request, headers);
	if (!credential.quota_project)
		return;
	text_literal(headers, "x-goog-user-project: ");
	text_string(headers, credential.quota_project);
	text_literal(headers, "\r\n");
}

bool list_signin_run(const struct list_signin *own, struct text *headers, char why[static HTTP_GET_WHY_BYTES])
{
	struct signin signin;
	bool done;

	signin_begin(&signin, &own->settings, &signin_this_host, clock_wall_ns());
	while (signin.state == SIGNIN_ASKS)
		ask(own, &signin);
	done = signin.state == SIGNIN_DONE;
	if (done)
		authorize(own, &signin.token, headers);
	else
		snprintf(why, HTTP_GET_WHY_BYTES, "%s", signin.why);
	signin_end(&signin);
	return done;
}

void list_signin_close(struct list_signin *own)
{
	if (!own)
		return;
	proxy_rules_free(own->proxy_rules);
	config_memory_fini(&own->memory);
	free(own);
}
