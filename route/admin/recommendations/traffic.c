#include "route/admin/recommendations/traffic.h"

#include "route/routing/auto/agreement.h"
#include "route/serve/model/recall.h"
#include "route/admin/what_if/outcome.h"
#include "route/admin/what_if/rows.h"

#include <math.h>
#include <sys/param.h>

/* Providers keep a prefix for five minutes, and only some calls are samples. */
#define PREFIX_GAP_NS (5 * LIMIT_MINUTE_NS * PREFIX_ONE_IN)

const struct model_settings *traffic_model(const struct traffic *traffic, struct slice name)
{
	return name.size ? model_index_find(traffic->snapshot->model_index, name) : NULL;
}

const struct provider_settings *traffic_gpu(const struct traffic *traffic, struct slice name)
{
	const struct settings *settings = traffic->snapshot->settings;

	for (unsigned i = 0; i < settings->provider_count; i++)
		if (settings->providers[i].gpu_price_per_hour_nusd &&
			slice_equal(name, slice_of_string(settings->providers[i].name)))
			return &settings->providers[i];
	return NULL;
}

int64_t traffic_cost_nusd(const struct model_settings *model, const struct receipt *receipt)
{
	const struct usage usage = {.prompt_tokens = receipt->prompt_tokens,
		.completion_tokens = receipt->completion_tokens,
		.cached_tokens = receipt->cached_tokens,
		.reasoning_tokens = receipt->reasoning_tokens};

	return price_charge(&model->price, &usage, receipt->wall_ns, 0).total_nusd;
}

static bool is_sold(const struct settings *settings, const struct model_settings *model)
{
	for (unsigned i = 0; model && model->price.known && i < model->deployment_count; i++)
		if (!settings->providers[model->deployments[i].provider].has_gpu)
			return true;
	return false;
}

/* Prices the call as if the server were gone: the same model elsewhere, a fallback, or the baseline. */
int64_t traffic_api_nusd(const struct traffic *traffic, const struct receipt *receipt)
{
	const struct settings *settings = traffic->snapshot->settings;
	const struct model_settings *own = traffic_model(traffic, receipt->model), *sold = own;

	for (unsigned i = 0; own && i < own->fallback.count && !is_sold(settings, sold); i++)
		sold = traffic_model(traffic, slice_of_string(own->fallback.list[i]));
	if (!is_sold(settings, sold))
		sold = traffic_model(traffic, slice_of_string(settings->routing.baseline_model));
	return is_sold(settings, sold) ? traffic_cost_nusd(sold, receipt) : -1;
}

unsigned traffic_hour(const struct receipt *receipt)
{
	return (unsigned)(receipt->wall_ns / LIMIT_HOUR_NS % DAY_HOURS);
}

double traffic_log_wait(const struct receipt *receipt)
{
	return log1p((double)(receipt->stream ? receipt->ttft_ns : receipt->latency_ns) / NS_PER_US);
}

static uint64_t earlier_ns(uint64_t first_ns, const struct receipt *receipt)
{
	return first_ns ? MIN(first_ns, receipt->wall_ns) : receipt->wall_ns;
}

static void add_model(struct key_traffic *key, const struct model_settings *model)
{
	for (unsigned i = 0; i < key->model_count; i++)
		if (key->models[i] == model)
			return;
	if (model && key->model_count == KEY_MODELS_MAX)
		key->roams = true;
	else if (model)
		key->models[key->model_count++] = model;
}

static bool add_key(struct traffic *traffic, const struct receipt *receipt, const struct facts *facts)
{
	struct key_traffic *key = row_of(&traffic->keys, receipt->key_id, sizeof(*key));

	if (!key)
		return false;
	key->served += receipt->status == 200;
	key->first_ns = earlier_ns(key->first_ns, receipt);
	key->roams |= receipt->decision.automatic || receipt->endpoint.data || facts_have(facts, FACT_CHAIN);
	if (!key->roams) {
		add_model(key, traffic_model(traffic, receipt->requested_model));
		add_model(key, traffic_model(traffic, receipt->model));
	}
	return true;
}

static bool add_simple(struct traffic *traffic, const struct receipt *receipt)
{
	struct simple_traffic *simple;

	if (!slice_equal(receipt->bucket, SLICE("simple")) || !slice_equal(receipt->strategy, SLICE("direct")) ||
		receipt->attempt_count)
		return true;
	simple = row_of(&traffic->simple, receipt->model, sizeof(*simple));
	if (!simple)
		return false;
	simple->requests++;
	simple->prompt_tokens += receipt->prompt_tokens;
	simple->completion_tokens += receipt->completion_tokens;
	simple->cost_nusd = add_nusd(simple->cost_nusd, receipt->provider_cost_nusd);
	return true;
}

static bool add_shadow(struct traffic *traffic, const struct receipt *receipt, const struct facts *facts)
{
	const struct model_settings *small = NULL;
	struct fact_agreement agreement = {0};
	struct shadow_traffic *shadow;
	char memory[ROW_NAME_BYTES];

	if (FACTS_FIRST(facts, FACT_AGREEMENT, &agreement))
		small = recall_model(traffic->snapshot->settings, agreement.model);
	if (!small)
		return true;
	shadow = row_of(
		&traffic->shadows, row_name(memory, slice_of_string(small->id), receipt->model), sizeof(*shadow));
	if (!shadow)
		return false;
	shadow->compared++;
	shadow->agreed += agreement.permille >= AGREEMENT_MUCH_PERMILLE;
	return true;
}

static bool add_prefix(struct traffic *traffic, const struct receipt *receipt, const struct facts *facts)
{
	struct prefix_traffic *prefix;
	char memory[ROW_NAME_BYTES];
	bool repeats = false;
	uint64_t hash;

	if (receipt->prompt_tokens < PREFIX_TOKENS || !FACTS_FIRST(facts, FACT_PREFIX, &hash))
		return true;
	prefix = row_of(&traffic->prefixes, row_name(memory, receipt->key_id, receipt->model), sizeof(*prefix));
	if (!prefix)
		return false;
	for (unsigned i = 0; i < MIN(prefix->samples, PREFIXES_KEPT); i++)
		repeats |=
			prefix->latest[i].hash == hash && prefix->latest[i].wall_ns < receipt->wall_ns + PREFIX_GAP_NS;
	prefix->latest[prefix->samples % PREFIXES_KEPT].hash = hash;
	prefix->latest[prefix->samples % PREFIXES_KEPT].wall_ns = receipt->wall_ns;
	prefix->samples++;
	prefix->repeats += repeats;
	prefix->cached += receipt->cached_tokens > 0;
	return true;
}

static bool add_hour(struct traffic *traffic, const struct receipt *receipt)
{
	char memory[ROW_NAME_BYTES];
	struct hour_traffic *hour;

	if (receipt->attempt_count)
		return true;
	hour = row_of(&traffic->hours[receipt->stream], row_name(memory, receipt->model, receipt->provider),
		DAY_HOURS * sizeof(*hour));
	if (!hour)
		return false;
	hour += traffic_hour(receipt);
	hour->requests++;
	hour->tokens += receipt->stream ? receipt->prompt_tokens : receipt->completion_tokens;
	hour->days |= 1u << receipt->wall_ns / LIMIT_DAY_NS % 32;
	hour->log_wait += traffic_log_wait(receipt);
	return true;
}

static bool add_gpu(struct traffic *traffic, const struct receipt *receipt)
{
	struct gpu_traffic *gpu;
	int64_t api_nusd;

	if (!traffic_gpu(traffic, receipt->provider))
		return true;
	gpu = row_of(&traffic->gpus, receipt->provider, sizeof(*gpu));
	if (!gpu)
		return false;
	api_nusd = traffic_api_nusd(traffic, receipt);
	gpu->requests++;
	gpu->unpriced += api_nusd < 0;
	gpu->api_nusd = add_nusd(gpu->api_nusd, MAX(api_nusd, 0));
	gpu->busy_ns += receipt->latency_ns;
	gpu->first_ns = earlier_ns(gpu->first_ns, receipt);
	return true;
}

bool traffic_add(struct traffic *traffic, const struct receipt *receipt)
{
	struct facts facts;

	facts_load(&facts, receipt->facts);
	traffic->receipts++;
	traffic->first_ns = earlier_ns(traffic->first_ns, receipt);
	if (!add_key(traffic, receipt, &facts))
		return false;
	if (!receipt_was_bought(receipt))
		return true;
	return add_simple(traffic, receipt) && add_shadow(traffic, receipt, &facts) &&
	       add_prefix(traffic, receipt, &facts) && add_hour(traffic, receipt) && add_gpu(traffic, receipt);
}

void traffic_fini(struct traffic *traffic)
{
	trie_fini(&traffic->keys);
	trie_fini(&traffic->simple);
	trie_fini(&traffic->shadows);
	trie_fini(&traffic->prefixes);
	trie_fini(&traffic->hours[0]);
	trie_fini(&traffic->hours[1]);
	trie_fini(&traffic->gpus);
}
