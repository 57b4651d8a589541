/*
 * Errors as JSON, in the dialect that OpenAI's clients read. The Anthropic dialect puts the same fields in its own
 * envelope.
 */
#include "route/providers/dialects/api_error.h"

#include "core/json_write.h"

struct slice status_word(const struct status_word *words, unsigned status, const char *otherwise)
{
	while (words->word && words->status != status)
		words++;
	return slice_of_string(words->word ? words->word : otherwise);
}

struct slice api_error_type(unsigned status)
{
	static const struct status_word types[] = {{401, "authentication_error"}, {402, "budget_exceeded"},
		{403, "permission_error"}, {404, "not_found_error"}, {429, "rate_limit_exceeded"},
		/* a method or coding that is unknown, a version that is not spoken: the request's fault */
		{501, "invalid_request_error"}, {505, "invalid_request_error"},
		{503, "overloaded"}, {504, "upstream_timeout"}, {0}};

	return status_word(types, status, status >= 500 ? "upstream_error" : "invalid_request_error");
}

struct slice api_error_excerpt(struct slice text, size_t bytes_max)
{
	if (text.size <= bytes_max)
		return text;
	while (bytes_max && (text.data[bytes_max] & 0xc0) == 0x80)
		bytes_max--;
	return slice_of(text.data, bytes_max);
}

bool api_error_has_member(struct slice name)
{
	static const char *const names[] = {
		"type", "message", "code", "param", "kind", "retry_after_seconds", "request_id", "upstream", NULL};

	return slice_is_among(name, names);
}

void api_error_put_scope(const struct api_error *error, struct text *json)
{
	if (!error->scope_name.data)
		return;
	json_put_string(json, "scope", error->scope);
	json_put_text(json, "scope_name", error->scope_name);
	if (error->resets_at_ns)
		json_put_time(json, "resets_at", error->resets_at_ns);
}

void api_error_print_member(const struct api_error *error, struct slice request_id, struct text *json)
{
	text_literal(json, "\"error\":{");
	json_put_text(json, "type", error->type.data ? error->type : api_error_type(error->status));
	json_put_text(json, "message",
		error->whole ? error->message : api_error_excerpt(error->message, API_ERROR_MESSAGE_BYTES_MAX));
	json_put_text_or_null(json, "code", error->code);
	json_put_text_or_null(json, "param", api_error_excerpt(error->param, API_ERROR_NAME_BYTES_MAX));
	if (error->kind.data)
		json_put_text(json, "kind", error->kind);
	api_error_put_scope(error, json);
	if (error->details.data)
		text_add(json_put(json, "details"), error->details);
	if (error->retry_after_s)
		json_put_u64(json, "retry_after_seconds", error->retry_after_s);
	if (request_id.size)
		json_put_text(json, "request_id", request_id);
	if (error->members.data)
		text_add(json_put(json, NULL), error->members);
	if (error->upstream.data)
		text_add(json_put(json, "upstream"), error->upstream);
	text_char(json, '}');
}

void api_error_print(const struct api_error *error, struct slice request_id, struct text *json)
{
	text_char(json, '{');
	api_error_print_member(error, request_id, json);
	text_char(json, '}');
}
