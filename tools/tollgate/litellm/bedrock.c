/*
 * How an entry's model is called at Bedrock. These are settings of its deployment: a setting of the provider would
 * split providers that entries share, and so change their names.
 */
#include "tools/tollgate/litellm/internal.h"

#include "route/settings/text.h"

/* LiteLLM sends Messages to InvokeModel, at any host, if the name has "claude" and does not ask for Converse. */
static void choose_claude_api(struct adapter *a, const struct item *params, const char *model, struct item *draft)
{
	const char *written = input_value(a, item_text(params, "model"));
	bool names_claude = strstr(model, "claude") || strchr(model, '*');

	if (!names_claude && !strstr(item_text(draft, "deployments.catalog_model"), "claude"))
		return;
	if (!names_claude || strstr(written, "converse/") ||
		strstr(item_text(params, "custom_llm_provider"), "converse"))
		draft_default(a, draft, "deployments.claude_api", "converse");
	else if (item_find(draft, "providers.base_url"))
		draft_default(a, draft, "deployments.claude_api", "try_invoke");
}

static void read_model_id(struct adapter *a, struct item *setting, const char *model, struct item *draft)
{
	const char *id = input_value(a, setting->text);

	if (!id || !check_model_id(slice_of_string(id)) || !check_model_id(slice_of_string(model))) {
		adapt_note(setting, ADAPT_LEFT_OUT, "it must be set, and name a profile of one model");
		return;
	}
	adapt_note(setting, ADAPT_UNDERSTOOD, "deployments.upstream_model");
	if (strcmp(id, model) == 0)
		return;
	item_set(a, draft, "deployments.upstream_model", item_string(a, setting->text, setting));
	draft_default(a, draft, "deployments.catalog_model", model);
	draft_default(a, draft, "deployments.plain_model", model);
}

void bedrock_complete_draft(struct adapter *a, struct item *params, struct item *draft)
{
	const char *model = item_text(draft, "deployments.upstream_model");
	struct item *model_id = item_member(params, "model_id");

	choose_claude_api(a, params, model, draft);
	if (model_id)
		read_model_id(a, model_id, model, draft);
}
