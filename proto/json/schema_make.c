/* Compiles a schema's document into nodes: one table of keywords, and a reader for each shape of value. */
#include "proto/json/schema_index.h"

#include "core/buffer.h"
#include "core/nearest.h"
#include "core/utf8.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

enum { NODES_MAX = 4096, PATTERN_BYTES_MAX = 4096, PATTERNS_MEMORY_BYTES_MAX = 32 << 20, QUOTED_BYTES_MAX = 48 };

const struct slice schema_type_names[TYPE_COUNT] = {SLICE_INIT("null"), SLICE_INIT("boolean"), SLICE_INIT("integer"),
	SLICE_INIT("number"), SLICE_INIT("string"), SLICE_INIT("array"), SLICE_INIT("object")};

struct making {
	struct config_memory *memory, scratch;
	struct json_parser *json;
	struct schema_index index;
	struct schema_node **nodes; /* by the value that each is made of */
	json_ref *queue;            /* those values, in the order in which they were first named */
	unsigned count;
	size_t patterns_bytes;
	struct text *why;
	json_ref at; /* the schema that is being read */
};

/* A keyword of the schema `m->at`, and the part of the node that it fills. */
struct keyword {
	struct slice name;
	json_ref value;
	struct schema_node *node;
	void *field;
};

/* ---- complaints ---- */

static void quote(struct text *why, struct slice text)
{
	text_char(why, '"');
	for (size_t i = 0, size = utf8_cut_after(text, QUOTED_BYTES_MAX).size; i < size; i++)
		text_char(why, text.data[i]);
	text_string(why, text.size > QUOTED_BYTES_MAX ? "...\"" : "\"");
}

static bool invalid(struct making *m, struct slice subject, const char *expected)
{
	quote(m->why, subject);
	text_append(m->why, " is invalid (expected ", expected, ")");
	return false;
}

/* Adds the path from the top of the document to `value`, whose number is above those of its ancestors. */
static void print_location(const struct json_parser *json, json_ref value, struct text *why)
{
	text_string(why, value ? ", at #" : "");
	for (json_ref at = 0; at != value;) {
		json_ref part = json_first(json, at);
		unsigned number = 0;

		for (; json_next(json, part) <= value; number++)
			part = json_next(json, part);
		text_char(why, '/');
		if (json_type(json, at) == JSON_OBJECT)
			text_add(why, json_key(json, part));
		else
			text_u64(why, number);
		at = part;
	}
}

/* ---- parts ---- */

static struct slice copy(struct making *m, struct slice bytes)
{
	return slice_of(config_copy(m->memory, bytes), bytes.size);
}

static void *allocate(struct making *m, size_t count, size_t size)
{
	return config_alloc(m->memory, count ? count : 1, size);
}

static struct schema_node *empty_node(struct making *m, json_ref value)
{
	const struct schema_range any = {0, UINT64_MAX};
	struct schema_place *base = m->index.bases[value];
	struct schema_node *node = allocate(m, 1, sizeof(*node));

	if (!base->resource)
		base->resource = allocate(m, 1, sizeof(*base->resource));
	if (!node || !base->resource)
		return NULL;
	*node = (struct schema_node){.resource = base->resource,
		.numbers = {NAN, NAN, NAN, NAN, NAN},
		.length = any,
		.arrays = {.count = any, .contained = {1, UINT64_MAX}},
		.objects = {.count = any}};
	return node;
}

/* Each value has one node, so that references can lead back to it. Its keywords are read when its turn comes. */
static const struct schema_node *node_of(struct making *m, json_ref value)
{
	enum json_type type = json_type(m->json, value);

	if (m->nodes[value])
		return m->nodes[value];
	if (type != JSON_OBJECT && type != JSON_TRUE && type != JSON_FALSE)
		invalid(m, json_raw(m->json, value), "a schema");
	else if (m->count == NODES_MAX)
		invalid(m, SLICE("schema"), "at most 4096 schemas in one");
	else if ((m->nodes[value] = empty_node(m, value)))
		m->queue[m->count++] = value;
	return m->nodes[value];
}

static void release_regex(void *regex)
{
	regex_free(regex);
}

static const struct regex *compile_pattern(struct making *m, struct slice pattern)
{
	LOCAL_TEXT(reason, 128);
	struct regex *regex = pattern.size <= PATTERN_BYTES_MAX ? regex_compile(pattern, &reason) : NULL;

	if (regex && !config_hold(m->memory, regex, release_regex))
		return NULL;
	m->patterns_bytes += regex ? regex_bytes(regex) : 0;
	if (regex && m->patterns_bytes <= PATTERNS_MEMORY_BYTES_MAX)
		return regex;
	text_literal(m->why, "the pattern ");
	quote(m->why, pattern);
	text_append(m->why, " is refused: ", text_slice(&reason));
	if (!reason.size)
		text_string(m->why, regex ? "a schema's patterns may take 32 MiB" : "it is longer than 4096 bytes");
	return NULL;
}

static bool is(const struct making *m, const struct keyword *k, enum json_type type)
{
	return json_type(m->json, k->value) == type;
}

static json_ref sibling(const struct making *m, const char *name)
{
	return json_member(m->json, m->at, slice_of_string(name));
}

/* ---- keywords that hold plain values ---- */

static bool add_type(struct making *m, const struct keyword *k, json_ref name)
{
	for (unsigned i = 0; i < TYPE_COUNT; i++)
		if (slice_equal(json_string(m->json, name), schema_type_names[i])) {
			k->node->types |= 1u << i;
			return true;
		}
	return invalid(m, k->name, "null, boolean, integer, number, string, array or object, or a list of them");
}

static bool read_type(struct making *m, const struct keyword *k)
{
	if (!is(m, k, JSON_ARRAY))
		return add_type(m, k, k->value);
	for (json_ref v = json_first(m->json, k->value); v != JSON_NONE; v = json_next(m->json, v))
		if (!add_type(m, k, v))
			return false;
	return true;
}

static bool read_value(struct making *m, const struct keyword *k)
{
	return (*(const struct schema_value **)k->field = schema_value_copy(m->memory, m->json, k->value));
}

static bool read_values(struct making *m, const struct keyword *k)
{
	return is(m, k, JSON_ARRAY) ? read_value(m, k) : invalid(m, k->name, "a list of values");
}

static bool read_flag(struct making *m, const struct keyword *k)
{
	*(bool *)k->field = is(m, k, JSON_TRUE);
	return is(m, k, JSON_TRUE) || is(m, k, JSON_FALSE) || invalid(m, k->name, "true or false");
}

static bool read_number(struct making *m, const struct keyword *k)
{
	return json_number(m->json, k->value, k->field) || invalid(m, k->name, "a number");
}

static bool read_divisor(struct making *m, const struct keyword *k)
{
	double *divisor = k->field;

	return (json_number(m->json, k->value, divisor) && *divisor > 0) || invalid(m, k->name, "a number above 0");
}

/* In OpenAPI 3.0 it is a flag that makes `minimum` or `maximum` exclusive. */
static bool read_exclusive(struct making *m, const struct keyword *k)
{
	struct keyword bound = *k;

	if (is(m, k, JSON_TRUE))
		bound.value = sibling(m, k->field == &k->node->numbers.above ? "minimum" : "maximum");
	return is(m, k, JSON_FALSE) || (bound.value == JSON_NONE ? read_number(m, k) : read_number(m, &bound));
}

static bool read_count(struct making *m, const struct keyword *k)
{
	int64_t count;

	if (!json_integer(m->json, k->value, &count) || count < 0)
		return invalid(m, k->name, "a count");
	*(uint64_t *)k->field = (uint64_t)count;
	return true;
}

static bool read_pattern(struct making *m, const struct keyword *k)
{
	if (!is(m, k, JSON_STRING))
		return invalid(m, k->name, "a regular expression");
	k->node->pattern_text = copy(m, json_string(m->json, k->value));
	return (k->node->pattern = compile_pattern(m, json_string(m->json, k->value)));
}

static bool read_names(struct making *m, const struct keyword *k)
{
	struct schema_names *names = k->field;

	if (!is(m, k, JSON_ARRAY))
		return invalid(m, k->name, "a list of names");
	*names = (struct schema_names){.list = allocate(m, json_count(m->json, k->value), sizeof(*names->list))};
	for (json_ref v = json_first(m->json, k->value); names->list && v != JSON_NONE; v = json_next(m->json, v)) {
		if (json_type(m->json, v) != JSON_STRING)
			return invalid(m, k->name, "a list of names");
		names->list[names->count++] = copy(m, json_string(m->json, v));
	}
	return names->list;
}

/* ---- keywords that hold schemas ---- */

static bool read_node(struct making *m, const struct keyword *k)
{
	return (*(const struct schema_node **)k->field = node_of(m, k->value));
}

static bool read_nodes(struct making *m, const struct keyword *k)
{
	struct schema_nodes *nodes = k->field;

	if (!is(m, k, JSON_ARRAY) || (!json_count(m->json, k->value) && nodes != &k->node->arrays.prefix))
		return invalid(m, k->name, "a list of schemas");
	*nodes =
		(struct schema_nodes){.list = allocate(m, json_count(m->json, k->value), sizeof(struct schema_node *))};
	for (json_ref v = json_first(m->json, k->value); nodes->list && v != JSON_NONE; v = json_next(m->json, v))
		if (!(nodes->list[nodes->count++] = node_of(m, v)))
			return false;
	return nodes->list;
}

/* Before 2020-12, `prefixItems` was a list in `items`, and `additionalItems` stood for the items after it. */
static bool read_items(struct making *m, const struct keyword *k)
{
	struct keyword prefix = {k->name, k->value, k->node, &k->node->arrays.prefix}, rest = *k;

	if (!is(m, k, JSON_ARRAY))
		return read_node(m, k);
	rest.value = sibling(m, "additionalItems");
	return read_nodes(m, &prefix) && (rest.value == JSON_NONE || read_node(m, &rest));
}

static int compare_entries(const void *left, const void *right)
{
	const struct schema_entry *a = left, *b = right;

	return slice_compare(a->name, b->name);
}

/* A dependency that lists names is read as a schema that requires them. */
static bool read_entry(struct making *m, const struct keyword *k, json_ref value, struct schema_entry *entry)
{
	struct schema_objects *objects = &k->node->objects;
	struct schema_node *requiring;

	entry->name = copy(m, json_key(m->json, value));
	if (!entry->name.data ||
		(k->field == &objects->patterns && !(entry->pattern = compile_pattern(m, entry->name))))
		return false;
	if (k->field != &objects->dependent_names &&
		!(k->field == &objects->dependencies && json_is(m->json, value, JSON_ARRAY)))
		return (entry->node = node_of(m, value));
	entry->node = requiring = empty_node(m, value);
	return requiring && read_names(m, &(struct keyword){k->name, value, requiring, &requiring->objects.required});
}

static bool read_map(struct making *m, const struct keyword *k)
{
	struct schema_map *map = k->field;

	if (!is(m, k, JSON_OBJECT))
		return invalid(m, k->name,
			map == &k->node->objects.dependent_names ? "an object of lists" : "an object of schemas");
	*map = (struct schema_map){.list = allocate(m, json_count(m->json, k->value), sizeof(*map->list))};
	if (!map->list)
		return false;
	for (json_ref v = json_first(m->json, k->value); v != JSON_NONE; v = json_next(m->json, v))
		if (!read_entry(m, k, v, &map->list[map->count++]))
			return false;
	qsort(map->list, map->count, sizeof(*map->list), compare_entries);
	return true;
}

/* ---- references ---- */

static json_ref resolve(const struct making *m, json_ref reference)
{
	return json_is(m->json, reference, JSON_STRING)
		       ? schema_index_resolve(&m->index, reference, json_string(m->json, reference))
		       : JSON_NONE;
}

/* Draft 7 resolves a relative `$ref` without the `$id` beside it, and the later drafts with it. */
static bool depends_on_draft(const struct making *m, const struct keyword *k)
{
	struct slice reference = json_string(m->json, k->value);

	return m->at != 0 && m->index.bases[m->at]->value == m->at && reference.size && reference.data[0] != '#' &&
	       !slice_contains(reference, SLICE(":")) &&
	       slice_contains(json_string(m->json, sibling(m, "$id")), SLICE("/"));
}

static bool read_ref(struct making *m, const struct keyword *k)
{
	struct keyword target = {k->name, resolve(m, k->value), k->node, k->field};

	if (!m->index.draft && depends_on_draft(m, k))
		return invalid(m, k->name, "a `$schema`, because drafts differ on a `$ref` beside an `$id`");
	if (target.value == JSON_NONE)
		return invalid(m, k->name, "a place in this schema, as #/$defs/NAME; other documents are not fetched");
	return read_node(m, &target);
}

/* It is an ordinary reference, unless its target is a dynamic anchor of the name that it uses. */
static bool read_dynamic_ref(struct making *m, const struct keyword *k)
{
	json_ref target = resolve(m, k->value);
	struct slice name = json_string(m->json, k->value);

	slice_cut(&name, '#');
	for (const struct schema_place *place = m->index.places; place; place = place->next)
		if (place->dynamic && place->value == target && slice_equal(place->name, name))
			k->node->dynamic_name = copy(m, place->name);
	return read_ref(m, k);
}

/* The values of the discriminator that choose this branch: those of the mapping, or else the last part of its `$ref`.
 */
static bool add_branch(struct making *m, struct schema_map *branches, unsigned room, json_ref branch, json_ref mapping)
{
	json_ref reference = json_member(m->json, branch, SLICE("$ref")), target = resolve(m, reference);
	struct slice name = SLICE_NONE;
	const struct schema_node *node = node_of(m, branch);
	unsigned before = branches->count;

	if (target == JSON_NONE || !node)
		return node;
	for (struct slice rest = json_string(m->json, reference); rest.data;)
		name = slice_cut(&rest, '/');
	for (json_ref v = mapping; v != JSON_NONE && branches->count < room; v = json_next(m->json, v))
		if (slice_equal(json_string(m->json, v), name) ||
			slice_equal(json_string(m->json, v), json_string(m->json, reference)))
			branches->list[branches->count++] =
				(struct schema_entry){copy(m, json_key(m->json, v)), NULL, node};
	if (branches->count == before && before < room)
		branches->list[branches->count++] = (struct schema_entry){copy(m, name), NULL, node};
	return !m->memory->failed;
}

static bool read_discriminator(struct making *m, const struct keyword *k)
{
	json_ref name = json_member(m->json, k->value, SLICE("propertyName"));
	json_ref mapping = json_member(m->json, k->value, SLICE("mapping"));
	json_ref list = sibling(m, "oneOf") != JSON_NONE ? sibling(m, "oneOf") : sibling(m, "anyOf");
	bool mapped = json_is(m->json, mapping, JSON_OBJECT);
	struct schema_map *branches = k->field;
	unsigned room;

	if (!json_is(m->json, name, JSON_STRING))
		return invalid(m, k->name, "an object with a propertyName");
	if (!json_is(m->json, list, JSON_ARRAY))
		return true;
	room = json_count(m->json, list) + (mapped ? json_count(m->json, mapping) : 0);
	k->node->discriminator = copy(m, json_string(m->json, name));
	*branches = (struct schema_map){.list = allocate(m, room, sizeof(*branches->list))};
	if (!branches->list)
		return false;
	for (json_ref v = json_first(m->json, list); v != JSON_NONE; v = json_next(m->json, v))
		if (!add_branch(m, branches, room, v, mapped ? json_first(m->json, mapping) : JSON_NONE))
			return false;
	qsort(branches->list, branches->count, sizeof(*branches->list), compare_entries);
	return true;
}

/* ---- the table ---- */

#define AT(member) offsetof(struct schema_node, member)

static const struct {
	const char *name;
	bool (*read)(struct making *m, const struct keyword *k);
	size_t field_at;
} keywords[] = {
	{"type", read_type, AT(types)},
	{"nullable", read_flag, AT(nullable)},
	{"const", read_value, AT(constant)},
	{"enum", read_values, AT(choices)},
	{"minimum", read_number, AT(numbers.minimum)},
	{"maximum", read_number, AT(numbers.maximum)},
	{"exclusiveMinimum", read_exclusive, AT(numbers.above)},
	{"exclusiveMaximum", read_exclusive, AT(numbers.below)},
	{"multipleOf", read_divisor, AT(numbers.multiple)},
	{"minLength", read_count, AT(length.least)},
	{"maxLength", read_count, AT(length.most)},
	{"pattern", read_pattern, AT(pattern)},
	{"items", read_items, AT(arrays.rest)},
	{"prefixItems", read_nodes, AT(arrays.prefix)},
	{"minItems", read_count, AT(arrays.count.least)},
	{"maxItems", read_count, AT(arrays.count.most)},
	{"uniqueItems", read_flag, AT(arrays.unique)},
	{"contains", read_node, AT(arrays.contains)},
	{"minContains", read_count, AT(arrays.contained.least)},
	{"maxContains", read_count, AT(arrays.contained.most)},
	{"unevaluatedItems", read_node, AT(arrays.unevaluated)},
	{"properties", read_map, AT(objects.properties)},
	{"patternProperties", read_map, AT(objects.patterns)},
	{"additionalProperties", read_node, AT(objects.additional)},
	{"propertyNames", read_node, AT(objects.names)},
	{"required", read_names, AT(objects.required)},
	{"minProperties", read_count, AT(objects.count.least)},
	{"maxProperties", read_count, AT(objects.count.most)},
	{"dependentRequired", read_map, AT(objects.dependent_names)},
	{"dependentSchemas", read_map, AT(objects.dependent_schemas)},
	{"dependencies", read_map, AT(objects.dependencies)},
	{"unevaluatedProperties", read_node, AT(objects.unevaluated)},
	{"allOf", read_nodes, AT(all)},
	{"anyOf", read_nodes, AT(any)},
	{"oneOf", read_nodes, AT(one)},
	{"discriminator", read_discriminator, AT(branches)},
	{"not", read_node, AT(negated)},
	{"if", read_node, AT(condition)},
	{"then", read_node, AT(then)},
	{"else", read_node, AT(otherwise)},
	{"$ref", read_ref, AT(refers)},
	{"$dynamicRef", read_dynamic_ref, AT(refers_dynamically)},
	{"$recursiveRef", read_dynamic_ref, AT(refers_dynamically)},
};

/* An unknown keyword is an annotation, unless one slip of the finger away from a keyword that asserts something. */
static bool read_keyword(struct making *m, struct schema_node *node, json_ref value)
{
	const struct slice name = json_key(m->json, value);
	const size_t count = countof(keywords);

	for (size_t i = 0; i < count; i++)
		if (slice_equal(name, slice_of_string(keywords[i].name)))
			return keywords[i].read(
				m, &(struct keyword){name, value, node, (char *)node + keywords[i].field_at});
	for (size_t i = 0; name.size >= 4 && i < count; i++)
		if (edit_distance(name, slice_of_string(keywords[i].name)) <= 1) {
			text_literal(m->why, "unknown keyword ");
			quote(m->why, name);
			text_literal(m->why, " (did you mean ");
			quote(m->why, slice_of_string(keywords[i].name));
			text_literal(m->why, "?)");
			return false;
		}
	return true;
}

static bool read_schema(struct making *m)
{
	struct schema_node *node = m->nodes[m->at];

	node->never = json_is(m->json, m->at, JSON_FALSE);
	if (!json_is(m->json, m->at, JSON_OBJECT))
		return true;
	for (json_ref v = json_first(m->json, m->at); v != JSON_NONE; v = json_next(m->json, v))
		if (!read_keyword(m, node, v))
			return false;
	return true;
}

/* ---- references without end ---- */

enum { WHITE, GREY, BLACK };

static bool ends(const struct schema_node *looked_at);

static bool all_end(const struct schema_nodes *nodes)
{
	for (unsigned i = 0; i < nodes->count; i++)
		if (!ends(nodes->list[i]))
			return false;
	return true;
}

/* Whether the checks of one and the same value come to an end. A cycle that depends on the value ends at the steps. */
static bool ends(const struct schema_node *looked_at)
{
	struct schema_node *node = (struct schema_node *)(uintptr_t)looked_at;
	bool good;

	if (!node || node->color != WHITE)
		return !node || node->color == BLACK;
	node->color = GREY;
	good = ends(node->refers) && ends(node->negated) && ends(node->condition) && all_end(&node->all) &&
	       all_end(&node->any) && all_end(&node->one);
	node->color = BLACK;
	return good;
}

/* ---- the whole ---- */

static unsigned draft_of(const struct json_parser *json)
{
	json_ref named = json_member(json, 0, SLICE("$schema"));
	struct slice uri = named == JSON_NONE ? SLICE_NONE : json_string(json, named);

	if (!uri.size)
		return 0;
	return slice_contains(uri, SLICE("/draft-0")) ? 7 : slice_contains(uri, SLICE("2019-09")) ? 2019 : 2020;
}

static bool index_document(struct making *m, struct slice document, bool plain)
{
	char *padded = config_alloc(&m->scratch, document.size + BUFFER_PADDING_BYTES, 1);
	int rc;

	if (!padded)
		return false;
	memcpy(padded, document.data, document.size);
	rc = json_try_parse(m->json, slice_of(padded, document.size));
	if (rc < 0)
		return rc != -ENOMEM && invalid(m, SLICE("schema"), "JSON");
	m->index = (struct schema_index){
		.json = m->json, .memory = &m->scratch, .draft = draft_of(m->json), .plain = plain};
	rc = schema_index_build(&m->index);
	if (rc == -E2BIG)
		return invalid(m, SLICE("$id"), "at most 4096 ids and anchors, of at most 2048 bytes");
	m->nodes = config_alloc(&m->scratch, json_value_count(m->json), sizeof(struct schema_node *));
	m->queue = config_alloc(&m->scratch, NODES_MAX, sizeof(*m->queue));
	return !m->scratch.failed;
}

static bool link_dynamic_anchors(struct making *m)
{
	for (const struct schema_place *place = m->index.places; place; place = place->next) {
		struct schema_anchor *anchor;

		if (!place->dynamic)
			continue;
		anchor = node_of(m, place->value) ? allocate(m, 1, sizeof(*anchor)) : NULL;
		if (!anchor)
			return false;
		*anchor = (struct schema_anchor){
			place->base->resource->dynamic_anchors, copy(m, place->name), m->nodes[place->value]};
		place->base->resource->dynamic_anchors = anchor;
	}
	return true;
}

static bool read_all_schemas(struct making *m)
{
	bool good = node_of(m, 0) && link_dynamic_anchors(m);

	for (unsigned i = 0; good && i < m->count; i++) {
		m->at = m->queue[i];
		good = read_schema(m);
	}
	for (unsigned i = 0; good && i < m->count; i++) {
		m->at = m->queue[i];
		good = ends(m->nodes[m->at]) || invalid(m, SLICE("$ref"), "one that does not lead back to itself");
	}
	if (!good && m->why->size)
		print_location(m->json, m->at, m->why);
	return good;
}

static struct json_schema *make(struct slice document, bool plain, struct text *why)
{
	struct json_schema *schema = calloc(1, sizeof(*schema));
	struct making m = {.why = why};

	if (!schema || document.size == 0) {
		text_string(why, schema ? "an empty string is not a schema" : "out of memory");
		free(schema);
		return NULL;
	}
	config_memory_init(&schema->memory, SIZE_MAX);
	config_memory_init(&m.scratch, SIZE_MAX);
	m.memory = &schema->memory;
	m.json = json_parser_open(document.size);
	if (m.json && index_document(&m, document, plain) && read_all_schemas(&m) && !schema->memory.failed)
		schema->root = m.nodes[0];
	schema->contains_evaluates = m.index.draft != 2019;
	json_parser_close(m.json);
	config_memory_fini(&m.scratch);
	if (schema->root)
		return schema;
	if (!why->size)
		text_literal(why, "out of memory");
	json_schema_free(schema);
	return NULL;
}

/*
 * Generators put an `$id` on parts and still point from the top of the document. 0.1.1 read all references so, and
 * what it stored has to open. So a schema that the drafts refuse gets that reading too.
 */
struct json_schema *json_schema_make(struct slice document, struct text *why)
{
	struct json_schema *schema = make(document, false, why);
	LOCAL_TEXT(ignored, 64);

	if (schema || slice_equal(text_slice(why), SLICE("out of memory")))
		return schema;
	schema = make(document, true, &ignored);
	if (schema)
		*why = text_over(why->data, why->capacity);
	return schema;
}

void json_schema_free(struct json_schema *schema)
{
	if (!schema)
		return;
	config_memory_fini(&schema->memory);
	free(schema);
}
