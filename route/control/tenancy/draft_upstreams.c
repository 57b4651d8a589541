/* What the admin API checks of a project's servers and routes beyond the tables, and how it keeps their secrets. */
#include "route/control/tenancy/draft.h"

#include "route/control/tenancy/sealed/project_secrets.h"
#include "route/settings/text.h"
#include "route/settings/webhook_rule.h"

#include <stdio.h>

static bool refuse_member(struct draft *d, struct slice code, const struct project_settings *project, unsigned index,
	const char *member, const char *message)
{
	char param[TENANCY_PARAM_BYTES];

	snprintf(param, sizeof(param), "%s.%s", project->kind == PROJECT_MCP ? "servers" : "routes", member);
	return draft_refuse(
		d, 400, code, param, "%s of %s: %s", member, project_upstream(project, index)->name, message);
}

static bool had_url(const struct project_settings *before, const char *url)
{
	const struct upstream_settings *upstream;

	for (unsigned i = 0; before && (upstream = project_upstream(before, i)); i++)
		for (unsigned k = 0; k < upstream->url_count; k++)
			if (strcmp(upstream->urls[k].text, url) == 0)
				return true;
	return false;
}

/*
 * Refuses a project's new URL if its address is private. A stored URL that a reload has forbidden does not stand in the
 * way of other changes. Calls to it are refused.
 */
bool draft_check_upstreams(
	struct draft *d, const struct project_settings *project, const struct project_settings *before)
{
	const struct upstream_settings *upstream;

	for (unsigned i = 0; (upstream = project_upstream(project, i)); i++)
		for (unsigned k = 0; k < upstream->url_count; k++)
			if (!webhook_url_is_allowed(
				    &draft_settings(d)->private_networks.allow, upstream->urls[k].text) &&
				!had_url(before, upstream->urls[k].text))
				return refuse_member(d, SLICE("invalid_value"), project, i,
					project->kind == PROJECT_MCP ? "url" : "upstreams",
					"the address is private (expected a public one, or one in "
					"private_networks.allow of the configuration file)");
	return true;
}

static size_t header_bytes(const struct upstream_settings *upstream)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < upstream->header_count; i++)
		bytes += strlen(upstream->headers[i].name) + strlen(": \r\n") + strlen(upstream->headers[i].value);
	return bytes;
}

static const struct config_node *find_namesake(const struct config_node *list, const struct config_node *upstream)
{
	const struct config_node *name = config_member(upstream, "name");

	for (const struct config_entry *entry = name && list ? list->first : NULL; entry; entry = entry->next)
		if (slice_equal(config_member(entry->value, "name")->text, name->text))
			return entry->value;
	return NULL;
}

/*
 * Copies the stored secret members that the request leaves out. It works on the trees, so that what is kept passes the
 * same checks as what is sent.
 */
bool draft_keep_secret_members(struct draft *d, const struct config_node *stored, struct config_node *patch)
{
	static const struct {
		const char *list, *member;
	} kept[] = {{"servers", "headers"}, {"servers", "identity"}, {"routes", "headers"}};

	for (size_t i = 0; i < countof(kept); i++) {
		const struct config_node *list = config_member(patch, kept[i].list);

		for (const struct config_entry *entry = list ? list->first : NULL; entry; entry = entry->next) {
			const struct config_node *old = config_member(
				find_namesake(config_member(stored, kept[i].list), entry->value), kept[i].member);
			struct config_node *copy;

			if (!old || !old->count || config_member(entry->value, kept[i].member))
				continue;
			copy = json_config_add_map(&d->document, entry->value, kept[i].member);
			if (!copy)
				return draft_refuse_tree(d);
			*copy = *old;
		}
	}
	return true;
}

bool draft_seal_project(struct draft *d, struct tenant *after, const struct project_settings *before)
{
	struct project_settings *project = &after->item.project;
	const struct upstream_settings *upstream;

	if (project_unseal(project, slice_of_string(before && before->sealed ? before->sealed : PROJECT_NO_SECRETS),
		    &after->memory) < 0)
		return draft_refuse_memory(d);
	for (unsigned i = 0; (upstream = project_upstream(project, i)); i++) {
		if (upstream->lacks_secrets)
			return refuse_member(d, SLICE("secret_required"), project, i,
				upstream->header_count ? "headers" : "identity",
				"a stored value is kept only for the name, the URLs and the issuer that it was set with "
				"(expected each value again, or {} for no headers)");
		if (header_bytes(upstream) > HEADERS_BYTES_MAX)
			return refuse_member(d, SLICE("invalid_value"), project, i, "headers",
				"they are too large with their stored values (expected at most 2048 bytes)");
	}
	return project_seal(project, &after->memory) == 0 || draft_refuse_memory(d);
}
