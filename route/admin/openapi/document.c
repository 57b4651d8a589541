/*
 * The routes' tables say which operations exist and who may call them. data/ describes each under "METHOD PATH":
 *
 *   id, summary            its name in an SDK, and one line
 *   route                  the route that serves it, where that has a `**` for several paths
 *   query, headers, sets   objects of its parameters, and of its answer's headers
 *   tagged                 it is about one stored object: its answer has an ETag, and a write takes If-Match
 *   body, form, fields     its request, as JSON, multipart or URL-encoded; `optional` if it may be left out
 *   status                 of success, if not 200; several with spaces between
 *   answer                 its JSON
 *   events, lines          each server-sent event's data, each JSON line
 *   media                  the types of other answers
 *   error                  the JSON of a refusal, if not Error
 *
 * A route that is not described has no id, which fails the tests.
 */
#include "route/admin/openapi/openapi.h"

#include "core/json_write.h"
#include "core/version.h"
#include "route/admin/openapi/notation.h"
#include "route/settings/tables.h"
#include "route/control/access/roles.h"

#include <assert.h>
#include <ctype.h>

enum { TEXT_BYTES = 1 << 20, MEMORY_BYTES = 32 << 20, OPERATIONS_MAX = 512, ROUTE_BYTES = 128 };

static const unsigned char data_files[] = {
#embed "data/clients.yaml" suffix(, )
#embed "data/receipts.yaml" suffix(, )
#embed "data/tenants.yaml" suffix(, )
#embed "data/routing.yaml" suffix(, )
#embed "data/operations.yaml" suffix(, )
#embed "data/common.yaml" suffix(, )
};

struct operation {
	const struct route *route;
	struct slice method, path, tag;
	const struct config_node *described; /* may be NULL */
	bool printed;
};

struct operations {
	unsigned count;
	struct operation at[OPERATIONS_MAX];
};

static struct slice text_of(const struct config_node *map, const char *name, struct slice otherwise)
{
	return config_member(map, name) ? config_member(map, name)->text : otherwise;
}

static void add_operation(struct operations *list, struct operation operation)
{
	assert(list->count < OPERATIONS_MAX);
	operation.method = slice_cut(&operation.path, ' ');
	list->at[list->count++] = operation;
}

static void add_route(const struct notation *notation, const struct route *route, struct operations *list)
{
	struct text name = text_over(config_alloc(notation->memory, ROUTE_BYTES, 1), ROUTE_BYTES);
	unsigned count = list->count;

	if (!name.data || slice_ends_with(route->path, SLICE("/"))) /* another spelling of a listed route */
		return;
	route_print(route, &name);
	for (const struct config_entry *section = notation->sections->first; section; section = section->next) {
		const struct config_node *all = config_member(section->value, "operations");

		for (const struct config_entry *entry = all ? all->first : NULL; entry; entry = entry->next)
			if (slice_equal(text_of(entry->value, "route", entry->key->text), text_slice(&name)))
				add_operation(list, (struct operation){route, .path = entry->key->text,
							    .tag = section->key->text, .described = entry->value});
	}
	if (list->count == count)
		add_operation(list, (struct operation){route, .path = text_slice(&name)});
}

/* ---- access ---- */

static const char *scope_name(uint32_t scope)
{
	const struct schema_field *field = key_admin_schema.fields;

	while (strcmp(field->name, "scopes") != 0)
		field++;
	return field->names[__builtin_ctz(scope)];
}

static const char *const for_bound_admins[] = {
	[BOUNDS_CLOSED] = "Not for limited admins.",
	[BOUNDS_NEEDLESS] = "Also for limited admins.",
	[BOUNDS_TENANTS] = "For limited admins within their teams or workspaces.",
	[BOUNDS_WORKSPACES] = "For limited admins within their workspaces, and not for those of teams.",
	[BOUNDS_REFUSED] = "Not for limited admins.",
	[BOUNDS_CALLS] = "For limited admins within their teams or workspaces.",
};

static void print_access(const struct route *route, struct text *json)
{
	static const char *const schemes[] = {[ACCESS_OPEN] = "[]",
		[ACCESS_KEY] = "[{\"key\":[]},{\"keyHeader\":[]}]",
		[ACCESS_ADMIN] = "[{\"admin\":[]}],\"description\":\"Roles: owner"};

	put(json, "\"security\":");
	text_string(json, schemes[route->access]);
	if (route->access == ACCESS_KEY && route->permission && route->permission != UINT32_MAX) { /* not any scope */
		put(json, "\"description\":\"The key needs the scope ");
		text_append(json, scope_name(route->permission), ".\"");
	}
	if (route->access != ACCESS_ADMIN)
		return;
	for (enum admin_role role = ROLE_OWNER; role--;)
		if (role_may(role, route->permission))
			text_format(json, ", %s", role_name(role));
	text_format(json, ". %s\"", for_bound_admins[route->bounds]);
}

/* ---- the request ---- */

static void print_parameter(struct notation *notation, const char *opening, struct notation_member member)
{
	put(notation->json, opening);
	text_json(notation->json, member.name);
	put(notation->json, member.required ? "\"required\":true,\"schema\":" : "\"schema\":");
	notation_print(notation, member.type);
	text_char(notation->json, '}');
}

static void print_query_parameter(struct notation *notation, struct notation_member member)
{
	print_parameter(notation, "{\"in\":\"query\",\"name\":", member);
}

static void print_header_parameter(struct notation *notation, struct notation_member member)
{
	print_parameter(notation, "{\"in\":\"header\",\"name\":", member);
}

static void print_parameters(struct notation *notation, const struct operation *operation)
{
	static const struct config_node string = {.text = SLICE_INIT("string")};
	struct slice rest = operation->path;

	put(notation->json, "\"parameters\":[");
	for (slice_cut(&rest, '{'); rest.size; slice_cut(&rest, '{'))
		print_parameter(notation,
			"{\"in\":\"path\",\"name\":", (struct notation_member){slice_cut(&rest, '}'), true, &string});
	notation_each_member(notation, config_member(operation->described, "query"), print_query_parameter);
	notation_each_member(notation, config_member(operation->described, "headers"), print_header_parameter);
	text_char(notation->json, ']');
}

#define WHOLE(media_type) "\"" media_type "\":{\"schema\":"
#define ITEMS(media_type)                                                                                              \
	WHOLE(media_type)                                                                                              \
	"{\"type\":\"string\",\"contentMediaType\":\"" media_type "\",\"contentSchema\":{\"type\":\"array\","          \
	"\"items\":"

static void print_content(struct notation *notation, const char *opening, const struct config_node *type)
{
	if (!type)
		return;
	put(notation->json, opening);
	notation_print(notation, type);
	text_char(notation->json, '}');
}

static void print_body(struct notation *notation, const struct config_node *described)
{
	if (!config_member(described, "body") && !config_member(described, "form") &&
		!config_member(described, "fields"))
		return;
	put(notation->json,
		config_member(described, "optional") ? "\"requestBody\":{" : "\"requestBody\":{\"required\":true");
	put(notation->json, "\"content\":{");
	print_content(notation, WHOLE("application/json"), config_member(described, "body"));
	print_content(notation, WHOLE("multipart/form-data"), config_member(described, "form"));
	print_content(notation, WHOLE("application/x-www-form-urlencoded"), config_member(described, "fields"));
	text_literal(notation->json, "}}");
}

/* ---- the responses ---- */

static void print_header(struct notation *notation, struct notation_member member)
{
	json_put_key(notation->json, member.name);
	print_content(notation, "{\"schema\":", member.type);
}

static void print_items(struct notation *notation, const char *opening, const struct config_node *type)
{
	print_content(notation, opening, type);
	text_string(notation->json, type ? "}}" : "");
}

static void print_success(struct notation *notation, const struct config_node *described, struct slice status)
{
	const struct config_node *media = config_member(described, "media");
	struct text *json = notation->json;

	json_put_key(json, status);
	text_literal(json, "{\"description\":\"Success\",\"headers\":{");
	notation_each_member(notation, config_member(described, "sets"), print_header);
	if (config_member(described, "tagged"))
		put(json, "\"ETag\":{\"schema\":{\"type\":\"string\"}}");
	text_literal(json, "},\"content\":{");
	print_content(notation, WHOLE("application/json"), config_member(described, "answer"));
	print_items(notation, ITEMS("text/event-stream"), config_member(described, "events"));
	print_items(notation, ITEMS("application/x-ndjson"), config_member(described, "lines"));
	for (const struct config_entry *entry = media ? media->first : NULL; entry; entry = entry->next) {
		json_put_key(json, entry->value->text);
		text_literal(json, "{}");
	}
	text_literal(json, "}}");
}

static void print_failure(struct notation *notation, const char *opening, const struct config_node *described)
{
	const struct config_node error = {.text = text_of(described, "error", SLICE("Error"))};

	put(notation->json, opening);
	put(notation->json, "\"content\":{");
	print_content(notation, WHOLE("application/json"), &error);
	text_literal(notation->json, "}}");
}

/*
 * Some client generators do not accept ranges such as 4XX. If-Match is no parameter, since that would move the
 * arguments of their functions.
 */
static void print_responses(struct notation *notation, const struct operation *operation)
{
	const struct config_node *described = operation->described;

	put(notation->json, "\"responses\":{");
	for (struct slice rest = text_of(described, "status", SLICE("200")); rest.size;)
		print_success(notation, described, slice_cut(&rest, ' '));
	print_failure(notation, "\"400\":{\"description\":\"The request is not valid\"", described);
	if (config_member(described, "tagged") && !slice_equal(operation->method, SLICE("GET")))
		print_failure(notation, "\"412\":{\"description\":\"The header If-Match has a stale ETag\"", described);
	print_failure(notation, "\"default\":{\"description\":\"Any other error: see ErrorCode\"", described);
	text_char(notation->json, '}');
}

/* ---- the document ---- */

static void print_operation(struct notation *notation, struct operation *operation)
{
	struct text *json = notation->json;

	put(json, "\"");
	for (size_t i = 0; i < operation->method.size; i++)
		text_char(json, (char)tolower((unsigned char)operation->method.data[i]));
	text_append(json, "\":{\"operationId\":", QUOTED(text_of(operation->described, "id", SLICE(""))));
	json_put_text(json, "summary", text_of(operation->described, "summary", SLICE("")));
	put(json, "\"tags\":[");
	text_append(json, QUOTED(operation->tag), "]");
	print_access(operation->route, json);
	print_parameters(notation, operation);
	print_body(notation, operation->described);
	print_responses(notation, operation);
	text_char(json, '}');
	operation->printed = true;
}

static void print_paths(struct notation *notation, struct operations *list)
{
	for (unsigned first = 0; first < list->count; first++) {
		if (list->at[first].printed)
			continue;
		json_put_key(notation->json, list->at[first].path);
		text_char(notation->json, '{');
		for (unsigned i = first; i < list->count; i++)
			if (slice_equal(list->at[i].path, list->at[first].path))
				print_operation(notation, &list->at[i]);
		text_char(notation->json, '}');
	}
}

static void print_tags(const struct notation *notation)
{
	for (const struct config_entry *section = notation->sections->first; section; section = section->next) {
		if (!config_member(section->value, "about"))
			continue;
		put(notation->json, "{\"name\":");
		text_json(notation->json, section->key->text);
		json_put_text(notation->json, "description", config_member(section->value, "about")->text);
		text_char(notation->json, '}');
	}
}

static void print_document(struct notation *notation, route_rooms rooms, struct operations *list)
{
	for (; *rooms; rooms++)
		for (const struct route *const *table = *rooms; *table; table++)
			for (const struct route *route = *table; route->handle; route++)
				add_route(notation, route, list);
	text_literal(notation->json,
		"{\"openapi\":\"3.1.0\",\"info\":{\"title\":\"tollgate\",\"version\":\"" TOLLGATE_VERSION "\","
		"\"description\":\"An LLM gateway. Amounts in USD are exact decimals. Later versions may add members "
		"to any "
		"answer.\",\"license\":{\"name\":\"GPL-3.0-or-later\",\"identifier\":\"GPL-3.0-or-later\"}},"
		"\"servers\":[{\"url\":\"/\"}],\"tags\":[");
	print_tags(notation);
	text_literal(notation->json, "],\"paths\":{");
	print_paths(notation, list);
	text_literal(notation->json,
		"},\"components\":{\"securitySchemes\":{"
		"\"key\":{\"type\":\"http\",\"scheme\":\"bearer\",\"description\":\"A virtual key\"},"
		"\"keyHeader\":{\"type\":\"apiKey\",\"in\":\"header\",\"name\":\"x-api-key\"},"
		"\"admin\":{\"type\":\"http\",\"scheme\":\"bearer\",\"description\":\"The master key or an admin "
		"token\"}"
		"},\"schemas\":{");
	notation_print_used(notation);
	text_literal(notation->json, "}}}\n");
}

char *openapi_document(route_rooms rooms)
{
	struct config_memory memory;
	struct config_report errors;
	struct text text;
	struct notation notation = {.memory = &memory, .json = &text};
	struct operations *list;
	char *document = NULL;

	config_memory_init(&memory, MEMORY_BYTES);
	config_report_init(&errors, &memory);
	text = text_over(config_alloc(&memory, TEXT_BYTES, 1), TEXT_BYTES);
	list = config_alloc(&memory, 1, sizeof(*list));
	if (!memory.failed) {
		text_add(&text, slice_of(data_files, sizeof(data_files)));
		notation_print_tables(&text);
		notation.sections = config_parse(
			&(struct config_source){.yaml = text_slice(&text), .verbatim = true}, &memory, &errors);
	}
	if (notation.sections && !memory.failed) {
		text.size = 0;
		print_document(&notation, rooms, list);
		document = text.full || memory.failed ? NULL : strndup(text.data, text.size);
	}
	names_clear(&notation.used);
	config_memory_fini(&memory);
	return document;
}
