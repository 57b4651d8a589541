#include "route/admin/recommendations/traffic.h"

#include "route/routing/auto/agreement.h"
#include "route/serve/model/replay/recall.h"
#include "route/admin/what_if/outcome.h"
#include "route/admin/what_if/rows.h"

#include <assert.h>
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

const struct workspace_settings *traffic_workspace(const struct traffic *traffic, const struct key_settings *key)
{
	return tenant_index_item(traffic->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace));
}

const struct model_settings *traffic_asked(const struct traffic *traffic, const struct receipt *receipt)
{
	return receipt_is_shadow(receipt) ? NULL : traffic_model(traffic, receipt->requested_model);
}

double traffic_cache_savings_nusd(
	const struct model_settings *model, uint64_t read_tokens, uint64_t written_tokens, uint64_t wall_ns)
{
	const struct usage plain = {.prompt_tokens = read_tokens + written_tokens};
	const struct usage cached = {.prompt_tokens = plain.prompt_tokens,
		.cached_tokens = read_tokens,
		.cache_write_tokens = written_tokens};

	return (double)(price_charge(&model->price, &plain, wall_ns, 0).total_nusd -
			price_charge(&model->price, &cached, wall_ns, 0).total_nusd);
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

void *traffic_row(struct traffic *traffic, struct trie *rows, struct slice name, size_t size)
{
	void *row;

	if (rows->count >= TRAFFIC_ROWS_MAX)
		return trie_get(rows, name);
	row = row_of(rows, name, size);
	traffic->out_of_memory |= !row;
	return row;
}

static uint32_t day_bit(const struct receipt *receipt)
{
	static_assert(TRAFFIC_DAYS < 32, "each day has a bit of its own");
	return 1u << receipt->wall_ns / LIMIT_DAY_NS % 32;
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

static void add_key(struct traffic *traffic, const struct receipt *receipt, const struct replay_inputs *inputs)
{
	struct key_traffic *key = traffic_row(traffic, &traffic->keys, receipt->key_id, sizeof(*key));

	if (!key)
		return;
	key->requests += !receipt_is_shadow(receipt);
	key->served += receipt->status == 200;
	key->first_ns = earlier_ns(key->first_ns, receipt);
	key->last_ns = MAX(key->last_ns, receipt->wall_ns);
	key->days |= day_bit(receipt);
	key->roams |= receipt->decision.automatic || receipt->endpoint.data || inputs_have(inputs, INPUT_CHAIN);
	if (!key->roams) {
		add_model(key, traffic_model(traffic, receipt->requested_model));
		add_model(key, traffic_model(traffic, receipt->model));
	}
}

static void add_shadow(struct traffic *traffic, const struct receipt *receipt, const struct replay_inputs *inputs)
{
	const struct model_settings *small = NULL;
	struct input_agreement agreement = {0};
	struct shadow_traffic *shadow;
	char memory[ROW_NAME_BYTES];

	if (INPUTS_FIRST(inputs, INPUT_AGREEMENT, &agreement))
		small = recall_model(traffic->snapshot->settings, agreement.model);
	if (!small)
		return;
	shadow = traffic_row(traffic, &traffic->shadows, row_name(memory, slice_of_string(small->id), receipt->model),
		sizeof(*shadow));
	if (!shadow)
		return;
	shadow->compared++;
	shadow->agreed += agreement.permille >= AGREEMENT_MUCH_PERMILLE;
}

static void add_prefix(struct traffic *traffic, const struct receipt *receipt, const struct replay_inputs *inputs)
{
	struct prefix_traffic *prefix;
	char memory[ROW_NAME_BYTES];
	bool repeats = false;
	uint64_t hash;

	if (receipt->prompt_tokens < PREFIX_TOKENS || !INPUTS_FIRST(inputs, INPUT_PREFIX, &hash))
		return;
	prefix = traffic_row(
		traffic, &traffic->prefixes, row_name(memory, receipt->key_id, receipt->model), sizeof(*prefix));
	if (!prefix)
		return;
	for (unsigned i = 0; i < MIN(prefix->samples, PREFIXES_KEPT); i++)
		repeats |= prefix->latest[i].hash == hash &&
			   traffic_are_near(prefix->latest[i].wall_ns, receipt->wall_ns, PREFIX_GAP_NS);
	prefix->latest[prefix->samples % PREFIXES_KEPT].hash = hash;
	prefix->latest[prefix->samples % PREFIXES_KEPT].wall_ns = receipt->wall_ns;
	prefix->samples++;
	prefix->repeats += repeats;
	prefix->cached += receipt->cached_tokens > 0;
}

static void add_hour(struct traffic *traffic, const struct receipt *receipt)
{
	char memory[ROW_NAME_BYTES];
	struct hour_traffic *hour;

	if (receipt->attempt_count)
		return;
	hour = traffic_row(traffic, &traffic->hours[receipt->stream],
		row_name(memory, receipt->model, receipt->provider), DAY_HOURS * sizeof(*hour));
	if (!hour)
		return;
	hour += traffic_hour(receipt);
	hour->requests++;
	hour->tokens += receipt->stream ? receipt->prompt_tokens : receipt->completion_tokens;
	hour->days |= day_bit(receipt);
	hour->log_wait += traffic_log_wait(receipt);
}

static void add_gpu(struct traffic *traffic, const struct receipt *receipt)
{
	struct gpu_traffic *gpu;
	int64_t api_nusd;

	if (!traffic_gpu(traffic, receipt->provider))
		return;
	gpu = traffic_row(traffic, &traffic->gpus, receipt->provider, sizeof(*gpu));
	if (!gpu)
		return;
	api_nusd = traffic_api_nusd(traffic, receipt);
	gpu->requests++;
	gpu->unpriced += api_nusd < 0;
	gpu->api_nusd = add_nusd(gpu->api_nusd, MAX(api_nusd, 0));
	gpu->busy_ns += receipt->latency_ns;
	gpu->first_ns = earlier_ns(gpu->first_ns, receipt);
}

bool traffic_add(struct traffic *traffic, const struct receipt *receipt)
{
	struct traffic_call call; /* not cleared, since its inputs are large */

	call.receipt = receipt;
	call.key = key_find_by_id(traffic->snapshot->keys, receipt->key_id);
	call.workspace = call.key ? traffic_workspace(traffic, call.key) : NULL;
	inputs_load(&call.inputs, receipt->facts);
	traffic->receipts++;
	traffic->first_ns = earlier_ns(traffic->first_ns, receipt);
	traffic->last_ns = MAX(traffic->last_ns, receipt->wall_ns);
	add_key(traffic, receipt, &call.inputs);
	if (receipt->paid_by_caller) /* no change would save the gateway anything */
		return !traffic->out_of_memory;
	if (api_calls_models(receipt->api))
		traffic_add_models(traffic, &call);
	if (receipt_was_bought(receipt)) {
		add_shadow(traffic, receipt, &call.inputs);
		add_prefix(traffic, receipt, &call.inputs);
		add_hour(traffic, receipt);
		add_gpu(traffic, receipt);
		traffic_add_repeats(traffic, &call);
	}
	return !traffic->out_of_memory;
}

void traffic_fini(struct traffic *traffic)
{
	struct trie *const tables[] = {&traffic->keys, &traffic->models, &traffic->deployments, &traffic->shadows,
		&traffic->repeats, &traffic->turns, &traffic->prefixes, &traffic->hours[0], &traffic->hours[1],
		&traffic->gpus};

	for (size_t i = 0; i < countof(tables); i++)
		trie_fini(tables[i]);
	free(traffic->sightings);
	traffic->sightings = NULL;
}
