/* See provider_lists.h. */
#include "tools/catalog/provider_lists.h"

#include "core/clock.h"
#include "tools/catalog/list_fetch.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

enum { WAIT_FIRST_S = 1, WAIT_MAX_S = 30 };

struct provider_list {
	struct provider_list *next;
	char *key;       /* provider, credential and URL */
	char *models;    /* as in struct list_result; NULL: it never answered */
	unsigned wait_s; /* between the last request, which failed, and the next; 0: none is due */
	uint64_t due_ns;
};

/* The thread owns `fetch` and `result` until it is joined. */
struct list_retry {
	pthread_t thread;
	struct provider_list *list; /* NULL: a reload has asked since */
	struct list_fetch *fetch;
	struct list_result result;
};

/* The caller frees it. NULL when memory is out. */
static char *key_of(const struct provider_settings *provider, const struct credential_settings *credential)
{
	char *key;

	return asprintf(&key, "%s %s %s", provider->name, credential ? credential->name : "", provider->base_url) < 0
		       ? NULL
		       : key;
}

/* NULL when memory is out. */
static struct provider_list *find_or_add(struct provider_lists *lists, const struct provider_settings *provider,
	const struct credential_settings *credential)
{
	struct provider_list *list = lists->last_lists;
	char *key = key_of(provider, credential);

	if (!key)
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

static void plan_retry(struct provider_list *list, bool wanted)
{
	unsigned wait_s = list->wait_s ? 2 * list->wait_s : WAIT_FIRST_S;

	list->wait_s = !wanted ? 0 : wait_s < WAIT_MAX_S ? wait_s : WAIT_MAX_S;
	list->due_ns = clock_monotonic_ns() + list->wait_s * NS_PER_S;
}

/* Takes over the result's models. True: they differ from the last ones. */
static bool take_result(struct provider_list *list, const struct list_result *result)
{
	bool differs = result->models && (!list->models || strcmp(list->models, result->models) != 0);

	plan_retry(list, !result->models && !result->for_good);
	if (result->models) {
		free(list->models);
		list->models = result->models;
	}
	return differs;
}

static void ask_now(struct provider_lists *lists, struct provider_list *list, const struct provider_settings *provider,
	const struct credential_settings *credential)
{
	struct list_result result = list_fetch_run(list ? list_fetch_open(provider, credential) : NULL);
	char line[2 * HTTP_GET_WHY_BYTES];

	if (list) {
		if (lists->retry && lists->retry->list == list)
			lists->retry->list = NULL;
		list->wait_s = 0;
		take_result(list, &result);
	}
	if (result.models)
		return;
	memcpy(lists->failure, result.why, sizeof(result.why));
	snprintf(line, sizeof(line), "provider %s did not list its models (%s): its wildcards serve %s until %s",
		provider->name, result.why, list && list->models ? "its last list" : "only the catalog's models",
		list && list->wait_s ? "it does" : "SIGHUP");
	if (lists->warn)
		lists->warn(lists->context, line);
}

static void list_models(struct model_lister *lister, const struct provider_settings *provider,
	const struct credential_settings *credential, model_lister_visit *visit, void *context)
{
	struct provider_lists *lists = (struct provider_lists *)lister;
	struct provider_list *list;

	if (!can_ask(provider, credential))
		return;
	list = find_or_add(lists, provider, credential);
	if (!lists->offline)
		ask_now(lists, list, provider, credential);
	for (struct slice rest = slice_of_string(list ? list->models : NULL); rest.size;) {
		uint32_t context_window = (uint32_t)strtoul(slice_cut(&rest, ' ').data, NULL, 10);

		visit(context, slice_cut(&rest, '\n'), context_window);
	}
}

/* ---- asking again ---- */

static bool is_list_of(const struct provider_list *list, const struct provider_settings *provider,
	const struct credential_settings *credential)
{
	char *key = can_ask(provider, credential) ? key_of(provider, credential) : NULL;
	bool same = key && strcmp(key, list->key) == 0;

	free(key);
	return same;
}

/* NULL: these settings do not have its provider and credential, or memory is out. */
static struct list_fetch *open_fetch(const struct provider_list *list, const struct settings *settings)
{
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *provider = &settings->providers[i];

		if (is_list_of(list, provider, NULL))
			return list_fetch_open(provider, NULL);
		for (unsigned c = 0; c < provider->credential_count; c++)
			if (is_list_of(list, provider, &provider->credentials[c]))
				return list_fetch_open(provider, &provider->credentials[c]);
	}
	return NULL;
}

static void *run_retry(void *argument)
{
	struct list_retry *retry = argument;

	retry->result = list_fetch_run(retry->fetch);
	return NULL;
}

static void start_retry(struct provider_lists *lists, struct provider_list *list, const struct settings *settings)
{
	struct list_fetch *fetch = open_fetch(list, settings);
	struct list_retry *retry = fetch ? malloc(sizeof(*retry)) : NULL;

	if (retry) {
		*retry = (struct list_retry){.list = list, .fetch = fetch};
		if (pthread_create(&retry->thread, NULL, run_retry, retry) == 0) {
			lists->retry = retry;
			return;
		}
	}
	plan_retry(list, fetch != NULL);
	list_fetch_close(fetch);
	free(retry);
}

/* Its thread has been joined. True: a list has changed. */
static bool finish_retry(struct provider_lists *lists)
{
	struct list_retry *retry = lists->retry;
	bool changed = retry->list && take_result(retry->list, &retry->result);

	if (!retry->list)
		free(retry->result.models);
	free(retry);
	lists->retry = NULL;
	return changed;
}

bool provider_lists_tick(struct provider_lists *lists, const struct settings *settings)
{
	struct provider_list *first = NULL;

	if (lists->retry)
		return pthread_tryjoin_np(lists->retry->thread, NULL) == 0 && finish_retry(lists);
	for (struct provider_list *list = lists->last_lists; list; list = list->next)
		if (list->wait_s && (!first || list->due_ns < first->due_ns))
			first = list;
	if (first && first->due_ns <= clock_monotonic_ns())
		start_retry(lists, first, settings);
	return false;
}

void provider_lists_init(struct provider_lists *lists, void (*warn)(void *context, const char *line), void *context)
{
	*lists = (struct provider_lists){.lister.list = list_models, .warn = warn, .context = context};
}

void provider_lists_fini(struct provider_lists *lists)
{
	if (lists->retry) {
		pthread_join(lists->retry->thread, NULL);
		finish_retry(lists);
	}
	while (lists->last_lists) {
		struct provider_list *list = lists->last_lists;

		lists->last_lists = list->next;
		free(list->key);
		free(list->models);
		free(list);
	}
}
