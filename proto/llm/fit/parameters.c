/*
 * The top of a tool's schema. Anthropic and OpenAI refuse a choice of schemas there, so the properties of all its
 * branches become the tool's. Claude also refuses some names there, though none further down.
 */
#include "proto/llm/fit/internal.h"

enum { BRANCHES_DEEP_MAX = 8 };

/* Where a branch's property goes. NULL: nowhere, since the tool itself or another branch has said the same. */
static struct fit_parameter **place_of(struct fit *fit, struct fit_parameter **link, json_ref property)
{
	const struct json_parser *p = fit->json;
	struct slice name = json_key(p, property), json = json_raw(p, property);

	for (; *link && !slice_equal(json_key(p, (*link)->schema), name); link = &(*link)->next)
		if (!fit_spend(fit, 1 + name.size))
			return NULL;
	for (; *link; link = &(*link)->alternative)
		if ((*link)->own || !fit_spend(fit, 1 + json.size) || slice_equal(json_raw(p, (*link)->schema), json))
			return NULL;
	return link;
}

void fit_gather_parameters(struct fit *fit, struct fit_parameter **list, json_ref root, json_ref schema, unsigned depth)
{
	static const char *const choices[] = {"anyOf", "oneOf", "allOf", NULL};
	const struct json_parser *p = fit->json;
	json_ref properties = json_member(p, schema, SLICE("properties"));
	struct fit_parameter **end = list;

	for (json_ref m = chat_first(p, properties); m != JSON_NONE && json_key(p, m).data; m = json_next(p, m)) {
		struct fit_parameter **link = depth ? place_of(fit, list, m) : end;

		if (!link || !(*link = fit_alloc(fit, sizeof(**link))))
			continue;
		**link = (struct fit_parameter){.schema = m, .own = !depth};
		end = &(*link)->next;
		fit_declare_parameter(fit, json_key(p, m));
	}
	if (!fit->rules->refuses_top_choice)
		return;
	for (json_ref m = chat_first(p, schema); m != JSON_NONE && fit_spend(fit, 1); m = json_next(p, m)) {
		bool is_choice = depth < BRANCHES_DEEP_MAX && slice_is_among(json_key(p, m), choices);

		for (json_ref v = json_first(p, m); is_choice && v != JSON_NONE && fit_spend(fit, 1);
			v = json_next(p, v))
			fit_gather_parameters(fit, list, root, v, depth + 1);
		if (depth && depth < BRANCHES_DEEP_MAX && slice_equal(json_key(p, m), SLICE("$ref")))
			fit_gather_parameters(fit, list, root, fit_enter_reference(fit, root, m), depth + 1);
	}
}

bool fit_may_be_object(struct fit *fit, json_ref root, json_ref schema, unsigned depth)
{
	const struct json_parser *p = fit->json;
	json_ref type = json_member(p, schema, SLICE("type")), reference = json_member(p, schema, SLICE("$ref"));
	json_ref any = json_member(p, schema, SLICE("anyOf"));
	json_ref branches = any == JSON_NONE ? json_member(p, schema, SLICE("oneOf")) : any;

	if (type != JSON_NONE || depth == BRANCHES_DEEP_MAX)
		return type == JSON_NONE || chat_is_type(p, schema, "object");
	if (reference != JSON_NONE)
		return fit_may_be_object(fit, root, fit_enter_reference(fit, root, reference), depth + 1);
	for (json_ref v = chat_first(p, branches); v != JSON_NONE; v = json_next(p, v))
		if (fit_may_be_object(fit, root, v, depth + 1))
			return true;
	return branches == JSON_NONE;
}

bool fit_is_refused_at_top(const struct fit *fit, struct slice keyword)
{
	static const char *const refused[] = {"anyOf", "oneOf", "allOf", "enum", "const", "not", NULL};

	return keyword.size < sizeof("anyOf") && fit->rules->refuses_top_choice && slice_is_among(keyword, refused);
}

/* Go writes an empty map or list as null, and PHP an empty map as []. */
bool fit_takes_top(const struct fit *fit, json_ref schema)
{
	const struct json_parser *p = fit->json;
	json_ref properties = JSON_NONE;
	bool typed = false;

	for (json_ref m = json_first(p, schema); m != JSON_NONE; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, SLICE("type")))
			typed = true;
		else if (slice_equal(key, SLICE("properties")))
			properties = m;
		else if (slice_equal(key, SLICE("required")) ? json_is(p, m, JSON_NULL)
							     : fit_is_refused_at_top(fit, key))
			return false;
	}
	if (properties == JSON_NONE)
		return typed && !fit->rules->needs_properties;
	for (json_ref m = json_first(p, properties); fit->rules->parameter.symbols && m != JSON_NONE;
		m = json_next(p, m))
		if (!fit_is_taken(&fit->rules->parameter, json_key(p, m)))
			return false;
	return typed && json_is(p, properties, JSON_OBJECT);
}
