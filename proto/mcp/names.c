/* The protocol's names: revisions, methods, capabilities and log levels. */
#include "proto/mcp/mcp.h"

#include "core/json_write.h"

static const struct slice revisions[MCP_REVISIONS] = {[MCP_2025_03_26] = SLICE_INIT("2025-03-26"),
	[MCP_2025_06_18] = SLICE_INIT("2025-06-18"),
	[MCP_2025_11_25] = SLICE_INIT("2025-11-25"),
	[MCP_2026_07_28] = SLICE_INIT("2026-07-28"),
	[MCP_2024_10_07] = SLICE_INIT("2024-10-07"),
	[MCP_2024_11_05] = SLICE_INIT("2024-11-05")};

enum mcp_revision mcp_revision_parse(struct slice name)
{
	enum mcp_revision revision = MCP_2026_07_28;

	while (revision != MCP_REVISION_UNKNOWN && !slice_equal(name, revisions[revision]))
		revision--;
	return revision;
}

struct slice mcp_revision_name(enum mcp_revision revision)
{
	return revisions[revision];
}

const struct mcp_method_traits mcp_methods[MCP_METHODS] = {
	[MCP_TOOLS_CALL] = {.name = SLICE_INIT("tools/call"), .subject = SLICE_INIT("name")},
	[MCP_PROMPTS_GET] = {.name = SLICE_INIT("prompts/get"), .subject = SLICE_INIT("name")},
	[MCP_RESOURCES_READ] = {.name = SLICE_INIT("resources/read"), .subject = SLICE_INIT("uri"), .cacheable = true},
	[MCP_COMPLETE] = {.name = SLICE_INIT("completion/complete")},
	[MCP_TOOLS_LIST] = {.name = SLICE_INIT("tools/list"), .cacheable = true},
	[MCP_PROMPTS_LIST] = {.name = SLICE_INIT("prompts/list"), .cacheable = true},
	[MCP_RESOURCES_LIST] = {.name = SLICE_INIT("resources/list"), .cacheable = true},
	[MCP_TEMPLATES_LIST] = {.name = SLICE_INIT("resources/templates/list"), .cacheable = true},
	[MCP_DISCOVER] = {.name = SLICE_INIT("server/discover"), .cacheable = true},
	[MCP_LISTEN] = {.name = SLICE_INIT("subscriptions/listen")},
	[MCP_INITIALIZE] = {.name = SLICE_INIT("initialize")},
	[MCP_PING] = {.name = SLICE_INIT("ping")},
	[MCP_SET_LEVEL] = {.name = SLICE_INIT("logging/setLevel")},
	[MCP_SUBSCRIBE] = {.name = SLICE_INIT("resources/subscribe"), .subject = SLICE_INIT("uri")},
	[MCP_UNSUBSCRIBE] = {.name = SLICE_INIT("resources/unsubscribe"), .subject = SLICE_INIT("uri")},
	[MCP_ELICIT] = {.name = SLICE_INIT("elicitation/create")},
	[MCP_CREATE_MESSAGE] = {.name = SLICE_INIT("sampling/createMessage")},
	[MCP_ROOTS_LIST] = {.name = SLICE_INIT("roots/list")},
	[MCP_INITIALIZED] = {.name = SLICE_INIT("notifications/initialized")},
	[MCP_CANCELLED] = {.name = SLICE_INIT("notifications/cancelled")},
	[MCP_PROGRESS] = {.name = SLICE_INIT("notifications/progress")},
	[MCP_LOG_MESSAGE] = {.name = SLICE_INIT("notifications/message")},
	[MCP_TOOLS_CHANGED] = {.name = SLICE_INIT("notifications/tools/list_changed")},
	[MCP_PROMPTS_CHANGED] = {.name = SLICE_INIT("notifications/prompts/list_changed")},
	[MCP_RESOURCES_CHANGED] = {.name = SLICE_INIT("notifications/resources/list_changed")},
	[MCP_RESOURCE_UPDATED] = {.name = SLICE_INIT("notifications/resources/updated")},
	[MCP_ACKNOWLEDGED] = {.name = SLICE_INIT("notifications/subscriptions/acknowledged")},
	[MCP_ROOTS_CHANGED] = {.name = SLICE_INIT("notifications/roots/list_changed")},
};

static uint8_t flag_if_object(const struct json_parser *p, json_ref object, struct slice name, uint8_t flag)
{
	return json_is(p, json_member(p, object, name), JSON_OBJECT) ? flag : 0;
}

uint8_t mcp_capabilities_read(const struct json_parser *p, json_ref object)
{
	json_ref elicitation = json_member(p, object, SLICE("elicitation"));
	json_ref sampling = json_member(p, object, SLICE("sampling"));
	uint8_t modes = flag_if_object(p, elicitation, SLICE("form"), MCP_CAN_ELICIT_FORM) |
			flag_if_object(p, elicitation, SLICE("url"), MCP_CAN_ELICIT_URL);

	if (!modes && json_is(p, elicitation, JSON_OBJECT))
		modes = MCP_CAN_ELICIT_FORM; /* the only mode before 2025-11-25 */
	return modes | (json_is(p, sampling, JSON_OBJECT) ? MCP_CAN_SAMPLE : 0) |
	       flag_if_object(p, sampling, SLICE("tools"), MCP_CAN_SAMPLE_TOOLS) |
	       flag_if_object(p, sampling, SLICE("context"), MCP_CAN_SAMPLE_CONTEXT) |
	       flag_if_object(p, object, SLICE("roots"), MCP_CAN_LIST_ROOTS);
}

static void put_empty_if(struct text *json, const char *name, bool present)
{
	if (present)
		text_literal(json_put(json, name), "{}");
}

void mcp_capabilities_write(struct text *json, uint8_t capabilities)
{
	text_char(json, '{');
	if (capabilities & (MCP_CAN_ELICIT_FORM | MCP_CAN_ELICIT_URL)) {
		json_put_object(json, "elicitation");
		put_empty_if(json, "form", capabilities & MCP_CAN_ELICIT_FORM);
		put_empty_if(json, "url", capabilities & MCP_CAN_ELICIT_URL);
		text_char(json, '}');
	}
	if (capabilities & MCP_CAN_SAMPLE) {
		json_put_object(json, "sampling");
		put_empty_if(json, "tools", capabilities & MCP_CAN_SAMPLE_TOOLS);
		put_empty_if(json, "context", capabilities & MCP_CAN_SAMPLE_CONTEXT);
		text_char(json, '}');
	}
	put_empty_if(json, "roots", capabilities & MCP_CAN_LIST_ROOTS);
	text_char(json, '}');
}

static const struct slice levels[MCP_LOG_LEVEL_MAX + 1] = {SLICE_INIT(""), SLICE_INIT("debug"), SLICE_INIT("info"),
	SLICE_INIT("notice"), SLICE_INIT("warning"), SLICE_INIT("error"), SLICE_INIT("critical"), SLICE_INIT("alert"),
	SLICE_INIT("emergency")};

uint8_t mcp_log_level_parse(struct slice name)
{
	uint8_t level = MCP_LOG_LEVEL_MAX;

	while (level && !slice_equal(name, levels[level]))
		level--;
	return level;
}

struct slice mcp_log_level_name(uint8_t level)
{
	return levels[level];
}
