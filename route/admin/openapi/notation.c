/* See notation.h. A name that is not defined leaves a reference to nothing, which the tests' linter finds. */
#include "route/admin/openapi/notation.h"

#include "core/config_json.h"
#include "core/json_write.h"

#include <ctype.h>

enum word_kind { WORD_TYPE = 1, WORD_NULL = 2, WORD_LITERAL = 4, WORD_OTHER = 8 };

static const struct {
	const char *word, *keywords;
} shorthands[] = {
	{"time", "\"type\":\"string\",\"format\":\"date-time\""},
	{"binary", "\"type\":\"string\",\"format\":\"binary\""},
	{"object", "\"type\":\"object\",\"additionalProperties\":true"},
	{"any", ""},
};

void put(struct text *json, const char *opening)
{
	if (json->size && !strchr("{[:", json->data[json->size - 1]))
		text_char(json, ',');
	text_string(json, opening);
}

static const struct config_node *find_schema(const struct notation *notation, struct slice name)
{
	for (const struct config_entry *section = notation->sections->first; section; section = section->next) {
		const struct config_node *schemas = config_member(section->value, "schemas");

		for (const struct config_entry *entry = schemas ? schemas->first : NULL; entry; entry = entry->next)
			if (slice_equal(entry->key->text, name))
				return entry->value;
	}
	return NULL;
}

/* ---- words ---- */

static struct slice next_word(struct slice *words)
{
	struct slice word = slice_cut(words, ' ');

	slice_cut(words, ' '); /* the bar */
	return word;
}

static const char *find_shorthand(struct slice word)
{
	for (size_t i = 0; i < countof(shorthands); i++)
		if (slice_equal(word, slice_of_string(shorthands[i].word)))
			return shorthands[i].keywords;
	return NULL;
}

static enum word_kind kind_of(struct slice word)
{
	if (word.data[0] == '=')
		return WORD_LITERAL;
	if (isupper((unsigned char)word.data[0]) || find_shorthand(word))
		return WORD_OTHER;
	return slice_equal(word, SLICE("null")) ? WORD_NULL : WORD_TYPE;
}

static void print_enum(struct slice words, bool nullable, struct text *json)
{
	put(json, nullable ? "\"type\":[\"string\",\"null\"],\"enum\":[" : "\"type\":\"string\",\"enum\":[");
	while (words.size) {
		struct slice word = next_word(&words);

		json_put_text_or_null(json, NULL, kind_of(word) == WORD_LITERAL ? slice_after(word, 1) : SLICE_NONE);
	}
	text_char(json, ']');
}

static void print_types(struct slice words, bool several, struct text *json)
{
	put(json, several ? "\"type\":[" : "\"type\":");
	while (words.size)
		json_put_text(json, NULL, next_word(&words));
	text_string(json, several ? "]" : "");
}

static void print_reference(struct notation *notation, struct slice name)
{
	put(notation->json, "\"$ref\":\"#/components/schemas/");
	text_append(notation->json, name, "\"");
	if (names_add(&notation->used, name) < 0)
		notation->memory->failed = true;
}

static void print_words(struct notation *notation, struct slice words)
{
	struct text *json = notation->json;
	unsigned kinds = 0, count = 0;

	for (struct slice rest = words; rest.size; count++)
		kinds |= kind_of(next_word(&rest));
	if ((kinds & ~WORD_NULL) == WORD_LITERAL) {
		print_enum(words, kinds & WORD_NULL, json);
	} else if (!(kinds & ~(WORD_TYPE | WORD_NULL))) {
		print_types(words, count > 1, json);
	} else if (find_shorthand(words)) {
		text_string(json, find_shorthand(words));
	} else if (count == 1) {
		print_reference(notation, words);
	} else {
		for (put(json, "\"anyOf\":["); words.size; text_char(json, '}')) {
			put(json, "{");
			print_words(notation, next_word(&words));
		}
		text_char(json, ']');
	}
}

static void print_scalar(struct notation *notation, struct slice text)
{
	const char *dashes = strstr(text.data, " -- ");

	print_words(notation, dashes ? slice_of(text.data, (size_t)(dashes - text.data)) : text);
	if (dashes)
		json_put_text(notation->json, "description", slice_of_string(dashes + strlen(" -- ")));
}

/* ---- objects ---- */

void notation_each_member(struct notation *notation, const struct config_node *object, notation_visit *visit)
{
	if (object && object->kind == CONFIG_SCALAR)
		object = find_schema(notation, object->text);
	for (const struct config_entry *entry = object ? object->first : NULL; entry; entry = entry->next) {
		struct slice key = entry->key ? entry->key->text : SLICE("$with"), name = slice_cut(&key, '?');

		if (slice_equal(name, SLICE("$with")))
			notation_each_member(notation, entry->value, visit);
		else if (name.data[0] != '$')
			visit(notation, (struct notation_member){name, !key.data, entry->value});
	}
}

static void print_property(struct notation *notation, struct notation_member member)
{
	json_put_key(notation->json, member.name);
	notation_print(notation, member.type);
}

static void print_required(struct notation *notation, struct notation_member member)
{
	if (member.required)
		json_put_text(notation->json, NULL, member.name);
}

static void print_object(struct notation *notation, const struct config_node *object)
{
	put(notation->json, "\"type\":\"object\",\"properties\":{");
	notation_each_member(notation, object, print_property);
	text_literal(notation->json, "},\"required\":[");
	notation_each_member(notation, object, print_required);
	text_char(notation->json, ']');
	if (!config_member(object, "$others"))
		return;
	put(notation->json, "\"additionalProperties\":");
	notation_print(notation, config_member(object, "$others"));
}

static void print_keywords(struct notation *notation, const struct config_node *type)
{
	struct text *json = notation->json;

	if (type->kind == CONFIG_SCALAR) {
		print_scalar(notation, type->text);
	} else if (type->kind == CONFIG_LIST) {
		put(json, "\"type\":\"array\",\"items\":");
		notation_print(notation, type->first->value);
	} else if (config_member(type, "$or")) {
		put(json, "\"anyOf\":[");
		for (const struct config_entry *entry = type->first->value->first; entry; entry = entry->next)
			notation_print(notation, entry->value);
		text_char(json, ']');
	} else if (config_member(type, "$is")) {
		print_keywords(notation, type->first->value);
		for (const struct config_entry *entry = type->first->next; entry; entry = entry->next) {
			json_put_key(json, entry->key->text);
			text_add(json, slice_of_string(config_print_json(entry->value, notation->memory)));
		}
	} else {
		print_object(notation, type);
	}
}

void notation_print(struct notation *notation, const struct config_node *type)
{
	put(notation->json, "{");
	print_keywords(notation, type);
	text_char(notation->json, '}');
}

/* The list grows while it is printed. */
void notation_print_used(struct notation *notation)
{
	for (uint32_t number = 1; number <= notation->used.count; number++) {
		struct slice name = names_at(&notation->used, number);
		const struct config_node *type = find_schema(notation, name);

		if (type)
			print_property(notation, (struct notation_member){.name = name, .type = type});
	}
}
