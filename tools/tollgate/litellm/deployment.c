/* One entry of model_list: which service it calls, where, with which key and which parameters. */
#include "tools/tollgate/litellm/internal.h"
#include "tools/tollgate/litellm/services.h"

#include "route/settings/load.h"
#include "route/settings/text.h"

#include <stdlib.h>

#define DROP_PARAMS_DIFFERENCE                                                                                         \
	"sampling parameters that a model lacks are always dropped, and n, tools or a format never"
#define DROP_FIELDS_NOTE "the nearest is providers.unknown_fields: drop, which drops every field that the API lacks"

enum { TIMEOUT_MS_DEFAULT = 600000 /* LiteLLM's */, TIMEOUT_MS_MAX = 86400000 };

static const struct mapping parameters[] = {
	{"api_base base_url aws_bedrock_runtime_endpoint", AS_TEXT, .to = "providers.base_url"},
	{"api_version", AS_TEXT, .to = "providers."},
	{"region_name", AS_TEXT, .to = "providers.region"},
	{"timeout request_timeout", SECONDS_TO_MS, .to = "providers.timeouts.head_ms"},
	{"stream_timeout", SECONDS_TO_MS, .to = "providers.timeouts.first_token_ms"},
	{"api_key", AS_TEXT, .to = "credentials."},
	{"aws_access_key_id", AS_TEXT, .to = "credentials.access_key_id"},
	{"aws_secret_access_key", AS_TEXT, .to = "credentials.secret_access_key"},
	{"aws_session_token", AS_TEXT, .to = "credentials.session_token"},
	{"aws_region_name", AS_TEXT, .to = "credentials.region"},
	{"weight", AS_NUMBER, .to = "deployments."},
	{"order", AS_NUMBER, .to = "deployments."},
	{"temperature top_p top_k min_p max_tokens max_completion_tokens seed *_penalty", AS_NUMBER,
		.to = "models.defaults."},
	{"stop", AS_LIST, .to = "models.defaults."},
	{"reasoning_effort verbosity thinking logit_bias parallel_tool_calls dimensions input_type "
	 "task_type chat_template_kwargs",
		AS_IS, .to = "models.defaults."},
	{"num_ctx num_predict keep_alive think", AS_IS, "models.defaults.",
		"Ollama's OpenAI API may ignore it: set it in the Modelfile"},
	{"drop_params", AS_BOOLEAN, "providers.drop_logprobs", DROP_PARAMS_DIFFERENCE},
	{"additional_drop_params", NO_EQUIVALENT, .to = DROP_FIELDS_NOTE},
	{"allowed_openai_params", NO_EQUIVALENT,
		.to = "providers.unknown_fields passes a server's own fields by default"},
	{"tags", NO_EQUIVALENT, .to = "routing.rules can choose by tags"},
	{"cooldown_time", NO_EQUIVALENT, .to = "routing.breaker applies to all models"},
	{"num_retries max_retries", NO_EQUIVALENT, .to = "routing.retries applies to all models"},
	{0},
};

/* These settings may appear in litellm_params, in model_info, or beside them. */
static const struct mapping anywhere[] = {
	{"rpm tpm", AS_NUMBER, "credentials.limits.", "it is always enforced"},
	{"max_parallel_requests", AS_NUMBER, .to = "providers.max_concurrency"},
	{"base_model", AS_TEXT, .to = "deployments.catalog_model"},
	{"max_input_tokens", AS_NUMBER, .to = "models.context_window"},
	{"max_output_tokens", AS_NUMBER, "models.", "a request for more is lowered to it"},
	{"input_cost_per_token", PER_MILLION, .to = "models.price.input"},
	{"output_cost_per_token", PER_MILLION, .to = "models.price.output"},
	{"cache_read_input_token_cost", PER_MILLION, .to = "models.price.cached_input"},
	{"cache_creation_input_token_cost", PER_MILLION, .to = "models.price.cache_write"},
	{"output_cost_per_reasoning_token", PER_MILLION, .to = "models.price.reasoning"},
	{"input_cost_per_audio_token", PER_MILLION, .to = "models.price.audio_input"},
	{"output_cost_per_audio_token", PER_MILLION, .to = "models.price.audio_output"},
	{"output_cost_per_image", AS_NUMBER, .to = "models.price.image"},
	{"cache_creation_input_token_cost_above_1hr", PER_MILLION, .to = "models.price.cache_write_1h"},
	{"cache_read_input_audio_token_cost", PER_MILLION, .to = "models.price.cached_audio_input"},
	{"input_cost_per_image_token", PER_MILLION, .to = "models.price.image_input"},
	{"output_cost_per_image_token", PER_MILLION, .to = "models.price.image_output"},
	{"input_cost_per_query", AS_NUMBER, .to = "models.price.per_search"},
	{"*cost*_priority *cost*_flex *cost*_batches", NO_EQUIVALENT, .to = "see models.price_variants"},
	{"*cost*_above_*_tokens", NO_EQUIVALENT, .to = "see models.price.above"},
	{"*cost_per_second", NO_EQUIVALENT, .to = "see models.price.per_minute and providers.gpu.price_per_hour_usd"},
	{"*cost_per_character", NO_EQUIVALENT, .to = "see models.price.per_million_chars"},
	{"search_context_cost_per_query", NO_EQUIVALENT, .to = "see models.price.web_search"},
	{"mode supports_*", NOT_NEEDED, .to = "the catalog says what a model can do; models.capabilities overrides it"},
	{"access_groups", NO_EQUIVALENT, .to = "keys.models takes globs of model ids"},
	{0},
};

static const struct mapping shared[] = {
	{"timeout request_timeout", SECONDS_TO_MS, .to = "providers.timeouts.head_ms"},
	{"stream_timeout", SECONDS_TO_MS, .to = "providers.timeouts.first_token_ms"},
	{"api_base", AS_TEXT, .to = "providers.base_url"},
	{"drop_params", AS_BOOLEAN, "providers.drop_logprobs", DROP_PARAMS_DIFFERENCE},
	{"additional_drop_params", NO_EQUIVALENT, .to = DROP_FIELDS_NOTE},
	{"default_max_parallel_requests", AS_NUMBER, .to = "providers.max_concurrency"},
	{0},
};

/* What LiteLLM puts before a model's name. The first row that matches counts. */
static const struct {
	const char *models, *prefix;
} fireworks[] = {
	{"accounts/* FW-* *#*", ""},
	{"models/* routers/*", "accounts/fireworks/"},
	{"*-fast auto auto-instant firerouter firerouter/*", "accounts/fireworks/routers/"},
	{"*", "accounts/fireworks/models/"},
};

#define VERTEX_MODELS "gemini* claude* text-*embedding-*"

#define CLIENT_FIELDS                                                                                                  \
	"model messages input prompt system instructions stream* n best_of tool* function* service_tier speed "        \
	"modalities prediction web_search_options store max_output_tokens"

/* A name may hold dots, so it cannot be part of a path. */
static void read_map(struct adapter *a, struct item *map, struct item *draft, const char *path)
{
	if (!adapt_expect(a, map, CONFIG_MAP))
		return;
	EACH (setting, map) {
		struct item *target = item_find(draft, path);
		bool is_body = strcmp(map->name, "extra_body") == 0;

		if (is_body && globs_match(CLIENT_FIELDS, setting->name)) {
			adapt_note(setting, ADAPT_LEFT_OUT, "the gateway or the request decides it");
			continue;
		}
		if (!target)
			target = item_set(a, draft, path, item_new(a, CONFIG_MAP, NULL));
		item_remove(target, setting->name);
		item_append(
			a, target, setting->name, is_body ? rules_convert(a, setting, AS_IS) : item_copy(a, setting));
		adapt_note(setting, ADAPT_UNDERSTOOD, path);
	}
}

static void read_ssl_verify(struct adapter *a, struct item *setting, struct item *draft)
{
	bool is_file = setting && strpbrk(setting->text, "/.");
	struct item *value = rules_convert(a, setting, is_file ? AS_TEXT : AS_BOOLEAN);

	if (!value)
		return;
	if (!is_file)
		value->text = strcmp(value->text, "true") == 0 ? "false" : "true";
	item_set(a, draft, is_file ? "providers.tls.ca" : "providers.tls.insecure", value);
	adapt_note(setting, ADAPT_UNDERSTOOD, "providers.tls");
}

static void read_cache_points(struct adapter *a, struct item *points, struct item *draft)
{
	if (!item_first(points)) {
		adapt_note(points, ADAPT_UNDERSTOOD, "it is empty");
		return;
	}
	item_set(a, draft, "models.prompt_cache", item_string(a, "auto", points));
	adapt_note(points, ADAPT_CHANGED, "models.prompt_cache is auto; the gateway chooses the places itself");
}

static void read_parameters(struct adapter *a, struct item *section, struct item *draft)
{
	struct item *organization = item_member(section, "organization");

	if (!adapt_expect(a, section, CONFIG_MAP))
		return;
	rules_apply(a, parameters, section, draft);
	rules_apply(a, cloud_parameters, section, draft);
	rules_apply(a, anywhere, section, draft);
	read_map(a, item_member(section, "headers"), draft, "providers.headers");
	read_map(a, item_member(section, "extra_headers"), draft, "providers.headers");
	read_map(a, item_member(section, "extra_body"), draft, "models.defaults");
	read_ssl_verify(a, item_member(section, "ssl_verify"), draft);
	read_cache_points(a, item_member(section, "cache_control_injection_points"), draft);
	if (item_first(organization)) /* the rest of a list is reported as left out */
		organization = organization->first;
	if (organization && *organization->text) {
		item_set(a, draft, "credentials.organization", item_string(a, organization->text, organization));
		adapt_note(organization, ADAPT_UNDERSTOOD, "credentials.organization");
	}
}

void deployment_read_shared(struct adapter *a, struct item *section)
{
	rules_apply(a, shared, section, a->shared);
	rules_apply(a, cloud_parameters, section, a->shared);
	read_ssl_verify(a, item_member(section, "ssl_verify"), a->shared);
	read_parameters(a, item_member(section, "default_litellm_params"), a->shared);
}

static void inherit(struct adapter *a, struct item *map, const struct item *defaults)
{
	EACH (field, defaults) {
		struct item *own = item_member(map, field->name);

		if (!own)
			item_append(a, map, field->name, item_copy(a, field));
		else if (own->kind == CONFIG_MAP && field->kind == CONFIG_MAP)
			inherit(a, own, field);
	}
}

static bool inherit_credential(struct adapter *a, struct item *name, struct item *draft)
{
	EACH (credential, item_member(a->in, "credential_list")) {
		struct item *values;

		if (strcmp(item_text(credential, "credential_name"), name->text) != 0)
			continue;
		values = item_new(a, CONFIG_MAP, NULL);
		read_parameters(a, item_member(credential, "credential_values"), values);
		inherit(a, draft, values);
		adapt_note(item_member(credential, "credential_name"), ADAPT_UNDERSTOOD, "credentials");
		adapt_note(name, ADAPT_UNDERSTOOD, "credentials");
		return true;
	}
	return false;
}

static bool is_kind(const struct service *service, const char *globs)
{
	return globs_match(globs, service->kind);
}

void draft_default(struct adapter *a, struct item *draft, const char *path, const char *text)
{
	if (text && !item_find(draft, path))
		item_set(a, draft, path, item_string(a, text, NULL));
}

/* Returns the path that the address needs: Azure's dated API takes the bare resource. */
static const char *choose_azure_api(struct adapter *a, const struct service *service, struct item *draft)
{
	const char *version;

	draft_default(
		a, draft, "providers.api_version", input_first_set(a, (const char *[]){"AZURE_API_VERSION", NULL}));
	version = input_value(a, item_text(draft, "providers.api_version"));
	if (version && globs_match("v1 latest preview", version))
		item_remove(item_member(draft, "providers"), "api_version");
	return item_find(draft, "providers.api_version") ? NULL : service->path;
}

/* A full Azure URL names the deployment, whatever `model` says, and may name the API's version. */
static void read_azure_url(struct adapter *a, const char *url, struct item *draft)
{
	static const struct {
		const char *before, *path;
	} parts[] = {{AZURE_DEPLOYMENTS, "deployments.upstream_model"}, {"api-version=", "providers.api_version"}};

	for (size_t i = 0; i < countof(parts); i++) {
		const char *at = strstr(url, parts[i].before), *part = at ? at + strlen(parts[i].before) : "";

		if (*part)
			draft_default(
				a, draft, parts[i].path, adapt_format(a, "%.*s", (int)strcspn(part, "/?&"), part));
	}
}

/* LiteLLM's address of these services may end with the path of one of their APIs, which the gateway chooses itself. */
static int base_length(const struct service *service, const char *url)
{
	static const char *const paths[] = {"/anthropic/v1", "/anthropic", "/openai/v1", "/v1", "/models", NULL};
	struct slice base = slice_of(url, (size_t)service_base_length(url)), bare = base;

	bare.size -= slice_ends_with(base, SLICE("/"));
	if (service == service_of_prefix("infinity") && slice_ends_with(bare, SLICE("/rerank")))
		return (int)(bare.size - strlen("/rerank"));
	for (const char *const *path = paths; *path && globs_match("bedrock_mantle azure_ai", service->names[0]);
		path++)
		if (slice_ends_with(bare, slice_of_string(*path)))
			return (int)(bare.size - strlen(*path));
	return (int)base.size;
}

static void complete_address(struct adapter *a, const struct service *service, struct item *draft)
{
	const char *path = service->path;
	const char *variable = input_first_set(a, service->bases), *value = variable ? input_value(a, variable) : NULL;
	struct item *base;

	if (value && !service_is_gateway(value, a->options->listen))
		draft_default(a, draft, "providers.base_url", variable);
	draft_default(a, draft, "providers.base_url", service->litellm_url ? service->litellm_url : service->url);
	if (service->bases[0] && (is_kind(service, "openai_compatible vllm") || clouds_is_azure(service)))
		draft_default(a, draft, "providers.base_url", adapt_format(a, "${%s}", service->bases[0]));
	base = item_find(draft, "providers.base_url");
	if (!base)
		return;
	value = input_value(a, base->text);
	if (is_kind(service, "azure")) {
		read_azure_url(a, value ? value : "", draft);
		path = choose_azure_api(a, service, draft);
	}
	if (value && value[base_length(service, value)])
		base->text = value = adapt_format(a, "%.*s", base_length(service, value), value);
	base->text = adapt_format(a, "%s%s", base->text, service_missing_path(value ? value : "", path));
}

static void complete_key(struct adapter *a, const struct service *service, struct item *draft, bool keyless)
{
	if (!service->keys[0])
		return;
	draft_default(a, draft, "credentials.api_key", input_first_set(a, service->keys));
	if (!keyless)
		draft_default(a, draft, "credentials.api_key", adapt_format(a, "${%s}", service->keys[0]));
	else if (item_member(draft, "credentials")) /* limits need a credential */
		draft_default(a, draft, "credentials.api_key", "none");
}

static void remove_reserved_headers(struct item *draft)
{
	struct item *headers = item_find(draft, "providers.headers");

	EACH (header, headers)
		if (settings_header_is_reserved(header->name, item_member(draft, "credentials") != NULL))
			adapt_note(item_remove(headers, header->name)->origin, ADAPT_LEFT_OUT,
				"the gateway decides this header; a key belongs in api_key");
}

/* Sets a timeout that is missing, and brings it into range. Returns it. */
static double settle_timeout(struct adapter *a, struct item *draft, const char *path, double fallback_ms)
{
	const struct item *given = item_find(draft, path);
	double ms = given ? strtod(given->text, NULL) : fallback_ms;

	if (given && (ms < 1 || ms > TIMEOUT_MS_MAX)) {
		ms = ms < 1 ? fallback_ms : TIMEOUT_MS_MAX;
		adapt_note(given->origin, ADAPT_CHANGED,
			adapt_format(a, "%s is %.0f, as it must be 1 ms to a day", path, ms));
	}
	item_set(a, draft, path, rules_number(a, ms, given ? given->origin : NULL));
	return ms;
}

/*
 * LiteLLM's timeout bounds each wait of each attempt. It has none for a whole call. `timeout` limits the wait for
 * headers. `stream_timeout` limits the first token and each silence, and defaults to it.
 */
static void complete_timeouts(struct adapter *a, struct item *draft)
{
	double head_ms = settle_timeout(a, draft, "providers.timeouts.head_ms", TIMEOUT_MS_DEFAULT);
	double stream_ms = settle_timeout(a, draft, "providers.timeouts.first_token_ms", head_ms);

	settle_timeout(a, draft, "providers.timeouts.idle_ms", stream_ms);
	settle_timeout(a, draft, "providers.timeouts.total_ms", TIMEOUT_MS_MAX);
}

static void complete_provider(struct adapter *a, const struct service *service, struct item *draft)
{
	const char *base = item_text(draft, "providers.base_url"), *value = input_value(a, base);
	bool is_other_server = is_kind(service, "openai") && *base && !(value && strstr(value, "api.openai.com"));
	const struct service *named = is_other_server ? service_find("compatible") : service;

	draft_default(a, draft, "name", named->names[0]);
	draft_default(a, draft, "providers.kind", named->kind);
	complete_address(a, service, draft);
	if (!clouds_complete(a, service, draft))
		complete_key(a, service, draft, named->keyless);
	remove_reserved_headers(draft);
	complete_timeouts(a, draft);
}

/* An agent's turn is mostly cache reads, so counting them would throttle agents that LiteLLM serves. */
static void complete_token_limit(struct adapter *a, struct item *counts_cached, struct item *draft)
{
	if (item_find(draft, "credentials.limits.tpm") && !rules_is_on(a, counts_cached))
		item_set(a, draft, "credentials.limits.tpm_counts_cached", item_plain(a, "false", NULL));
	adapt_note(counts_cached, ADAPT_UNDERSTOOD, "credentials.limits.tpm_counts_cached");
}

static const char *fireworks_name(struct adapter *a, const char *model)
{
	size_t row = 0;

	while (!globs_match(fireworks[row].models, model))
		row++;
	return adapt_format(a, "%s%s", fireworks[row].prefix, model);
}

static void complete_model(struct adapter *a, const struct service *service, const char *model, struct item *draft)
{
	struct item *base_model = item_find(draft, "deployments.catalog_model"),
		    *price = item_find(draft, "models.price");

	if (is_kind(service, "openai azure bedrock") &&
		globs_match("converse/?* invoke/?* responses/?* o_series/?* gpt5_series/?*", model))
		model = strchr(model, '/') + 1;
	if (is_kind(service, "vertex") && globs_match("gemini/?*", model)) /* a tuned model */
		model = adapt_format(a, "endpoints%s", strchr(model, '/'));
	if (service == service_find("fireworks") && strcmp(model, "*") != 0)
		model = fireworks_name(a, model);
	draft_default(a, draft, "deployments.upstream_model", model);
	if (base_model && globs_match("azure/?* azure_ai/?* openai/?* bedrock/?* vertex_ai/?*", base_model->text))
		base_model->text = strrchr(base_model->text, '/') + 1;
	if (item_first(price) && !(item_member(price, "input") && item_member(price, "output")))
		adapt_note(price->first->origin, ADAPT_CHANGED,
			"models.price; an input or output price that is not given is the catalog's");
}

static const char *id_of_pattern(struct adapter *a, const char *pattern)
{
	for (const char *star; (star = strchr(pattern, '*'));)
		pattern = adapt_format(a, "%.*sany%s", (int)(star - pattern), pattern, star + 1);
	return pattern;
}

static struct item *leave_out(struct adapter *a, struct item *entry, const char *why)
{
	adapt_note(entry, ADAPT_LEFT_OUT, adapt_format(a, "%.200s, because %s", item_text(entry, "model_name"), why));
	return NULL;
}

/* Returns NULL if it can be called. Earlier releases left such services out, so a bad address must not stop the start.
 */
static const char *why_unreachable(struct adapter *a, const struct service *service, const struct item *draft)
{
	const char *url = input_value(a, item_text(draft, "providers.base_url"));

	if (service_find(service->names[0]))
		return NULL;
	if (!service->bases[0] && !(item_find(draft, "providers.base_url") && item_find(draft, "credentials.api_key")))
		return "this provider needs api_base and api_key";
	if (url && !check_url(slice_of(url, (size_t)base_length(service, url))))
		return "its api_base is no URL";
	if (url && is_kind(service, "azure") && globs_match("*.models.ai.azure.com* *.inference.*.azure.com*", url))
		return "its endpoint serves one model (write openai/MODEL)";
	return NULL;
}

struct item *deployment_draft(struct adapter *a, struct item *entry)
{
	struct item *params = item_member(entry, "litellm_params"), *draft = item_new(a, CONFIG_MAP, entry);
	struct item *credential = item_member(params, "litellm_credential_name");
	const char *name = input_value(a, item_text(entry, "model_name")),
		   *model = input_value(a, item_text(params, "model"));
	const struct service *service;
	const char *why;

	if (!*item_text(entry, "model_name") || !*item_text(params, "model")) {
		adapt_error(a, entry->place,
			"this entry is incomplete (expected model_name, and model under litellm_params)");
		return NULL;
	}
	if (!name || !model)
		return leave_out(a, entry, "the variable that names it is not set");
	if (rules_is_on(a, item_find(entry, "model_info.blocked")))
		return leave_out(a, entry, "it is blocked");
	if (item_member(params, "mock_response"))
		return leave_out(a, entry, "it is a mock, and would call the provider here");
	service = prefixes_find_service(a, params, draft, &model);
	if (!service && strcmp(model, "*") == 0)
		return leave_out(a, entry,
			"it names no provider, and either has a key or an address, or no provider's key is set (write "
			"an entry for each provider, such as openai/*)");
	if (!service)
		return leave_out(a, entry,
			adapt_format(a,
				"no provider kind serves %.200s (if it speaks OpenAI's API, write openai/MODEL and "
				"api_base)",
				model));
	if (is_kind(service, "vertex") && strcmp(model, "*") != 0 && !globs_match(VERTEX_MODELS, model))
		return leave_out(a, entry, "only Gemini, Claude and text embeddings are served at Vertex AI");
	if (!*model)
		return leave_out(a, entry, "it names no model after the provider");
	if (strchr(model, '*') && (strcmp(strchr(model, '*'), "*") != 0 || strcmp(strchrnul(name, '*'), "*") != 0))
		return leave_out(a, entry, "a wildcard needs one * at the end of both names");
	rules_apply(a, anywhere, entry, draft);
	rules_apply(a, anywhere, item_member(entry, "model_info"), draft);
	read_parameters(a, params, draft);
	if (credential && !inherit_credential(a, credential, draft))
		return leave_out(a, entry, "its credential is not in credential_list");
	why = why_unreachable(a, service, draft);
	if (why)
		return leave_out(a, entry, why);
	inherit(a, draft, a->shared);
	complete_token_limit(a, item_member(params, "tpm_counts_cached_tokens"), draft);
	if (strchr(name, '*') && !strchr(model, '*'))
		draft_default(a, draft, "models.public_name", name);
	draft_default(a, draft, "id", item_find(draft, "models.public_name") ? id_of_pattern(a, name) : name);
	complete_provider(a, service, draft);
	complete_model(a, service, model, draft);
	if (is_kind(service, "bedrock"))
		bedrock_complete_draft(a, params, draft);
	prices_complete_draft(a, service, draft);
	if (!service_find(service->names[0]))
		draft_default(a, draft, "minor", "true"); /* see models_adapt() */
	return draft;
}

static bool is_star(const struct item *entry)
{
	const struct item *params = item_member(entry, "litellm_params");

	EACH (param, params)
		if (globs_match("api_key api_base base_url custom_llm_provider litellm_credential_name *headers",
			    param->name))
			return false; /* one provider's settings must not reach the others */
	return strcmp(item_text(entry, "model_name"), "*") == 0 && strcmp(item_text(params, "model"), "*") == 0;
}

/* Unlike item_copy(), this copy has no origin, so notes on it reach the report. */
static struct item *copy_of_input(struct adapter *a, struct item *item)
{
	struct item *copy = item_new(a, item->kind, NULL);

	copy->text = item->text;
	copy->plain = item->plain;
	copy->place = item->place;
	EACH (child, item)
		item_append(a, copy, child->name, copy_of_input(a, child));
	return copy;
}

/* An entry for any model of any provider becomes one for each provider whose key is set. */
static void add_wildcard(struct adapter *a, struct item *list, struct item *star, const char *name)
{
	struct item *entry = copy_of_input(a, star);

	if (a->memory->failed)
		return;
	item_member(entry, "model_name")->text = name;
	item_find(entry, "litellm_params.model")->text = name;
	item_append(a, list, "", entry);
}

void deployment_expand_stars(struct adapter *a, struct item *list)
{
	struct item old = *list;

	list->first = list->last = NULL;
	while (old.first) {
		struct item *entry = item_remove(&old, ""), *last = list->last;

		for (const struct service *service = known_services; is_star(entry) && service->kind; service++) {
			bool has_own_prefix = service->names[1] && globs_match("*_ai *_nim", service->names[1]);
			const char *name = adapt_format(a, "%s/*", service->names[has_own_prefix]);

			if (!service->keyless && input_first_set(a, service->keys) &&
				!item_has_entry(list, "model_name", name) && !item_has_entry(&old, "model_name", name))
				add_wildcard(a, list, entry, name);
		}
		if (list->last == last)
			item_append(a, list, "", entry);
	}
}
