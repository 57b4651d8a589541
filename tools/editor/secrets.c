/* See secrets.h. The tree and the schema tell which values are secret, and libyaml's tokens where their bytes are. */
#include "tools/editor/secrets.h"

#include "route/settings/settings_tables.h"
#include "store/receipt_block.h"

#include <ctype.h>
#include <stdlib.h>
#include <yaml.h>

#define OPENING "<secret-"

enum {
	HASH_DIGITS = 24,
	PLACEHOLDER_BYTES = sizeof(OPENING) + HASH_DIGITS,
	LABELLED_BYTES_LEAST = 8,
	RANDOM_BYTES_LEAST = 16,
};

struct secret {
	char placeholder[PLACEHOLDER_BYTES]; /* first: for sorting and searching */
	struct slice bytes;                  /* in the text */
};

struct survey {
	const struct secrets *secrets;
	struct slice yaml;
	uint64_t *places; /* of secret scalars: line << 32 | column */
	size_t place_count;
	struct secret *found; /* in the order of the text */
	size_t count;
	size_t offset, index; /* the same point in bytes, and in characters as libyaml counts */
};

/* ---- which values ---- */

static bool is_variable(struct slice text)
{
	return slice_starts_with(text, SLICE("${")) && slice_ends_with(text, SLICE("}")) &&
	       strcspn(text.data, ":}") == text.size - 1;
}

static void note_all(struct survey *survey, const struct config_node *node)
{
	if (node->kind == CONFIG_SCALAR && !config_is_null(node) && !is_variable(node->text))
		survey->places[survey->place_count++] = (uint64_t)node->line << 32 | node->column;
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		note_all(survey, entry->value);
}

static const struct schema_field *find_field(const struct schema *schema, const struct config_node *key)
{
	for (unsigned i = 0; key && i < schema->count; i++)
		if (strcmp(schema->fields[i].name, key->text.data) == 0)
			return &schema->fields[i];
	return NULL;
}

/* What does not fit the schema may be a secret in the wrong place. */
static void note_map(struct survey *survey, const struct schema *schema, const struct config_node *map)
{
	if (map->kind == CONFIG_SCALAR)
		note_all(survey, map);
	for (const struct config_entry *entry = map->first; entry; entry = entry->next) {
		const struct schema_field *field = find_field(schema, entry->key);

		if (!field || field->secret)
			note_all(survey, entry->value);
		else if (field->object && (field->type == SCHEMA_OBJECT || entry->value->kind == CONFIG_SCALAR))
			note_map(survey, field->object, entry->value);
		else if (field->object)
			for (const struct config_entry *item = entry->value->first; item; item = item->next)
				note_map(survey, field->object, item->value);
	}
}

/* ---- which bytes ---- */

static bool is_placeholder(struct slice text)
{
	return text.size == PLACEHOLDER_BYTES && slice_starts_with(text, SLICE(OPENING)) &&
	       text.data[text.size - 1] == '>';
}

static void add_secret(struct survey *survey, struct slice bytes)
{
	struct secret *secret = &survey->found[survey->count++];
	struct text placeholder = text_over(secret->placeholder, PLACEHOLDER_BYTES);
	struct hash salted[2] = {hash_of(slice_of(survey->secrets->salt, SECRETS_SALT_BYTES)), hash_of(bytes)};
	struct hash hash = hash_of(slice_of(salted, sizeof(salted)));

	secret->bytes = bytes;
	text_literal(&placeholder, OPENING);
	text_hex(&placeholder, hash.bytes, HASH_DIGITS / 2);
	text_char(&placeholder, '>');
}

static bool is_label(struct slice word)
{
	static const char *const ends[] = {"key:", "keys:", "secret:", "token:", "password:", "bearer"};

	for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
		if (slice_equal_nocase(slice_after(word, word.size - strlen(ends[i])), slice_of_string(ends[i])))
			return true;
	return false;
}

static bool looks_random(struct slice word)
{
	size_t run = 0;

	for (size_t i = 0; i < word.size && run < RANDOM_BYTES_LEAST; i++)
		run = isalnum((unsigned char)word.data[i]) ? run + 1 : 0;
	return run == RANDOM_BYTES_LEAST;
}

static void search_comment(struct survey *survey, struct slice rest)
{
	for (bool labelled = false; rest.size;) {
		struct slice word = slice_of(rest.data, 0);

		while (word.size < rest.size && !strchr(" \t\r\"',[]}", rest.data[word.size]))
			word.size++;
		rest = slice_after(rest, word.size + 1);
		if (looks_random(word) || (labelled && word.size >= LABELLED_BYTES_LEAST && word.data[0] != '$'))
			add_secret(survey, word);
		if (word.size)
			labelled = is_label(word);
	}
}

/* Between scalars, a "#" can only begin a comment. */
static void search_comments(struct survey *survey, struct slice between)
{
	for (slice_cut(&between, '#'); between.size; slice_cut(&between, '#'))
		search_comment(survey, slice_cut(&between, '\n'));
}

static struct slice take_up_to(struct survey *survey, size_t index)
{
	size_t from = survey->offset;

	for (; survey->index < index && survey->offset < survey->yaml.size; survey->index++)
		survey->offset +=
			text_utf8_bytes(survey->yaml.data + survey->offset, survey->yaml.size - survey->offset);
	return slice_of(survey->yaml.data + from, survey->offset - from);
}

static int compare_places(const void *left, const void *right)
{
	uint64_t a = *(const uint64_t *)left, b = *(const uint64_t *)right;

	return (a > b) - (a < b);
}

static void take_scalar(struct survey *survey, const yaml_token_t *token, uint64_t place)
{
	struct slice bytes;

	search_comments(survey, take_up_to(survey, token->start_mark.index));
	bytes = take_up_to(survey, token->end_mark.index);
	if (!bsearch(&place, survey->places, survey->place_count, sizeof(place), compare_places))
		return;
	while (bytes.size && isspace((unsigned char)bytes.data[bytes.size - 1])) /* of a block scalar */
		bytes.size--;
	if (bytes.size >= 2 && strchr("\"'", bytes.data[0]))
		bytes = slice_of(bytes.data + 1, bytes.size - 2);
	if (bytes.size)
		add_secret(survey, bytes);
}

static bool scan(struct survey *survey)
{
	yaml_token_type_t last = YAML_NO_TOKEN;
	yaml_parser_t parser;
	yaml_token_t token;
	uint64_t place = 0;

	if (!yaml_parser_initialize(&parser))
		return false;
	survey->offset = slice_starts_with(survey->yaml, SLICE("\xef\xbb\xbf")) ? 3 : 0;
	yaml_parser_set_input_string(&parser, (const unsigned char *)survey->yaml.data, survey->yaml.size);
	while (last != YAML_STREAM_END_TOKEN && yaml_parser_scan(&parser, &token)) {
		if (last != YAML_ANCHOR_TOKEN && last != YAML_TAG_TOKEN) /* a node begins with these */
			place = (uint64_t)(token.start_mark.line + 1) << 32 | (token.start_mark.column + 1);
		if (token.type == YAML_SCALAR_TOKEN)
			take_scalar(survey, &token, place);
		last = token.type;
		yaml_token_delete(&token);
	}
	yaml_parser_delete(&parser);
	search_comments(survey, slice_after(survey->yaml, survey->offset));
	return last == YAML_STREAM_END_TOKEN;
}

static bool find_secrets(struct survey *survey, struct config_report *errors)
{
	struct config_memory *memory = survey->secrets->memory;
	const struct config_node *root =
		config_parse(&(struct config_source){.yaml = survey->yaml, .verbatim = true}, memory, errors);

	if (!root || !text_utf8_bytes(survey->yaml.data, survey->yaml.size)) { /* libyaml reads UTF-16 too */
		if (!errors->count)
			config_complain(errors, 0, 0, "this is no configuration (expected a YAML map in UTF-8)");
		return false;
	}
	survey->places = config_alloc(memory, root->weight, sizeof(*survey->places));
	if (!survey->places)
		return false;
	note_map(survey, &settings_schema, root);
	qsort(survey->places, survey->place_count, sizeof(*survey->places), compare_places);
	survey->found = config_alloc(
		memory, survey->place_count + survey->yaml.size / LABELLED_BYTES_LEAST + 1, sizeof(*survey->found));
	return survey->found && scan(survey);
}

/* ---- replacing them ---- */

static int compare_placeholders(const void *a, const void *b)
{
	return memcmp(a, b, PLACEHOLDER_BYTES);
}

static struct slice replacement(const struct secret *secret, const struct survey *original)
{
	const struct secret *known = NULL;

	if (!original)
		return slice_of(secret->placeholder, PLACEHOLDER_BYTES);
	if (original->count && is_placeholder(secret->bytes))
		known = bsearch(
			secret->bytes.data, original->found, original->count, sizeof(*known), compare_placeholders);
	return (known ? known : secret)->bytes;
}

static struct slice rewrite(const struct survey *survey, const struct survey *original)
{
	size_t capacity = survey->yaml.size, done = 0;
	struct text text;

	for (size_t i = 0; i < survey->count; i++)
		capacity += replacement(&survey->found[i], original).size;
	text = text_over(config_alloc(survey->secrets->memory, capacity + 1, 1), capacity);
	if (!text.data)
		return SLICE_NONE;
	for (const struct secret *secret = survey->found; secret < survey->found + survey->count; secret++) {
		size_t offset = (size_t)(secret->bytes.data - survey->yaml.data);

		text_add(&text, slice_of(survey->yaml.data + done, offset - done));
		text_add(&text, replacement(secret, original));
		done = offset + secret->bytes.size;
	}
	text_add(&text, slice_after(survey->yaml, done));
	return text_slice(&text);
}

static bool find_quietly(struct survey *survey)
{
	struct config_report ignored;

	config_report_init(&ignored, survey->secrets->memory);
	return find_secrets(survey, &ignored);
}

struct slice secrets_hide(const struct secrets *secrets, struct slice yaml)
{
	struct survey survey = {.secrets = secrets, .yaml = yaml};

	return find_quietly(&survey) ? rewrite(&survey, NULL) : SLICE_NONE;
}

/* A placeholder that stayed, even a damaged one, would become a provider's key, or the master key. */
static void complain_of_placeholders(struct slice rest, struct config_report *errors)
{
	for (unsigned number = 1; rest.size; number++) {
		struct slice line = slice_cut(&rest, '\n');
		const char *at = memmem(line.data, line.size, OPENING, strlen(OPENING));
		struct slice digits = at ? slice_after(line, (size_t)(at - line.data) + strlen(OPENING)) : SLICE_NONE;

		if (looks_random(slice_cut(&digits, '>')))
			config_complain(errors, number, (unsigned)(at - line.data) + 1,
				"this placeholder cannot be filled in (expected one that the gateway has shown since "
				"its "
				"start, as the whole value of a secret field)");
	}
}

struct slice secrets_restore(const struct secrets *secrets, struct slice edited, struct slice original)
{
	struct survey survey = {.secrets = secrets, .yaml = edited}, known = {.secrets = secrets, .yaml = original};
	struct slice whole;

	if (!find_secrets(&survey, secrets->errors))
		return SLICE_NONE;
	if (find_quietly(&known))
		qsort(known.found, known.count, sizeof(*known.found), compare_placeholders);
	whole = rewrite(&survey, &known);
	complain_of_placeholders(whole, secrets->errors);
	return secrets->errors->count ? SLICE_NONE : whole;
}
