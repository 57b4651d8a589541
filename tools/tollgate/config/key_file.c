/* See key_file.h. */
#include "tools/tollgate/config/key_file.h"

#include "route/settings/small_file.h"
#include "route/settings/text.h"
#include "tools/tollgate/config/encrypted.h"

#include <errno.h>
#include <stdio.h>

enum { KEY_FILE_BYTES = 1024 };

bool key_file_path(const char *configuration, char path[static PATH_MAX])
{
	const char *dot = strrchr(configuration, '.');
	bool is_yaml = dot && (strcmp(dot, ".yaml") == 0 || strcmp(dot, ".yml") == 0);
	size_t stem_bytes = is_yaml ? (size_t)(dot - configuration) : strlen(configuration);

	return snprintf(path, PATH_MAX, "%.*s.secrets.env", (int)stem_bytes, configuration) < PATH_MAX;
}

static int find_key(struct slice rest, const char *variable, char key[static STARTER_KEY_BYTES])
{
	while (rest.size) {
		struct slice value = slice_cut(&rest, '\n'), name = slice_cut(&value, '=');

		value = slice_strip(value, "\r");
		if (!value.size || !slice_equal(name, slice_of_string(variable)))
			continue;
		if (value.size >= STARTER_KEY_BYTES)
			return -EFBIG;
		*(char *)mempcpy(key, value.data, value.size) = '\0';
		return 0;
	}
	return -ENOENT;
}

int key_file_read(const char *path, enum starter_key which, char key[static STARTER_KEY_BYTES])
{
	struct config_memory memory;
	struct slice content;
	int rc;

	config_memory_init(&memory, 2 * SMALL_FILE_BYTES_MAX);
	rc = small_file_read(path, &memory, &content);
	if (rc == 0)
		rc = find_key(small_file_without_mark(content), starter_keys[which].variable, key);
	config_memory_fini(&memory);
	return rc;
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
	text_add(yaml, line);
	text_char(yaml, '\n');
}

bool key_file_split(struct slice whole, const char *path, struct config_memory *memory, struct key_file_split *split)
{
	const struct config_node *root = config_parse_verbatim(whole, memory);
	struct text yaml = config_text(memory, whole.size + PATH_MAX), keys = config_text(memory, KEY_FILE_BYTES);
	const char *slash = strrchr(path, '/');

	if (!root || memory->failed || !slice_starts_with(whole, SLICE(STARTER_FIRST_LINE)))
		return false;
	text_format(&yaml, "# The gateway's own keys come from the environment, or else from %s beside this file.\n",
		slash ? slash + 1 : path);
	whole = slice_after(whole, strlen(STARTER_FIRST_LINE));
	for (unsigned number = 2; whole.size; number++)
		add_line(slice_cut(&whole, '\n'), number, root, &yaml, &keys);
	root = yaml.full || keys.full ? NULL : config_parse_verbatim(text_slice(&yaml), memory);
	if (root)
		*split = (struct key_file_split){text_slice(&yaml), text_slice(&keys), encrypted_first_in_clear(root)};
	return root != NULL;
}
