/*
 * An API's own SDK puts its key where that API wants it. On a route, such a header is renamed to X-Gateway-Key before
 * the caller is identified. All else then finds the key as usual, and it never passes on.
 */
#include "route/serve/proxy/internal.h"

#include "core/arena_text.h"
#include "core/base64.h"
#include "route/control/tenancy/keys.h"

#include <ctype.h>

constexpr size_t SEARCHED_KEY_BYTES_MIN = 20; /* A shorter key may be a word that an honest body has. */

/* A route names the header of its API by setting the upstream's own credential there. */
static bool is_named_by_route(const struct project_settings *project, struct slice name)
{
	const struct upstream_settings *route;

	for (unsigned i = 0; (route = project_upstream(project, i)); i++)
		for (unsigned k = 0; k < route->header_count; k++) {
			const char *own = route->headers[k].name;

			if (slice_equal_nocase(name, slice_of_string(own)))
				return strcasestr(own, "key") || strcasestr(own, "token") || strcasestr(own, "auth") ||
				       strcasestr(own, "secret");
		}
	return false;
}

/* KEY, SCHEME KEY, or Basic with the key as the password or else as the user. */
static struct slice key_in(struct slice value, struct arena *arena)
{
	struct slice rest = value, scheme = slice_cut(&rest, ' '), user;
	char *memory;

	rest = slice_trim(rest);
	if (!rest.size || !slice_equal_nocase(scheme, SLICE("basic")))
		return rest.size ? rest : value;
	memory = arena_alloc(arena, rest.size);
	rest = memory ? base64_decode_lenient(rest, memory) : SLICE_NONE;
	user = slice_cut(&rest, ':');
	return rest.size ? rest : user;
}

/* For a query or a form. */
static void add_parameters_without(struct slice key, struct slice parameters, struct text *text)
{
	while (parameters.size) {
		struct slice parameter = slice_cut(&parameters, '&'), value = parameter;

		(void)slice_cut(&value, '=');
		if (!slice_equal(value, key))
			text_append(text, text->size ? SLICE("&") : SLICE(""), parameter);
	}
}

/* Moves *at back over blanks and then over `expected`. False: something else stands there. */
static bool step_back(const struct text *json, size_t *at, char expected)
{
	size_t before = *at;

	while (before && isspace((unsigned char)json->data[before - 1]))
		before--;
	if (!before || json->data[before - 1] != expected)
		return false;
	*at = before - 1;
	return true;
}

/* Blanks out the JSON member whose whole value is the text from `begin` to `end`. False: there is none. */
static bool blank_member(struct text *json, size_t begin, size_t end)
{
	const char *name;

	if (end == json->size || json->data[end++] != '"' || !step_back(json, &begin, '"') ||
		!step_back(json, &begin, ':') || !step_back(json, &begin, '"') ||
		!(name = memrchr(json->data, '"', begin)))
		return false;
	begin = (size_t)(name - json->data);
	if (!step_back(json, &begin, ',')) {
		if (!step_back(json, &(size_t){begin}, '{'))
			return false;
		while (end < json->size && (isspace((unsigned char)json->data[end]) || json->data[end] == ','))
			end++;
	}
	memset(json->data + begin, ' ', end - begin);
	return true;
}

/* A parameter or a member is removed, so that the API looks at its own credential. Any other copy is masked. */
static bool remove_from_body(struct proxy_call *call, struct slice key)
{
	struct request *request = call->base.request;
	struct text body = arena_text(&request->arena, call->body.whole.size + 1);

	if (slice_starts_with(
		    request_header(request, SLICE("content-type")), SLICE("application/x-www-form-urlencoded")))
		add_parameters_without(key, call->body.whole, &body);
	else
		text_add(&body, call->body.whole);
	if (body.full)
		return false;
	for (char *at = body.data; (at = memmem(at, body.size - (size_t)(at - body.data), key.data, key.size));
		at += key.size)
		if (!blank_member(&body, (size_t)(at - body.data), (size_t)(at - body.data) + key.size))
			memset(at, 'x', key.size);
	call->body.whole = text_slice(&body);
	return true;
}

bool proxy_remove_key(struct proxy_call *call, struct slice *query)
{
	const struct http_head *head = proxy_request_head(call);
	const struct slice key = key_presented(head);
	struct text kept;

	*query = head->query;
	if (key.size >= SEARCHED_KEY_BYTES_MIN && slice_contains(call->body.whole, key) && !remove_from_body(call, key))
		return false;
	if (!key.size || !slice_contains(head->query, key))
		return true;
	kept = arena_text(&call->base.request->arena, head->query.size + 1);
	add_parameters_without(key, head->query, &kept);
	*query = text_slice(&kept);
	return !kept.full;
}

/* A caller whom a certificate identifies may send such headers with anything in them. */
void proxy_move_key(struct request *request, const struct project_settings *project)
{
	struct http_head *head = &request->http->head;

	if (key_presented(head).data ||
		(request->client_certificate.data &&
			key_id_of_certificate(&request->settings->access.callers, request->client_certificate)))
		return;
	for (size_t i = 0; i < head->header_count; i++) {
		struct http_header *header = &head->headers[i];

		if (header->value.size && (slice_equal_nocase(header->name, SLICE("authorization")) ||
						  is_named_by_route(project, header->name))) {
			*header = (struct http_header){SLICE("x-gateway-key"), key_in(header->value, &request->arena)};
			return;
		}
	}
}
