/* The models with their prices and limits, and the keys that may use one. */
#include "route/admin/api/admin.h"

#include "route/metering/money/price.h"

enum { KEYS_A_PAGE = 1000 }; /* looked at */

struct question {
	struct catalog_viewer viewer;
	const struct model_settings *model;
	struct slice cursor;
};

static struct catalog_viewer viewer_of(const struct request *request, const struct key_settings *key)
{
	return (struct catalog_viewer){key,
		tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, slice_of_string(key->workspace)),
		&request->settings->routing.more};
}

static void print_text(const char *opening, const char *value, struct text *json)
{
	text_string(json, opening);
	text_json_or_null(json, slice_of_string(value));
}

static void print_texts(const char *opening, const struct strings *strings, struct text *json)
{
	text_string(json, opening);
	for (unsigned i = 0; i < strings->count; i++)
		print_text(i ? "," : "", strings->list[i], json);
	text_char(json, ']');
}

static void print_bound(const char *opening, uint32_t tokens, struct text *json)
{
	text_string(json, opening);
	if (tokens)
		text_u64(json, tokens);
	else
		text_literal(json, "null");
}

static void print_providers(const struct model_settings *model, struct text *json)
{
	for (unsigned i = 0; i < model->deployment_count; i++) {
		unsigned first = 0;

		while (model->deployments[first].provider != model->deployments[i].provider)
			first++;
		if (first == i)
			print_text(i ? "," : ",\"providers\":[", model->deployments[i].provider_name, json);
	}
	text_char(json, ']');
}

/* A pico-USD a token is a thousand nano-USD a million tokens. */
static void print_price(const struct price_settings *price, struct text *json)
{
	text_literal(json, "{\"input\":");
	text_usd(json, 1000 * price->input_pusd);
	text_literal(json, ",\"cached_input\":");
	text_usd(json, 1000 * (price->has_cached_input ? price->cached_input_pusd : price->input_pusd));
	text_literal(json, ",\"output\":");
	text_usd(json, 1000 * price->output_pusd);
	text_char(json, '}');
}

static void print_model(const struct model_settings *model, uint64_t wall_ns, struct text *json)
{
	print_text("{\"id\":", model->id, json);
	print_texts(",\"aliases\":[", &model->aliases, json);
	print_providers(model, json);
	text_string(json, model->price.known ? ",\"price\":" : ",\"price\":null");
	if (model->price.known)
		print_price(price_at(&model->price, wall_ns), json);
	print_bound(",\"context_window\":", model->context_window, json);
	print_bound(",\"max_output_tokens\":", model->max_output_tokens, json);
	text_literal(json, ",\"quality\":");
	text_milli(json, model->quality_milli);
	print_texts(",\"capabilities\":[", &model->capabilities, json);
	text_string(json, model->hosted ? ",\"hosted\":true}" : ",\"hosted\":false}");
}

static void print_models(const struct request *request, struct text *json)
{
	const struct question *question = request->handler;
	unsigned count = 0;

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < request->settings->model_count; i++) {
		const struct model_settings *model = &request->settings->models[i];

		if (question->viewer.key && !catalog_shows(request->snapshot->catalog, question->viewer, model))
			continue;
		text_string(json, count++ ? "," : "");
		print_model(model, request->received_wall_ns, json);
	}
	text_literal(json, "]}\n");
}

static void answer(struct request *request, struct question question, request_printer *print)
{
	request->handler = &question;
	request_answer_printed(request, MEDIA_JSON, print);
	request->handler = NULL;
}

static void admin_models(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct question question = {0};

	while (request_next_parameter(request, &rest, &name, &value)) {
		const struct key_settings *key = key_find_by_id(request->snapshot->keys, value);

		if (!slice_equal(name, SLICE("key"))) {
			request_refuse_invalid(
				request, SLICE("invalid_query"), SLICE("The only parameter is key."), name);
			return;
		}
		if (!key) {
			page_refuse(request, 404, SLICE("key_not_found"),
				SLICE("There is no key of this id. GET /admin/keys lists them."), name);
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
	       catalog_shows(request->snapshot->catalog, viewer_of(request, key), model);
}

static void print_keys(const struct request *request, struct text *json)
{
	const struct question *question = request->handler;
	struct tenant_walk walk = {.index = request->snapshot->keys, .kind = TENANT_KEY, .after = question->cursor};
	const struct key_settings *key = NULL;
	unsigned count = 0;

	text_literal(json, "{\"data\":[");
	for (unsigned i = 0; i < KEYS_A_PAGE && (key = tenant_walk_next(&walk)); i++) {
		if (!may_use(request, key, question->model))
			continue;
		print_text(count++ ? ",{\"id\":" : "{\"id\":", key->id, json);
		print_text(",\"name\":", key->name, json);
		print_text(",\"workspace\":", key->workspace, json);
		print_text(",\"team\":", key->team, json);
		text_char(json, '}');
	}
	print_text("],\"next_cursor\":", key ? key->id : NULL, json);
	text_literal(json, "}\n");
}

static void admin_model_keys(struct request *request)
{
	struct slice rest = request->http->head.query, name, value;
	struct question question = {0};

	while (request_next_parameter(request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("model"))) {
			question.model = catalog_find(request->snapshot->catalog, value);
		} else if (slice_equal(name, SLICE("cursor")) && value.size <= RECORD_ID_BYTES_MAX) {
			question.cursor = value;
		} else {
			request_refuse_invalid(request, SLICE("invalid_query"),
				SLICE("The parameters are model, and cursor as the last page gave it."), name);
			return;
		}
	}
	if (question.model)
		answer(request, question, print_keys);
	else
		page_refuse(request, 404, SLICE("model_not_found"),
			SLICE("Name a model of GET /admin/models: model=ID."), SLICE("model"));
}

const struct route admin_models_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/models", ACTION_VIEW, admin_models)},
	{ADMIN_ROUTE(HTTP_GET, "/admin/models/keys", ACTION_VIEW_TENANTS, admin_model_keys)},
	{0},
};
