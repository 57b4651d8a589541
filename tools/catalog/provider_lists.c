/* See provider_lists.h. */
#include "tools/catalog/provider_lists.h"

#include "core/clock.h"
#include "route/dialects/upstream.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { TIMEOUT_S = 5, PAGES_MAX = 50, ANSWER_BYTES_MAX = 16 << 20, NAMES_BYTES_MAX = 256 << 10, PATH_BYTES = 8192 };

struct provider_list {
	struct provider_list *next;
	char *key;   /* provider, credential and URL */
	char *names; /* each with a line end behind it; NULL: it never answered */
};

/* How lists tell of a next page, and how that is asked for: Anthropic's, Gemini's and Cohere's. */
static const struct paging {
	const char *only_if, *cursor, *parameter;
} pagings[] = {
	{"has_more", "last_id", "after_id="},
	{NULL, "nextPageToken", "pageToken="},
	{NULL, "next_page_token", "page_token="},
};

struct fetch {
	const struct provider_settings *provider;
	const struct credential_settings *credential;
	struct json_parser *json;
	struct text names;
	struct text query; /* of the next page; empty: there is none */
	char why[HTTP_GET_WHY_BYTES];
};

static json_ref typed_member(const struct json_parser *json, json_ref object, const char *key, enum json_type type)
{
	json_ref value = json_member(json, object, slice_of_string(key));

	return value != JSON_NONE && json_type(json, value) == type ? value : JSON_NONE;
}

static struct slice text_member(const struct json_parser *json, json_ref object, const char *key)
{
	json_ref value = typed_member(json, object, key, JSON_STRING);

	return value == JSON_NONE ? SLICE_NONE : json_string(json, value);
}

/* Together sends a bare list, Gemini and Cohere "models", the others "data". */
static json_ref find_models(const struct json_parser *json)
{
	json_ref data = json_type(json, 0) == JSON_ARRAY ? 0 : typed_member(json, 0, "data", JSON_ARRAY);

	return data != JSON_NONE ? data : typed_member(json, 0, "models", JSON_ARRAY);
}

static void add_name(struct fetch *fetch, json_ref model)
{
	struct slice name = text_member(fetch->json, model, "id");

	if (!name.size) {
		name = text_member(fetch->json, model, "name");
		if (slice_starts_with(name, SLICE("models/")))
			name = slice_after(name, strlen("models/"));
	}
	if (!name.size || memchr(name.data, '\n', name.size) || memchr(name.data, '\0', name.size))
		return;
	text_add(&fetch->names, name);
	text_char(&fetch->names, '\n');
}

static void read_next_query(struct fetch *fetch)
{
	fetch->query.size = 0;
	for (const struct paging *paging = pagings; paging < pagings + sizeof(pagings) / sizeof(pagings[0]); paging++) {
		struct slice cursor = text_member(fetch->json, 0, paging->cursor);

		if (!cursor.size ||
			(paging->only_if && typed_member(fetch->json, 0, paging->only_if, JSON_TRUE) == JSON_NONE))
			continue;
		text_string(&fetch->query, paging->parameter);
		upstream_add_segment(&fetch->query, cursor);
		return;
	}
}

static int fail(struct fetch *fetch, int rc, const char *why)
{
	snprintf(fetch->why, sizeof(fetch->why), "%s", why);
	return rc;
}

/* An error's body is not shown, because it may quote the key. */
static int read_page(struct fetch *fetch, const struct http_answer *answer)
{
	struct json_error error;
	json_ref models = JSON_NONE;

	if (answer->status != 200) {
		snprintf(fetch->why, sizeof(fetch->why), "it answered with status %u", answer->status);
		return -EPROTO;
	}
	if (json_parse(fetch->json, slice_of(answer->body, answer->body_bytes), &error) == 0)
		models = find_models(fetch->json);
	if (models == JSON_NONE)
		return fail(fetch, -EPROTO, "its answer is no list of models");
	for (json_ref model = json_first(fetch->json, models); model != JSON_NONE;
		model = json_next(fetch->json, model))
		add_name(fetch, model);
	read_next_query(fetch);
	return fetch->names.full || fetch->query.full ? fail(fetch, -EFBIG, "its list is too long") : 0;
}

static void write_path(const struct fetch *fetch, struct text *path)
{
	static const struct credential_settings none;

	provider_list_path(fetch->provider, fetch->credential ? fetch->credential : &none, path);
	if (fetch->query.size) {
		text_char(path, memchr(path->data, '?', path->size) ? '&' : '?');
		text_add(path, text_slice(&fetch->query));
	}
	text_char(path, '\0');
}

static int ask_page(struct fetch *fetch, struct http_answer *answer)
{
	const struct provider_settings *provider = fetch->provider;
	const struct upstream_request request = {
		.provider = provider, .credential = fetch->credential, .dialect = provider->kind->dialect};
	const struct http_trust trust = {.ca = provider->tls_ca, .insecure = provider->tls_insecure};
	const char *authority = strstr(provider->base_url, "//") + 2;
	char origin[512], path_bytes[PATH_BYTES], header_bytes[4 * UPSTREAM_HEAD_BYTES];
	struct text path = text_over(path_bytes, sizeof(path_bytes)),
		    headers = text_over(header_bytes, sizeof(header_bytes));
	const struct http_question question = {.method = "GET",
		.path = path_bytes,
		.headers = header_bytes,
		.server_name = provider->tls_server_name,
		.timeout_s = TIMEOUT_S};
	int rc;

	snprintf(origin, sizeof(origin), "%s://%.*s", provider->tls ? "https" : "http", (int)strcspn(authority, "/"),
		authority);
	write_path(fetch, &path);
	request.dialect->authorize(&request, &headers);
	text_char(&headers, '\0');
	if (path.full || headers.full)
		rc = fail(fetch, -E2BIG, "the request is too long");
	else
		rc = http_ask(origin, &trust, &question, answer, fetch->why);
	explicit_bzero(header_bytes, sizeof(header_bytes));
	/* Its own words for this one are meant for somebody who calls the gateway. */
	return rc == -ECONNREFUSED ? fail(fetch, rc, "it refused the connection") : rc;
}

static int fetch_pages(struct fetch *fetch)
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

/* The caller frees them. NULL: see fetch->why. */
static char *fetch_names(struct fetch *fetch)
{
	char *memory = malloc(NAMES_BYTES_MAX + PATH_BYTES), *names = NULL;

	fetch->json = json_parser_open(ANSWER_BYTES_MAX);
	if (memory && fetch->json) {
		fetch->names = text_over(memory, NAMES_BYTES_MAX);
		fetch->query = text_over(memory + NAMES_BYTES_MAX, PATH_BYTES);
		if (fetch_pages(fetch) == 0)
			names = strndup(memory, fetch->names.size);
	}
	if (fetch->json)
		json_parser_close(fetch->json);
	free(memory);
	return names;
}

/* NULL when memory is out. */
static struct provider_list *find_or_add(struct provider_lists *lists, const struct fetch *fetch)
{
	struct provider_list *list = lists->last_lists;
	char *key;

	if (asprintf(&key, "%s %s %s", fetch->provider->name, fetch->credential ? fetch->credential->name : "",
		    fetch->provider->base_url) < 0)
		return NULL;
	while (list && strcmp(list->key, key) != 0)
		list = list->next;
	if (!list && (list = malloc(sizeof(*list)))) {
		*list = (struct provider_list){.next = lists->last_lists, .key = key};
		lists->last_lists = list;
	} else {
		free(key);
	}
	return list;
}

/* The provider's fields have not been checked against each other yet. */
static bool can_ask(const struct provider_settings *provider, const struct credential_settings *credential)
{
	if (!provider->kind->list_path || !provider->kind->dialect || !provider->host)
		return false;
	return credential ? credential->api_key && !credential->disabled : provider->kind->credentials_optional;
}

static void list_models(struct model_lister *lister, const struct provider_settings *provider,
	const struct credential_settings *credential, catalog_visit *visit, void *context)
{
	struct provider_lists *lists = (struct provider_lists *)lister;
	struct fetch fetch = {.provider = provider, .credential = credential, .why = "out of memory"};
	struct provider_list *list;
	char *names, line[2 * HTTP_GET_WHY_BYTES];

	if (!can_ask(provider, credential))
		return;
	list = find_or_add(lists, &fetch);
	names = list && !lists->offline ? fetch_names(&fetch) : NULL;
	if (names) {
		free(list->names);
		list->names = names;
	} else if (!lists->offline) {
		memcpy(lists->failure, fetch.why, sizeof(fetch.why));
		snprintf(line, sizeof(line),
			"provider %s did not list its models (%s): its wildcards serve %s until SIGHUP", provider->name,
			fetch.why, list && list->names ? "its last list" : "only the catalog's models");
		if (lists->warn)
			lists->warn(lists->context, line);
	}
	for (struct slice rest = slice_of_string(list ? list->names : NULL); rest.size;)
		visit(context, slice_cut(&rest, '\n'));
}

void provider_lists_init(struct provider_lists *lists, void (*warn)(void *context, const char *line), void *context)
{
	*lists = (struct provider_lists){.lister.list = list_models, .warn = warn, .context = context};
}

void provider_lists_fini(struct provider_lists *lists)
{
	while (lists->last_lists) {
		struct provider_list *list = lists->last_lists;

		lists->last_lists = list->next;
		free(list->key);
		free(list->names);
		free(list);
	}
}
