#include "route/serve/local/agent_models.h"

#include "route/providers/dialects/dialect.h"

static const char *name_of(const struct model_settings *model)
{
	return model->public_name ? model->public_name : model->id;
}

/* A pattern is no model, and opencode would replace a name's {file:PATH} by that file of the developer's. */
bool agent_is_offered(const struct request *request, const struct model_settings *model)
{
	const struct model_index_viewer viewer = {request->key, request->workspace, &request->settings->routing.more};

	return !model->unlisted && !strpbrk(name_of(model), "*{") && dialect_model_lists(model, "chat") &&
	       model_index_shows(request->snapshot->model_index, viewer, model);
}

/* The test access/device_flow holds this order against the dashboard's for Claude Code, which is made in the browser.
 */
unsigned agent_rank_of(const struct model_settings *model)
{
	static const char *const families[] = {"gpt-", "claude-sonnet-", "claude-opus-"};
	constexpr unsigned VERSIONS = 10000;

	for (unsigned i = countof(families); i-- > 0;) {
		const char *at = strstr(name_of(model), families[i]);
		const char *version = at ? at + strlen(families[i]) : "";

		if (*version >= '1' && *version <= '9' && model_name_version(version))
			return (i + 1) * VERSIONS + model_name_version(version);
	}
	return 0;
}
