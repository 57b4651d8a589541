#include "route/control/tenancy/scim/attributes.h"

#include "core/buffer.h"
#include "core/json_write.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

enum { VALUES_MAX = 2000, DEPTH_MAX = 16, SHOWN_BYTES = 100 };

#define SHOWN(slice) (int)((slice).size < SHOWN_BYTES ? (slice).size : SHOWN_BYTES), (slice).size ? (slice).data : ""

bool scim_fault(struct scim_reader *reader, const char *type, const char *format, ...)
{
	va_list arguments;

	reader->fault = type;
	va_start(arguments, format);
	vsnprintf(reader->detail, sizeof(reader->detail), format, arguments);
	va_end(arguments);
	return false;
}

/* ---- trees ---- */

/* Returns the link to the member of that name, or else the link at the end. */
static struct attribute **find_link(struct attribute *object, struct slice name)
{
	struct attribute **link = &object->first;

	while (*link && !(name.data && slice_equal_nocase((*link)->name, name)))
		link = &(*link)->next;
	return link;
}

struct attribute *attribute_find(const struct attribute *object, struct slice name)
{
	return object && object->type == JSON_OBJECT ? *find_link((struct attribute *)(uintptr_t)object, name) : NULL;
}

void attribute_remove(struct attribute *object, struct slice name)
{
	struct attribute **link = find_link(object, name);

	if (*link)
		*link = (*link)->next;
}

struct attribute *attribute_set(
	struct scim_reader *reader, struct attribute *object, struct slice name, enum json_type type, struct slice text)
{
	struct attribute **link = find_link(object, name);

	if (!*link)
		*link = config_alloc(reader->memory, 1, sizeof(**link));
	if (*link)
		**link = (struct attribute){
			(*link)->name.data ? (*link)->name : name, type, text, .next = (*link)->next};
	return *link;
}

static bool is_container(enum json_type type)
{
	return type == JSON_OBJECT || type == JSON_ARRAY;
}

static struct slice copy_text(struct scim_reader *reader, struct slice text)
{
	const char *copy = config_copy(reader->memory, text);

	return slice_of(copy, copy ? text.size : 0);
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static bool read_members(struct scim_reader *reader, json_ref container, struct attribute *into, unsigned depth)
{
	const struct json_parser *json = reader->json;

	if (depth > DEPTH_MAX)
		return scim_fault(reader, "invalidSyntax", "The body is nested deeper than %d levels.", DEPTH_MAX);
	for (json_ref at = json_first(json, container); at != JSON_NONE; at = json_next(json, at)) {
		const struct slice name =
			into->type == JSON_OBJECT ? copy_text(reader, json_key(json, at)) : SLICE_NONE;
		const enum json_type type = json_type(json, at);
		struct attribute *member;

		if (attribute_find(into, name))
			return scim_fault(reader, "invalidSyntax", "\"%.*s\" appears twice.", SHOWN(name));
		member = attribute_set(reader, into, name, type, SLICE(""));
		if (!member || (is_container(type) && !read_members(reader, at, member, depth + 1)))
			return false;
		if (!is_container(type))
			member->text =
				copy_text(reader, type == JSON_STRING ? json_string(json, at) : json_raw(json, at));
	}
	return !reader->memory->failed;
}

static int parse(struct scim_reader *reader, struct slice json, struct json_error *error)
{
	char *padded = config_alloc(reader->memory, json.size + BUFFER_PADDING_BYTES, 1);

	if (!padded)
		return -ENOMEM;
	if (json.size)
		memcpy(padded, json.data, json.size);
	return json_parse_bounded(reader->json, slice_of(padded, json.size), VALUES_MAX, error);
}

struct attribute *attributes_parse(struct scim_reader *reader, struct slice json)
{
	struct attribute *root = config_alloc(reader->memory, 1, sizeof(*root));
	struct json_error error = {.message = ""};
	int rc = root ? parse(reader, json, &error) : -ENOMEM;

	if (rc == 0 && json_type(reader->json, 0) == JSON_OBJECT) {
		root->type = JSON_OBJECT;
		return read_members(reader, 0, root, 1) ? root : NULL;
	}
	if (rc == -EINVAL)
		scim_fault(reader, "invalidSyntax", "The body is not valid JSON, at byte %zu: %s", error.offset,
			error.message);
	else if (rc != -ENOMEM)
		scim_fault(reader, "invalidSyntax", "Send a JSON object with at most %d values.", VALUES_MAX);
	return NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX, and the three steps of a path */
void attributes_print_members(const struct attribute *object, struct text *json)
{
	for (const struct attribute *at = object->first; at; at = at->next) {
		if (object->type == JSON_OBJECT)
			json_put_key(json, at->name);
		else
			json_put(json, NULL);
		if (at->type == JSON_STRING) {
			text_json(json, at->text);
		} else if (is_container(at->type)) {
			text_char(json, at->type == JSON_OBJECT ? '{' : '[');
			attributes_print_members(at, json);
			text_char(json, at->type == JSON_OBJECT ? '}' : ']');
		} else {
			text_add(json, at->text);
		}
	}
}

/* ---- filters and paths ---- */

static struct slice without_user_schema(struct slice path)
{
	const struct slice prefix = SLICE(SCIM_USER_SCHEMA ":");

	return slice_starts_with_nocase(path, prefix) ? slice_after(path, prefix.size) : path;
}

/* Entra ID also sends a value without quotes. */
bool scim_read_filter(struct scim_reader *reader, struct slice filter, struct slice *name, struct slice *value)
{
	struct slice rest = slice_trim(filter), verb;
	struct json_error error;

	*name = without_user_schema(slice_cut(&rest, ' '));
	rest = slice_trim(rest);
	verb = slice_cut(&rest, ' ');
	*value = rest = slice_trim(rest);
	if (slice_equal_nocase(verb, SLICE("eq")) && rest.size) {
		if (rest.data[0] != '"' && !slice_contains(rest, SLICE(" ")))
			return true;
		if (rest.data[0] == '"' && parse(reader, rest, &error) == 0) {
			*value = copy_text(reader, json_string(reader->json, 0));
			return value->data != NULL;
		}
	}
	return scim_fault(reader, "invalidFilter", "The filter '%.*s' is not supported (expected NAME eq \"VALUE\").",
		SHOWN(filter));
}

struct path { /* SCHEMA:NAME[FILTER].PART; what it lacks has NULL data */
	struct slice schema, name, filter, part;
};

static bool is_name(struct slice name)
{
	return name.size && slice_is_alnum_or(name, "-_$");
}

/* The URN of an extension is the name of its object. Those of users end in "User". */
static bool split_path(const struct attribute *user, struct slice text, struct path *path)
{
	struct slice rest = without_user_schema(slice_trim(text)), head = slice_cut(&rest, '[');
	const char *colon = head.size ? memrchr(head.data, ':', head.size) : NULL;
	const char *close = rest.size ? memrchr(rest.data, ']', rest.size) : NULL;

	*path = (struct path){.name = head};
	if (colon && !rest.data && (slice_ends_with(head, SLICE(":User")) || attribute_find(user, head)))
		return true;
	if (colon) {
		path->schema = slice_of(head.data, (size_t)(colon - head.data));
		head = slice_after(head, path->schema.size + 1);
	}
	path->name = slice_cut(&head, '.');
	path->part = head;
	if (rest.data) {
		if (!close || head.data)
			return false;
		path->filter = slice_of(rest.data, (size_t)(close - rest.data));
		path->part = slice_after(rest, path->filter.size + 1);
		if (slice_cut(&path->part, '.').size)
			return false;
	}
	return is_name(path->name) && (!path->part.data || is_name(path->part));
}

/* ---- patches ---- */

enum operation { OP_ADD, OP_REPLACE, OP_REMOVE, OPERATIONS };

struct change {
	struct scim_reader *reader;
	enum operation operation;
};

static struct attribute *container_in(
	struct scim_reader *reader, struct attribute *object, struct slice name, enum json_type type)
{
	struct attribute *found = attribute_find(object, name);

	return found && found->type == type ? found : attribute_set(reader, object, name, type, SLICE(""));
}

/* Entra ID compares a boolean with "True". An absent member is equal to an absent one. */
static bool has_text(const struct attribute *item, struct slice name, struct slice text)
{
	const struct attribute *member = attribute_find(item, name);

	return slice_equal_nocase(member ? member->text : SLICE_NONE, text);
}

static bool is_same_item(const struct attribute *item, const struct attribute *given)
{
	for (const struct attribute *member = given->first; member; member = member->next)
		if (!has_text(item, member->name, member->text))
			return false;
	return item->type == given->type && slice_equal(item->text, given->text);
}

static bool put(
	const struct change *change, struct attribute *object, struct slice name, const struct attribute *value);

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static bool put_members(const struct change *change, struct attribute *container, const struct attribute *value)
{
	for (const struct attribute *at = value->first; container && at; at = at->next)
		if (!put(change, container, at->name, at))
			return false;
	return container != NULL;
}

static void remove_items(struct attribute *list, const struct attribute *given)
{
	for (given = given->first; given; given = given->next)
		for (struct attribute **link = &list->first; *link;)
			if (is_same_item(*link, given))
				*link = (*link)->next;
			else
				link = &(*link)->next;
}

/* Changes the member `name`, or appends an item to a list. It copies the value, which several items may get. */
/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX */
static bool put(const struct change *change, struct attribute *object, struct slice name, const struct attribute *value)
{
	struct attribute *held = attribute_find(object, name);
	const bool has_lists = held && value && held->type == JSON_ARRAY && value->type == JSON_ARRAY;

	if (has_lists && change->operation != OP_REPLACE)
		remove_items(held, value); /* also before an addition, which may be repeated */
	if (change->operation == OP_REMOVE || !value) {
		if (!has_lists || !held->first)
			attribute_remove(object, name);
		return true;
	}
	if (has_lists ? change->operation == OP_REPLACE
		      : !held || held->type != value->type || value->type != JSON_OBJECT)
		held = attribute_set(change->reader, object, name, value->type, value->text);
	return put_members(change, held, value);
}

static bool put_item(
	const struct change *change, struct attribute *item, struct slice part, const struct attribute *value)
{
	if (part.data)
		return put(change, item, part, value);
	if (value->type == JSON_OBJECT)
		return put_members(change, item, value);
	return scim_fault(change->reader, "invalidValue", "A path that ends in a filter needs an object as its value.");
}

/* Entra ID adds and replaces through a filter that no item matches yet, and means a new item. */
static bool put_filtered(
	const struct change *change, struct attribute *object, const struct path *path, const struct attribute *value)
{
	struct scim_reader *reader = change->reader;
	struct attribute *list = container_in(reader, object, path->name, JSON_ARRAY), *item;
	struct slice name, text;
	bool found = false;

	if (!list || !scim_read_filter(reader, path->filter, &name, &text))
		return false;
	for (struct attribute **link = &list->first; (item = *link);) {
		const bool matches = item->type == JSON_OBJECT && has_text(item, name, text);

		found |= matches;
		if (matches && change->operation == OP_REMOVE && !path->part.data) {
			*link = item->next;
			continue;
		}
		if (matches && !put_item(change, item, path->part, value))
			return false;
		link = &item->next;
	}
	if (change->operation == OP_REMOVE && !list->first)
		attribute_remove(object, path->name);
	if (found || change->operation == OP_REMOVE)
		return true;
	found = slice_equal_nocase(text, SLICE("true"));
	item = attribute_set(reader, list, SLICE_NONE, JSON_OBJECT, SLICE(""));
	return item &&
	       attribute_set(reader, item, name, found ? JSON_TRUE : JSON_STRING, found ? SLICE("true") : text) &&
	       put_item(change, item, path->part, value);
}

static bool put_at(
	const struct change *change, struct attribute *user, struct slice text, const struct attribute *value)
{
	struct attribute *object = user, *held;
	struct path path;

	if (!split_path(user, text, &path))
		return scim_fault(change->reader, "invalidPath",
			"The path '%.*s' cannot be read (expected NAME, NAME.PART or NAME[FILTER].PART).", SHOWN(text));
	held = attribute_find(path.schema.data ? attribute_find(user, path.schema) : user, path.name);
	if (!held && change->operation == OP_REMOVE)
		return true;
	if (path.schema.data)
		object = container_in(change->reader, user, path.schema, JSON_OBJECT);
	if (object && path.filter.data)
		return put_filtered(change, object, &path, value);
	if (path.part.data && held && held->type == JSON_ARRAY) {
		for (struct attribute *item = held->first; item; item = item->next)
			if (item->type == JSON_OBJECT && !put(change, item, path.part, value))
				return false;
		return true;
	}
	if (object && path.part.data)
		object = container_in(change->reader, object, path.name, JSON_OBJECT);
	return object && put(change, object, path.part.data ? path.part : path.name, value);
}

/* Without a path, the names in the value are paths. */
static bool put_each(const struct change *change, struct attribute *user, const struct attribute *value)
{
	for (const struct attribute *at = value->first; at; at = at->next)
		if (!put_at(change, user, at->name, at))
			return false;
	return true;
}

static bool apply(struct scim_reader *reader, struct attribute *user, const struct attribute *operation)
{
	static const char *const names[OPERATIONS] = {"add", "replace", "remove"};
	const struct attribute *path = attribute_find(operation, SLICE("path"));
	const struct attribute *value = attribute_find(operation, SLICE("value"));
	struct change change = {reader, OP_ADD};

	while (change.operation < OPERATIONS &&
		!has_text(operation, SLICE("op"), slice_of_string(names[change.operation])))
		change.operation++;
	if (change.operation == OPERATIONS)
		return scim_fault(reader, "invalidSyntax", "An operation needs an \"op\" of add, replace or remove.");
	if (change.operation != OP_REMOVE && !value)
		return scim_fault(reader, "invalidValue", "An operation that adds or replaces needs a \"value\".");
	if (path && path->type != JSON_NULL && !slice_equal_nocase(path->text, SLICE(SCIM_USER_SCHEMA)))
		return put_at(&change, user, path->type == JSON_STRING ? path->text : SLICE(""), value);
	if (change.operation == OP_REMOVE)
		return scim_fault(reader, "noTarget", "An operation that removes needs a \"path\".");
	if (value->type != JSON_OBJECT)
		return scim_fault(reader, "invalidValue", "An operation without a path needs an object as its value.");
	return put_each(&change, user, value);
}

bool attributes_patch(struct scim_reader *reader, struct attribute *user, const struct attribute *message)
{
	const struct attribute *operations = attribute_find(message, SLICE("Operations"));

	if (!operations || operations->type != JSON_ARRAY || !operations->first)
		return scim_fault(reader, "invalidSyntax", "Send a PatchOp with a list of \"Operations\".");
	for (const struct attribute *operation = operations->first; operation; operation = operation->next)
		if (!apply(reader, user, operation))
			return false;
	return true;
}

/* ---- parts of a user ---- */

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tree */
static void mark(struct attribute *node, const struct slice *steps, unsigned count, bool is_wanted)
{
	for (; count && !steps->data; count--)
		steps++;
	if (!count || is_wanted)
		node->is_wanted = is_wanted;
	for (struct attribute *at = node->first; at; at = at->next)
		if (!count || node->type == JSON_ARRAY)
			mark(at, steps, count, is_wanted);
		else if (slice_equal_nocase(at->name, *steps))
			mark(at, steps + 1, count - 1, is_wanted);
}

static void mark_paths(struct attribute *user, struct slice paths, bool is_wanted)
{
	struct path path;

	while (paths.size)
		if (split_path(user, slice_cut(&paths, ','), &path))
			mark(user, (const struct slice[]){path.schema, path.name, path.part}, 3, is_wanted);
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tree */
static void drop_unwanted(struct attribute *node)
{
	for (struct attribute **link = &node->first; *link;) {
		drop_unwanted(*link);
		if ((*link)->is_wanted)
			link = &(*link)->next;
		else
			*link = (*link)->next;
	}
}

void attributes_choose(struct attribute *user, struct slice wanted, struct slice unwanted)
{
	mark(user, NULL, 0, !wanted.size);
	mark_paths(user, wanted, true);
	mark_paths(user, unwanted, false);
	drop_unwanted(user);
}
