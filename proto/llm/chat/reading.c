/* What dialects' readers share: see reading.h. */
#include "proto/llm/chat/reading.h"

int chat_read_refuse(struct chat_reading *r, struct slice code, struct slice message, struct slice param)
{
	return chat_refuse(r->problem, code, message, param);
}

const struct chat_field *chat_find_field(const struct chat_field *fields, size_t count, struct slice name)
{
	for (size_t i = 0; i < count; i++)
		if (slice_equal(name, slice_of_string(fields[i].name)))
			return &fields[i];
	return NULL;
}

int chat_read_field(struct chat_reading *r, const struct chat_field *field, json_ref value)
{
	r->field = slice_of_string(field->name);
	if (field->need)
		chat_need(r->chat, field->need, r->field);
	return field->read ? field->read(r, value) : 0;
}

int chat_read_fields(
	struct chat_reading *r, json_ref object, const struct chat_field *fields, size_t count, chat_read_value *rest)
{
	const struct chat_field *field;
	int err = 0;

	for (json_ref m = chat_first(r->p, object); m != JSON_NONE && !err; m = json_next(r->p, m)) {
		if (json_type(r->p, m) == JSON_NULL)
			continue;
		field = chat_find_field(fields, count, json_key(r->p, m));
		if (field)
			err = chat_read_field(r, field, m);
		else if (rest)
			err = rest(r, m);
		else
			chat_drop(r->chat, json_key(r->p, m));
	}
	return err;
}

int chat_read_end(struct chat_reading *r, int err, struct slice param)
{
	if (err != -E2BIG)
		return err;
	return chat_read_refuse(r, CHAT_INVALID, SLICE("The conversation has too many parts to be translated."), param);
}

int chat_read_string(struct chat_reading *r, struct chat_parts *parts, enum chat_part_kind kind, json_ref string)
{
	struct chat_part *part = chat_add_part(r->chat, parts, kind);

	if (!part)
		return r->chat->err;
	part->text = chat_keep_escaped(&part->escaped, r->p, string);
	return 0;
}

int chat_read_plain(struct chat_reading *r, struct chat_parts *parts, enum chat_part_kind kind, struct slice text)
{
	struct chat_part *part = chat_add_part(r->chat, parts, kind);

	if (!part)
		return r->chat->err;
	part->text = text;
	return 0;
}

/* ---- tools -------------------------------------------------------------------------------------------------- */

int chat_read_tools(struct chat_reading *r, json_ref value, chat_read_value *read)
{
	int err = 0;

	if (json_type(r->p, value) != JSON_ARRAY)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("'tools' has to be an array."), SLICE("tools"));
	if (json_first(r->p, value) != JSON_NONE)
		chat_need(r->chat, CHAT_TOOLS, SLICE("tools"));
	for (json_ref v = json_first(r->p, value); v != JSON_NONE && !err; v = json_next(r->p, v))
		err = read(r, v);
	return err;
}

int chat_read_tool(struct chat_reading *r, json_ref value, struct slice schema)
{
	return chat_read_named_tool(r, value, chat_member_text(r->p, value, SLICE("name")), schema);
}

int chat_read_named_tool(struct chat_reading *r, json_ref value, struct slice name, struct slice schema)
{
	struct chat_tool *tool = chat_add_tool(r->chat);

	if (!tool)
		return r->chat->err;
	tool->name = name;
	tool->description = chat_keep_escaped(&tool->escaped, r->p, json_member(r->p, value, SLICE("description")));
	tool->parameters = chat_member_json(r->p, value, schema);
	tool->strict = chat_member_json(r->p, value, SLICE("strict"));
	if (!tool->name.size)
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("Each of 'tools' needs a function with a name."), SLICE("tools"));
	if (tool->parameters.data && tool->parameters.data[0] != '{')
		return chat_read_refuse(r, CHAT_MISTYPED,
			SLICE("A function's parameters have to be a JSON Schema: an object."), SLICE("tools"));
	if (tool->parameters.data)
		tool->parameters_value = json_member(r->p, value, schema);
	return 0;
}

void chat_read_deferral(struct chat_reading *r, json_ref tool)
{
	if (!chat_is_true(r->p, json_member(r->p, tool, SLICE("defer_loading"))))
		return;
	r->chat->last_tool->offer = CHAT_TOOL_DEFERRED;
	r->chat->tools_unsettled = true;
}

int chat_read_origin(
	struct chat_reading *r, enum chat_tool_form form, struct slice group, const struct chat_tool_origin **origin)
{
	struct chat_tool_origin *made;

	if (form == CHAT_FORM_FUNCTION && !group.size)
		return 0;
	made = arena_alloc(r->chat->arena, sizeof(*made));
	if (!made)
		return -ENOMEM;
	*made = (struct chat_tool_origin){form, group.size ? arena_copy(r->chat->arena, group) : SLICE_NONE};
	*origin = made;
	return group.size && !made->group.data ? -ENOMEM : 0;
}

/* ---- options ------------------------------------------------------------------------------------------------ */

int chat_read_number(struct chat_reading *r, json_ref value, struct slice *number)
{
	if (json_type(r->p, value) != JSON_INTEGER && json_type(r->p, value) != JSON_NUMBER)
		return chat_read_refuse(r, CHAT_MISTYPED, SLICE("This field has to be a number."), r->field);
	*number = json_raw(r->p, value);
	return 0;
}

int chat_read_limit(struct chat_reading *r, json_ref value)
{
	int64_t limit;

	if (!json_integer(r->p, value, &limit) || limit < 1)
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("The token limit has to be a positive integer."), r->field);
	if (!r->chat->max_tokens || !slice_equal(r->field, SLICE("max_tokens"))) {
		r->chat->max_tokens = limit;
		r->chat->max_tokens_param = r->field;
	}
	return 0;
}

int chat_read_temperature(struct chat_reading *r, json_ref value)
{
	json_number(r->p, value, &r->chat->temperature_number);
	return chat_read_number(r, value, &r->chat->temperature);
}

int chat_read_top_p(struct chat_reading *r, json_ref value)
{
	return chat_read_number(r, value, &r->chat->top_p);
}

/* Mistyped, it is a knob that is left out like any that is unknown. */
int chat_read_knob(struct chat_reading *r, json_ref value)
{
	enum json_type type = json_type(r->p, value);

	if (type == JSON_INTEGER || type == JSON_NUMBER)
		r->chat->knobs[chat_knob_of(r->field)] = json_raw(r->p, value);
	else
		chat_drop(r->chat, r->field);
	return 0;
}

static int add_stop(struct chat_reading *r, json_ref value)
{
	if (json_type(r->p, value) != JSON_STRING)
		return chat_read_refuse(
			r, CHAT_MISTYPED, SLICE("This field has to be a string or an array of strings."), r->field);
	if (r->chat->stop_count >= CHAT_STOPS_MAX)
		return chat_read_refuse(
			r, CHAT_INVALID, SLICE("This field has too many strings. Send at most 4."), r->field);
	r->chat->stops[r->chat->stop_count++] = json_string(r->p, value);
	return 0;
}

int chat_read_stop(struct chat_reading *r, json_ref value)
{
	int err = 0;

	if (json_type(r->p, value) != JSON_ARRAY)
		return add_stop(r, value);
	for (json_ref v = json_first(r->p, value); v != JSON_NONE && !err; v = json_next(r->p, v))
		err = add_stop(r, v);
	return err;
}

int chat_read_cache_control(struct chat_reading *r, json_ref value)
{
	r->chat->cache_control = json_raw(r->p, value);
	return 0;
}

struct slice chat_read_mark(struct chat_reading *r, json_ref object)
{
	struct slice mark = chat_member_json(r->p, object, SLICE("cache_control"));

	if (mark.data || !chat_member_json(r->p, object, SLICE("prompt_cache_breakpoint")).data)
		return mark;
	r->chat->breakpoints = true;
	return SLICE("{\"type\":\"ephemeral\"}");
}

int chat_read_stream(struct chat_reading *r, json_ref value)
{
	r->chat->stream = json_type(r->p, value) == JSON_TRUE;
	return 0;
}

bool chat_ends_in_pause(const struct json_parser *p, json_ref messages)
{
	json_ref last = JSON_NONE;

	for (json_ref m = chat_first(p, messages); m != JSON_NONE; m = json_next(p, m))
		last = m;
	for (json_ref b = chat_first(p, json_member(p, last, SLICE("content"))); b != JSON_NONE; b = json_next(p, b)) {
		struct slice type = chat_member_text(p, b, SLICE("type"));

		if (slice_ends_with(type, SLICE("_tool_use")) || slice_ends_with(type, SLICE("_tool_result")) ||
			slice_equal(type, SLICE("compaction")))
			return true;
	}
	return false;
}

int api_read_begin(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	*request = (struct api_request){.model_value = JSON_NONE,
		.stream_value = JSON_NONE,
		.stream_options = JSON_NONE,
		.include_usage_value = JSON_NONE,
		.hints = JSON_NONE,
		.chain = JSON_NONE};
	if (json_type(p, 0) != JSON_OBJECT)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("The body has to be a JSON object."), SLICE_NONE);
	return 0;
}

int api_read_model(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	request->model_value = json_member(p, 0, SLICE("model"));
	if (!chat_given(p, request->model_value))
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("Name a model in 'model'; GET /v1/models lists them."), SLICE("model"));
	if (json_type(p, request->model_value) != JSON_STRING)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'model' has to be a string."), SLICE("model"));
	request->model = json_string(p, request->model_value);
	if (!request->model.size)
		return chat_refuse(problem, SLICE("missing_required_parameter"),
			SLICE("'model' is empty; GET /v1/models lists the names."), SLICE("model"));
	return 0;
}

int api_read_stream(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	enum json_type type;

	request->stream_value = json_member(p, 0, SLICE("stream"));
	if (!chat_given(p, request->stream_value))
		return 0;
	type = json_type(p, request->stream_value);
	if (type != JSON_TRUE && type != JSON_FALSE)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'stream' has to be true or false."), SLICE("stream"));
	request->stream = type == JSON_TRUE;
	return 0;
}

int api_read_extensions(const struct json_parser *p, struct api_request *request, struct api_problem *problem)
{
	request->hints = json_member(p, 0, SLICE("x-routing-hints"));
	request->chain = json_member(p, 0, SLICE("x-fallback-chain"));
	if (chat_given(p, request->hints) && json_type(p, request->hints) != JSON_OBJECT)
		return chat_refuse(problem, CHAT_MISTYPED, SLICE("'x-routing-hints' has to be an object."),
			SLICE("x-routing-hints"));
	if (!chat_given(p, request->chain))
		return 0;
	if (json_type(p, request->chain) != JSON_ARRAY)
		return chat_refuse(problem, CHAT_MISTYPED,
			SLICE("'x-fallback-chain' has to be an array of model names."), SLICE("x-fallback-chain"));
	for (json_ref m = json_first(p, request->chain); m != JSON_NONE; m = json_next(p, m))
		if (json_type(p, m) != JSON_STRING)
			return chat_refuse(problem, CHAT_MISTYPED,
				SLICE("Each of 'x-fallback-chain' has to be a model name."), SLICE("x-fallback-chain"));
	return 0;
}
