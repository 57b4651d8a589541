/*
 * A gateway without a file takes its providers' keys from variables, as in `api_key: ${OPENAI_API_KEY}`. In another
 * terminal such a variable is unset, or holds the key that applications send to this gateway. So the value that the
 * gateway sees must go along: as a line for the secrets file, or encrypted in the variable's place.
 *
 * The configuration may come from a stored text, whose comments and layout must stay. So its tree says where the keys
 * stand, and the text around them is copied.
 */
#include "tools/tollgate/config/served_file.h"

#include "core/config_expand.h"
#include "core/utf8.h"
#include "tools/tollgate/config/encrypted.h"
#include "tools/tollgate/config/key_file.h"
#include "tools/tollgate/litellm/adapt.h"

#include <stdlib.h>

enum { MEMORY_BYTES_MAX = 256 << 20 };

struct copy {
	struct slice original;
	size_t done_bytes; /* of `original` */
	struct text *yaml;
	struct text *variables; /* the lines for the secrets file; NULL: there is no such file */
	const char *data_dir;
	struct config_memory memory;
	struct config_report errors;
};

/* False: the variable has a default, or its value cannot stand in a plain line of the secrets file. */
static bool add_variable(struct copy *copy, struct slice reference)
{
	const char *name =
		config_copy(&copy->memory, slice_of(reference.data + strlen("${"), reference.size - strlen("${}")));
	const struct slice value = slice_strip(slice_of_string(name ? getenv(name) : nullptr), "\r\n");

	if (!value.size || value.size + 1 >= KEY_FILE_VALUE_BYTES || !slice_is_alnum_or(value, "-_.+/=:"))
		return false;
	text_append(copy->variables, name, "=", value, "\n");
	return true;
}

/* Where a value's text stands in the original, after any quote. NULL: it has an anchor or escapes. */
static const char *place_of(const struct copy *copy, const struct config_node *value)
{
	struct slice rest = copy->original, line = slice_cut(&rest, '\n');

	for (unsigned number = 1; number < value->line; number++)
		line = slice_cut(&rest, '\n');
	for (unsigned column = 1; column < value->column; column++)
		line = slice_after(line, utf8_cut_after(line, 1).size);
	line = slice_after(line, !value->plain);
	return slice_starts_with(line, value->text) ? line.data : nullptr;
}

/* Copies the text up to this key, and then writes its encrypted value instead of its variable. */
static void add_encrypted(struct copy *copy, const struct config_node *key)
{
	const char *place = place_of(copy, key), *done = copy->original.data + copy->done_bytes;
	struct config_node secret = *key;

	if (!place || place < done) /* an alias may repeat a map whose key is done */
		return;
	config_expand(&secret, &(struct config_source){.lookup = config_getenv}, &copy->memory, &copy->errors);
	while (slice_ends_with(secret.text, SLICE("\n")) || slice_ends_with(secret.text, SLICE("\r")))
		secret.text.size--;
	encrypted_write_one(&secret, copy->data_dir, &copy->memory, &copy->errors);
	text_append(copy->yaml, slice_of(done, (size_t)(place - done)), secret.text);
	copy->done_bytes = (size_t)(place - copy->original.data) + key->text.size;
}

/* Whether the entry is an `api_key` that consists of one variable, with or without a default. */
static bool is_key_from_variable(const struct config_entry *entry)
{
	const struct slice text = entry->value->text;

	return entry->key && slice_equal(entry->key->text, SLICE("api_key")) && slice_starts_with(text, SLICE("${")) &&
	       strcspn(text.data, "}") == text.size - 1;
}

static void add_keys(struct copy *copy, const struct config_node *node)
{
	for (const struct config_entry *entry = node->first; entry; entry = entry->next) {
		if (!is_key_from_variable(entry))
			add_keys(copy, entry->value);
		else if (!copy->variables || !add_variable(copy, entry->value->text))
			add_encrypted(copy, entry->value);
	}
}

static bool copy_with_keys(struct copy *copy)
{
	const struct config_node *root = config_parse_verbatim(copy->original, &copy->memory);

	if (!root)
		return false;
	add_keys(copy, root);
	text_add(copy->yaml, slice_after(copy->original, copy->done_bytes));
	if (copy->variables)
		text_append(copy->yaml, SLICE("\0"), text_slice(copy->variables));
	return !copy->errors.count && !copy->yaml->full && !(copy->variables && copy->variables->full);
}

bool served_file_write(const struct configuration *configuration, const char *listen, bool splits, struct text *yaml)
{
	struct starter starter = configuration_starter(configuration);
	struct copy copy = {.yaml = yaml, .data_dir = starter.data_dir ? starter.data_dir : ADAPT_DATA_DIR};
	struct text original, variables;
	bool good;

	config_memory_init(&copy.memory, MEMORY_BYTES_MAX);
	config_report_init(&copy.errors, &copy.memory);
	original = config_text(&copy.memory, STARTER_WHOLE_BYTES);
	variables = config_text(&copy.memory, STARTER_BYTES);
	starter.is_file = true;
	starter.listen = listen ? listen : starter.listen;
	for (enum starter_key which = 0; which < STARTER_KEYS; which++)
		starter.keys[which] =
			*configuration->keys[which] ? configuration->keys[which] : getenv(starter_keys[which].variable);
	good = starter_write(&starter, &original) == 0 && !original.full;
	copy.original = text_slice(&original);
	copy.variables = splits ? &variables : nullptr;
	good = good && copy_with_keys(&copy) && !copy.memory.failed;
	config_memory_fini(&copy.memory);
	return good;
}
