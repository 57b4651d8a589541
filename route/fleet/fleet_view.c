/* One configuration's view of the fleet: see fleet.h. */
#include "route/fleet/registry.h"

#include "route/fleet/allowed.h"
#include "route/fleet/failover.h"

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

	if (!credential || deployment->credential || credential->workspace)
		return whole;
	for (unsigned i = 0; i < provider->credential_count; i++)
		if (!provider->credentials[i].workspace &&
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
static bool add_option(struct fleet *fleet, struct fleet_view *view, const struct model_settings *model,
	const struct deployment_settings *deployment, const struct credential_settings *credential)
{
	const struct provider_settings *provider = &view->settings->providers[deployment->provider];
	struct fleet_deployment *d = fleet_register(
		fleet, provider->name, credential ? credential->name : "none", deployment->upstream_model);

	if (!d)
		return false;
	view->options[view->option_count++] = (struct fleet_option){.model = model,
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
static bool add_common(struct fleet *fleet, struct fleet_view *view, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	const struct provider_settings *provider = &view->settings->providers[deployment->provider];
	unsigned common = 0;

	for (unsigned i = 0; i < provider->credential_count; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (credential->workspace)
			continue;
		common++;
		if (deployment->credential && strcmp(deployment->credential, credential->name) != 0)
			continue;
		if (credential_serves(credential, model, deployment) &&
			!add_option(fleet, view, model, deployment, credential))
			return false;
	}
	return common || add_option(fleet, view, model, deployment, NULL);
}

/* Workspaces' own credentials serve a deployment whatever credential it names, so once for those that differ only
 * there. */
static bool add_connections(struct fleet *fleet, struct fleet_view *view, const struct model_settings *model,
	const struct deployment_settings *deployment)
{
	const struct provider_settings *provider = &view->settings->providers[deployment->provider];

	for (const struct deployment_settings *earlier = model->deployments; earlier < deployment; earlier++)
		if (earlier->provider == deployment->provider &&
			strcmp(earlier->upstream_model, deployment->upstream_model) == 0)
			return true;
	for (unsigned i = 0; i < provider->credential_count; i++)
		if (provider->credentials[i].workspace &&
			!add_option(fleet, view, model, deployment, &provider->credentials[i]))
			return false;
	return true;
}

/* Within a workspace they stay as declared. */
static int by_workspace(const void *left, const void *right)
{
	const struct fleet_option *a = left, *b = right;
	int order = strcmp(a->credential->workspace, b->credential->workspace);

	if (order)
		return order;
	return (int)(a->deployment == b->deployment ? a->credential - b->credential : a->deployment - b->deployment);
}

static bool add_model(struct fleet *fleet, struct fleet_view *view, unsigned index)
{
	const struct model_settings *model = &view->settings->models[index];
	unsigned first;

	for (unsigned d = 0; d < model->deployment_count; d++)
		if (!add_common(fleet, view, model, &model->deployments[d]))
			return false;
	first = view->option_count;
	for (unsigned d = 0; d < model->deployment_count; d++)
		if (!add_connections(fleet, view, model, &model->deployments[d]))
			return false;
	qsort(view->options + first, view->option_count - first, sizeof(*view->options), by_workspace);
	view->first_connection[index] = first;
	view->first_option[index + 1] = view->option_count;
	return true;
}

static void list_deployments(struct fleet_view *view)
{
	for (struct fleet_option *option = view->options; option < view->options + view->option_count; option++) {
		if (option->of->last_use) {
			option->of->last_use->next_use = option;
		} else {
			view->first_uses[view->deployment_count] = option;
			view->deployments[view->deployment_count++] = option->of;
		}
		option->of->last_use = option;
	}
	for (unsigned i = 0; i < view->deployment_count; i++)
		view->deployments[i]->last_use = NULL;
}

static bool fill_locked(struct fleet *fleet, struct fleet_view *view)
{
	for (unsigned m = 0; m < view->settings->model_count; m++)
		if (!add_model(fleet, view, m))
			return false;
	for (unsigned i = 0; i < view->failover_count; i++) {
		struct failover *failover = &view->failovers[i];

		failover->option = &view->options[view->option_count];
		if (!add_option(fleet, view, failover->model, &failover->deployment, failover->credential))
			return false;
	}
	list_deployments(view);
	return true;
}

static bool fill(struct fleet *fleet, struct fleet_view *view)
{
	bool filled;

	pthread_mutex_lock(&fleet->making);
	filled = fill_locked(fleet, view);
	pthread_mutex_unlock(&fleet->making);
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

static bool allocate(struct fleet_view *view)
{
	const struct settings *settings = view->settings;
	size_t most = options_max(settings) + view->failover_count;

	view->options = calloc(most, sizeof(*view->options));
	view->deployments = calloc(most, sizeof(struct fleet_deployment *));
	view->first_option = calloc(settings->model_count + 1, sizeof(*view->first_option));
	view->budgets = calloc((size_t)settings->model_count * view->shard_count + 1, sizeof(*view->budgets));
	view->hedges = calloc((size_t)settings->model_count * view->shard_count + 1, sizeof(*view->hedges));
	view->first_uses = calloc(most, sizeof(struct fleet_option *));
	view->first_connection = calloc(settings->model_count + 1, sizeof(*view->first_connection));
	return view->options && view->deployments && view->first_option && view->budgets && view->hedges &&
	       view->first_uses && view->first_connection;
}

struct fleet_view *fleet_view_make(struct fleet *fleet, const struct settings *settings)
{
	struct fleet_view *view = calloc(1, sizeof(*view));

	if (!view)
		return NULL;
	view->settings = settings;
	view->shard_count = fleet->shard_count;
	view->rules = (struct breaker_rules){
		.consecutive_failures = settings->routing.more.breaker.consecutive_failures,
		.error_rate_milli = settings->routing.more.breaker.error_rate_milli,
		.min_requests = settings->routing.more.breaker.min_requests,
		.window_ns = settings->routing.more.breaker.window_ns,
		.open_ns = settings->routing.more.breaker.open_ns,
	};
	view->rules_apart = view->rules;
	view->rules_apart.min_requests = UINT32_MAX;
	view->sticky = &fleet->sticky;
	if (!failover_list(view) || !allocate(view) || !fill(fleet, view)) {
		fleet_view_free(view);
		return NULL;
	}
	return view;
}

void fleet_view_free(struct fleet_view *view)
{
	if (!view)
		return;
	free(view->failovers);
	free(view->first_connection);
	free(view->first_uses);
	free(view->hedges);
	free(view->budgets);
	free(view->first_option);
	free(view->deployments);
	free(view->options);
	free(view);
}

struct fleet_deployment *fleet_view_find(const struct fleet_view *view, struct slice name)
{
	for (unsigned i = 0; i < view->deployment_count; i++)
		if (slice_equal(slice_of_string(view->deployments[i]->name), name))
			return view->deployments[i];
	return NULL;
}

struct fleet_span fleet_connections(const struct fleet_view *view, unsigned model, const char *workspace)
{
	const struct fleet_option *low = view->options + view->first_connection[model];
	const struct fleet_option *end = view->options + view->first_option[model + 1], *high = end;

	if (low == end || !workspace)
		return (struct fleet_span){end, end};
	while (low < high) {
		const struct fleet_option *middle = low + (high - low) / 2;

		if (strcmp(middle->credential->workspace, workspace) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	while (high < end && strcmp(high->credential->workspace, workspace) == 0)
		high++;
	return (struct fleet_span){low, high};
}
