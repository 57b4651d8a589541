/* The tree and the schema show which values are secret, and libyaml's tokens show where their bytes are. */
#include "tools/tollgate/editor/secrets.h"

#include "core/array.h"
#include "core/utf8.h"
#include "route/settings/small_file.h"
#include "route/settings/tables.h"
#include "store/receipt_block.h"
#include "tools/tollgate/config/encrypted.h"

#include <ctype.h>
#include <stdlib.h>
#include <yaml.h>

#define OPENING SECRETS_OPENING

enum {
	HASH_DIGITS = 24,
	PLACEHOLDER_BYTES = sizeof(OPENING) + HASH_DIGITS,
	LABELLED_BYTES_LEAST = 8,
	RANDOM_BYTES_LEAST = 16,
};

struct secret {
	char placeholder[PLACEHOLDER_BYTES]; /* first: for sorting and searching */
	struct slice bytes;                  /* in the text, between the quotes */
	char quote;                          /* the scalar's quote; 0: none */
	bool in_comment;
	struct hash value; /* the hash of the parsed value */
};

struct survey {
	const struct editor_secrets *secrets;
	struct slice yaml;
	uint64_t *places; /* of secret scalars: line << 32 | column */
	size_t place_count;
	struct secret *found; /* in the order of the text */
	size_t count;
	bool to_variables;
	size_t offset, index; /* the same point in bytes, and in characters as libyaml counts */
};

/* ---- which values ---- */

static void note_all(struct survey *survey, const struct config_node *node)
{
	if (node->kind == CONFIG_SCALAR && !config_is_null(node) && !secret_is_variable(node->text) &&
		!(survey->to_variables && slice_starts_with(node->text, SLICE(ENCRYPTED_PREFIX))))
		survey->places[survey->place_count++] = (uint64_t)node->line << 32 | node->column;
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		note_all(survey, entry->value);
}

/* A backup's copy also lacks the URLs that may hold a token: those of webhooks, hooks, MCP servers and HTTP routes. */
static bool is_secret(const struct survey *survey, const struct schema_field *field)
{
	static const char *const urls[] = {"webhook_url", "url", "upstreams", NULL};

	if (!survey->to_variables)
		return field->secret;
	return field->secret ? strcmp(field->name, "secret_sha256") != 0
			     : slice_is_among(slice_of_string(field->name), urls);
}

/* What does not fit the schema may be a secret in the wrong place. */
static void note_map(struct survey *survey, const struct schema *schema, const struct config_node *map)
{
	if (map->kind == CONFIG_SCALAR)
		note_all(survey, map);
	for (const struct config_entry *entry = map->first; entry; entry = entry->next) {
		const struct schema_field *field =
			entry->key ? schema_find(schema, slice_of_string(entry->key->text.data)) : NULL;

		if (!field || is_secret(survey, field))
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

static struct slice with_quotes(const struct secret *secret)
{
	return secret->quote ? slice_of(secret->bytes.data - 1, secret->bytes.size + 2) : secret->bytes;
}

static void add_secret(struct survey *survey, struct secret found)
{
	struct secret *secret = &survey->found[survey->count++];
	struct text placeholder = text_over(secret->placeholder, PLACEHOLDER_BYTES);
	struct hash salted[2] = {
		hash_of(slice_of(survey->secrets->salt, SECRETS_SALT_BYTES)), hash_of(with_quotes(&found))};
	struct hash hash = hash_of(slice_of(salted, sizeof(salted)));

	*secret = found;
	text_literal(&placeholder, OPENING);
	text_hex(&placeholder, hash.bytes, HASH_DIGITS / 2);
	text_char(&placeholder, '>');
}

static bool is_label(struct slice word)
{
	static const char *const ends[] = {"key", "keys", "secret", "token", "password"};

	for (size_t i = 0; i < countof(ends); i++)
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

/* Returns what follows "LABEL:" or "LABEL=" in a word. The label may be the word before. NULL data: no label. */
static struct slice after_label(struct slice previous, struct slice word)
{
	for (size_t i = 0; i < word.size; i++)
		if (strchr(":=", word.data[i]) && is_label(i ? slice_of(word.data, i) : previous))
			return slice_after(word, i + 1);
	return SLICE_NONE;
}

/* A variable's default may be a secret, but its name is not. */
static bool may_be_secret(struct slice value)
{
	return value.size >= LABELLED_BYTES_LEAST &&
	       (!slice_starts_with(value, SLICE("${")) || memchr(value.data, ':', value.size));
}

/* Hides a word with 16 letters or digits in a row, and one of 8 bytes or more after a label such as `api_key:`. */
static void search_comment(struct survey *survey, struct slice rest)
{
	struct slice previous = SLICE("");

	for (bool labelled = false; rest.size;) {
		struct slice word = slice_of(rest.data, 0), value;

		while (word.size < rest.size && !strchr(" \t\r\"',[]}", rest.data[word.size]))
			word.size++;
		rest = slice_after(rest, word.size + 1);
		if (!word.size)
			continue;
		value = after_label(previous, word);
		if (looks_random(word) || may_be_secret(labelled ? word : value))
			add_secret(survey, (struct secret){.bytes = word, .in_comment = true, .value = hash_of(word)});
		labelled = (value.data && !value.size) ||
			   slice_equal_nocase(slice_after(word, word.size - strlen("bearer")), SLICE("bearer"));
		previous = word;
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

/* A block scalar ends with newlines. */
static struct slice trim_end(struct slice text)
{
	while (text.size && isspace((unsigned char)text.data[text.size - 1]))
		text.size--;
	return text;
}

static void take_scalar(struct survey *survey, const yaml_token_t *token, uint64_t place)
{
	struct secret secret = {0};
	struct slice bytes;

	search_comments(survey, take_up_to(survey, token->start_mark.index));
	bytes = trim_end(take_up_to(survey, token->end_mark.index));
	if (!bsearch(&place, survey->places, survey->place_count, sizeof(place), array_compare_u64)) {
		if (bytes.size && strchr("|>", bytes.data[0])) /* a block's header may have a comment */
			search_comments(survey, slice_cut(&bytes, '\n'));
		return;
	}
	if (bytes.size >= 2 && strchr("\"'", bytes.data[0]))
		secret.quote = bytes.data[0];
	secret.bytes = secret.quote ? slice_of(bytes.data + 1, bytes.size - 2) : bytes;
	secret.value = hash_of(trim_end(slice_of(token->data.scalar.value, token->data.scalar.length)));
	if (secret.bytes.size)
		add_secret(survey, secret);
}

static bool scan(struct survey *survey)
{
	yaml_token_type_t last = YAML_NO_TOKEN;
	yaml_parser_t parser;
	yaml_token_t token;
	uint64_t place = 0;

	if (!yaml_parser_initialize(&parser))
		return false;
	survey->offset = survey->yaml.size - small_file_without_mark(survey->yaml).size;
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
			config_complain(errors, 0, 0, "this is not a configuration (expected a YAML map in UTF-8)");
		return false;
	}
	survey->places = config_alloc(memory, root->weight, sizeof(*survey->places));
	if (!survey->places)
		return false;
	note_map(survey, &settings_schema, root);
	qsort(survey->places, survey->place_count, sizeof(*survey->places), array_compare_u64);
	survey->found = config_alloc(
		memory, survey->place_count + survey->yaml.size / LABELLED_BYTES_LEAST + 1, sizeof(*survey->found));
	return survey->found && scan(survey);
}

/* ---- replacing them ---- */

static int compare_placeholders(const void *a, const void *b)
{
	return memcmp(a, b, PLACEHOLDER_BYTES);
}

/* Returns NULL if `secret` is not a placeholder of the original. */
static const struct secret *find_known(const struct secret *secret, const struct survey *original)
{
	if (!original->count || !is_placeholder(secret->bytes))
		return NULL;
	return bsearch(secret->bytes.data, original->found, original->count, sizeof(*secret), compare_placeholders);
}

struct replacement {
	struct slice from, to;
};

/* A secret is restored with its own quotes, because its escapes depend on them. */
static struct replacement replacement(const struct secret *secret, const struct survey *original)
{
	const struct secret *known = original ? find_known(secret, original) : NULL;

	if (!original)
		return (struct replacement){secret->bytes, slice_of(secret->placeholder, PLACEHOLDER_BYTES)};
	if (known && known->quote && !secret->in_comment)
		return (struct replacement){with_quotes(secret), with_quotes(known)};
	return (struct replacement){secret->bytes, (known ? known : secret)->bytes};
}

static struct slice rewrite(const struct survey *survey, const struct survey *original)
{
	size_t capacity = survey->yaml.size, done = 0;
	struct text text;

	for (size_t i = 0; i < survey->count; i++)
		capacity += replacement(&survey->found[i], original).to.size;
	text = text_over(config_alloc(survey->secrets->memory, capacity + 1, 1), capacity);
	if (!text.data)
		return SLICE_NONE;
	for (const struct secret *secret = survey->found; secret < survey->found + survey->count; secret++) {
		struct replacement change = replacement(secret, original);
		size_t offset = (size_t)(change.from.data - survey->yaml.data);

		text_add(&text, slice_of(survey->yaml.data + done, offset - done));
		text_add(&text, change.to);
		done = offset + change.from.size;
	}
	text_add(&text, slice_after(survey->yaml, done));
	return text_slice(&text);
}

static struct text_place advance(struct text_place place, struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		if (text.data[i] == '\n')
			place = (struct text_place){place.line + 1, 1};
		else if (!utf8_continues(text.data[i]))
			place.column++;
	return place;
}

static struct shifts list_shifts(const struct survey *survey, const struct survey *original)
{
	struct shifts shifts = {.all = config_alloc(survey->secrets->memory, survey->count + 1, sizeof(struct shift))};
	struct shift shift = {{1, 1}, {1, 1}};
	const char *done = survey->yaml.data;

	while (shifts.all && shifts.count < survey->count) {
		struct replacement change = replacement(&survey->found[shifts.count], original);
		struct slice kept = slice_of(done, (size_t)(change.from.data - done));

		shift.before = advance(advance(shift.before, kept), change.from);
		shift.after = advance(advance(shift.after, kept), change.to);
		shifts.all[shifts.count++] = shift;
		done = change.from.data + change.from.size;
	}
	return shifts;
}

static bool find_quietly(struct survey *survey)
{
	struct config_report ignored;

	config_report_init(&ignored, survey->secrets->memory);
	return find_secrets(survey, &ignored);
}

struct slice secrets_hide(const struct editor_secrets *secrets, struct slice yaml)
{
	struct survey survey = {.secrets = secrets, .yaml = yaml};

	return find_quietly(&survey) ? rewrite(&survey, NULL) : SLICE_NONE;
}

struct slice secrets_to_variables(struct config_memory *memory, struct slice yaml)
{
	const struct editor_secrets secrets = {.salt = (const uint8_t[SECRETS_SALT_BYTES]){0}, .memory = memory};
	struct survey survey = {.secrets = &secrets, .yaml = yaml, .to_variables = true};
	const char *done = yaml.data;
	size_t number = 0;
	struct text text;

	if (!find_quietly(&survey))
		return SLICE_NONE;
	text = config_text(memory, yaml.size + survey.count * sizeof("\"${TOLLGATE_SECRET_4294967296}\""));
	for (const struct secret *secret = survey.found; secret < survey.found + survey.count; secret++) {
		const struct slice old = with_quotes(secret);

		text_add(&text, slice_of(done, (size_t)(old.data - done)));
		if (secret->in_comment)
			text_literal(&text, SCHEMA_HIDDEN_SECRET);
		else
			text_append(&text, "\"${TOLLGATE_SECRET_", ++number, "}\"");
		done = old.data + old.size;
	}
	text_add(&text, slice_after(yaml, (size_t)(done - yaml.data)));
	return text.full ? SLICE_NONE : text_slice(&text);
}

/* A placeholder that is left in the text, even a damaged one, would become a provider's key, or the master key. */
static void complain_of_placeholders(struct slice rest, const struct editor_secrets *secrets)
{
	for (unsigned number = 1; rest.size; number++) {
		struct slice line = slice_cut(&rest, '\n');
		const char *at = memmem(line.data, line.size, OPENING, strlen(OPENING));
		struct slice digits = at ? slice_after(line, (size_t)(at - line.data) + strlen(OPENING)) : SLICE_NONE;
		struct text_place place = {number, 1};

		if (!looks_random(slice_cut(&digits, '>')))
			continue;
		place = shifts_undo(*secrets->shifts, advance(place, slice_of(line.data, (size_t)(at - line.data))));
		config_complain(secrets->errors, place.line, place.column,
			"this placeholder cannot be filled in (expected one that the gateway has shown since "
			"its start, as the whole value of a secret field)");
	}
}

static void complain_at(const struct survey *survey, const struct secret *secret, const char *message)
{
	struct slice before = slice_of(survey->yaml.data, (size_t)(secret->bytes.data - survey->yaml.data));
	struct text_place place = advance((struct text_place){1, 1}, before);

	config_complain(survey->secrets->errors, place.line, place.column, "%s", message);
}

static bool is_intact(const struct secret *now, const struct secret *known)
{
	return slice_equal(now->bytes, known->bytes) &&
	       (now->in_comment || memcmp(&now->value, &known->value, sizeof(now->value)) == 0);
}

/* Reads the result again: each secret that was put back has to be hidden there, and to have its old value. */
static void verify(const struct survey *edited, const struct survey *original, struct slice whole)
{
	struct survey result = {.secrets = edited->secrets, .yaml = whole};

	if (!find_secrets(&result, edited->secrets->errors))
		return;
	for (size_t i = 0; i < edited->count; i++) {
		const struct secret *secret = &edited->found[i], *known = find_known(secret, original);

		if (!known || (i < result.count && is_intact(&result.found[i], known)))
			continue;
		complain_at(edited, secret,
			secret->in_comment
				? "this secret would not stay hidden in a comment (expected no placeholder)"
				: "YAML would read another secret here (expected it in its old form, or typed again)");
		return;
	}
}

struct slice secrets_restore(const struct editor_secrets *secrets, struct slice edited, struct slice original)
{
	struct survey survey = {.secrets = secrets, .yaml = edited}, known = {.secrets = secrets, .yaml = original};
	struct slice whole;

	if (!find_secrets(&survey, secrets->errors))
		return SLICE_NONE;
	if (find_quietly(&known))
		qsort(known.found, known.count, sizeof(*known.found), compare_placeholders);
	whole = rewrite(&survey, &known);
	*secrets->shifts = list_shifts(&survey, &known);
	complain_of_placeholders(whole, secrets);
	if (whole.data && !secrets->errors->count)
		verify(&survey, &known, whole);
	return secrets->errors->count || secrets->memory->failed ? SLICE_NONE : whole;
}
