/* Finding a request's route, and whether its body is of the type that the route takes. */
#include "route/serve/request/route.h"

#include "proto/http/multipart.h"

static bool matches(struct slice pattern, struct slice path, struct slice *argument)
{
	struct slice suffix = pattern, prefix = slice_cut(&suffix, '*');
	bool takes_rest = slice_starts_with(suffix, SLICE("*"));

	*argument = SLICE_NONE;
	if (!suffix.data)
		return slice_equal(path, pattern);
	if (takes_rest)
		suffix = slice_after(suffix, 1);
	if (path.size <= prefix.size + suffix.size || !slice_starts_with(path, prefix) ||
		!slice_ends_with(path, suffix))
		return false;
	*argument = slice_of(path.data + prefix.size, path.size - prefix.size - suffix.size);
	return takes_rest || !memchr(argument->data, '/', argument->size);
}

static inline __attribute__((always_inline)) bool find(const struct route *const *tables, struct slice base,
	enum http_method method, struct slice path, struct route_match *match)
{
	if (method == HTTP_HEAD)
		method = HTTP_GET;
	for (; *tables; tables++) {
		for (const struct route *route = *tables; route->handle; route++) {
			if (base.size && !slice_starts_with(route->path, base))
				continue;
			if (!matches(base.size ? slice_after(route->path, base.size) : route->path, path,
				    &match->argument))
				continue;
			if (route->method == method) {
				match->route = route;
				return true;
			}
			match->allowed |= 1u << route->method;
		}
	}
	return false;
}

bool route_find(
	const struct route *const *tables, enum http_method method, struct slice path, struct route_match *match)
{
	return find(tables, SLICE_NONE, method, path, match);
}

bool route_find_below(const struct route *const *tables, struct slice base, enum http_method method, struct slice path,
	struct route_match *match)
{
	return slice_starts_with(path, SLICE("/")) && find(tables, base, method, path, match);
}

void route_print(const struct route *route, struct text *text)
{
	static const char *const methods[] = {[HTTP_GET] = "GET ",
		[HTTP_POST] = "POST ",
		[HTTP_PUT] = "PUT ",
		[HTTP_PATCH] = "PATCH ",
		[HTTP_DELETE] = "DELETE "};
	struct slice rest = route->path;

	text_append(text, methods[route->method], slice_cut(&rest, '*'), rest.data ? "{id}" : "");
	text_add(text, slice_starts_with(rest, SLICE("*")) ? slice_after(rest, 1) : rest);
}

/* "application/json", "application/vnd.x+json", with or without parameters; an absent type is taken for JSON. */
static bool is_json_type(struct slice type)
{
	size_t end = 0;

	if (!type.data)
		return true;
	while (end < type.size && type.data[end] != ';' && type.data[end] != ' ' && type.data[end] != '\t')
		end++;
	type.size = end;
	if (slice_equal_nocase(type, SLICE("application/json")))
		return true;
	return type.size > 5 && slice_equal_nocase(slice_after(type, type.size - 5), SLICE("+json"));
}

static bool refuse_type(struct api_error *refusal, struct slice message)
{
	*refusal = api_error_of(415, SLICE("unsupported_media_type"), message, SLICE_NONE);
	return false;
}

bool request_check_content_type(const struct request *request, bool form, struct api_error *refusal)
{
	struct slice type = request_header(request, SLICE("content-type")), boundary;

	if (form && !multipart_boundary(type, &boundary))
		return refuse_type(
			refusal, SLICE("Send a form, with Content-Type: multipart/form-data and its boundary."));
	if (!form && !is_json_type(type))
		return refuse_type(refusal, SLICE("Send JSON, with Content-Type: application/json."));
	return true;
}

bool request_check_media_type(const struct request *request, bool form, struct api_error *refusal)
{
	struct slice encoding = request_header(request, SLICE("content-encoding"));

	if (encoding.size && !slice_equal_nocase(encoding, SLICE("identity")))
		return refuse_type(refusal, SLICE("Send the body without Content-Encoding."));
	return request_check_content_type(request, form, refusal);
}
