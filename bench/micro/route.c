/* Who calls and where to: the look-up of a key, and the plan of a call among a hundred models. */
#include "bench/micro/micro.h"

#include "bench/micro/planner.h"

#include <stdio.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hash.h>

enum {
	MODELS = 100,
	KEYS = 10000,
	YAML_BYTES = 64 << 10,
	SECRET_BYTES = 24,
	REQUEST_BYTES = 1500,
};

static const char opening[] = "listen: [{ address: 127.0.0.1:0 }]\n"
			      "admin: { master_key: bench-master-key-0123456789abcdef }\n"
			      "providers:\n"
			      "  - name: openai\n"
			      "    kind: openai\n"
			      "    base_url: http://127.0.0.1:1/v1\n"
			      "    credentials: [{ name: first, api_key: sk-1 }, { name: second, api_key: sk-2 }]\n"
			      "keys:\n"
			      "  - { name: bench, secret: gw_virt_bench, workspace: default }\n"
			      "models:\n";

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context;
	fprintf(stderr, "micro: line %u, column %u: %s\n", line, column, message);
}

static void keep_quiet(void *context, unsigned line, unsigned column, const char *message)
{
	(void)context, (void)line, (void)column, (void)message;
}

static struct settings *make_settings(void)
{
	struct text yaml = text_over(malloc(YAML_BYTES), YAML_BYTES);
	struct settings *settings = NULL;

	if (!yaml.data)
		return NULL;
	text_string(&yaml, opening);
	for (unsigned i = 0; i < MODELS; i++) {
		text_literal(&yaml, "  - { id: openai/model-");
		text_u64(&yaml, i);
		text_literal(&yaml, ", provider: openai, upstream_model: model-");
		text_u64(&yaml, i);
		if (i == MODELS / 2)
			text_literal(&yaml, ", aliases: [gpt-4o-mini]");
		text_literal(&yaml, ", price: { input: 0.15, output: 0.60 } }\n");
	}
	if (!yaml.full)
		settings = settings_parse(text_slice(&yaml), complain, keep_quiet, NULL);
	free(yaml.data);
	return settings;
}

static void close_plan(void *state)
{
	planner_close(state);
	free(state);
}

static void *open_plan(void)
{
	struct planner *planner = calloc(1, sizeof(*planner));

	if (!planner || planner_open(planner, make_settings(), REQUEST_BYTES, SLICE("gpt-4o-mini")))
		return planner;
	close_plan(planner);
	return NULL;
}

static void run_plan(void *state, uint64_t times)
{
	const struct planner *planner = state;

	while (times--)
		micro_expect(
			step_plan(&planner->call->base) == CALL_NEXT && planner->call->plan.candidate_count == 2, "planning");
}

struct callers {
	struct settings settings;
	struct tenant_index *index;
	struct limit_table limits;
	struct key_cache cache;
	char secrets[KEYS][SECRET_BYTES];
	struct key_settings keys[KEYS];
};

static void close_callers(void *state)
{
	struct callers *callers = state;

	tenant_index_free(callers->index);
	free(callers);
}

static void *open_callers(void)
{
	struct callers *callers = calloc(1, sizeof(*callers));

	if (!callers)
		return NULL;
	for (unsigned i = 0; i < KEYS; i++) {
		snprintf(callers->secrets[i], SECRET_BYTES, "gw_virt_%08u", i);
		snprintf(callers->keys[i].id, sizeof(callers->keys[i].id), "vk_%u", i);
		wc_Sha256Hash((const byte *)callers->secrets[i], (word32)strlen(callers->secrets[i]),
			callers->keys[i].secret_sha256);
	}
	callers->settings = (struct settings){.key_count = KEYS, .keys = callers->keys};
	callers->index = tenant_index_make(&callers->settings, NULL);
	if (callers->index)
		return callers;
	close_callers(callers);
	return NULL;
}

static void find(struct callers *callers, unsigned i)
{
	struct slice secret = slice_of_string(callers->secrets[i]);

	micro_expect(
		key_find(callers->index, &callers->limits, &callers->cache, secret, 1).key != NULL, "finding a key");
}

static void run_known_key(void *state, uint64_t times)
{
	while (times--)
		find(state, 0);
}

/* Each in turn: by the time that it comes again, the cache has forgotten it. */
static void run_new_keys(void *state, uint64_t times)
{
	for (uint64_t i = 0; i < times; i++)
		find(state, (unsigned)(i % KEYS));
}

const struct micro micro_route[] = {
	{"key-known", "look-up of a key that the shard has seen", open_callers, run_known_key, close_callers, 1, NULL},
	{"key-new", "look-up of one that it has not, of 10,000", open_callers, run_new_keys, close_callers, 1, NULL},
	{"plan", "plan of a call, of 100 models", open_plan, run_plan, close_plan, 1, NULL},
	{.name = NULL},
};
