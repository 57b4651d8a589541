/* See adapt.h. */
#include "tools/tollgate/litellm/internal.h"

enum { MEMORY_BYTES_MAX = 256 << 20 };

/* If two sections set the same thing, the later wins. */
static const char *const sections[] = {"general_settings", "litellm_settings", "router_settings", NULL};

#define TOP_LEVEL "model_list mcp_servers include general_settings litellm_settings router_settings"

bool adapt_recognizes(struct slice yaml)
{
	const struct config_node *root;
	struct config_memory memory;
	bool found = false;

	config_memory_init(&memory, MEMORY_BYTES_MAX);
	root = config_parse_verbatim(yaml, &memory);
	if (root && root->kind == CONFIG_MAP && !memory.failed && !config_member(root, "admin"))
		for (const struct config_entry *entry = root->first; entry; entry = entry->next)
			found |= globs_match(TOP_LEVEL, entry->key->text.data);
	config_memory_fini(&memory);
	return found;
}

static void begin_output(struct adapter *a)
{
	struct item *listener = item_new(a, CONFIG_MAP, NULL);

	a->out = item_new(a, CONFIG_MAP, NULL);
	a->shared = item_new(a, CONFIG_MAP, NULL);
	item_set(a, listener, "address", item_string(a, a->options->listen, NULL));
	item_push(a, a->out, "listen", listener);
	item_set(a, a->out, "data_dir", item_string(a, a->options->data_dir, NULL));
	item_set(a, a->out, "telemetry.metrics", item_plain(a, "false", NULL))->note =
		"to serve /metrics, set metrics_token instead";
}

static void translate(struct adapter *a)
{
	for (const char *const *name = sections; *name; name++)
		adapt_expect(a, item_member(a->in, *name), CONFIG_MAP);
	if (a->error_count)
		return;
	begin_output(a);
	settings_adapt_access(a);
	for (const char *const *name = sections; *name; name++)
		deployment_read_shared(a, item_member(a->in, *name));
	models_adapt(a);
	for (const char *const *name = sections; *name; name++) {
		models_adapt_routes(a, item_member(a->in, *name));
		settings_adapt_section(a, item_member(a->in, *name));
	}
	settings_adapt_finish(a);
	mcp_adapt(a);
	input_fill_variables(a, a->out);
}

bool adapt(struct slice yaml, const struct adapt_options *options, struct adaptation *result)
{
	struct adapt_options filled = *options;
	struct adapter a = {.options = &filled, .memory = &result->memory};
	const struct adapt_place file = {.file = options->path};

	filled.listen = options->listen ? options->listen : ADAPT_LISTEN;
	filled.data_dir = options->data_dir ? options->data_dir : ADAPT_DATA_DIR;
	*result = (struct adaptation){0};
	config_memory_init(a.memory, MEMORY_BYTES_MAX);
	a.in = input_read(&a, options->path, yaml);
	if (a.in && !adapt_recognizes(yaml))
		adapt_error(&a, file, "this is not a LiteLLM configuration (expected model_list)");
	if (a.in)
		translate(&a);
	if (a.out && !a.error_count)
		output_write(&a, result);
	if (a.memory->failed)
		options->tell(options->context, file, ADAPT_ERROR, "not enough memory to translate this configuration");
	if (a.memory->failed || a.error_count)
		return false;
	output_report(&a);
	return true;
}
