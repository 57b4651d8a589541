/* The tables that read and print settings, receipts and filters, and the error codes, written in the notation of
 * notation.h. */
#include "route/admin/openapi/notation.h"

#include "core/schema_value.h"
#include "route/admin/api/receipt_query.h"
#include "route/admin/openapi/error_codes.h"
#include "route/settings/guardrails.h"
#include "route/settings/preferences.h"
#include "route/settings/tables.h"
#include "store/receipt_reference.h"

static void begin_member(struct slice name, bool required, struct text *yaml)
{
	put(yaml, "\"");
	text_append(yaml, name, required ? "\": {$is: " : "?\": {$is: ");
}

static void end_member(const char *meaning, struct text *yaml)
{
	if (meaning && *meaning)
		text_append(yaml, ", description: ", QUOTED(slice_of_string(meaning)));
	text_char(yaml, '}');
}

static void begin_schema(const char *name, const char *suffix, struct text *yaml)
{
	text_format(yaml, "\n    %s%s: ", name, suffix);
}

static void print_choice(const char *const *names, const char *otherwise, struct text *yaml)
{
	text_string(yaml, names ? "" : otherwise);
	for (size_t i = 0; names && names[i]; i++)
		text_format(yaml, "%s=%s", i ? " | " : "", names[i]);
}

/* ---- settings: each table gives NAMESettings as it is shown, NAMEInput to create, and NAMEPatch to change ---- */

enum use { USE_SHOWN, USE_INPUT, USE_PATCH, USES };

static const char *const suffixes[USES] = {"Settings", "Input", "Patch"};

static const struct {
	const char *name;
	const struct schema *shown, *taken; /* `taken` is NULL if the input has the same schema */
} tables[] = {
	{"Key", &key_admin_schema, NULL},
	{"Team", &team_schema, NULL},
	{"Workspace", &workspace_schema, NULL},
	{"Token", &token_schema, NULL},
	{"PersonalKey", &personal_key_shown_schema, NULL},
	{"Person", &person_patch_schema, NULL},
	{"Connection", &connection_schema, &connection_input_schema},
	{"Project", &project_schema, NULL},
	{"Endpoint", &endpoint_schema, NULL},
	{"Routing", &routing_schema, NULL},
	{"Cache", &cache_schema, NULL},
	{"Guardrail", &guardrail_schema, NULL},
	{"Limit", &limit_schema, NULL},
	{"Budget", &budget_schema, NULL},
	{"PersonLimit", &person_limit_schema, NULL},
	{"PersonBudget", &person_budget_schema, NULL},
	{"Rule", &rule_schema, NULL},
	{"Comparison", &comparison_schema, NULL},
	{"Preference", &preference_schema, NULL},
	{"CacheOverride", &cache_override_schema, NULL},
	{"GuardrailOverride", &guardrail_override_schema, NULL},
};

static void print_fields(const struct schema *schema, enum use use, struct text *yaml);

static void print_part(const struct schema *schema, enum use use, struct text *yaml)
{
	use = use == USE_PATCH ? USE_INPUT : use;
	for (size_t i = 0; i < countof(tables); i++) {
		if (tables[i].shown != schema)
			continue;
		text_append(yaml, tables[i].name, suffixes[use]);
		return;
	}
	print_fields(schema, use, yaml);
}

/* Whether schema_print_members() may print null for the field. */
static bool may_be_unset(const struct schema_field *field)
{
	if (field->required || (field->fallback && !schema_has_auto(field)))
		return false;
	return field->type >= SCHEMA_BOOL && field->type <= SCHEMA_ENUM ? field->absent < field->min : true;
}

static void print_bound(const char *opening, const struct schema_field *field, int64_t value, struct text *yaml)
{
	char decimal[40];

	schema_print_decimal(value, field->digits, decimal, sizeof(decimal));
	text_append(yaml, opening, decimal);
}

static void print_scalar(const struct schema_field *field, enum use use, struct text *yaml)
{
	static const char *const types[SCHEMA_PARSED + 1] = {
		[SCHEMA_BOOL] = "boolean", [SCHEMA_INTEGER] = "integer", [SCHEMA_DECIMAL] = "number"};
	const bool takes_auto = use != USE_SHOWN && schema_has_auto(field);

	text_string(yaml, takes_auto ? "{$or: [{$is: " : "");
	print_choice(field->names, types[field->type] ? types[field->type] : "string", yaml);
	if (use == USE_SHOWN ? may_be_unset(field) : !field->required)
		text_literal(yaml, " | null");
	if (use != USE_SHOWN && (field->type == SCHEMA_INTEGER || field->type == SCHEMA_DECIMAL)) {
		print_bound(", minimum: ", field, field->min, yaml);
		print_bound(", maximum: ", field, field->max, yaml);
	}
	text_string(yaml, takes_auto ? "}, =" SCHEMA_AUTO "]}" : "");
}

static void print_collection(const struct schema_field *field, enum use use, struct text *yaml)
{
	bool is_map = field->type == SCHEMA_PAIRS || field->type == SCHEMA_NAMED;
	bool is_array = !is_map && field->type != SCHEMA_OBJECT, nullable = use != USE_SHOWN && !field->required;

	text_string(yaml, nullable ? "{$or: [" : "");
	text_string(yaml, is_map ? "{$others: " : is_array ? "[" : "");
	if (field->object)
		print_part(field->object, use, yaml);
	else
		print_choice(field->names, "string", yaml);
	text_string(yaml, is_map ? "}" : is_array ? "]" : "");
	text_string(yaml, nullable ? ", null]}" : "");
}

static void print_fields(const struct schema *schema, enum use use, struct text *yaml)
{
	text_char(yaml, '{');
	for (const struct schema_field *field = schema->fields; field < schema->fields + schema->count; field++) {
		if (field->file_only)
			continue;
		begin_member(
			slice_of_string(field->name), use == USE_SHOWN || (use == USE_INPUT && field->required), yaml);
		if (field->type == SCHEMA_ANY || (field->object && field->print))
			text_literal(yaml, "any");
		else if (field->type <= SCHEMA_PARSED)
			print_scalar(field, use, yaml);
		else
			print_collection(field, use, yaml);
		end_member(field->meaning, yaml);
	}
	text_char(yaml, '}');
}

/* ---- the receipt ---- */

static const struct reference_row *print_rows(
	const struct reference_row *row, const struct reference_row *end, struct slice prefix, struct text *yaml);

static void print_format(const struct receipt_format *format, struct text *yaml)
{
	struct slice rest = slice_of_string(format->type), first = slice_cut(&rest, ' ');

	if (format->items) {
		bool is_array = slice_equal(first, SLICE("array"));

		text_append(yaml, rest.size ? "{$or: [" : "", is_array ? "[" : "");
		print_rows(format->items, format->items + format->item_count, SLICE(""), yaml);
		text_append(yaml, is_array ? "]" : "", rest.size ? ", null]}" : "");
		return;
	}
	if (slice_equal(first, SLICE("object"))) {
		text_string(yaml, slice_equal(rest, SLICE("of integers")) ? "{$others: integer}" : "{$others: string}");
	} else if (!format->names) {
		text_add(yaml, first);
	}
	for (size_t i = 0; i < format->name_count; i++)
		text_append(yaml, i ? " | =" : "=", format->names[i]);
	text_string(yaml, slice_equal(rest, SLICE("or null")) ? " | null" : "");
}

/* Prints the object of the rows whose paths begin with `prefix`. Returns the first row after them. */
static const struct reference_row *print_rows(
	const struct reference_row *row, const struct reference_row *end, struct slice prefix, struct text *yaml)
{
	text_char(yaml, '{');
	while (row < end && (!row->path || slice_starts_with(slice_of_string(row->path), prefix))) {
		struct slice rest = slice_of_string(row->path ? row->path + prefix.size : NULL),
			     name = slice_cut(&rest, '.');

		if (rest.data) {
			begin_member(name, true, yaml);
			row = print_rows(row, end, slice_of(row->path, prefix.size + name.size + 1), yaml);
			end_member(NULL, yaml);
			continue;
		}
		if (row->path) {
			begin_member(name, !strstr(row->format->type, "absent"), yaml);
			print_format(row->format, yaml);
			end_member(row->meaning, yaml);
		}
		row++;
	}
	text_char(yaml, '}');
	return row;
}

static void print_query(const char *name, enum store_query_kind kind, struct text *yaml)
{
	begin_schema(name, "Query", yaml);
	text_char(yaml, '{');
	for (const struct receipt_parameter *row = receipt_parameters; row->name; row++) {
		if (!(row->kinds >> kind & 1))
			continue;
		begin_member(slice_of_string(row->name), false, yaml);
		print_choice(row->names, row->type, yaml);
		end_member(row->meaning, yaml);
	}
	text_char(yaml, '}');
}

/* ---- error codes ---- */

/* A link leads into the manual, so only its words stay. */
static void print_without_links(struct slice markdown, struct text *yaml)
{
	while (markdown.size) {
		text_add(yaml, slice_cut(&markdown, '['));
		text_add(yaml, slice_cut(&markdown, ']'));
		slice_cut(&markdown, ')');
	}
}

/* One item of a list for each code that has advice, together with the codes after it that share that advice. */
static void print_advice(const struct error_section *section, struct text *yaml)
{
	for (const struct error_code *code = section->codes, *end = code + section->code_count; code < end;) {
		const struct error_code *first = code;

		text_append(yaml, "\n        - `", first->code);
		while (++code < end && !code->advice)
			text_append(yaml, "`, `", code->code);
		text_append(yaml, "` (", first->status, "): ");
		print_without_links(slice_of_string(first->advice), yaml);
	}
}

static void print_error_codes(struct text *yaml)
{
	begin_schema("ErrorCode", "", yaml);
	for (const struct error_section *section = error_sections; section->heading; section++)
		for (size_t i = 0; i < section->code_count; i++)
			text_append(yaml,
				i || section > error_sections ? " | =" : "\n      $is: =", section->codes[i].code);
	text_literal(yaml, "\n      description: |");
	for (const struct error_section *section = error_sections; section->heading; section++)
		print_advice(section, yaml);
}

void notation_print_tables(struct text *yaml)
{
	text_literal(yaml, "Tables:\n  schemas:");
	for (size_t i = 0; i < countof(tables); i++) {
		for (enum use use = 0; use < USES; use++) {
			begin_schema(tables[i].name, suffixes[use], yaml);
			text_string(yaml, use != USE_SHOWN ? "{$with: [" : "");
			print_fields(
				use != USE_SHOWN && tables[i].taken ? tables[i].taken : tables[i].shown, use, yaml);
			if (use != USE_SHOWN) /* data/ may define this name, and otherwise it adds nothing */
				text_append(yaml, ", ", tables[i].name, use == USE_PATCH ? "Actions]}" : "Origin]}");
		}
	}
	print_error_codes(yaml);
	begin_schema("Role", "", yaml);
	print_choice(admin_role_names, "", yaml);
	begin_schema("Receipt", "", yaml);
	print_rows(receipt_fields.items, receipt_fields.items + receipt_fields.item_count, SLICE(""), yaml);
	print_query("List", STORE_QUERY_LIST, yaml);
	print_query("Follow", STORE_QUERY_FOLLOW, yaml);
	print_query("Histogram", STORE_QUERY_HISTOGRAM, yaml);
	print_query("Breakdown", STORE_QUERY_BREAKDOWN, yaml);
	print_query("Latency", STORE_QUERY_LATENCY, yaml);
}
