#include "tools/tollgate/config/provider_lists.h"

#include "core/clock.h"
#include "route/settings/load.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/config/list_fetch.h"

#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <xxhash.h>

enum { WAIT_FIRST_S = 1, WAIT_MAX_S = 30 };

struct provider_list {
	struct provider_list *next;
	char *key;       /* provider, credential and URL */
	char *models;    /* as in struct list_result; NULL: no response yet */
	unsigned wait_s; /* the delay from the last failure to the retry; 0: none is due */
	uint64_t due_ns;
	bool rejected; /* the provider will not give it until the configuration changes */
	bool is_new;   /* `models` is not in data_dir yet */
	bool in_round; /* it is due because a caller has named an unknown model */
};

/*
 * One thread makes all retries, because a thread that has used TLS leaves its heap behind (tls/secret_heap.c). It owns
 * `fetch` and `result` from `asked` until `answered`.
 */
struct list_retry {
	pthread_t thread;
	sem_t asked, answered;
	struct provider_list *list; /* NULL: a reload has fetched the list since */
	struct list_fetch *fetch;   /* NULL: none is under way */
	struct list_result result;
};

/* The caller frees the result. Returns NULL when out of memory. */
static char *key_of(const struct provider_settings *provider, const struct credential_settings *credential)
{
	char *key;

	return asprintf(&key, "%s %s %s", provider->name, credential ? credential->name : "", provider->base_url) < 0
		       ? NULL
		       : key;
}

/* Returns NULL when out of memory. */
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

#define FOLDER "model-lists"

/* A key has a URL, which may hold a secret. */
static const char *path_of(const struct provider_list *list, const char *data_dir, char path[static PATH_MAX])
{
	const uint64_t name = XXH3_64bits(list->key, strlen(list->key));

	return snprintf(path, PATH_MAX, "%s/" FOLDER "/%016" PRIx64, data_dir, name) < PATH_MAX ? path : "";
}

/* After a failure, the next process only lacks this list. */
static void store_list(struct provider_list *list, const char *data_dir)
{
	char path[PATH_MAX];

	list->is_new = false;
	snprintf(path, sizeof(path), "%s/" FOLDER, data_dir);
	mkdir(path, 0700);
	private_file_replace(path_of(list, data_dir, path), slice_of_string(list->models));
}

static void recall_list(struct provider_list *list, const char *data_dir)
{
	char path[PATH_MAX], *data = nullptr;
	size_t size = 0;

	if (settings_read_file(path_of(list, data_dir, path), &data, &size) == 0)
		list->models = strndup(data, size);
	free(data);
}

/* The provider's fields have not been checked against each other yet. */
static bool can_ask(const struct provider_settings *provider, const struct credential_settings *credential)
{
	if (!provider->kind->list_path || !provider->host)
		return false;
	return credential ? (credential->api_key || credential_renews(credential)) && !credential->disabled
			  : provider->kind->credentials_optional;
}

/*
 * Retries come at intervals that grow from 1 s to 30 s. A list that arrives while the file has unapplied edits waits
 * for the next reload.
 */
static void plan_retry(struct provider_list *list, bool wanted)
{
	unsigned wait_s = list->wait_s ? 2 * list->wait_s : WAIT_FIRST_S;

	list->wait_s = !wanted ? 0 : wait_s < WAIT_MAX_S ? wait_s : WAIT_MAX_S;
	list->due_ns = clock_monotonic_ns() + list->wait_s * NS_PER_S;
}

/* Takes over the result's models. Returns true if they differ from the last ones. */
static bool take_result(struct provider_list *list, const struct list_result *result)
{
	bool differs = result->models && (!list->models || strcmp(list->models, result->models) != 0);

	plan_retry(list, !result->models && !result->for_good);
	list->rejected = !list->in_round && !result->models && result->for_good;
	list->in_round = false;
	list->is_new |= differs;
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
	if (list && !list->models && lists->lister.data_dir)
		recall_list(list, lists->lister.data_dir);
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

/* ---- retries ---- */

static bool is_list_of(const struct provider_list *list, const struct provider_settings *provider,
	const struct credential_settings *credential)
{
	char *key = can_ask(provider, credential) ? key_of(provider, credential) : NULL;
	bool same = key && strcmp(key, list->key) == 0;

	free(key);
	return same;
}

/* Returns NULL if these settings lack the list's provider and credential, or when out of memory. */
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

static void wait_for(sem_t *semaphore)
{
	while (sem_wait(semaphore) < 0) /* interrupted by a signal */
		continue;
}

/* The thread exits when it is woken without a fetch. */
static void *run_retries(void *argument)
{
	struct list_retry *retry = argument;

	for (wait_for(&retry->asked); retry->fetch; wait_for(&retry->asked)) {
		retry->result = list_fetch_run(retry->fetch);
		sem_post(&retry->answered);
	}
	return NULL;
}

/* Returns NULL if memory or the thread cannot be had. */
static struct list_retry *open_retry(void)
{
	struct list_retry *retry = calloc(1, sizeof(*retry));

	if (!retry)
		return NULL;
	sem_init(&retry->asked, 0, 0);
	sem_init(&retry->answered, 0, 0);
	if (pthread_create(&retry->thread, NULL, run_retries, retry) == 0)
		return retry;
	free(retry);
	return NULL;
}

static void start_retry(struct provider_lists *lists, struct provider_list *list, const struct settings *settings)
{
	struct list_fetch *fetch = open_fetch(list, settings);

	if (fetch && !lists->retry)
		lists->retry = open_retry();
	if (!fetch || !lists->retry) {
		plan_retry(list, fetch != NULL);
		list->in_round = false;
		list_fetch_close(fetch);
		return;
	}
	lists->retry->list = list;
	lists->retry->fetch = fetch;
	sem_post(&lists->retry->asked);
}

static bool has_line(struct slice lines, struct slice line)
{
	while (lines.size)
		if (slice_equal(slice_cut(&lines, '\n'), line))
			return true;
	return false;
}

/* Callers start the rounds, so neither another order nor a missing model may cause a new configuration. */
static bool adds_nothing(const struct provider_list *list, const char *models)
{
	if (strcmp(list->models, models) == 0)
		return true;
	for (struct slice rest = slice_of_string(models); rest.size;)
		if (!has_line(slice_of_string(list->models), slice_cut(&rest, '\n')))
			return false;
	return true;
}

/* Call when the thread has finished a fetch. Returns true if a list has changed. */
static bool finish_retry(struct list_retry *retry)
{
	struct provider_list *list = retry->list;
	char *models = retry->result.models;

	retry->fetch = NULL;
	if (list && !(list->in_round && models && adds_nothing(list, models)))
		return take_result(list, &retry->result);
	if (list)
		list->in_round = false;
	free(models);
	return false;
}

static void close_retry(struct list_retry *retry)
{
	if (retry->fetch) {
		wait_for(&retry->answered);
		finish_retry(retry);
	}
	sem_post(&retry->asked);
	pthread_join(retry->thread, NULL);
	free(retry);
}

static uint64_t next_fetch_ns(const struct provider_list *list)
{
	return list->in_round ? 0 : list->wait_s ? list->due_ns : UINT64_MAX;
}

bool provider_lists_tick(struct provider_lists *lists, const struct settings *settings)
{
	struct provider_list *first = NULL;

	for (struct provider_list *list = lists->last_lists; list; list = list->next)
		if (list->is_new)
			store_list(list, settings->data_dir);
	if (lists->retry && lists->retry->fetch)
		return sem_trywait(&lists->retry->answered) == 0 && finish_retry(lists->retry);
	for (struct provider_list *list = lists->last_lists; list; list = list->next)
		if (!first || next_fetch_ns(list) < next_fetch_ns(first))
			first = list;
	if (first && next_fetch_ns(first) <= clock_monotonic_ns())
		start_retry(lists, first, settings);
	return false;
}

void provider_lists_begin_round(struct provider_lists *lists)
{
	for (struct provider_list *list = lists->last_lists; list; list = list->next)
		list->in_round = list->models && !list->wait_s && !list->rejected;
}

bool provider_lists_are_in_round(const struct provider_lists *lists)
{
	for (const struct provider_list *list = lists->last_lists; list; list = list->next)
		if (list->in_round)
			return true;
	return false;
}

void provider_lists_init(struct provider_lists *lists, void (*warn)(void *context, const char *line), void *context)
{
	*lists = (struct provider_lists){.lister.list = list_models, .warn = warn, .context = context};
}

void provider_lists_fini(struct provider_lists *lists)
{
	if (lists->retry)
		close_retry(lists->retry);
	lists->retry = NULL;
	while (lists->last_lists) {
		struct provider_list *list = lists->last_lists;

		lists->last_lists = list->next;
		free(list->key);
		free(list->models);
		free(list);
	}
}
