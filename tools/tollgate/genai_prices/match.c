/* The match rules of genai-prices as shell patterns, of which the first that matches decides: see reader.h. */
#include "tools/tollgate/genai_prices/reader.h"

#include "route/providers/catalog/model_names.h"

#include <ctype.h>
#include <sys/param.h>

enum { QUOTED_BYTES_MAX = 100 };

/* The one lookahead that the data has. It appears in an `and`, beside a rule that speech models would match too. */
#define NOT_SPEECH "^(?!.*-[tT][tT][sS](?:$|-))"

static bool is_literal(char c)
{
	return c > ' ' && c <= '~' && !strchr("\"\\*?[!$", c);
}

bool genai_is_literal(struct slice name)
{
	for (size_t i = 0; i < name.size; i++)
		if (!is_literal(name.data[i]))
			return false;
	return name.size > 0 && name.size <= MODEL_NAME_BYTES_MAX - 2;
}

static bool take(struct slice *rest, const char *prefix)
{
	bool found = slice_starts_with(*rest, slice_of_string(prefix));

	if (found)
		*rest = slice_after(*rest, strlen(prefix));
	return found;
}

static bool is_plain(char c)
{
	return isalnum((unsigned char)c) || (c && strchr("_/:@-", c));
}

/* Converts a one-character piece of a regular expression to a pattern. Returns NULL data for any other piece. */
static struct slice take_atom(struct slice *rest)
{
	struct slice atom = slice_of(rest->data, 1);

	if (take(rest, "\\d"))
		return SLICE("[0-9]");
	if (take(rest, "\\."))
		return SLICE(".");
	if (take(rest, "."))
		return SLICE("?");
	if (*atom.data == '[') {
		while (atom.size < rest->size && (is_plain(atom.data[atom.size]) || atom.data[atom.size] == '.'))
			atom.size++;
		if (atom.size == 1 || atom.size == rest->size || atom.data[atom.size++] != ']')
			return SLICE_NONE;
	} else if (!is_plain(*atom.data)) {
		return SLICE_NONE;
	}
	*rest = slice_after(*rest, atom.size);
	return atom;
}

static unsigned take_repeats(struct slice *rest)
{
	const char *next = rest->data;

	if (rest->size < 3 || next[0] != '{' || !isdigit((unsigned char)next[1]) || next[2] != '}')
		return 1;
	*rest = slice_after(*rest, 3);
	return (unsigned)(next[1] - '0');
}

static bool write_regex(struct slice rest, struct text *patterns)
{
	LOCAL_TEXT(pattern, MODEL_NAME_BYTES_MAX);

	if (!take(&rest, "^"))
		text_char(&pattern, '*');
	while (rest.size && !slice_equal(rest, SLICE("$"))) {
		struct slice atom = take_atom(&rest);

		if (!atom.data)
			return false;
		for (unsigned count = take_repeats(&rest); count > 0; count--)
			text_add(&pattern, atom);
	}
	if (!rest.size)
		text_char(&pattern, '*');
	if (pattern.full || pattern.size == 0)
		return false;
	text_append(patterns, " ", text_slice(&pattern));
	return true;
}

static bool is_not_speech(const struct genai_reader *reader, json_ref rule)
{
	json_ref regex = genai_member(reader, rule, "regex");

	return regex != JSON_NONE && json_type(reader->json, regex) == JSON_STRING &&
	       slice_equal(json_string(reader->json, regex), SLICE(NOT_SPEECH));
}

static bool write_and(struct genai_reader *reader, json_ref rules, struct text *patterns)
{
	json_ref first = json_first(reader->json, rules);

	if (json_count(reader->json, rules) != 2 || !is_not_speech(reader, json_next(reader->json, first)))
		return false;
	text_literal(patterns, " !*-tts !*-tts-*");
	genai_write_patterns(reader, first, patterns);
	return true;
}

static bool write_text_rule(struct genai_reader *reader, json_ref value, struct text *patterns)
{
	static const struct {
		const char *key, *before, *after;
	} forms[] = {{"equals", " ", ""}, {"starts_with", " ", "*"}, {"ends_with", " *", ""}, {"contains", " *", "*"}};
	struct slice key = json_key(reader->json, value);

	for (size_t i = 0; i < countof(forms); i++) {
		if (!slice_equal(key, slice_of_string(forms[i].key)))
			continue;
		if (!genai_expect(reader, value, JSON_STRING, forms[i].key) ||
			!genai_is_literal(json_string(reader->json, value)))
			return false;
		text_append(patterns, forms[i].before, json_string(reader->json, value), forms[i].after);
		return true;
	}
	return false;
}

/* `value` is the rule's only member. Returns false if no pattern can express it. */
static bool write_rule(struct genai_reader *reader, json_ref value, struct text *patterns)
{
	const struct json_parser *json = reader->json;
	struct slice key = json_key(json, value);

	if (slice_equal(key, SLICE("regex")))
		return genai_expect(reader, value, JSON_STRING, "regex") &&
		       write_regex(json_string(json, value), patterns);
	if (slice_equal(key, SLICE("and")))
		return genai_expect(reader, value, JSON_ARRAY, "and") && write_and(reader, value, patterns);
	if (!slice_equal(key, SLICE("or")))
		return write_text_rule(reader, value, patterns);
	if (!genai_expect(reader, value, JSON_ARRAY, "or"))
		return false;
	for (json_ref rule = json_first(json, value); rule != JSON_NONE; rule = json_next(json, rule))
		genai_write_patterns(reader, rule, patterns);
	return true;
}

void genai_write_patterns(struct genai_reader *reader, json_ref rule, struct text *patterns)
{
	struct slice written;

	if (!genai_expect(reader, rule, JSON_OBJECT, "match"))
		return;
	written = json_raw(reader->json, rule);
	if (json_count(reader->json, rule) != 1)
		genai_refuse(reader, rule, "match", "one rule, such as {\"equals\":NAME}");
	else if (!write_rule(reader, json_first(reader->json, rule), patterns))
		genai_cannot_use(reader, "no pattern can express %.*s, so those names get no price from it",
			(int)MIN(written.size, QUOTED_BYTES_MAX), written.data);
}
