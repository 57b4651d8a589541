/* The tools of a request that passes in its own dialect. Chat completions nest in `function` what the others have flat.
 */
#include "proto/llm/fit/passthrough.h"

static bool is_function(const struct passing *passing, json_ref tool)
{
	struct slice type = chat_member_text(passing->p, tool, SLICE("type"));

	return !type.data || slice_equal(type, passing->api == API_MESSAGES ? SLICE("custom") : SLICE("function"));
}

static struct slice map_function(struct passing *passing, json_ref function);

static struct slice map_member(struct passing *passing, json_ref member)
{
	struct slice key = json_key(passing->p, member);

	if (slice_equal(key, SLICE("function")))
		return map_function(passing, member);
	if (slice_equal(key, SLICE("name")) && !passing->keeps_names)
		return fit_map_text(
			passing, member, fit_declared_name(passing->fit, json_string(passing->p, member), NULL));
	if (slice_equal(key, SLICE("parameters")) || slice_equal(key, SLICE("input_schema")))
		return fit_tool_schema(passing->fit, member, passing->strict);
	if (slice_equal(key, SLICE("cache_control")) && passing->fit->rules->fields)
		return fit_map_drop(passing, member);
	return FIT_SAME;
}

static struct slice map_function(struct passing *passing, json_ref function)
{
	passing->strict = passing->fit->rules->schema &&
			  chat_is_true(passing->p, json_member(passing->p, function, SLICE("strict")));
	return fit_map(passing, function, map_member);
}

static struct slice map_tool(struct passing *passing, json_ref tool)
{
	return passing->keeps_names && !is_function(passing, tool) ? FIT_SAME : map_function(passing, tool);
}

struct slice fit_map_tools(struct passing *passing, json_ref tools)
{
	for (json_ref tool = json_first(passing->p, tools); tool != JSON_NONE; tool = json_next(passing->p, tool))
		passing->keeps_names |= !is_function(passing, tool);
	return fit_map(passing, tools, map_tool);
}

struct slice fit_map_named(struct passing *passing, json_ref member)
{
	struct slice key = json_key(passing->p, member);

	if (slice_equal(key, SLICE("function")))
		return fit_map(passing, member, fit_map_named);
	if (slice_equal(key, SLICE("name")) && !passing->keeps_names)
		return fit_map_text(passing, member, fit_name(passing->fit, json_string(passing->p, member), NULL));
	return FIT_SAME;
}
