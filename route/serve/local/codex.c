/* GET /v1/me/codex: the caller's models as a catalog for Codex's `model_catalog_url`. */
#include "route/serve/local/agent_models.h"

#include "core/json_write.h"
#include "route/providers/dialects/dialect.h"

enum { PRIORITY_LAST = 100000 }; /* above every rank; Codex takes the lowest priority first */

/* A catalog replaces Codex's own instructions. */
static const char instructions[] = {
#embed "codex_instructions.txt" suffix(, )
	0};

/* A model that thinks by a budget of tokens lists no efforts. The gateway translates the usual three. */
static void print_efforts(const struct model_settings *model, struct text *json)
{
	static const char *const names[] = {"none", "minimal", "low", "medium", "high", "xhigh", "max"};
	const struct model_traits *traits = &model->deployments[0].traits;
	uint32_t efforts = traits->efforts ? traits->efforts : EFFORT_LOW | EFFORT_MEDIUM | EFFORT_HIGH;

	if (traits->thinking == THINKING_UNKNOWN || traits->thinking == THINKING_NEVER)
		efforts = 0;
	json_put_array(json, "supported_reasoning_levels");
	for (unsigned i = 0; i < countof(names); i++) {
		if (!(efforts >> i & 1))
			continue;
		json_put_object(json, nullptr);
		json_put_string(json, "effort", names[i]);
		json_put_string(json, "description", "");
		text_char(json, '}');
	}
	text_char(json, ']');
	if (efforts & (EFFORT_MEDIUM | EFFORT_HIGH))
		json_put_string(json, "default_reasoning_level", efforts & EFFORT_MEDIUM ? "medium" : "high");
}

static void print_model(const struct request *request, const struct model_settings *model, struct text *json)
{
	const char *name = model_index_plain_name(request->settings->model_index, model);

	json_put_object(json, nullptr);
	json_put_string(json, "slug", name);
	json_put_string(json, "display_name", name);
	json_put_u64(json, "priority", PRIORITY_LAST - agent_rank_of(model));
	if (model->context_window) {
		json_put_u64(json, "context_window", model->context_window);
		json_put_u64(json, "max_context_window", model->context_window);
	}
	print_efforts(model, json);
	text_string(json, dialect_model_lists(model, "vision") ? ",\"input_modalities\":[\"text\",\"image\"]"
							       : ",\"input_modalities\":[\"text\"]");
	text_literal(json, ",\"visibility\":\"list\",\"supported_in_api\":true,\"support_verbosity\":false,"
			   "\"default_reasoning_summary\":\"none\",\"shell_type\":\"unified_exec\","
			   "\"apply_patch_tool_type\":\"freeform\",\"experimental_supported_tools\":[],"
			   "\"truncation_policy\":{\"mode\":\"tokens\",\"limit\":10000}");
	json_put_string(json, "base_instructions", instructions);
	text_char(json, '}');
}

static void print_catalog(const struct request *request, struct text *json)
{
	const struct settings *settings = request->settings;

	text_literal(json, "{\"models\":[");
	for (unsigned i = 0; i < settings->model_count; i++)
		if (agent_is_offered(request, &settings->models[i]) &&
			dialect_model_lists(&settings->models[i], "tools"))
			print_model(request, &settings->models[i], json);
	text_literal(json, "]}\n");
}

const struct route page_codex_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/me/codex"), ACCESS_KEY, SCOPE_MODELS, .handle = page_print, .print = print_catalog},
	{0},
};
