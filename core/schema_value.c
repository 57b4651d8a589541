/* Single values of the schema walk. Numbers are exact: no floating point anywhere. */
#include "core/schema_value.h"

#include "core/decimal.h"
#include "core/nearest.h"
#include "core/redact.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

enum { SHOWN_BYTES = 40 }; /* of a wrong value in a message */

void schema_store(const struct schema_field *field, void *place, int64_t value)
{
	switch (field->size) { /* little and big endian alike: through a value of the right size */
	case 1:
		*(int8_t *)place = (int8_t)value;
		return;
	case 2:
		*(int16_t *)place = (int16_t)value;
		return;
	case 4:
		*(int32_t *)place = (int32_t)value;
		return;
	default:
		assert(field->size == 8);
		*(int64_t *)place = value;
	}
}

int64_t schema_fetch(const struct schema_field *field, const void *place)
{
	switch (field->size) {
	case 1:
		return *(const int8_t *)place;
	case 2:
		return *(const int16_t *)place;
	case 4:
		return *(const int32_t *)place;
	default:
		assert(field->size == 8);
		return *(const int64_t *)place;
	}
}

static const void *row_at(const struct schema_field *field, size_t index)
{
	return (const char *)field->rows + index * field->item_size;
}

static bool has_names(const struct schema_field *field)
{
	return field->names || field->rows;
}

/* NULL after the last one. */
static const char *name_at(const struct schema_field *field, size_t index)
{
	return field->rows ? *(const char *const *)row_at(field, index) : field->names[index];
}

static const char *list_names(const struct schema_field *field, char *buffer, size_t bytes)
{
	size_t used = (size_t)snprintf(buffer, bytes, "%s",
		field->type == SCHEMA_FLAGS || field->type == SCHEMA_STRINGS ? "a list of" : "one of");
	unsigned i;

	for (i = 0; name_at(field, i) && used < bytes; i++)
		used += (size_t)snprintf(buffer + used, bytes - used, " %s", name_at(field, i));
	return buffer;
}

void schema_print_decimal(int64_t value, unsigned digits, char *buffer, size_t bytes)
{
	int64_t one = 1;
	unsigned i;
	size_t size;

	for (i = 0; i < digits; i++)
		one *= 10;
	snprintf(buffer, bytes, "%" PRId64 ".%0*" PRId64, value / one, (int)digits, value % one);
	for (size = strlen(buffer); size && buffer[size - 1] == '0'; size--)
		buffer[size - 1] = 0;
	if (size && buffer[size - 1] == '.')
		buffer[size - 1] = 0;
}

static const char *expected_decimal(const struct schema_field *field, char *buffer, size_t bytes)
{
	char low[32], high[32];

	schema_print_decimal(field->min, field->digits, low, sizeof(low));
	schema_print_decimal(field->max, field->digits, high, sizeof(high));
	snprintf(buffer, bytes, "a number %s..%s with at most %u decimals", low, high, field->digits);
	return buffer;
}

static const char *expected_text(const struct schema_field *field, char *buffer, size_t bytes)
{
	if (!field->max)
		return field->type == SCHEMA_STRING ? "a string" : "a list of strings";
	snprintf(buffer, bytes, "a string of %" PRId64 "..%" PRId64 " bytes", field->min, field->max);
	return buffer;
}

const char *schema_expected(const struct schema_field *field, char *buffer, size_t bytes)
{
	if (field->expected)
		return field->expected;
	if (has_names(field))
		return list_names(field, buffer, bytes);
	switch (field->type) {
	case SCHEMA_BOOL:
		return "true or false";
	case SCHEMA_INTEGER:
		snprintf(buffer, bytes, "a whole number %" PRId64 "..%" PRId64, field->min, field->max);
		return buffer;
	case SCHEMA_DECIMAL:
		return expected_decimal(field, buffer, bytes);
	case SCHEMA_STRING:
	case SCHEMA_STRINGS:
		return expected_text(field, buffer, bytes);
	case SCHEMA_PAIRS:
	case SCHEMA_OBJECT:
	case SCHEMA_NAMED:
		return "a map";
	case SCHEMA_LIST:
		return "a list of maps";
	case SCHEMA_ANY:
		return "a map, a list or a string";
	case SCHEMA_ENUM:
	case SCHEMA_ROW:
	case SCHEMA_FLAGS:
	case SCHEMA_PARSED:
		break;
	}
	assert(field->names); /* or `expected`: a table without either is wrong */
	return "";
}

/* A value as a message may show it: without control characters, and redacted before a cut disguises a secret. */
static void show(const struct config_node *node, bool secret, char *buffer, size_t bytes)
{
	char text[CONFIG_COMPLAINT_BYTES];
	size_t i;

	assert(bytes > SHOWN_BYTES + 6);
	if (node->kind != CONFIG_SCALAR || secret) {
		snprintf(buffer, bytes, "%s",
			node->kind == CONFIG_MAP    ? "a map"
			: node->kind == CONFIG_LIST ? "a list"
						    : "the value");
		return;
	}
	for (i = 0; i < node->text.size && i + 1 < sizeof(text); i++)
		text[i] = (unsigned char)node->text.data[i] < ' ' || node->text.data[i] == 127 ? '?' : node->text.data[i];
	text[i] = '\0';
	redact_message(text, sizeof(text));
	snprintf(buffer, bytes, "\"%.*s%s\"", SHOWN_BYTES, text, strlen(text) > SHOWN_BYTES ? "..." : "");
}

static const char *nearest_name(const struct schema_field *field, const struct config_node *node)
{
	struct nearest nearest;
	unsigned i;

	if (!has_names(field) || node->kind != CONFIG_SCALAR)
		return NULL;
	nearest_begin(&nearest, node->text);
	for (i = 0; name_at(field, i); i++)
		nearest_offer(&nearest, name_at(field, i));
	return nearest.best;
}

static bool read_bool(struct slice text, int64_t *value)
{
	*value = slice_equal_nocase(text, SLICE("true"));
	return *value || slice_equal_nocase(text, SLICE("false"));
}

static bool is_quoted_wrongly(const struct schema_field *field, const struct config_node *node)
{
	int64_t value;

	if (node->kind != CONFIG_SCALAR || node->plain || node->replaced)
		return false;
	if (field->type == SCHEMA_BOOL)
		return read_bool(node->text, &value);
	return (field->type == SCHEMA_INTEGER || field->type == SCHEMA_DECIMAL) &&
	       decimal_read(node->text, field->digits, DECIMAL_PLAIN, &value);
}

void schema_refuse(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, const char *name)
{
	char shown[SHOWN_BYTES + 16], expected[400];
	const char *near = nearest_name(field, node);

	/* What is wrong with a stored row goes to the log, and a URL in it may hold a secret. */
	show(node, field->secret || walk->stored || (field->variable_at && node->replaced), shown, sizeof(shown));
	config_complain(walk->errors, node->line, node->column, "%s: %s is invalid (%s%s%sexpected %s%s)", name, shown,
		near ? "did you mean \"" : "", near ? near : "", near ? "\"? " : "",
		schema_expected(field, expected, sizeof(expected)),
		is_quoted_wrongly(field, node) ? ", without quotes" : "");
}

static int name_index(const struct schema_field *field, struct slice text)
{
	int i;

	for (i = 0; name_at(field, i); i++)
		if (slice_equal(slice_of_string(name_at(field, i)), text))
			return i;
	return -1;
}

bool schema_accepts(const struct schema_field *field, struct slice text)
{
	if (has_names(field))
		return name_index(field, text) >= 0;
	if (field->check)
		return field->check(text);
	return field->max == 0 || (text.size >= (size_t)field->min && text.size <= (size_t)field->max);
}

static bool read_number(const struct schema_field *field, struct slice text, int64_t *value)
{
	if (!decimal_read(text, field->digits, field->type == SCHEMA_DECIMAL ? DECIMAL_SCIENTIFIC : DECIMAL_PLAIN, value) ||
		*value < field->min || *value > field->max)
		return false;
	if (field->type == SCHEMA_INTEGER && memchr(text.data, '.', text.size))
		return false;
	return !field->unit || !__builtin_mul_overflow(*value, field->unit, value);
}

/* BOOL, INTEGER, DECIMAL and ENUM all end as an integer. */
static bool read_integer(const struct schema_field *field, const struct config_node *node, int64_t *value)
{
	if (field->type == SCHEMA_ENUM) {
		*value = name_index(field, node->text);
		return *value >= 0;
	}
	if (!node->plain && !node->replaced)
		return false;
	return field->type == SCHEMA_BOOL ? read_bool(node->text, value) : read_number(field, node->text, value);
}

static bool is_typed_wrongly(
	const struct schema_walk *walk, const struct schema_field *field, const struct config_node *node)
{
	return walk->typed && node->plain &&
	       (field->type == SCHEMA_STRING || field->type == SCHEMA_PARSED || field->type == SCHEMA_ENUM ||
		       field->type == SCHEMA_ROW);
}

static bool keep_outdated(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *place)
{
	return field->outdated && walk->may_keep && node->kind == CONFIG_SCALAR && !(walk->typed && node->plain) &&
	       field->outdated->keep(node->text, place, walk->memory) && walk->may_keep(walk->context, field, node);
}

static bool read_value(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *place)
{
	bool good = node->kind == CONFIG_SCALAR && !is_typed_wrongly(walk, field, node);
	int64_t value = 0;

	if (good && field->type == SCHEMA_PARSED) {
		good = field->parse(node->text, place, walk->memory);
	} else if (good && field->type == SCHEMA_STRING) {
		good = schema_accepts(field, node->text);
		if (good)
			*(char **)place = config_copy(walk->memory, node->text);
	} else if (good && field->type == SCHEMA_ROW) {
		int index = name_index(field, node->text);

		good = index >= 0;
		if (good)
			*(const void **)place = row_at(field, index);
	} else if (good) {
		good = read_integer(field, node, &value);
		if (good)
			schema_store(field, place, value);
	}
	good = good || keep_outdated(walk, field, node, place);
	if (!good)
		schema_refuse(walk, field, node, field->name);
	return good;
}

/* A text from a file or a secret store often ends with a line end. */
static bool read_head_value(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *place)
{
	struct config_node trimmed = *node;
	struct slice *text = &trimmed.text;

	while (text->size && (text->data[text->size - 1] == '\n' || text->data[text->size - 1] == '\r'))
		text->size--;
	for (size_t i = 0; i < text->size; i++) {
		if (!iscntrl((unsigned char)text->data[i]) || text->data[i] == '\t')
			continue;
		config_complain(walk->errors, node->line, node->column,
			"%s: byte %zu is a line end or another control character (expected one line of text)",
			field->name, i + 1);
		return false;
	}
	return read_value(walk, field, &trimmed, place);
}

bool schema_read_value(
	struct schema_walk *walk, const struct schema_field *field, const struct config_node *node, void *place)
{
	if ((field->in_head || field->secret) && !walk->typed)
		return read_head_value(walk, field, node, place);
	return read_value(walk, field, node, place);
}
