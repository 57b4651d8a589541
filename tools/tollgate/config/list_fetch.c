#include "tools/tollgate/config/list_fetch.h"

#include "core/clock.h"
#include "proto/llm/chat/chat.h"
#include "route/provider_auth/token.h"
#include "route/providers/dialects/upstream.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/proxy.h"
#include "tools/tollgate/config/list_auth.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { TIMEOUT_S = 5, PAGES_MAX = 50, ANSWER_BYTES_MAX = 16 << 20, MODELS_BYTES_MAX = 320 << 10, PATH_BYTES = 8192 };

/* How lists announce a next page, and how to request it: for Anthropic, Gemini and Cohere. */
static const struct paging {
	const char *only_if, *cursor, *parameter;
} pagings[] = {
	{"has_more", "last_id", "after_id="},
	{NULL, "nextPageToken", "pageToken="},
	{NULL, "next_page_token", "page_token="},
};

struct list_fetch {
	char origin[512];
	char *ca, *server_name; /* may be NULL */
	bool insecure;
	struct http_proxy proxy;    /* port 0: none */
	struct list_auth *exchange; /* it writes the headers; NULL: the key is fixed */
	struct text path, headers;
	struct text query; /* of the next page; empty: there is none */
	struct text models;
	struct json_parser *json;
	struct list_result result;
	char path_memory[PATH_BYTES], query_memory[PATH_BYTES], header_memory[TOKEN_BYTES_MAX + UPSTREAM_HEAD_BYTES];
	char model_memory[MODELS_BYTES_MAX];
};

static json_ref typed_member(const struct json_parser *json, json_ref object, const char *key, enum json_type type)
{
	json_ref value = json_member(json, object, slice_of_string(key));

	return json_is(json, value, type) ? value : JSON_NONE;
}

/* Together sends a bare list, Gemini and Cohere "models", the others "data". */
static json_ref find_models(const struct json_parser *json)
{
	json_ref data = json_type(json, 0) == JSON_ARRAY ? 0 : typed_member(json, 0, "data", JSON_ARRAY);

	return data != JSON_NONE ? data : typed_member(json, 0, "models", JSON_ARRAY);
}

/* llama.cpp reports the context of one slot, and vLLM its limit. 0: the list does not say. */
static uint32_t context_window_of(const struct json_parser *json, json_ref model)
{
	json_ref meta = typed_member(json, model, "meta", JSON_OBJECT);
	json_ref number = meta == JSON_NONE ? typed_member(json, model, "max_model_len", JSON_INTEGER)
					    : typed_member(json, meta, "n_ctx", JSON_INTEGER);
	int64_t tokens;

	return number != JSON_NONE && json_integer(json, number, &tokens) && tokens > 0 && tokens <= INT32_MAX
		       ? (uint32_t)tokens
		       : 0;
}

static void add_model(struct list_fetch *fetch, json_ref model)
{
	struct slice name = chat_member_text(fetch->json, model, SLICE("id"));

	if (!name.size) {
		name = chat_member_text(fetch->json, model, SLICE("name"));
		if (slice_starts_with(name, SLICE("models/")))
			name = slice_after(name, strlen("models/"));
	}
	if (!name.size || memchr(name.data, '\n', name.size) || memchr(name.data, '\0', name.size))
		return;
	text_format(&fetch->models, "%u %.*s", context_window_of(fetch->json, model), SLICE_ARGUMENTS(name));
	text_char(&fetch->models, '\n');
}

static void read_next_query(struct list_fetch *fetch)
{
	fetch->query.size = 0;
	for (const struct paging *paging = pagings; paging < pagings + countof(pagings); paging++) {
		struct slice cursor = chat_member_text(fetch->json, 0, slice_of_string(paging->cursor));

		if (!cursor.size ||
			(paging->only_if && typed_member(fetch->json, 0, paging->only_if, JSON_TRUE) == JSON_NONE))
			continue;
		text_string(&fetch->query, paging->parameter);
		upstream_add_segment(&fetch->query, cursor);
		return;
	}
}

static int fail(struct list_fetch *fetch, int rc, const char *why)
{
	snprintf(fetch->result.why, sizeof(fetch->result.why), "%s", why);
	return rc;
}

/* An error's body is not shown, because it may quote the key. */
static int read_page(struct list_fetch *fetch, const struct http_answer *answer)
{
	json_ref models = JSON_NONE;

	if (answer->status != 200) {
		fetch->result.for_good = answer->status < 500 && answer->status != 408 && answer->status != 429;
		snprintf(fetch->result.why, sizeof(fetch->result.why), "it responded with status %u", answer->status);
		return -EPROTO;
	}
	if (json_try_parse(fetch->json, slice_of(answer->body, answer->body_bytes)) == 0)
		models = find_models(fetch->json);
	if (models == JSON_NONE)
		return fail(fetch, -EPROTO, "its response is not a list of models");
	for (json_ref model = json_first(fetch->json, models); model != JSON_NONE;
		model = json_next(fetch->json, model))
		add_model(fetch, model);
	read_next_query(fetch);
	return fetch->models.full || fetch->query.full ? fail(fetch, -EFBIG, "its list is too long") : 0;
}

static int ask_page(struct list_fetch *fetch, struct http_answer *answer)
{
	const struct http_trust trust = {.ca = fetch->ca, .insecure = fetch->insecure};
	const struct http_question question = {.method = "GET",
		.path = fetch->path_memory,
		.headers = fetch->header_memory,
		.server_name = fetch->server_name,
		.proxy = fetch->proxy.port ? &fetch->proxy : NULL,
		.timeout_s = TIMEOUT_S};
	struct text path = fetch->path; /* a copy, so that each page has only its own query */
	int rc;

	if (fetch->query.size) {
		text_char(&path, memchr(path.data, '?', path.size) ? '&' : '?');
		text_add(&path, text_slice(&fetch->query));
	}
	text_char(&path, '\0');
	if (path.full || fetch->headers.full)
		return fail(fetch, -E2BIG, "the request is too long");
	rc = http_ask(fetch->origin, &trust, &question, answer, fetch->result.why);
	/* Replace http_ask()'s message for this error, which is written for callers of the gateway. */
	return rc == -ECONNREFUSED ? fail(fetch, rc, "it refused the connection") : rc;
}

static int fetch_pages(struct list_fetch *fetch)
{
	uint64_t deadline_ns = clock_monotonic_ns() + TIMEOUT_S * NS_PER_S;

	for (unsigned page = 0; page < PAGES_MAX && clock_monotonic_ns() < deadline_ns; page++) {
		struct http_answer answer;
		int rc = ask_page(fetch, &answer);

		if (rc < 0)
			return rc;
		rc = read_page(fetch, &answer);
		http_answer_fini(&answer);
		if (rc < 0 || fetch->query.size == 0)
			return rc;
	}
	return fail(fetch, -EFBIG, "its list has too many pages");
}

void list_fetch_close(struct list_fetch *fetch)
{
	if (!fetch)
		return;
	json_parser_close(fetch->json);
	explicit_bzero(fetch->header_memory, sizeof(fetch->header_memory));
	explicit_bzero(&fetch->proxy, sizeof(fetch->proxy));
	list_auth_close(fetch->exchange);
	free(fetch->ca);
	free(fetch->server_name);
	free(fetch);
}

static void write_request(struct list_fetch *fetch, const struct provider_settings *provider,
	const struct credential_settings *credential)
{
	static const struct credential_settings none;
	const struct upstream_request request = {
		.provider = provider, .credential = credential, .dialect = provider->kind->dialect};
	const char *authority = strstr(provider->base_url, "//") + 2;

	snprintf(fetch->origin, sizeof(fetch->origin), "%s://%.*s", provider->tls ? "https" : "http",
		(int)strcspn(authority, "/"), authority);
	provider_list_path(provider, credential ? credential : &none, &fetch->path);
	if (!fetch->exchange)
		request.dialect->authorize(&request, &fetch->headers);
}

/* Returns false when out of memory. */
static bool copy_optional(char **to, const char *from)
{
	return !from || (*to = strdup(from));
}

struct list_fetch *list_fetch_open(
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	const struct http_proxy *proxy =
		proxy_choose(provider->proxy_rules, provider->tls, slice_of_string(provider->host), provider->port);
	struct list_fetch *fetch = calloc(1, sizeof(*fetch));
	bool renews = credential && credential_renews(credential);

	if (!fetch)
		return NULL;
	fetch->path = text_over(fetch->path_memory, sizeof(fetch->path_memory));
	fetch->query = text_over(fetch->query_memory, sizeof(fetch->query_memory));
	fetch->headers = text_over(fetch->header_memory, sizeof(fetch->header_memory) - 1); /* a NUL follows */
	fetch->models = text_over(fetch->model_memory, sizeof(fetch->model_memory));
	fetch->insecure = provider->tls_insecure;
	if (proxy)
		fetch->proxy = *proxy;
	fetch->json = json_parser_open(ANSWER_BYTES_MAX);
	fetch->exchange = renews ? list_auth_open(provider, credential) : NULL;
	write_request(fetch, provider, credential);
	if (fetch->json && (fetch->exchange || !renews) && copy_optional(&fetch->ca, provider->tls_ca) &&
		copy_optional(&fetch->server_name, provider->tls_server_name))
		return fetch;
	list_fetch_close(fetch);
	return NULL;
}

struct list_result list_fetch_run(struct list_fetch *fetch)
{
	struct list_result result = {.why = "out of memory"};

	if (!fetch)
		return result;
	if ((!fetch->exchange || list_auth_run(fetch->exchange, &fetch->headers, fetch->result.why)) &&
		fetch_pages(fetch) == 0)
		result.models = strndup(fetch->models.data, fetch->models.size);
	else
		result = fetch->result;
	list_fetch_close(fetch);
	return result;
}
