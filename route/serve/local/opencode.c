/* `opencode auth login URL`: a command that gets a key by the device flow, and the caller's models as an opencode.json.
 */
#include "route/serve/local/device_flow.h"

#include "core/json_write.h"
#include "route/metering/money/price.h"
#include "route/providers/dialects/dialect.h"
#include "route/serve/local/agent_models.h"

/* opencode needs both limits to compact in advance, so a missing one for the output is its own default. */
enum { OUTPUT_TOKENS_ASKED = 32000 };

/*
 * opencode stores what this prints. The gateway's address is an argument, so it stays text. The device code goes to
 * curl through a pipe, since other users of the machine can read a command's arguments.
 */
static const char sign_in_script[] =
	"member() { v=${r#*\\\"$1\\\":\\\"}; [ \"$v\" != \"$r\" ] && printf %s \"${v%%\\\"*}\"; }\n"
	"say() { { echo \"$1\" >/dev/tty; } 2>/dev/null || echo \"$1\" >&2; }\n"
	"r=$(curl -sSm 30 -d surface=opencode \"$1/oauth/device_authorization\" 2>&1)\n"
	"code=$(member device_code) || { say \"$r\"; exit 1; }\n"
	"say \"Open $(member verification_uri_complete) and confirm the code $(member user_code).\"\n"
	"n=0\n"
	"while [ $((n += 1)) -le 300 ] && sleep 2; do\n"
	"  r=$(printf %s \"grant_type=urn:ietf:params:oauth:grant-type:device_code&device_code=$code\" |\n"
	"    curl -sm 30 -d @- \"$1/oauth/token\")\n"
	"  member access_token && exit\n"
	"  case $(member error) in access_denied|expired_token) break ;; esac\n"
	"done\n"
	"say \"$(member error_description)\"\n"
	"exit 1\n";

static void print_discovery(const struct request *request, struct text *json)
{
	text_literal(json, "{\"auth\":{\"env\":\"TOLLGATE_KEY\",\"command\":[\"sh\",\"-c\"");
	json_put_string(json, NULL, sign_in_script);
	json_put_string(json, NULL, "sh");
	page_put_url(request, json, NULL, "");
	text_literal(json, "]},\"remote_config\":{\"headers\":{\"Authorization\":\"Bearer {env:TOLLGATE_KEY}\"}");
	page_put_url(request, json, "url", "/v1/me/opencode");
	text_literal(json, "}}\n");
}

static void page_discovery(struct request *request)
{
	if (device_flow_admit(request))
		request_answer_printed(request, MEDIA_JSON, print_discovery);
}

/* ---- the models ---- */

static const char *name_of(const struct model_settings *model)
{
	return model->public_name ? model->public_name : model->id;
}

/* In USD for a million tokens. */
static void print_cost(const struct price_settings *price, struct text *json)
{
	const struct {
		const char *name;
		bool is_set;
		int64_t pusd;
	} rates[] = {{"input", true, price->input_pusd}, {"output", true, price->output_pusd},
		{"cache_read", price->has_cached_input, price->cached_input_pusd},
		{"cache_write", price->has_cache_write, price->cache_write_pusd}};

	json_put_object(json, "cost");
	for (size_t i = 0; i < countof(rates); i++)
		if (rates[i].is_set)
			json_put_usd(json, rates[i].name, rates[i].pusd > 0 ? rates[i].pusd * 1000 : 0);
	text_char(json, '}');
}

/* Where the catalog does not know a model, its provider judges an image, and opencode must not drop it. */
static void print_model(const struct request *request, const struct model_settings *model, struct text *json)
{
	bool sees = dialect_model_lists(model, "vision");

	text_char(json_put_key(json, slice_of_string(name_of(model))), '{');
	json_put_bool(json, "reasoning", model->capabilities.count && dialect_model_lists(model, "reasoning"));
	json_put_bool(json, "attachment", sees);
	text_append(json, ",\"modalities\":{\"input\":[\"text\"", sees ? ",\"image\",\"pdf\"" : "",
		"],\"output\":[\"text\"]}");
	if (model->context_window) {
		uint32_t quarter = model->context_window / 4;
		uint32_t guess = quarter < OUTPUT_TOKENS_ASKED ? quarter : OUTPUT_TOKENS_ASKED;

		json_put_object(json, "limit");
		json_put_u64(json, "context", model->context_window);
		json_put_u64(json, "output", model->max_output_tokens ? model->max_output_tokens : guess);
		text_char(json, '}');
	}
	if (model->price.known)
		print_cost(price_at(deployment_price(model, model->deployments), request->received_wall_ns), json);
	text_char(json, '}');
}

/* Messages carries signed reasoning for every model. Without a default, opencode might choose a provider of its own. */
static void print_config(const struct request *request, struct text *json)
{
	const struct settings *settings = request->settings;
	const struct model_settings *best = NULL;

	text_literal(json, "{\"provider\":{\"tollgate\":{\"name\":\"tollgate\",\"npm\":\"@ai-sdk/anthropic\","
			   "\"options\":{\"apiKey\":\"{env:TOLLGATE_KEY}\"");
	page_put_url(request, json, "baseURL", "/v1");
	text_literal(json, "},\"models\":{");
	for (const struct model_settings *model = settings->models; model < settings->models + settings->model_count;
		model++) {
		if (!agent_is_offered(request, model))
			continue;
		print_model(request, model, json);
		if (!best || agent_rank_of(model) > agent_rank_of(best))
			best = model;
	}
	text_literal(json, "}}}");
	if (best) {
		text_literal(json, ",\"model\":\"tollgate/");
		text_json_unquoted(json, slice_of_string(name_of(best)));
		text_char(json, '"');
	}
	text_literal(json, "}\n");
}

const struct route page_opencode_routes[] = {
	{HTTP_GET, SLICE_INIT("/.well-known/opencode"), ACCESS_OPEN, .handle = page_discovery},
	{HTTP_GET, SLICE_INIT("/v1/me/opencode"), ACCESS_KEY, SCOPE_MODELS, .handle = page_print,
		.print = print_config},
	{0},
};
