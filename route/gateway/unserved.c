#include "route/gateway/unserved.h"

#include "core/arena_text.h"
#include "route/providers/dialects/dialect.h"
#include "route/serve/request/respond.h"

enum { PATH_BYTES_MAX = 256, MESSAGE_BYTES = PATH_BYTES_MAX + 256 };

static void print_methods(unsigned allowed, struct text *text)
{
	static const struct {
		enum http_method method;
		const char *name;
	} names[] = {{HTTP_GET, "GET"}, {HTTP_GET, "HEAD"}, {HTTP_POST, "POST"}, {HTTP_PUT, "PUT"},
		{HTTP_PATCH, "PATCH"}, {HTTP_DELETE, "DELETE"}};
	const char *separator = "";

	for (unsigned i = 0; i < countof(names); i++)
		if (allowed & (1u << names[i].method)) {
			text_append(text, separator, names[i].name);
			separator = ", ";
		}
}

/* The query is left out, because some clients put their key there. */
static struct slice print_message(struct request *request, unsigned allowed)
{
	const struct http_head *head = &request->http->head;
	struct text message = arena_text(&request->arena, MESSAGE_BYTES);

	text_format(&message, "This gateway does not serve %.*s ", SLICE_ARGUMENTS(head->method_name));
	text_add(&message, head->path.size <= PATH_BYTES_MAX ? head->path : SLICE("at this path"));
	if (allowed) {
		text_literal(&message, ". The path accepts only ");
		print_methods(allowed, &message);
		text_char(&message, '.');
	} else {
		text_literal(&message, ". /openapi.json lists its routes, such as /v1/chat/completions.");
	}
	return text_or(&message, SLICE("This gateway does not serve this route."));
}

void unserved_refuse(struct request *request, unsigned allowed)
{
	LOCAL_TEXT(allow, 64);
	struct api_error error =
		api_error_of(allowed ? 405 : 404, allowed ? SLICE("method_not_allowed") : SLICE("unknown_path"),
			print_message(request, allowed), SLICE_NONE);

	if (allowed) {
		text_literal(&allow, "Allow: ");
		print_methods(allowed, &allow);
		text_literal(&allow, "\r\n");
		error.headers = text_slice(&allow);
	}
	if (request_header(request, SLICE("x-goog-api-key")).data)
		request->dialect = &dialect_gemini;
	request_refuse(request, &error);
}
