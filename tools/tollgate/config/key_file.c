/*
 * `init` replaces the lines of the variables that it writes, and keeps the others. If several lines set a variable, the
 * last one counts. A provider's key is encrypted into the configuration instead with --output, or if it has other
 * characters than letters, digits and `-_.+/=:`. The file also wins over a variable ending in _API_KEY that holds the
 * file's TOLLGATE_APP_KEY, as in a shell that is set up for clients.
 */
#include "tools/tollgate/config/key_file.h"

#include "route/settings/small_file.h"
#include "route/settings/text.h"
#include "tools/tollgate/config/encrypted.h"

#include <errno.h>
#include <stdio.h>

#define ESCAPED "\"\\$`" /* within double quotes */

bool key_file_path(const char *configuration, char path[static PATH_MAX])
{
	const char *dot = strrchr(configuration, '.');
	bool is_yaml = dot && (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0);
	size_t stem_bytes = is_yaml ? (size_t)(dot - configuration) : strlen(configuration);

	return snprintf(path, PATH_MAX, "%.*s.secrets.env", (int)stem_bytes, configuration) < PATH_MAX;
}

/* Copies what stands within quotes. False: `text` is not one quoted word, with or without a comment. */
static bool unquote(struct slice text, struct text *value)
{
	const char quote = text.size ? text.data[0] : '\0';
	size_t at = 1;

	for (; at < text.size && text.data[at] != quote; at++) {
		if (quote == '"' && text.data[at] == '\\' && at + 1 < text.size && strchr(ESCAPED, text.data[at + 1]))
			at++;
		text_char(value, text.data[at]);
	}
	if ((quote != '"' && quote != '\'') || at == text.size)
		return false;
	text = slice_trim(slice_after(text, at + 1));
	return !text.size || text.data[0] == '#';
}

/* Without quotes, only a comment and the blanks around a value are left out: a key may have any other character. */
static struct slice without_comment(struct slice text)
{
	for (size_t at = 1; at < text.size; at++)
		if (text.data[at] == '#' && (text.data[at - 1] == ' ' || text.data[at - 1] == '\t'))
			return slice_trim(slice_of(text.data, at));
	return slice_trim(text);
}

static struct slice variable_of(struct slice line)
{
	struct slice word = slice_trim(slice_cut(&line, '='));

	return slice_starts_with(word, SLICE("export ")) ? slice_trim(slice_after(word, strlen("export"))) : word;
}

/* The last line counts, as in a shell. */
static void find_key(struct slice rest, struct slice variable, struct written_key *key)
{
	for (unsigned line = 1; rest.size; line++) {
		struct slice text = slice_strip(slice_cut(&rest, '\n'), "\r"), name = slice_cut(&text, '='), value;
		LOCAL_TEXT(quoted, KEY_FILE_VALUE_BYTES);

		if (!text.size || !slice_equal(variable_of(name), variable))
			continue;
		value = unquote(slice_trim(text), &quoted) ? text_slice(&quoted) : without_comment(text);
		if (!value.size)
			continue;
		snprintf(key->secret, sizeof(key->secret), "%.*s", SLICE_ARGUMENTS(value));
		key->line = line;
	}
}

int key_file_read(const char *path, const char *variable, struct written_key *key)
{
	struct config_memory memory;
	struct slice content;
	int rc;

	*key = (struct written_key){0};
	config_memory_init(&memory, 2 * SMALL_FILE_BYTES_MAX);
	rc = small_file_read(path, &memory, &content);
	if (rc == 0)
		find_key(small_file_without_mark(content), slice_of_string(variable), key);
	config_memory_fini(&memory);
	return rc == 0 && !key->line ? -ENOENT : rc;
}

/* The starter writes each key last on its line, and `app` is its only virtual key. NULL: it is a variable already. */
static const struct config_node *key_to_move(const struct config_node *root, enum starter_key which)
{
	const struct config_node *list = config_member(root, "keys");
	const struct config_node *key =
		which == STARTER_MASTER_KEY ? config_member(config_member(root, "admin"), "master_key")
					    : config_member(list && list->first ? list->first->value : NULL, "secret");

	return key && !secret_is_variable(key->text) ? key : NULL;
}

static void add_line(
	struct slice line, unsigned number, const struct config_node *root, struct text *yaml, struct text *keys)
{
	for (enum starter_key which = 0; which < STARTER_KEYS; which++) {
		const struct config_node *key = key_to_move(root, which);

		if (!key || key->line != number)
			continue;
		text_format(keys, "%s=%.*s\n", starter_keys[which].variable,
			SLICE_ARGUMENTS(slice_strip(key->text, "\r\n")));
		text_format(yaml, "%.*s\"%s\"\n", (int)key->column - 1, line.data, starter_keys[which].reference);
		return;
	}
	text_append(yaml, line, "\n");
}

static bool sets(struct slice lines, struct slice variable)
{
	while (lines.size)
		if (slice_equal(variable_of(slice_cut(&lines, '\n')), variable))
			return true;
	return false;
}

/* The present file may hold the only copy of a provider's key. */
static void keep_other_lines(const char *path, struct config_memory *memory, struct text *keys)
{
	const struct slice written = text_slice(keys);
	struct slice rest;

	if (!written.size || small_file_read(path, memory, &rest) < 0)
		return;
	for (rest = small_file_without_mark(rest); rest.size;) {
		struct slice line = slice_cut(&rest, '\n');

		if (!sets(written, variable_of(line)))
			text_append(keys, line, "\n");
	}
}

bool key_file_split(struct slice whole, const char *path, struct config_memory *memory, struct key_file_split *split)
{
	struct slice variables = whole, rest = slice_cut(&variables, '\0');
	const struct config_node *root = config_parse_verbatim(rest, memory);
	struct text yaml = config_text(memory, whole.size + PATH_MAX), keys = config_text(memory, SMALL_FILE_BYTES_MAX);
	const char *slash = strrchr(path, '/');

	if (!root || memory->failed || !slice_starts_with(whole, SLICE(STARTER_FIRST_LINE)))
		return false;
	text_format(&yaml, "# Variables come from the environment, or else from %s beside this file.\n",
		slash ? slash + 1 : path);
	rest = slice_after(rest, strlen(STARTER_FIRST_LINE));
	for (unsigned number = 2; rest.size; number++)
		add_line(slice_cut(&rest, '\n'), number, root, &yaml, &keys);
	text_add(&keys, variables);
	keep_other_lines(path, memory, &keys);
	root = yaml.full || keys.full ? NULL : config_parse_verbatim(text_slice(&yaml), memory);
	if (root)
		*split = (struct key_file_split){
			text_slice(&yaml), text_slice(&keys), encrypted_first_in_clear(root), encrypted_first(root)};
	return root != NULL;
}
