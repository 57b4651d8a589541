/* One configuration's view of the deployments: see deployments.h. */
#include "route/routing/deployments/registry.h"

#include "route/routing/deployments/failover.h"
#include "route/routing/deployments/parts.h"
#include "route/settings/model_index.h"

#include <stdlib.h>

/*
 * The share of a deployment's weight that one of its credentials has. A scale keeps what a division would lose: weights
 * are at most 1000 each, so that the product stays far below what balance_choose() takes.
 */
static uint64_t weight_of(const struct model_settings *model, const struct deployment_settings *deployment,
	const struct provider_settings *provider, const struct credential_settings *credential)
{
	enum { SCALE = 65536 };
	uint64_t whole = (uint64_t)deployment->weight_milli * SCALE / 1000, sum = 0;

	if (!credential || deployment->credential || credential->workspace || credential->from_caller)
		return whole;
	for (unsigned i = 0; i < provider->credential_count; i++)
		if (!provider->credentials[i].from_caller &&
			credential_serves(&provider->credentials[i], model, deployment))
			sum += provider->credentials[i].weight;
	if (sum == 0)
		return credential == provider->credentials ? whole : 0;
	return whole * credential->weight / sum;
}

static uint32_t calls_max(const struct provider_settings *provider)
{
	uint32_t gpu = provider->has_gpu ? provider->gpu_max_concurrency : 0, own = provider->max_concurrency;

	return own == 0 || (gpu && gpu < own) ? gpu : own;
}

/* `credential` is NULL where the provider needs none. */
static bool add_option(struct deployments *deployments, struct deployment_view *view,
	const struct model_settings *model, const struct deployment_settings *deployment,
	const struct credential_settings *credential)
{
	const struct provider_settings *provider = &view->settings->providers[deployment->provider];
	/* Release 0.4.0 ignored LiteLLM's model_id, and stores and metrics have the name that it gave. */
	const char *plain = deployment->bedrock.plain_model;
	struct deployment *d = deployments_register(deployments, provider->name, credential ? credential->name : "none",
		plain ? plain : deployment->upstream_model);

	if (!d)
		return false;
	view->takes_own_credentials |= credential_is_from_caller(credential);
	view->options[view->option_count++] = (struct deployment_option){.model = model,
		.deployment = deployment,
		.provider = provider,
		.credential = credential,
		.of = d,
		.weight = weight_of(model, deployment, provider, credential),
		.calls_max = calls_max(provider),
		.filled_first = provider->has_gpu};
	return true;
}

/* Credentials that every workspace may use; a provider that needs none has one option without. */
static bool add_common(struct deployments *deployments, struct deployment_view *view,
	const struct model_settings *model, const struct deployment_settings *deployment)
{
	const struct provider_settings *provider = &view->settings->providers[deployment->provider];

	for (unsigned i = 0; i < provider->credential_count; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (deployment->credential && strcmp(deployment->credential, credential->name) != 0)
			continue;
		if (credential_serves(credential, model, deployment) &&
			!add_option(deployments, view, model, deployment, credential))
			return false;
	}
	return provider->credential_count || add_option(deployments, view, model, deployment, NULL);
}

static bool add_model(struct deployments *deployments, struct deployment_view *view, unsigned index)
{
	const struct model_settings *model = &view->settings->models[index];

	for (unsigned d = 0; d < model->deployment_count; d++)
		if (!add_common(deployments, view, model, &model->deployments[d]))
			return false;
	view->first_option[index + 1] = view->option_count;
	return true;
}

static void list_deployments(struct deployment_view *view)
{
	for (struct deployment_option *option = view->options; option < view->options + view->option_count; option++) {
		if (option->of->last_use)
			option->of->last_use->next_use = option;
		else
			view->first_uses[view->deployment_count++] = option;
		option->of->last_use = option;
	}
	for (unsigned i = 0; i < view->deployment_count; i++)
		view->first_uses[i]->of->last_use = NULL;
}

static bool fill_locked(struct deployments *deployments, struct deployment_view *view)
{
	for (unsigned m = 0; m < view->settings->model_count; m++)
		if (!add_model(deployments, view, m))
			return false;
	for (unsigned i = 0; i < view->failover_count; i++) {
		struct failover *failover = &view->failovers[i];

		failover->option = &view->options[view->option_count];
		if (!add_option(deployments, view, failover->model, &failover->deployment, failover->credential))
			return false;
	}
	list_deployments(view);
	return true;
}

static bool fill(struct deployments *deployments, struct deployment_view *view)
{
	bool filled;

	pthread_mutex_lock(&deployments->making);
	filled = fill_locked(deployments, view);
	pthread_mutex_unlock(&deployments->making);
	return filled;
}

static size_t options_max(const struct settings *settings)
{
	size_t count = 1;

	for (unsigned m = 0; m < settings->model_count; m++)
		for (unsigned d = 0; d < settings->models[m].deployment_count; d++) {
			unsigned credentials =
				settings->providers[settings->models[m].deployments[d].provider].credential_count;

			count += credentials + 1;
		}
	return count;
}

static bool allocate_options(struct deployment_view *view, size_t most)
{
	view->options = calloc(most, sizeof(*view->options));
	view->first_uses = calloc(most, sizeof(struct deployment_option *));
	view->first_option = calloc(view->settings->model_count + 1, sizeof(*view->first_option));
	return view->options && view->first_uses && view->first_option;
}

static bool allocate(struct deployment_view *view)
{
	const struct settings *settings = view->settings;
	size_t slots = ((size_t)settings->model_count + 1) * view->shard_count;

	view->budgets = calloc(slots, sizeof(*view->budgets));
	view->hedges = calloc(slots, sizeof(*view->hedges));
	return view->budgets && view->hedges && allocate_options(view, options_max(settings) + view->failover_count);
}

struct deployment_view *deployment_view_make(struct deployments *deployments, const struct settings *settings)
{
	struct deployment_view *view = calloc(1, sizeof(*view));

	if (!view)
		return NULL;
	view->settings = settings;
	view->shard_count = deployments->health.shard_count;
	view->breaker_is_last_resort = settings->routing.more.breaker.last_resort;
	view->rules = (struct breaker_rules){
		.consecutive_failures = settings->routing.more.breaker.consecutive_failures,
		.error_rate_milli = (uint32_t)settings->routing.more.breaker.error_rate_milli,
		.min_requests = settings->routing.more.breaker.min_requests,
		.window_ns = settings->routing.more.breaker.window_ns,
		.open_ns = settings->routing.more.breaker.open_ns,
	};
	view->sticky = &deployments->sticky;
	for (unsigned i = 0; i < settings->model_count; i++)
		view->has_prompt_cache_model |= settings->models[i].prompt_cache == PROMPT_CACHE_AUTO;
	if (!failover_list(view) || !allocate(view) || !fill(deployments, view)) {
		deployment_view_free(view);
		return NULL;
	}
	return view;
}

void deployment_view_free(struct deployment_view *view)
{
	if (!view)
		return;
	failover_free(view);
	trie_fini(&view->parts);
	free(view->first_uses);
	free(view->hedges);
	free(view->budgets);
	free(view->first_option);
	free(view->options);
	free(view);
}

/* ---- parts ---- */

struct part {
	struct deployment_view view; /* first: deployment_view_free() frees the whole */
	unsigned count;
	struct deployment_connection connections[];
};

/* A connection replaces a deployment's credential, so deployments that differ only in that share one option. */
static bool add_connections(struct deployments *deployments, struct part *part, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	for (const struct deployment_settings *earlier = model->deployments; earlier < deployment; earlier++)
		if (earlier->provider == deployment->provider &&
			strcmp(earlier->upstream_model, deployment->upstream_model) == 0)
			return true;
	for (unsigned i = 0; i < part->count; i++)
		if (part->connections[i].provider == deployment->provider &&
			!add_option(deployments, &part->view, model, deployment, &part->connections[i].credential))
			return false;
	return true;
}

static size_t part_options_max(const struct part *part)
{
	const struct settings *settings = part->view.settings;
	size_t count = 1;

	for (unsigned m = 0; m < settings->model_count; m++)
		for (unsigned d = 0; d < settings->models[m].deployment_count; d++)
			for (unsigned i = 0; i < part->count; i++)
				count += part->connections[i].provider == settings->models[m].deployments[d].provider;
	return count;
}

static bool fill_part_locked(struct deployments *deployments, struct part *part)
{
	struct deployment_view *view = &part->view;

	for (unsigned m = 0; m < view->settings->model_count; m++) {
		const struct model_settings *model = &view->settings->models[m];

		for (unsigned d = 0; d < model->deployment_count; d++)
			if (!add_connections(deployments, part, model, &model->deployments[d]))
				return false;
		view->first_option[m + 1] = view->option_count;
	}
	list_deployments(view);
	return true;
}

static void free_part(void *part)
{
	deployment_view_free(part);
}

bool deployment_view_connect(struct deployments *deployments, struct deployment_view *view, const char *workspace,
	const struct deployment_connection *connections, unsigned count)
{
	struct part *part;
	bool filled;

	if (!count)
		return trie_remove(&view->parts, slice_of_string(workspace));
	part = calloc(1, sizeof(*part) + count * sizeof(*connections));
	if (!part || !trie_put(&view->parts, slice_of_string(workspace), part, free_part))
		return false;
	memcpy(part->connections, connections, count * sizeof(*connections));
	part->count = count;
	part->view.settings = view->settings;
	pthread_mutex_lock(&deployments->making);
	filled = allocate_options(&part->view, part_options_max(part)) && fill_part_locked(deployments, part);
	pthread_mutex_unlock(&deployments->making);
	part->view.settings = NULL; /* the part outlives them */
	return filled;
}

struct deployment_options deployment_connection_options(
	const struct deployment_view *view, unsigned model, const char *workspace)
{
	const struct deployment_view *part =
		view->parts.count && workspace ? trie_get(&view->parts, slice_of_string(workspace)) : NULL;

	return part ? deployment_common_options(part, model)
		    : (struct deployment_options){view->options, view->options};
}

const struct deployment_option *deployment_walk_next(struct deployment_walk *walk)
{
	const struct trie *parts = &walk->view->parts;
	const struct deployment_view *current = walk->part ? walk->part->value : walk->view;

	while (walk->at == current->deployment_count) {
		const struct trie_entry *next = walk->part ? trie_after(parts, walk->part->name) : trie_first(parts);

		if (!next)
			return NULL;
		walk->part = next;
		walk->at = 0;
		current = next->value;
	}
	return current->first_uses[walk->at++];
}

struct deployment *deployment_view_find(const struct deployment_view *view, struct slice name)
{
	struct deployment_walk walk = {.view = view};

	for (const struct deployment_option *use; (use = deployment_walk_next(&walk));)
		if (slice_equal(slice_of_string(use->of->name), name))
			return use->of;
	return NULL;
}
