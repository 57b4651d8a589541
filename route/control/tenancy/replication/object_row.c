/*
 * The fields of an object, by the first letter of their names, and their stamps:
 *
 *   s NAME  a top-level setting           the time of its change in ms; 0 as created, except for a person
 *   m NAME  a member of a tenant's meta   1, so a revocation stays and the earliest wins; updated_ns: itself
 *   m ungranted_weight                    as a setting
 *   k       the hashes of its secrets     the number of rotations, then the time
 *   m rotation_sha256                     as k
 *   m previous_until_ns                   the number of rotations, so the shorter of two overlaps wins
 *   e       the row's member `exact`      as a setting
 *   c       the sealed secrets            the time in ns; it has no value
 *   l       see shared_retention.h        the time in ms; it has no value
 *   r       the whole row                 the time in ms; of an override that revokes, the highest
 *
 * So a person's first settings from two nodes merge by field. If two nodes revoke a declared key to which their files
 * give different secrets, both stay revoked. If two teams of one name were made in different workspaces, the winner's
 * limits do not apply to the other workspace's keys. A change replaces all that its node has seen, whatever the clocks
 * say. An object that names a plan, model or provider which a node's file lacks behaves there as after its removal.
 */
#include "route/control/tenancy/replication/object_row.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/llm/chat/chat.h"
#include "route/control/tenancy/tables.h"

#include <errno.h>
#include <sys/param.h>

enum { UNKNOWN_FIELDS_MAX = 400, CHANGED_FIELDS_MAX = 96 + UNKNOWN_FIELDS_MAX, ROTATIONS_SHIFT = 42 };

#define REVOKED_STAMP UINT64_MAX
#define ROTATED_MS_MAX ((UINT64_C(1) << ROTATIONS_SHIFT) - 1) /* in the year 2109 */
#define ID_BYTES(type) (sizeof(((struct type *)NULL)->id) - 1)

const struct object_shape object_shapes[OBJECT_KINDS] = {
	[OBJECT_WORKSPACE] = {"workspace", RECORDS_WORKSPACES, TENANT_WORKSPACE, TENANT_ID_BYTES_MAX},
	[OBJECT_TEAM] = {"team", RECORDS_TEAMS, TENANT_TEAM, TENANT_ID_BYTES_MAX},
	[OBJECT_SECTION] = {"section", RECORDS_SECTIONS, TENANT_KINDS, TENANT_ID_BYTES_MAX},
	[OBJECT_DEPLOYMENT] = {"deployment", RECORDS_DISABLED, TENANT_KINDS, TENANT_ID_BYTES_MAX},
	[OBJECT_OVERRIDE] = {"override", RECORDS_OVERRIDES, TENANT_KINDS, ID_BYTES(tenant_override)},
	[OBJECT_TOKEN] = {"token", RECORDS_TOKENS, TENANT_TOKEN, ID_BYTES(admin_token_settings)},
	[OBJECT_CONNECTION] = {"connection", RECORDS_CONNECTIONS, TENANT_CONNECTION, ID_BYTES(connection_settings)},
	[OBJECT_PROJECT] = {"project", RECORDS_PROJECTS, TENANT_PROJECT, TENANT_ID_BYTES_MAX},
	[OBJECT_KEY] = {"key", RECORDS_KEYS, TENANT_KEY, ID_BYTES(key_settings)},
	[OBJECT_PERSONAL_KEY] = {"personal_key", RECORDS_PERSONAL_KEYS, TENANT_PERSONAL_KEY,
		ID_BYTES(personal_key_settings)},
	[OBJECT_PERSON] = {"person", RECORDS_PEOPLE, TENANT_PERSON, ID_BYTES(person_settings)},
	[OBJECT_SCIM_USER] = {"scim_user", RECORDS_SCIM_USERS, TENANT_SCIM_USER, ID_BYTES(scim_user_settings)},
	[OBJECT_LINK] = {"person_id", RECORDS_LINKS, TENANT_LINK, ID_BYTES(person_link)},
};

static bool make_name(char name[static OBJECT_NAME_BYTES], unsigned kind, struct slice id)
{
	if (kind >= OBJECT_KINDS || !id.size || id.size > object_shapes[kind].id_bytes_max ||
		memchr(id.data, 0, id.size) || (kind == OBJECT_SECTION && section_named(id) < 0))
		return false;
	name[0] = (char)kind;
	memcpy(name + 1, id.data, id.size);
	name[1 + id.size] = '\0';
	return true;
}

bool object_name_read(char name[static OBJECT_NAME_BYTES], struct slice bytes)
{
	return bytes.size && make_name(name, (unsigned char)bytes.data[0], slice_after(bytes, 1));
}

bool object_name_of_row(char name[static OBJECT_NAME_BYTES], enum record_table table, struct slice id)
{
	unsigned kind = OBJECT_WORKSPACE;

	while (kind < OBJECT_KINDS && object_shapes[kind].table != table)
		kind++;
	return make_name(name, kind, id);
}

/*
 * Makes the name of a revoked override's second object, from the hash of its secret. The name is the id that
 * tenant_override_identify() gives to a later secret.
 */
bool object_name_by_revoked_secret(char by_secret[static OBJECT_NAME_BYTES], const char *name, struct slice object)
{
	const struct slice label = SLICE("\"secret_sha256\":\"");
	const size_t id_bytes = ID_BYTES(tenant_override) / 2 * 2;
	struct object_field row;
	struct slice hash;
	const char *found;

	if (name[0] != OBJECT_OVERRIDE)
		return false;
	row = object_field(object, SLICE("r"));
	found = row.stamp == REVOKED_STAMP && row.value.size
			? memmem(row.value.data, row.value.size, label.data, label.size)
			: NULL;
	if (!found)
		return false;
	hash = slice_after(row.value, (size_t)(found - row.value.data) + label.size);
	return hash.size >= id_bytes && make_name(by_secret, OBJECT_OVERRIDE, slice_of(hash.data, id_bytes));
}

uint64_t object_credential_version(struct slice object)
{
	return object_field(object, SLICE("c")).stamp;
}

const struct schema *object_settings_schema(const char *name)
{
	if (name[0] == OBJECT_SECTION)
		return section_row(section_named(slice_of_string(name + 1)))->object;
	if (name[0] == OBJECT_OVERRIDE)
		return &tenant_override_schema;
	return tenant_shapes[object_shape_of(name)->tenant].schema;
}

/* ---- JSON ---- */

static json_ref member(const struct json_parser *json, json_ref object, struct slice name)
{
	json_ref value = object == JSON_NONE ? JSON_NONE : json_member(json, object, name);

	return value == JSON_NONE || json_type(json, value) == JSON_NULL ? JSON_NONE : value;
}

static uint64_t member_number(const struct json_parser *json, json_ref object, struct slice name)
{
	json_ref value = member(json, object, name);
	int64_t number;

	return value != JSON_NONE && json_integer(json, value, &number) ? (uint64_t)number : 0;
}

struct copy {
	const struct json_parser *json;
	struct text out;
};

/* Prints the fields of one letter as a map. */
static void print_fields(struct text *out, struct slice object, char letter)
{
	struct object_view view = object_view(object);
	struct object_field field;

	text_char(out, '{');
	if (letter == 'm')
		text_add(out, object_field(object, SLICE("k")).value);
	while (object_next_field(&view, &field)) {
		if (field.name.data[0] != letter || !field.value.size)
			continue;
		json_put_key(out, slice_after(field.name, 1));
		text_add(out, field.value);
	}
	text_char(out, '}');
}

static struct text input_of(struct object_scratch *scratch)
{
	return text_over(scratch->input, sizeof(scratch->input) - BUFFER_PADDING_BYTES);
}

static int parse(struct object_scratch *scratch, const struct text *input)
{
	return input->full ? -E2BIG : json_try_parse(scratch->json, text_slice(input));
}

/* ---- from an object to its row ---- */

static int parse_object(const char *name, struct slice object, struct object_scratch *scratch)
{
	struct slice exact = object_field(object, SLICE("e")).value;
	struct text input = input_of(scratch);

	text_char(&input, '[');
	print_fields(&input, object, 'm');
	text_char(&input, ',');
	if (name[0] == OBJECT_OVERRIDE)
		text_add(&input, object_field(object, SLICE("r")).value);
	else
		print_fields(&input, object, 's');
	text_char(&input, ',');
	text_add(&input, exact.size ? exact : SLICE("null"));
	text_char(&input, ']');
	return parse(scratch, &input);
}

static int print_row(const char *name, struct copy *copy, struct object_row *row)
{
	bool is_tenant = object_shape_of(name)->tenant != TENANT_KINDS;
	json_ref meta = json_first(copy->json, 0), exact;

	if (json_count(copy->json, 0) != 3)
		return -EBADMSG;
	exact = json_next(copy->json, json_next(copy->json, meta));
	if (is_tenant) {
		text_literal(&copy->out, "{\"meta\":");
		unknown_settings_print_map(copy->json, &tenant_meta_schema, meta, JSON_NONE, &copy->out);
		text_literal(&copy->out, ",\"settings\":");
		row->meta_bytes = copy->out.size;
	}
	unknown_settings_print_map(
		copy->json, object_settings_schema(name), json_next(copy->json, meta), JSON_NONE, &copy->out);
	if ((name[0] == OBJECT_KEY || name[0] == OBJECT_TOKEN || name[0] == OBJECT_PERSON) &&
		json_type(copy->json, exact) == JSON_OBJECT)
		text_append(&copy->out, ",\"exact\":", json_raw(copy->json, exact));
	text_string(&copy->out, is_tenant ? "}" : "");
	return 0;
}

int object_to_row(const char *name, struct slice object, struct object_scratch *scratch, struct object_row *row)
{
	struct copy copy = {.json = scratch->json, .out = text_over(scratch->output, OBJECT_BYTES_MAX)};
	int rc = 0;

	*row = (struct object_row){0};
	if (object_view(object).deleted)
		return 0;
	if (name[0] == OBJECT_DEPLOYMENT) {
		text_add(&copy.out, object_field(object, SLICE("r")).value);
	} else {
		rc = parse_object(name, object, scratch);
		if (rc == 0)
			rc = print_row(name, &copy, row);
	}
	if (copy.out.size)
		row->bytes = text_slice(&copy.out);
	return copy.out.full ? -E2BIG : rc;
}

/* ---- from a change to its object ---- */

struct edit {
	struct copy copy;
	const struct row_change *change;
	struct slice old; /* the object so far */
	size_t count, unknown_count;
	struct object_field fields[CHANGED_FIELDS_MAX];
};

/* Adds a field to the edit, and returns it with its previous stamp. */
static struct object_field *add_field(struct edit *edit, char letter, struct slice name)
{
	struct text *out = &edit->copy.out;
	size_t start = out->size;

	assert(edit->count < CHANGED_FIELDS_MAX);
	text_char(out, letter);
	text_add(out, name);
	edit->fields[edit->count] = object_field(edit->old, slice_after(text_slice(out), start));
	return &edit->fields[edit->count++];
}

/*
 * Stamps the field with the present, or else just after its last stamp. A change wins over everything that its node has
 * seen, whatever the clocks say.
 */
static void stamp_now(const struct edit *edit, struct object_field *field)
{
	field->stamp = MAX(field->stamp + 1, edit->change->now_ns / NS_PER_MS);
}

/*
 * Makes fields of a row's unknown members. No change here touches an unknown member, so only a row that has no object
 * yet brings any.
 */
static void adopt_unknown(struct edit *edit, char letter, const struct schema *schema, json_ref map)
{
	const struct json_parser *json = edit->copy.json;

	if (map == JSON_NONE || edit->change->before.data)
		return;
	for (json_ref at = json_first(json, map); at != JSON_NONE; at = json_next(json, at)) {
		struct object_field *field;

		if (schema_find(schema, json_key(json, at)) || ++edit->unknown_count > UNKNOWN_FIELDS_MAX)
			continue;
		field = add_field(edit, letter, json_key(json, at));
		field->value = json_raw(json, at);
		if (edit->change->now_ns != edit->change->created_ns)
			stamp_now(edit, field);
	}
}

static void edit_settings(struct edit *edit, json_ref before, json_ref after, json_ref old)
{
	const struct schema *schema = object_settings_schema(edit->change->name);
	const struct json_parser *json = edit->copy.json;

	for (unsigned i = 0; i < schema->count; i++) {
		struct slice name = slice_of_string(schema->fields[i].name),
			     value = chat_member_json(json, after, name);
		struct object_field *field;
		size_t start;

		if (slice_equal(chat_member_json(json, before, name), value))
			continue;
		field = add_field(edit, 's', name);
		start = edit->copy.out.size;
		if (value.data)
			unknown_settings_print_value(json, &schema->fields[i], json_member(json, after, name),
				member(json, old, name), &edit->copy.out);
		field->value = slice_after(text_slice(&edit->copy.out), start);
		if (edit->change->now_ns != edit->change->created_ns || edit->change->name[0] == OBJECT_PERSON)
			stamp_now(edit, field);
	}
	adopt_unknown(edit, 's', schema, after);
}

static void edit_exact(struct edit *edit, json_ref before, json_ref after)
{
	struct slice value = chat_member_json(edit->copy.json, after, SLICE("exact"));
	struct object_field *field;

	if (slice_equal(chat_member_json(edit->copy.json, before, SLICE("exact")), value))
		return;
	field = add_field(edit, 'e', SLICE(""));
	field->value = value;
	if (edit->change->now_ns != edit->change->created_ns)
		stamp_now(edit, field);
}

static void edit_secrets(struct edit *edit, json_ref before, json_ref after)
{
	const struct slice names[] = {SLICE("secret_sha256"), SLICE("previous_sha256"), SLICE("secret_prefix")};
	const struct slice request = SLICE("rotation_sha256");
	const struct json_parser *json = edit->copy.json;
	struct object_field *until = add_field(edit, 'm', SLICE("previous_until_ns")), *hashes;
	struct text *out = &edit->copy.out;
	size_t start;

	until->value = chat_member_json(json, after, SLICE("previous_until_ns"));
	if (slice_equal(chat_member_json(json, before, names[0]), chat_member_json(json, after, names[0])))
		return;
	until->stamp++;
	hashes = add_field(edit, 'k', SLICE(""));
	hashes->stamp = until->stamp << ROTATIONS_SHIFT | MIN(edit->change->now_ns / NS_PER_MS, ROTATED_MS_MAX);
	start = out->size + 1; /* after the first comma */
	for (size_t i = 0; i < countof(names); i++) {
		if (member(json, after, names[i]) == JSON_NONE)
			continue;
		text_char(out, ',');
		json_put_key(out, names[i]);
		text_add(out, chat_member_json(json, after, names[i]));
	}
	hashes->value = slice_after(text_slice(out), start);
	if (member(json, after, request) != JSON_NONE) {
		struct object_field *field = add_field(edit, 'm', request);

		field->value = chat_member_json(json, after, request);
		field->stamp = hashes->stamp;
	}
}

/* Adds the field `ungranted_weight` to the edit if it has changed. A row leaves out a weight of 0. */
static void edit_ungranted_weight(struct edit *edit, json_ref before, json_ref after)
{
	const struct slice name = SLICE("ungranted_weight"), value = chat_member_json(edit->copy.json, after, name);
	struct object_field *field;

	if (slice_equal(chat_member_json(edit->copy.json, before, name), value))
		return;
	field = add_field(edit, 'm', name);
	field->value = value.data ? value : SLICE("0");
	if (edit->change->now_ns != edit->change->created_ns)
		stamp_now(edit, field);
}

static void edit_meta(struct edit *edit, json_ref before, json_ref after)
{
	const struct slice names[] = {SLICE("updated_ns"), SLICE("created_ns"), SLICE("revoked_ns"), SLICE("maker"),
		SLICE("maker_name"), SLICE("request_sha256")};
	const struct row_change *change = edit->change;
	const struct json_parser *json = edit->copy.json;
	struct object_field *field;

	for (size_t i = 0; i < countof(names); i++) {
		struct slice value = chat_member_json(json, after, names[i]);

		if (!value.data || slice_equal(value, SLICE("0")))
			continue;
		field = add_field(edit, 'm', names[i]);
		field->value = value;
		field->stamp = i == 0 ? MAX(field->stamp + 1, member_number(json, after, names[i])) : 1;
	}
	if (change->name[0] == OBJECT_KEY || change->name[0] == OBJECT_TOKEN || change->name[0] == OBJECT_PERSONAL_KEY)
		edit_secrets(edit, before, after);
	edit_ungranted_weight(edit, before, after);
	adopt_unknown(edit, 'm', &tenant_meta_schema, after);
	if (change->new_credential) {
		field = add_field(edit, 'c', SLICE(""));
		field->stamp = MAX(field->stamp + 1, change->now_ns);
	}
}

static void edit_whole_row(struct edit *edit, bool revokes)
{
	struct object_field *field = add_field(edit, 'r', SLICE(""));

	field->value = edit->change->after;
	stamp_now(edit, field);
	if (revokes)
		field->stamp = REVOKED_STAMP;
}

static int edit_json_row(struct edit *edit, struct object_scratch *scratch)
{
	const struct row_change *change = edit->change;
	const struct json_parser *json = scratch->json;
	struct text input = input_of(scratch);
	json_ref before, after, old;
	int rc;

	text_char(&input, '[');
	text_add(&input, change->before.data ? change->before : SLICE("{}"));
	text_append(&input, ",", change->after, ",");
	print_fields(&input, edit->old, 's');
	text_char(&input, ']');
	rc = parse(scratch, &input);
	if (rc < 0)
		return rc;
	before = json_first(json, 0);
	after = json_next(json, before);
	old = json_next(json, after);
	if (change->name[0] == OBJECT_OVERRIDE) {
		edit_whole_row(edit, member_number(json, after, SLICE("revoked_ns")) != 0);
	} else if (change->name[0] == OBJECT_SECTION) {
		edit_settings(edit, before, after, old);
	} else {
		edit_meta(edit, member(json, before, SLICE("meta")), member(json, after, SLICE("meta")));
		edit_settings(
			edit, member(json, before, SLICE("settings")), member(json, after, SLICE("settings")), old);
		edit_exact(edit, before, after);
	}
	return edit->copy.out.full || edit->unknown_count > UNKNOWN_FIELDS_MAX ? -E2BIG : 0;
}

int object_take_change(struct object *object, const struct row_change *change, struct object_scratch *scratch)
{
	enum tenant_kind kind = object_shape_of(change->name)->tenant;
	uint64_t birth = object_view(object_bytes(object)).birth;
	struct edit edit = {.copy = {.json = scratch->json, .out = text_over(scratch->output, OBJECT_BYTES_MAX)},
		.change = change,
		.old = object_bytes(object)};
	bool deleted = kind != TENANT_KINDS && !change->after.data;
	int rc = 0;

	if (kind != TENANT_KINDS && tenant_shapes[kind].param_id && !change->before.data) { /* only names are reused */
		birth = MAX(birth + 1, change->created_ns);
		edit.old = SLICE_NONE;
	}
	/* Two nodes that both give a person their first settings choose the same birth, so neither change is lost. */
	if (kind == TENANT_PERSON && !change->before.data) {
		birth++;
		edit.old = SLICE_NONE;
	}
	if (change->name[0] == OBJECT_DEPLOYMENT)
		edit_whole_row(&edit, false);
	else if (!deleted)
		rc = edit_json_row(&edit, scratch);
	return rc < 0 ? rc : object_merge_fields(object, birth, deleted, edit.fields, edit.count);
}
