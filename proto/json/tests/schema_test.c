/* Schemas by hand: what each keyword lets pass, what it says of the rest, and what is no schema here. */
#include "proto/json/schema.h"

#include "core/buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <stdlib.h>

struct sample {
	const char *schema, *value;
	const char *where; /* NULL: it passes */
	const char *what;
};

static const char pets[] =
	"{\"oneOf\":[{\"$ref\":\"#/$defs/Cat\"},{\"$ref\":\"#/$defs/Dog\"}],\"discriminator\":{\"propertyName\":\"kind\",\"mapping\":{\"cat\":\"#/$defs/Cat\"}},\"$defs\":{\"Cat\":{\"required\":[\"lives\"]},\"Dog\":{\"required\":[\"kind\"]}}}";

static const struct sample samples[] = {
	{"true", "1", NULL, NULL},
	/* 0.1.1 read every pointer from the top of the document, and without escapes. */
	{"{\"$ref\":\"#/$defs/a%20b~1\",\"$defs\":{\"a%20b~1\":false}}", "1", "", "it may not be there"},
	{"{\"type\":\"array\",\"items\":{\"$id\":\"item\",\"allOf\":[{\"$ref\":\"#\"}]}}", "[[1]]", "[0][0]",
		"it has to be of type array"},
	{"{}", "{\"a\":[1]}", NULL, NULL},
	{"false", "1", "", "it may not be there"},
	{"{\"type\":\"string\"}", "\"a\"", NULL, NULL},
	{"{\"type\":\"string\"}", "1", "", "it has to be of type string"},
	{"{\"type\":[\"null\",\"array\"]}", "{}", "", "it has to be of type null or array"},
	{"{\"type\":[\"null\",\"array\"]}", "null", NULL, NULL},
	{"{\"type\":\"integer\"}", "3.0", NULL, NULL},
	{"{\"type\":\"integer\"}", "3.5", "", "it has to be of type integer"},
	{"{\"type\":\"number\"}", "3", NULL, NULL},
	{"{\"type\":\"boolean\"}", "false", NULL, NULL},
	{"{\"type\":\"boolean\"}", "0", "", "it has to be of type boolean"},
	{"{\"enum\":[\"a\",1,null,true]}", "1.0", NULL, NULL},
	{"{\"enum\":[\"a\",1,null,true]}", "\"a\"", NULL, NULL},
	{"{\"enum\":[\"a\",1,null,true]}", "null", NULL, NULL},
	{"{\"enum\":[\"a\",1,null,true]}", "false", "", "it is not one of the allowed values"},
	{"{\"enum\":[\"a\"]}", "[]", "", "it is not one of the allowed values"},
	{"{\"const\":\"x\"}", "\"y\"", "", "it is not one of the allowed values"},
	{"{\"properties\":{\"b\":{\"type\":\"string\"},\"a\":{\"properties\":{\"c\":{\"type\":\"null\"}}}}}",
		"{\"a\":{\"c\":1}}", ".a.c", "it has to be of type null"},
	{"{\"properties\":{\"a\":false}}", "{\"a\":1}", ".a", "it may not be there"},
	{"{\"required\":[\"a\",\"b\"]}", "{\"a\":1}", "", "it lacks a member \"b\""},
	{"{\"required\":[\"a\"]}", "\"no object\"", NULL, NULL},
	{"{\"properties\":{\"a\":{}},\"additionalProperties\":false}", "{\"a\":1,\"z\":1}", "",
		"it may not have a member \"z\""},
	{"{\"properties\":{\"a\":{}},\"additionalProperties\":{\"type\":\"null\"}}", "{\"a\":1,\"z\":1}", ".z",
		"it has to be of type null"},
	{"{\"minProperties\":1}", "{}", "", "its members are fewer than 1"},
	{"{\"maxProperties\":1}", "{\"a\":1,\"b\":1}", "", "its members are more than 1"},
	{"{\"items\":{\"items\":{\"type\":\"integer\"}}}", "[[1],[2,\"x\"]]", "[1][1]", "it has to be of type integer"},
	{"{\"minItems\":2}", "[1]", "", "its items are fewer than 2"},
	{"{\"maxItems\":0}", "[1]", "", "its items are more than 0"},
	{"{\"minimum\":3}", "2.5", "", "it is less than 3"},
	{"{\"minimum\":3}", "3", NULL, NULL},
	{"{\"maximum\":-1}", "0", "", "it is more than -1"},
	{"{\"exclusiveMinimum\":0}", "0", "", "it is not above 0"},
	{"{\"exclusiveMaximum\":1.5}", "1.5", "", "it is not below 1.5"},
	{"{\"multipleOf\":0.1}", "0.3", NULL, NULL},
	{"{\"multipleOf\":2}", "3", "", "it is not a multiple of 2"},
	{"{\"minLength\":2}", "\"\xc3\xa9\"", "", "its characters are fewer than 2"},
	{"{\"maxLength\":2}", "\"\xc3\xa9\\u00e9\"", NULL, NULL},
	{"{\"maxLength\":2}", "\"abc\"", "", "its characters are more than 2"},
	{"{\"allOf\":[{\"minimum\":1},{\"maximum\":2}]}", "3", "", "it is more than 2"},
	{"{\"anyOf\":[{\"type\":\"string\"},{\"minimum\":5}]}", "7", NULL, NULL},
	{"{\"anyOf\":[{\"type\":\"string\"},{\"minimum\":5}]}", "3", "", "it matches none of anyOf"},
	{"{\"oneOf\":[{\"minimum\":1},{\"minimum\":5}]}", "3", NULL, NULL},
	{"{\"oneOf\":[{\"minimum\":1},{\"minimum\":5}]}", "7", "", "it does not match exactly one of oneOf"},
	{"{\"not\":{\"type\":\"string\"}}", "\"a\"", "", "it matches what it must not"},
	{"{\"not\":{\"type\":\"string\"}}", "1", NULL, NULL},
	{"{\"$defs\":{\"x\":{\"type\":\"string\"}},\"properties\":{\"a\":{\"$ref\":\"#/$defs/x\"}}}", "{\"a\":1}", ".a",
		"it has to be of type string"},
	{"{\"properties\":{\"next\":{\"$ref\":\"#\"},\"n\":{\"type\":\"integer\"}}}",
		"{\"next\":{\"next\":{\"n\":\"x\"}}}", ".next.next.n", "it has to be of type integer"},
	{"{\"title\":\"t\",\"format\":\"email\",\"x-more\":{},\"default\":1}", "\"no mail\"", NULL, NULL},
	{"{\"multipleOf\":2}", "10000000001", "", "it is not a multiple of 2"},
	{"{\"multipleOf\":0.01}", "123456789.12", NULL, NULL},
	{"{\"minimum\":1,\"exclusiveMinimum\":true}", "1", "", "it is not above 1"},
	{"{\"enum\":[{\"a\":[1,2],\"b\":null}]}", "{\"b\":null,\"a\":[1.0,2]}", NULL, NULL},
	{"{\"enum\":[{\"a\":[1,2]}]}", "{\"a\":[2,1]}", "", "it is not one of the allowed values"},
	{"{\"const\":9007199254740993}", "9007199254740992", "", "it is not one of the allowed values"},
	{"{\"pattern\":\"^\\\\d+$\"}", "\"12a\"", "", "it does not match the pattern \"^\\d+$\""},
	{"{\"patternProperties\":{\"^n\":{\"type\":\"null\"}},\"additionalProperties\":false}", "{\"no\":1}", ".no",
		"it has to be of type null"},
	{"{\"propertyNames\":{\"enum\":[\"a\"]}}", "{\"a\":1,\"b\":1}", "",
		"propertyNames does not allow the name \"b\""},
	{"{\"uniqueItems\":true}", "[{\"a\":1,\"b\":2},0,{\"b\":2,\"a\":1.0}]", "[2]", "it equals an earlier item"},
	{"{\"uniqueItems\":true}", "[0,false,\"0\",[],{},[0,1],[1,0],{\"a\":1,\"b\":2},{\"a\":2,\"b\":1}]", NULL, NULL},
	{"{\"prefixItems\":[{\"type\":\"string\"}],\"items\":false}", "[\"a\",1]", "[1]", "it may not be there"},
	{"{\"items\":[{\"type\":\"string\"}],\"additionalItems\":{\"type\":\"null\"}}", "[\"a\",1]", "[1]",
		"it has to be of type null"},
	{"{\"contains\":{\"const\":1},\"maxContains\":1}", "[1,2,1]", "",
		"the items that match \"contains\" are more than 1"},
	{"{\"if\":{\"required\":[\"a\"]},\"then\":{\"required\":[\"b\"]},\"else\":false}", "{\"a\":1}", "",
		"it lacks a member \"b\""},
	{"{\"dependentRequired\":{\"a\":[\"b\"]}}", "{\"a\":1}", "", "it lacks a member \"b\""},
	{"{\"dependencies\":{\"a\":{\"maxProperties\":1},\"b\":[\"c\"]}}", "{\"a\":1,\"z\":1}", "",
		"its members are more than 1"},
	{"{\"anyOf\":[{\"properties\":{\"a\":{}}},{\"properties\":{\"b\":false}}],\"unevaluatedProperties\":false}",
		"{\"a\":1,\"b\":1}", "", "it may not have a member \"b\""},
	{"{\"allOf\":[{\"prefixItems\":[{}]}],\"contains\":{\"const\":2},\"unevaluatedItems\":false}", "[1,2,3]", "[2]",
		"it may not be there"},
	{"{\"$ref\":\"#n\",\"$defs\":{\"x\":{\"$anchor\":\"n\",\"type\":\"null\"}}}", "1", "",
		"it has to be of type null"},
	{"{\"$ref\":\"#/$defs/a~1b%25/0\",\"$defs\":{\"a/b%\":[false]}}", "1", "", "it may not be there"},
	{"{\"$id\":\"http://a/b/c\",\"$ref\":\"../d\",\"$defs\":{\"x\":{\"$id\":\"/d\",\"type\":\"null\"}}}", "1", "",
		"it has to be of type null"},
	{"{\"items\":{\"$id\":\"Part\",\"$ref\":\"#/$defs/x\"},\"$defs\":{\"x\":false}}", "[1]", "[0]",
		"it may not be there"},
	{"{\"$ref\":\"list\",\"$defs\":{\"x\":{\"$dynamicAnchor\":\"T\",\"type\":\"null\"},\"l\":{\"$id\":\"list\",\"items\":{\"$dynamicRef\":\"#T\"},\"$defs\":{\"x\":{\"$dynamicAnchor\":\"T\"}}}}}",
		"[1]", "[0]", "it has to be of type null"},
	{"{\"if\":true,\"then\":{\"$ref\":\"#\"}}", "1", "", "it is too complex to check"},
	{"{\"allOf\":[{\"type\":\"string\"}],\"nullable\":true}", "null", NULL, NULL},
	{"{\"type\":\"string\",\"nullable\":false}", "null", "", "it has to be of type string"},
	{"{\"id\":\"x\",\"externalDocs\":{},\"units\":\"kg\"}", "1", NULL, NULL},
	{pets, "{\"kind\":\"cat\"}", "", "it lacks a member \"lives\""},
	{pets, "{\"kind\":\"Dog\",\"lives\":1}", NULL, NULL},
	{pets, "{\"kind\":\"eel\",\"lives\":1}", "", "it does not match exactly one of oneOf"},
};

static void *padded(const char *text)
{
	char *copy = calloc(1, strlen(text) + BUFFER_PADDING_BYTES);

	assert_non_null(copy);
	memcpy(copy, text, strlen(text));
	return copy;
}

static struct json_schema *read_schema(const char *document)
{
	char why_memory[256];
	struct text why = text_over(why_memory, sizeof(why_memory));
	struct json_schema *schema = json_schema_make(slice_of_string(document), &why);

	if (!schema)
		fail_msg("%s: %.*s", document, (int)why.size, why.data);
	return schema;
}

static bool passes(const char *document, const char *value, struct text *where, struct text *what)
{
	struct json_schema *schema = read_schema(document);
	struct json_parser *json = json_parser_open(1 << 20);
	char *memory = padded(value);
	struct json_error error;
	bool good;

	assert_non_null(json);
	assert_int_equal(json_parse(json, slice_of(memory, strlen(value)), &error), 0);
	good = json_schema_check(schema, json, 0, where, what);
	json_parser_close(json);
	json_schema_free(schema);
	free(memory);
	return good;
}

static void checks(void **)
{
	for (unsigned i = 0; i < countof(samples); i++) {
		const struct sample *s = &samples[i];
		char where_memory[64], what_memory[128];
		struct text where = text_over(where_memory, sizeof(where_memory));
		struct text what = text_over(what_memory, sizeof(what_memory));
		bool good = passes(s->schema, s->value, &where, &what);

		if (good != !s->where ||
			(s->where && (!slice_equal(text_slice(&where), slice_of_string(s->where)) ||
					     !slice_equal(text_slice(&what), slice_of_string(s->what)))))
			fail_msg("%s of %s: %d at \"%.*s\": %.*s", s->schema, s->value, good, (int)where.size,
				where.data, (int)what.size, what.data);
	}
}

static const struct {
	const char *schema, *why;
} refused[] = {
	{"", "an empty string is not a schema"},
	{"{", "\"schema\" is invalid (expected JSON)"},
	{"[]", "\"[]\" is invalid (expected a schema)"},
	{"{\"type\":\"text\"}", "\"type\" is invalid (expected null, boolean, integer, number, string, array or "
				"object, or a list of them)"},
	{"{\"type\":5}", "\"type\" is invalid (expected null, boolean, integer, number, string, array or object, or a "
			 "list of them)"},
	{"{\"properties\":{\"a\":{\"pattern\":\"a(?!b)\"}}}",
		"the pattern \"a(?!b)\" is refused: lookahead is not supported, at #/properties/a"},
	{"{\"allOf\":[{},{\"requierd\":[]}]}",
		"unknown keyword \"requierd\" (did you mean \"required\"?), at #/allOf/1"},
	{"{\"items\":[1]}", "\"1\" is invalid (expected a schema)"},
	{"{\"required\":\"a\"}", "\"required\" is invalid (expected a list of names)"},
	{"{\"required\":[1]}", "\"required\" is invalid (expected a list of names)"},
	{"{\"enum\":1}", "\"enum\" is invalid (expected a list of values)"},
	{"{\"dependentRequired\":{\"a\":{}}}", "\"dependentRequired\" is invalid (expected a list of names)"},
	{"{\"properties\":[]}", "\"properties\" is invalid (expected an object of schemas)"},
	{"{\"minLength\":-1}", "\"minLength\" is invalid (expected a count)"},
	{"{\"maxItems\":1.5}", "\"maxItems\" is invalid (expected a count)"},
	{"{\"minimum\":\"1\"}", "\"minimum\" is invalid (expected a number)"},
	{"{\"multipleOf\":0}", "\"multipleOf\" is invalid (expected a number above 0)"},
	{"{\"anyOf\":[]}", "\"anyOf\" is invalid (expected a list of schemas)"},
	{"{\"allOf\":{}}", "\"allOf\" is invalid (expected a list of schemas)"},
	{"{\"$ref\":\"http://x/y\"}",
		"\"$ref\" is invalid (expected a place in this schema, as #/$defs/NAME; other documents are not fetched)"},
	{"{\"$ref\":\"#/$defs/x\"}",
		"\"$ref\" is invalid (expected a place in this schema, as #/$defs/NAME; other documents are not fetched)"},
	{"{\"$ref\":\"#\"}", "\"$ref\" is invalid (expected one that does not lead back to itself)"},
	{"{\"properties\":{\"a\":{\"anyOf\":[{\"$ref\":\"#/$defs/x\"}]}},\"$defs\":{\"x\":{\"not\":{\"$ref\":\"#/"
	 "properties/a\"}}}}",
		"\"$ref\" is invalid (expected one that does not lead back to itself), at #/properties/a"},
};

static void refuses(void **)
{
	for (unsigned i = 0; i < countof(refused); i++) {
		char memory[256];
		struct text why = text_over(memory, sizeof(memory));

		if (json_schema_make(slice_of_string(refused[i].schema), &why))
			fail_msg("%s is taken", refused[i].schema);
		if (!slice_equal(text_slice(&why), slice_of_string(refused[i].why)))
			fail_msg("%s: %.*s", refused[i].schema, (int)why.size, why.data);
	}
	json_schema_free(NULL);
}

/* Ten alternatives at each of ten levels are more than anybody waits for. */
static void ends(void **)
{
	static const char schema[] =
		"{\"$defs\":{\"x\":{\"anyOf\":[{\"items\":{\"$ref\":\"#/$defs/x\"},\"maxItems\":1,\"const\":0},"
		"{\"items\":{\"$ref\":\"#/$defs/x\"}},{\"items\":{\"$ref\":\"#/$defs/x\"}},{\"items\":{\"$ref\":\"#/"
		"$defs/x\"}},"
		"{\"items\":{\"$ref\":\"#/$defs/x\"}},{\"items\":{\"$ref\":\"#/$defs/x\"}}],\"type\":\"array\"}},"
		"\"$ref\":\"#/$defs/x\"}";
	char value[64], where_memory[64], what_memory[64];
	struct text where = text_over(where_memory, sizeof(where_memory));
	struct text what = text_over(what_memory, sizeof(what_memory));

	memset(value, '[', 20);
	value[20] = '1';
	memset(value + 21, ']', 20);
	value[41] = '\0';
	assert_false(passes(schema, value, &where, &what));
	assert_true(slice_equal(text_slice(&what), SLICE("it is too complex to check")));
}

/* Writes `count` numbers, or members whose names begin with `name`, and then `last`. The caller frees it. */
static char *long_value(const char *open, const char *name, unsigned count, const char *last)
{
	size_t bytes = (size_t)count * 24 + 64;
	struct text value = text_over(calloc(1, bytes), bytes);

	assert_non_null(value.data);
	text_string(&value, open);
	for (unsigned i = 0; i < count; i++) {
		text_string(&value, name);
		text_u64(&value, i);
		text_string(&value, *name ? "\":0," : ",");
	}
	text_string(&value, last);
	return value.data;
}

static void expect_place(const char *schema, char *value, const char *place)
{
	char where_memory[64], what_memory[64];
	struct text where = text_over(where_memory, sizeof(where_memory));
	struct text what = text_over(what_memory, sizeof(what_memory));

	if (passes(schema, value, &where, &what) != !place ||
		!slice_equal(text_slice(&where), slice_of_string(place ? place : "")))
		fail_msg("%s at \"%.*s\": %.*s", schema, (int)where.size, where.data, (int)what.size, what.data);
	free(value);
}

/* Both keywords work on a part of a large value at a time. */
static void large_values_are_checked_whole(void **)
{
	static const char unique[] = "{\"uniqueItems\":true}";
	static const char closed[] =
		"{\"anyOf\":[{\"patternProperties\":{\"^k\":{}}}],\"unevaluatedProperties\":{\"type\":\"null\"}}";

	expect_place(unique, long_value("[", "", 10000, "-1]"), NULL);
	expect_place(unique, long_value("[", "", 10000, "0]"), "[10000]");
	expect_place(unique, long_value("[", "", 10000, "2048]"), "[10000]");
	expect_place(unique, long_value("[", "", 10000, "9999]"), "[10000]");
	for (unsigned count = 254; count < 1030; count += count % 256 == 1 ? 253 : 1) {
		expect_place(closed, long_value("{", "\"k", count, "\"z\":null}"), NULL);
		expect_place(closed, long_value("{", "\"k", count, "\"z\":0}"), ".z");
	}
}

static char *repeated(const char *open, const char *piece, unsigned count, const char *close)
{
	size_t bytes = strlen(open) + count * strlen(piece) + strlen(close) + 1;
	struct text text = text_over(calloc(1, bytes), bytes);

	assert_non_null(text.data);
	text_string(&text, open);
	for (unsigned i = 0; i < count; i++)
		text_string(&text, piece);
	text_string(&text, close);
	return text.data;
}

/* Applies `leaf` to `value` 32,768 times, which the bound allows for a cheap one. Frees both. */
static void expect_too_complex(char *leaf, char *value)
{
	char where_memory[64], what_memory[64], *schema;
	struct text where = text_over(where_memory, sizeof(where_memory));
	struct text what = text_over(what_memory, sizeof(what_memory));
	char *a = repeated("{\"allOf\":[", "{\"$ref\":\"#/$defs/b\"},", 128, "{}],\"$defs\":{\"b\":{\"allOf\":[");
	char *b = repeated(a, "{\"$ref\":\"#/$defs/leaf\"},", 256, "{}]},\"leaf\":");

	schema = repeated(b, leaf, 1, "}}");
	assert_false(passes(schema, value, &where, &what));
	assert_true(slice_equal(text_slice(&what), SLICE("it is too complex to check")));
	free(schema);
	free(b);
	free(a);
	free(leaf);
	free(value);
}

static void long_lists_names_and_numbers_take_steps(void **)
{
	expect_too_complex(repeated("{\"required\":[", "\"a\",", 200, "\"a\"]}"), strdup("{\"a\":1}"));
	expect_too_complex(repeated("{\"required\":[\"", "a", 10000, "\"]}"), repeated("{\"", "a", 10000, "\":1}"));
	expect_too_complex(strdup("{\"properties\":{\"a\":{}}}"), repeated("{\"", "a", 10000, "\":1}"));
	expect_too_complex(strdup("{}"), repeated("0.", "1", 1000, ""));
	expect_too_complex(strdup("{\"not\":{\"const\":[0]}}"), repeated("[0.", "1", 1000, "]"));
	expect_too_complex(strdup("{\"uniqueItems\":true}"), repeated("[0,0.", "1", 1000, "]"));
}

static enum json_verdict quick_verdict(const char *document, char *value)
{
	struct json_schema *schema = read_schema(document);
	struct json_parser *json = json_parser_open(1 << 20);
	char *memory = padded(value), where_memory[64], what_memory[128];
	struct text where = text_over(where_memory, sizeof(where_memory));
	struct text what = text_over(what_memory, sizeof(what_memory));
	struct json_error error;
	enum json_verdict verdict;

	assert_int_equal(json_parse(json, slice_of(memory, strlen(value)), &error), 0);
	verdict = json_schema_check_quickly(schema, json, 0, &where, &what);
	json_parser_close(json);
	json_schema_free(schema);
	free(memory);
	free(value);
	return verdict;
}

static void a_quick_check_agrees_or_leaves_the_value_undecided(void **)
{
	const char *slow = "{\"pattern\":\"[ab]*a[ab]{250}c\"}", *items = "{\"items\":{\"type\":\"number\"}}";

	for (const struct sample *s = samples; s < samples + countof(samples); s++) {
		enum json_verdict refusal = s->where && strstr(s->what, "too complex") ? JSON_UNDECIDED : JSON_DIFFERS;

		assert_int_equal(quick_verdict(s->schema, strdup(s->value)), s->where ? refusal : JSON_MATCHES);
	}
	assert_int_equal(quick_verdict(slow, repeated("\"", "ab", 10, "\"")), JSON_DIFFERS);
	assert_int_equal(quick_verdict(slow, repeated("\"", "ab", 200, "\"")), JSON_UNDECIDED);
	assert_int_equal(quick_verdict(items, repeated("[", "1,", 5000, "1]")), JSON_MATCHES);
	assert_int_equal(quick_verdict(items, repeated("[", "1,", 20000, "1]")), JSON_UNDECIDED);
}

static char *tagged_tree(const char *leaf)
{
	char *end = repeated(leaf, ",\"t\":\"c\"}", 30, ""), *tree = repeated("", "{\"child\":", 30, end);

	free(end);
	return tree;
}

static void tags_go_before_children(void **)
{
	const char *schema = "{\"$defs\":{\"b\":{\"const\":\"b\"}},\"anyOf\":["
			     "{\"properties\":{\"child\":{\"$ref\":\"#\"},\"t\":{\"const\":\"a\"}}},"
			     "{\"properties\":{\"child\":{\"$ref\":\"#\"},\"t\":{\"$ref\":\"#/$defs/b\"}}},"
			     "{\"properties\":{\"child\":{\"$ref\":\"#\"},\"t\":{\"enum\":[\"c\"]}}}]}";

	assert_int_equal(quick_verdict(schema, tagged_tree("{\"t\":\"b\"}")), JSON_MATCHES);
	assert_int_equal(quick_verdict(schema, tagged_tree("{\"t\":\"x\"}")), JSON_DIFFERS);
}

static void unicode_properties_count_as_memory(void **)
{
	char *pattern = repeated("{\"pattern\":\"[", "\\\\p{L}", 600, "]\"},");
	char *schema = repeated("{\"allOf\":[", pattern, 2, "{}]}"), memory[256];
	struct text why = text_over(memory, sizeof(memory));

	assert_null(json_schema_make(slice_of_string(schema), &why));
	assert_true(slice_contains(text_slice(&why), SLICE("may take 32 MiB")));
	free(schema);
	free(pattern);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(checks), cmocka_unit_test(refuses), cmocka_unit_test(ends),
		cmocka_unit_test(large_values_are_checked_whole),
		cmocka_unit_test(long_lists_names_and_numbers_take_steps),
		cmocka_unit_test(a_quick_check_agrees_or_leaves_the_value_undecided),
		cmocka_unit_test(tags_go_before_children), cmocka_unit_test(unicode_properties_count_as_memory)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
