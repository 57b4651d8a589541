/* The models with their prices and limits, the keys that may use one, and the providers that serve them. */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/metering/money/price.h"
#include "route/metering/money/price_names.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/serve/local/pages.h"
#include "route/settings/catalog.h"
#include "route/settings/rates.h"
#include "route/settings/text.h"

enum { KEYS_A_PAGE = 1000 }; /* keys examined, not keys listed */

struct question {
	struct model_index_viewer viewer;
	const struct model_settings *model;
	struct slice cursor;
};

static struct model_index_viewer viewer_of(const struct request *request, const struct key_settings *key)
{
	return (struct model_index_viewer){key,
		tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace)),
		&request->settings->routing.more};
}

static void print_providers(const struct model_settings *model, struct text *json)
{
	json_put_array(json, "providers");
	for (unsigned i = 0; i < model->deployment_count; i++) {
		unsigned first = 0;

		while (model->deployments[first].provider != model->deployments[i].provider)
			first++;
		if (first == i)
			json_put_string(json, NULL, model->deployments[i].provider_name);
	}
	text_char(json, ']');
}

/* One pico-USD per token is 1,000 nano-USD per million tokens. */
static void print_price(const struct price_settings *price, struct text *json)
{
	text_char(json, '{');
	json_put_usd(json, "input", 1000 * price->input_pusd);
	json_put_usd(
		json, "cached_input", 1000 * (price->has_cached_input ? price->cached_input_pusd : price->input_pusd));
	json_put_usd(json, "output", 1000 * price->output_pusd);
	text_char(json, '}');
}

static void print_rates(const struct price_settings *price, struct text *json)
{
	json_put_array(json, "rates");
	for (struct rate rate = {0}; rate_next(&rate);) {
		if (!rate_is_stated(price, rate))
			continue;
		json_put_object(json, NULL);
		text_char(json_put(json, "name"), '"');
		rate_print_name(rate, json);
		text_char(json, '"');
		json_put_usd(json, "usd", rate_nusd(price, rate));
		text_char(json, '}');
	}
	text_char(json, ']');
	json_put_u64_or_null(json, "above_tokens", price->above_tokens);
}

static void print_model(const struct model_settings *model, uint64_t wall_ns, struct text *json)
{
	const struct price_settings *price = price_at(deployment_price(model, model->deployments), wall_ns);

	text_char(json, '{');
	json_put_string(json, "id", model->id);
	json_put_strings(json, "aliases", model->aliases.list, model->aliases.count);
	print_providers(model, json);
	json_put_strings(json, "fallback", model->fallback.list, model->fallback.count);
	json_put_bool(json, "from_wildcard", model->from_wildcard);
	if (json_put_known(json, "price", model->price.known))
		print_price(price, json);
	print_rates(price, json);
	json_put_u64_or_null(json, "context_window", model->context_window);
	json_put_u64_or_null(json, "max_output_tokens", model->max_output_tokens);
	text_milli(json_put(json, "quality"), model->quality_milli);
	json_put_bool(json, "quality_known", model->has_quality || model->has_catalog_quality);
	json_put_bool(json, "by_name_only", model->by_name_only);
	json_put_strings(json, "capabilities", model->capabilities.list, model->capabilities.count);
	json_put_bool(json, "hosted", model->hosted);
	text_char(json, '}');
}

static void print_models(const struct request *request, struct text *json)
{
	const struct question *question = request_handler(request, HANDLER_MODELS_QUESTION);

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < request->settings->model_count; i++) {
		const struct model_settings *model = &request->settings->models[i];

		if (model->unlisted || (question->viewer.key && !model_index_shows(request->snapshot->model_index,
									question->viewer, model)))
			continue;
		print_model(model, request->received_wall_ns, json_put(json, NULL));
	}
	text_literal(json, "]}\n");
}

static void answer(struct request *request, struct question question, request_printer *print)
{
	request_set_handler(request, HANDLER_MODELS_QUESTION, &question);
	request_answer_printed(request, MEDIA_JSON, print);
	request_set_handler(request, HANDLER_NONE, NULL);
}

static void admin_models(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct question question = {0};

	while (request_next_parameter(request, &rest, &name, &value)) {
		const struct key_settings *key =
			bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_KEY, value);

		if (!slice_equal(name, SLICE("key"))) {
			request_refuse_invalid(
				request, SLICE("invalid_query"), SLICE("The only parameter is key."), name);
			return;
		}
		if (!key) {
			page_refuse(request, 404, SLICE("key_not_found"),
				SLICE("There is no key with this id. GET /admin/keys lists them."), name);
			return;
		}
		question.viewer = viewer_of(request, key);
	}
	answer(request, question, print_models);
}

static bool may_use(const struct request *request, const struct key_settings *key, const struct model_settings *model)
{
	bool expired = key->expires_at_ns && key->expires_at_ns <= request->received_wall_ns;

	return !key->disabled && !key->revoked_at_ns && !expired &&
	       model_index_shows(request->snapshot->model_index, viewer_of(request, key), model);
}

static void print_keys(const struct request *request, struct text *json)
{
	const struct question *question = request_handler(request, HANDLER_MODELS_QUESTION);
	struct tenant_walk walk = {.index = request->snapshot->keys, .kind = TENANT_KEY, .after = question->cursor};
	const struct key_settings *key = NULL;

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < KEYS_A_PAGE && (key = bounds_walk_next(request->admin.bounds, &walk)); i++) {
		if (!may_use(request, key, question->model))
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "id", key->id);
		json_put_string(json, "name", key->name);
		json_put_string(json, "workspace", key->workspace);
		json_put_string(json, "team", key->team);
		text_char(json, '}');
	}
	text_char(json, ']');
	json_put_string(json, "next_cursor", key ? key->id : NULL);
	text_literal(json, "}\n");
}

static void admin_model_keys(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct question question = {0};

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("model"))) {
			question.model = model_index_find(request->snapshot->model_index, value);
		} else if (slice_equal(name, SLICE("cursor")) && value.size <= RECORD_ID_BYTES_MAX) {
			question.cursor = value;
		} else {
			request_refuse_invalid(request, SLICE("invalid_query"),
				SLICE("The parameters are model, and cursor from the previous page."), name);
			return;
		}
	}
	if (question.model)
		answer(request, question, print_keys);
	else
		page_refuse(request, 404, SLICE("model_not_found"),
			SLICE("Name a model of GET /admin/models: model=ID."), SLICE("model"));
}

void admin_print_url(struct text *json, const char *name, const struct provider_settings *provider, struct slice path)
{
	const struct url_parts url = {
		.https = provider->tls, .host = slice_of_string(provider->host), .port = provider->port};

	text_string(json_put(json, name), url.https ? "\"https://" : "\"http://");
	url_add_authority(&url, json);
	text_json_unquoted(json, path);
	text_char(json, '"');
}

/* Finding a price's source takes a search, so a list of all models goes without these. */
static void print_details(const struct request *request, const struct model_settings *model,
	const struct deployment_settings *deployment, struct text *json)
{
	const struct provider_settings *provider = &request->settings->providers[deployment->provider];
	const char *source = price_catalog_source(request->settings, deployment);

	json_put_object(json, "details");
	if (json_put_known(json, "price", model->price.known))
		print_price(price_at(deployment_price(model, deployment), request->received_wall_ns), json);
	json_put_string(
		json, "catalog_source", source ? source : price_catalog_source(request->settings, model->deployments));
	json_put_string(json, "plain_model", deployment->bedrock.plain_model);
	json_put_strings(json, "capabilities", model->capabilities.list, model->capabilities.count);
	json_put_u64_or_null(json, "context_window", model->context_window);
	json_put_u64_or_null(json, "max_output_tokens", model->max_output_tokens);
	json_put_string(json, "vendor", vendor_names[deployment->traits.vendor]);
	json_put_bool(json, "reasons", deployment->traits.thinking > THINKING_NEVER);
	json_put_bool(json, "lacks_prompt_cache", deployment->traits.lacks_prompt_cache);
	json_put_u64_or_null(json, "idle_ms", provider->fixed.idle_ns / NS_PER_MS);
	json_put_u64_or_null(json, "total_ms", provider->fixed.total_ns / NS_PER_MS);
	text_char(json, '}');
}

static void print_served(
	const struct request *request, const struct model_settings *model, unsigned provider, struct text *json)
{
	const struct question *question = request_handler(request, HANDLER_MODELS_QUESTION);

	if (question->model && question->model != model)
		return;
	for (unsigned i = 0; i < model->deployment_count; i++) {
		if (model->deployments[i].provider != provider)
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "id", model->id);
		json_put_string(json, "credential", model->deployments[i].credential);
		json_put_string(json, "upstream_model", model->deployments[i].upstream_model);
		if (question->model)
			print_details(request, model, &model->deployments[i], json);
		text_char(json, '}');
	}
}

static void print_all_providers(const struct request *request, struct text *json)
{
	const struct settings *settings = request->settings;

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < settings->provider_count; i++) {
		json_put_object(json, NULL);
		json_put_string(json, "name", settings->providers[i].name);
		json_put_string(json, "kind", settings->providers[i].kind->name);
		/* As it is called: with the default of its kind, and a version path that the file may leave out. */
		admin_print_url(
			json, "base_url", &settings->providers[i], slice_of_string(settings->providers[i].path_prefix));
		json_put_array(json, "models");
		for (unsigned model = 0; model < settings->model_count; model++)
			print_served(request, &settings->models[model], i, json);
		text_literal(json, "]}");
	}
	text_literal(json, "]}\n");
}

static void admin_providers(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct question question = {0};

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (!slice_equal(name, SLICE("model")))
			continue;
		question.model = model_index_find(request->snapshot->model_index, value);
		if (!question.model) {
			page_refuse(request, 404, SLICE("model_not_found"),
				SLICE("There is no model with this name. `tollgate models` lists them."), name);
			return;
		}
	}
	answer(request, question, print_all_providers);
}

const struct route admin_models_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/models", ACTION_VIEW, admin_models), .bounds = BOUNDS_TENANTS},
	{ADMIN_ROUTE(HTTP_GET, "/admin/models/keys", ACTION_VIEW_TENANTS, admin_model_keys), .bounds = BOUNDS_TENANTS},
	/* An address can name an account, so it is only for the roles that see to the bills. */
	{ADMIN_ROUTE(HTTP_GET, "/admin/providers", ACTION_VIEW_BALANCE, admin_providers)},
	{0},
};
