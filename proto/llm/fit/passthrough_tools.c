/* The tools of a request that passes in its own dialect. Chat completions nest in `function` what the others have flat.
 */
#include "proto/llm/fit/passthrough.h"

bool fit_is_function(const struct passthrough *passthrough, json_ref tool)
{
	struct slice type = chat_member_text(passthrough->p, tool, SLICE("type"));

	return !type.data || slice_equal(type, passthrough->api == API_MESSAGES ? SLICE("custom") : SLICE("function"));
}

static fit_mapper map_function, map_tool;

static struct slice map_member(struct passthrough *passthrough, json_ref member)
{
	struct slice key = json_key(passthrough->p, member);

	if (slice_equal(key, SLICE("function")))
		return map_function(passthrough, member);
	if (slice_equal(key, SLICE("name")) && !passthrough->fit->keeps_names)
		return fit_map_text(passthrough, member,
			fit_declared_name(passthrough->fit, json_string(passthrough->p, member), NULL));
	if (slice_equal(key, SLICE("parameters")) || slice_equal(key, SLICE("input_schema")))
		return fit_tool_schema(passthrough->fit, member, passthrough->strict);
	if (passthrough->loosened && slice_equal(key, SLICE("strict")))
		return SLICE("false");
	if (slice_equal(key, SLICE("tools"))) /* of a namespace */
		return fit_map(passthrough, member, map_tool);
	if (slice_equal(key, SLICE("cache_control")) && (passthrough->fit->rules->fields || passthrough->adds_marks))
		return fit_map_drop(passthrough, member);
	return FIT_SAME;
}

static struct slice map_function(struct passthrough *passthrough, json_ref function)
{
	const struct json_parser *p = passthrough->p;
	struct slice schema = passthrough->api == API_MESSAGES ? SLICE("input_schema") : SLICE("parameters");
	bool asked = chat_is_true(p, json_member(p, function, SLICE("strict")));

	passthrough->strict = asked && fit_claim_strict(passthrough->fit, json_member(p, function, schema), true);
	passthrough->loosened = asked && !passthrough->strict;
	if (passthrough->loosened)
		fit_note(passthrough->fit, SLICE("strict"));
	return fit_map(passthrough, function, map_member);
}

static struct slice map_tool(struct passthrough *passthrough, json_ref tool)
{
	bool has_functions = !passthrough->fit->keeps_names || fit_is_function(passthrough, tool) ||
			     chat_is_type(passthrough->p, tool, "namespace");

	return has_functions ? map_function(passthrough, tool) : FIT_SAME;
}

static struct slice map_marked_tool(struct passthrough *passthrough, json_ref tool)
{
	return fit_map_mark(passthrough, tool, map_tool(passthrough, tool));
}

struct slice fit_map_tools(struct passthrough *passthrough, json_ref tools)
{
	return fit_map(passthrough, tools, passthrough->adds_marks ? map_marked_tool : map_tool);
}

struct slice fit_map_named(struct passthrough *passthrough, json_ref member)
{
	struct slice key = json_key(passthrough->p, member);

	if (slice_equal(key, SLICE("function")))
		return fit_map(passthrough, member, fit_map_named);
	if (slice_equal(key, SLICE("name")) && !passthrough->fit->keeps_names)
		return fit_map_text(
			passthrough, member, fit_name(passthrough->fit, json_string(passthrough->p, member), NULL));
	return FIT_SAME;
}
