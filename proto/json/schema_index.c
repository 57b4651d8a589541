#include "proto/json/schema_index.h"

#include <errno.h>

enum { PLACES_MAX = 4096, URI_BYTES_MAX = 2048 };

/* ---- URIs, by section 5.2 of RFC 3986 ---- */

static size_t length_before(struct slice s, const char *stops)
{
	size_t length = 0;

	while (length < s.size && !strchr(stops, s.data[length]))
		length++;
	return length;
}

static size_t scheme_length(struct slice uri)
{
	size_t length = length_before(uri, ":/?");

	return length < uri.size && uri.data[length] == ':' ? length + 1 : 0;
}

static size_t origin_length(struct slice uri)
{
	size_t scheme = scheme_length(uri);

	if (!slice_starts_with(slice_after(uri, scheme), SLICE("//")))
		return scheme;
	return scheme + 2 + length_before(slice_after(uri, scheme + 2), "/?");
}

/* Removes what follows the last slash of the path, which begins at `origin`. */
static void drop_segment(struct text *uri, size_t origin)
{
	while (uri->size > origin && uri->data[uri->size - 1] != '/')
		uri->size--;
}

static void add_path(struct text *uri, size_t origin, struct slice path)
{
	while (path.data) {
		struct slice segment = slice_cut(&path, '/');

		if (slice_equal(segment, SLICE(".."))) {
			uri->size -= uri->size > origin + 1;
			drop_segment(uri, origin);
		} else if (!slice_equal(segment, SLICE("."))) {
			text_append(uri, segment, path.data ? "/" : "");
		}
	}
}

/* Neither has a fragment. */
static void join(struct slice base, struct slice reference, struct text *uri)
{
	size_t origin = origin_length(base);

	if (!reference.size || scheme_length(reference)) {
		text_add(uri, reference.size ? reference : base);
	} else if (slice_starts_with(reference, SLICE("//"))) {
		text_append(uri, slice_of(base.data, scheme_length(base)), reference);
	} else if (reference.data[0] == '/') {
		text_add(uri, slice_of(base.data, origin));
		add_path(uri, origin, reference);
	} else {
		text_add(uri, slice_of(base.data, length_before(base, "?")));
		drop_segment(uri, origin);
		text_string(uri, origin && uri->size == origin ? "/" : "");
		add_path(uri, origin, reference);
	}
}

/* ---- building ---- */

static struct slice text_member(const struct schema_index *index, json_ref object, const char *name)
{
	json_ref member = json_member(index->json, object, slice_of_string(name));

	return member == JSON_NONE ? SLICE_NONE : json_string(index->json, member);
}

/* A NULL base makes a resource. */
static int add_place(
	struct schema_index *index, json_ref value, struct schema_place *base, struct slice name, bool dynamic)
{
	struct schema_place *place = config_alloc(index->memory, 1, sizeof(*place));
	const char *copy = config_copy(index->memory, name);

	if (!place || !copy)
		return -ENOMEM;
	*place = (struct schema_place){
		index->places, value, base ? base : place, slice_of(copy, name.size), dynamic, NULL};
	index->places = place;
	index->bases[value] = place->base;
	return ++index->place_count > PLACES_MAX ? -E2BIG : 0;
}

static int add_id(struct schema_index *index, json_ref value)
{
	struct slice fragment = text_member(index, value, "$id"), id = slice_cut(&fragment, '#');
	LOCAL_TEXT(uri, URI_BYTES_MAX);
	int rc = 0;

	if (index->draft == 7 && value != 0 && text_member(index, value, "$ref").data)
		return 0; /* Draft 7 ignores an `$id` beside a `$ref`. */
	if (id.size || value == 0) {
		join(value == 0 ? SLICE("") : index->bases[value]->name, id, &uri);
		rc = uri.full ? -E2BIG : add_place(index, value, NULL, text_slice(&uri), false);
	}
	return rc == 0 && fragment.size ? add_place(index, value, index->bases[value], fragment, false) : rc;
}

static int add_names(struct schema_index *index, json_ref value)
{
	struct slice anchor = text_member(index, value, "$anchor"),
		     dynamic = text_member(index, value, "$dynamicAnchor");
	json_ref recursive = json_member(index->json, value, SLICE("$recursiveAnchor"));
	int rc = add_id(index, value);
	struct schema_place *base = index->bases[value];

	if (rc == 0 && anchor.size)
		rc = add_place(index, value, base, anchor, false);
	if (rc == 0 && dynamic.size)
		rc = add_place(index, value, base, dynamic, true);
	if (rc == 0 && json_is(index->json, recursive, JSON_TRUE) && base->value == value)
		rc = add_place(index, value, base, SLICE(""), true);
	return rc;
}

/* An `$id` counts only in a schema, and not in data such as a `const`. */
enum content { CONTENT_DATA, CONTENT_SCHEMA, CONTENT_NAMED_SCHEMAS };

static enum content content_of(struct slice keyword)
{
	static const char *const schemas[] = {"allOf", "anyOf", "oneOf", "not", "if", "then", "else", "items",
		"prefixItems", "additionalItems", "contains", "unevaluatedItems", "additionalProperties",
		"propertyNames", "unevaluatedProperties", "contentSchema", NULL};
	static const char *const named[] = {
		"$defs", "definitions", "properties", "patternProperties", "dependentSchemas", "dependencies", NULL};

	return slice_is_among(keyword, schemas) ? CONTENT_SCHEMA
	       : slice_is_among(keyword, named) ? CONTENT_NAMED_SCHEMAS
						: CONTENT_DATA;
}

static int visit(struct schema_index *index, json_ref value, enum content content)
{
	enum json_type type = json_type(index->json, value);
	bool schema = content == CONTENT_SCHEMA && type == JSON_OBJECT;
	int rc = 0;

	if (index->plain && value == 0)
		rc = add_place(index, value, NULL, SLICE(""), false);
	else if (!index->plain && (schema || value == 0))
		rc = add_names(index, value);
	if (type != JSON_OBJECT && type != JSON_ARRAY)
		return rc;
	for (json_ref v = json_first(index->json, value); rc == 0 && v != JSON_NONE; v = json_next(index->json, v)) {
		index->bases[v] = index->bases[value];
		rc = visit(index, v,
			schema                    ? content_of(json_key(index->json, v))
			: content == CONTENT_DATA ? CONTENT_DATA
						  : CONTENT_SCHEMA);
	}
	return rc;
}

int schema_index_build(struct schema_index *index)
{
	index->bases = config_alloc(index->memory, json_value_count(index->json), sizeof(struct schema_place *));
	return index->bases ? visit(index, 0, CONTENT_SCHEMA) : -ENOMEM;
}

/* ---- resolving ---- */

/* A resource by its URI if `base` is NULL, or else an anchor of that resource. Of two with one name, the first counts.
 */
static const struct schema_place *find(
	const struct schema_index *index, const struct schema_place *base, struct slice name)
{
	const struct schema_place *found = NULL;

	for (const struct schema_place *place = index->places; place; place = place->next)
		if ((base ? place->base == base && place != base : place->base == place) &&
			slice_equal(place->name, name))
			found = place;
	return found;
}

/* RFC 6901. The pointer begins with a slash. */
static json_ref follow(const struct json_parser *json, json_ref at, struct slice pointer)
{
	for (pointer = slice_after(pointer, 1); at != JSON_NONE && pointer.data;)
		at = json_follow(json, at, slice_cut(&pointer, '/'));
	return at;
}

static json_ref resolve_plain(const struct json_parser *json, struct slice reference)
{
	json_ref at = slice_equal(slice_cut(&reference, '/'), SLICE("#")) ? 0 : JSON_NONE;

	while (reference.data)
		at = json_member(json, at, slice_cut(&reference, '/'));
	return at;
}

json_ref schema_index_resolve(const struct schema_index *index, json_ref from, struct slice reference)
{
	struct slice fragment = reference, address = slice_cut(&fragment, '#');
	const struct schema_place *base = index->bases[from], *anchor;
	char memory[URI_BYTES_MAX];
	struct text uri = text_over(memory, sizeof(memory));

	if (index->plain)
		return resolve_plain(index->json, reference);
	if (address.size) {
		join(base->name, address, &uri);
		base = uri.full ? NULL : find(index, NULL, text_slice(&uri));
	}
	if (!base || fragment.size > sizeof(memory))
		return JSON_NONE;
	if (!fragment.size)
		return base->value;
	fragment = slice_of(memory, text_percent_decode(fragment, memory));
	if (fragment.data[0] != '/') {
		anchor = find(index, base, fragment);
		return anchor ? anchor->value : JSON_NONE;
	}
	return follow(index->json, base->value, fragment);
}
