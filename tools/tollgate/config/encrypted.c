#include "tools/tollgate/config/encrypted.h"

#include "core/config_expand.h"
#include "core/hex.h"
#include "core/pack.h"
#include "core/text.h"
#include "route/settings/tables.h"
#include "store/sealed.h"
#include "tools/tollgate/config/basis.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct walk {
	void (*visit)(struct walk *walk, struct config_node *secret);
	const char *data_dir;
	struct config_memory *memory;
	struct config_report *errors;
	const struct config_source *variables; /* for decrypting */
	struct sealed *sealed;                 /* NULL until the first secret needs it */
	char row[SEALED_KEY_BYTES];
	unsigned found_line;
	struct slice fetched; /* for revealing, like the next two */
	struct packer known, unknown;
};

static void visit_all(struct walk *walk, struct config_node *node)
{
	if (node->kind == CONFIG_SCALAR)
		walk->visit(walk, node);
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		visit_all(walk, entry->value);
}

static void visit_secrets(struct walk *walk, const struct schema *schema, const struct config_node *map)
{
	for (const struct config_entry *entry = map->first; entry && entry->key; entry = entry->next) {
		const struct schema_field *field = schema_find(schema, entry->key->text);

		if (field && field->secret)
			visit_all(walk, entry->value);
		else if (field && field->object && field->type == SCHEMA_OBJECT)
			visit_secrets(walk, field->object, entry->value);
		else if (field && field->object)
			for (const struct config_entry *item = entry->value->first; item; item = item->next)
				visit_secrets(walk, field->object, item->value);
	}
}

static void name_row(struct walk *walk, struct slice name)
{
	sealed_key(&(struct sealed_name){SEALED_CONFIGURATION, SLICE(""), name}, walk->row);
}

static void run(struct walk *walk, const struct config_node *root)
{
	name_row(walk, SLICE(""));
	visit_secrets(walk, &settings_schema, root);
	if (walk->sealed)
		sealed_close(walk->sealed);
}

/* Only the store makes the key's file, at its first start. */
static bool open_key(struct walk *walk, const struct config_node *secret)
{
	const char *own = getenv("TOLLGATE_KEK");
	char path[PATH_MAX + sizeof("/kek")], why[CONFIG_COMPLAINT_BYTES / 2];

	if (walk->sealed)
		return true;
	snprintf(path, sizeof(path), "%s/kek", walk->data_dir);
	if (!(own && *own) && access(path, R_OK) < 0)
		snprintf(why, sizeof(why), "TOLLGATE_KEK is not set, and %.64s/kek cannot be read", walk->data_dir);
	else if (sealed_open(&walk->sealed, NULL, walk->data_dir, own, getenv("TOLLGATE_KEK_PREVIOUS"), why,
			 sizeof(why)) == 0)
		return true;
	config_complain(walk->errors, secret->line, secret->column, "an encrypted secret needs its key: %s", why);
	return false;
}

static void encrypt_secret(struct walk *walk, struct config_node *secret)
{
	size_t size = secret->text.size + SEALED_OVERHEAD_BYTES, capacity = strlen(ENCRYPTED_PREFIX) + 2 * size;
	struct text text = text_over(config_alloc(walk->memory, capacity + 1, 1), capacity);
	char *bytes;

	if (!text.data || config_is_null(secret) || secret_is_variable(secret->text) || !open_key(walk, secret))
		return;
	if (sealed_seal(walk->sealed, walk->row, secret->text, 0, &bytes) < 0) {
		config_complain(walk->errors, secret->line, secret->column, "a secret cannot be encrypted");
		return;
	}
	text_literal(&text, ENCRYPTED_PREFIX);
	text_hex(&text, bytes, size);
	free(bytes);
	secret->text = text_slice(&text);
	secret->plain = false;
}

/* NULL data: the text is an ordinary secret, or memory is out. */
static struct slice encrypted_bytes(struct slice text, struct config_memory *memory)
{
	struct slice digits = slice_after(text, strlen(ENCRYPTED_PREFIX));
	size_t size = digits.size / 2;
	char *bytes;

	if (!slice_starts_with(text, SLICE(ENCRYPTED_PREFIX)) || size < SEALED_OVERHEAD_BYTES)
		return SLICE_NONE;
	bytes = config_alloc(memory, size, 1);
	for (size_t i = 0; bytes && i < size; i++) /* a wrong digit fails the decryption */
		bytes[i] = (char)hex_number(digits.data + 2 * i, 2);
	return bytes ? slice_of(bytes, size) : SLICE_NONE;
}

/* NULL data: it failed. */
static struct slice unseal(struct walk *walk, struct slice bytes)
{
	size_t size = bytes.size - SEALED_OVERHEAD_BYTES;
	char *text = bytes.size >= SEALED_OVERHEAD_BYTES ? config_alloc(walk->memory, size + 1, 1) : NULL;

	return text && sealed_unseal(walk->sealed, walk->row, bytes, text) == 0 ? slice_of(text, size) : SLICE_NONE;
}

static void decrypt_secret(struct walk *walk, struct config_node *secret)
{
	struct slice bytes = encrypted_bytes(secret->text, walk->memory), text;

	if (!bytes.data || !open_key(walk, secret))
		return;
	text = unseal(walk, bytes);
	if (!text.data) {
		config_complain(walk->errors, secret->line, secret->column,
			"a secret cannot be decrypted (expected it unchanged, and its key in TOLLGATE_KEK, "
			"TOLLGATE_KEK_PREVIOUS or %.64s/kek)",
			walk->data_dir);
		return;
	}
	secret->text = text;
	secret->plain = false;
	config_expand(secret, walk->variables, walk->memory, walk->errors);
}

static void note_clear(struct walk *walk, struct config_node *secret)
{
	if (!walk->found_line && !config_is_null(secret) && !secret_is_variable(secret->text) &&
		!slice_starts_with(secret->text, SLICE(ENCRYPTED_PREFIX)))
		walk->found_line = secret->line;
}

unsigned encrypted_first_in_clear(const struct config_node *root)
{
	struct walk walk = {.visit = note_clear};

	run(&walk, root);
	return walk.found_line;
}

static void note_encrypted(struct walk *walk, struct config_node *secret)
{
	if (!walk->found_line && slice_starts_with(secret->text, SLICE(ENCRYPTED_PREFIX)))
		walk->found_line = secret->line;
}

unsigned encrypted_first(const struct config_node *root)
{
	struct walk walk = {.visit = note_encrypted};

	run(&walk, root);
	return walk.found_line;
}

void encrypted_write(
	struct config_node *root, const char *data_dir, struct config_memory *memory, struct config_report *errors)
{
	run(&(struct walk){encrypt_secret, data_dir, memory, .errors = errors}, root);
}

void encrypted_write_one(
	struct config_node *secret, const char *data_dir, struct config_memory *memory, struct config_report *errors)
{
	struct walk walk = {.data_dir = data_dir, .memory = memory, .errors = errors};

	name_row(&walk, SLICE(""));
	encrypt_secret(&walk, secret);
	if (walk.sealed)
		sealed_close(walk.sealed);
}

const char *encrypted_data_dir(const struct config_node *root)
{
	const struct config_node *given = config_member(root, "data_dir");

	return !config_is_null(given) && given->kind == CONFIG_SCALAR
		       ? given->text.data
		       : schema_find(&settings_schema, SLICE("data_dir"))->fallback;
}

void encrypted_read(
	void *variables, struct config_node *root, struct config_memory *memory, struct config_report *errors)
{
	run(&(struct walk){decrypt_secret, encrypted_data_dir(root), memory, errors, .variables = variables}, root);
}

/* ---- for a cluster ---- */

static struct slice convert_file(struct slice bytes, bool seals, const char *data_dir, struct config_memory *memory)
{
	struct config_report ignored;
	struct walk walk = {.data_dir = data_dir, .memory = memory, .errors = &ignored};
	struct slice result = SLICE_NONE;
	char *sealed;

	config_report_init(&ignored, memory);
	name_row(&walk, SLICE("file"));
	if (!open_key(&walk, &(struct config_node){0}))
		return result;
	if (!seals) {
		result = unseal(&walk, bytes);
	} else if (sealed_seal(walk.sealed, walk.row, bytes, 0, &sealed) == 0) {
		result = parts_join(slice_of(sealed, bytes.size + SEALED_OVERHEAD_BYTES), SLICE(""), memory);
		free(sealed);
	}
	sealed_close(walk.sealed);
	return result;
}

struct slice encrypted_seal(struct slice content, const char *data_dir, struct config_memory *memory)
{
	return convert_file(content, true, data_dir, memory);
}

struct slice encrypted_unseal(struct slice sealed, const char *data_dir, struct config_memory *memory)
{
	return convert_file(sealed, false, data_dir, memory);
}

static void list_secret(struct walk *walk, struct config_node *secret)
{
	struct slice bytes = encrypted_bytes(secret->text, walk->memory), text;
	struct hash id = hash_of(secret->text);

	if (!bytes.data || config_secret_find(packed(&walk->known), &id).data)
		return;
	text = config_secret_find(walk->fetched, &id);
	if (!text.data && open_key(walk, secret))
		text = unseal(walk, bytes);
	pack_bytes(text.data ? &walk->known : &walk->unknown, &id, sizeof(id));
	if (text.data)
		pack_string(&walk->known, text);
}

/* A secret replaces its encrypted form and that form's quotes. One in a line of comment stays encrypted. */
static void write_line(struct text *text, struct slice line, struct slice known)
{
	bool is_comment = line.data[strspn(line.data, " ")] == '#';

	for (const char *at;
		!is_comment && (at = memmem(line.data, line.size, ENCRYPTED_PREFIX, strlen(ENCRYPTED_PREFIX)));) {
		size_t start = (size_t)(at - line.data);
		size_t end =
			start + strlen(ENCRYPTED_PREFIX) + strspn(at + strlen(ENCRYPTED_PREFIX), "0123456789abcdef");
		struct hash id = hash_of(slice_of(at, end - start));
		struct slice secret = config_secret_find(known, &id);
		size_t quote = secret.data && start && strchr("\"'", at[-1]);

		text_add(text, slice_of(line.data, secret.data ? start - quote : end));
		if (secret.data)
			text_json(text, secret);
		line = slice_after(line, end + quote);
	}
	text_add(text, line);
}

struct revealed encrypted_reveal(
	struct slice yaml, const char *data_dir, struct slice fetched, struct config_memory *memory)
{
	enum { GROWTH = 3 }; /* Two digits become one byte, which takes up to six in JSON. */
	struct config_report ignored;
	struct walk walk = {list_secret, data_dir, memory, &ignored, .fetched = fetched};
	struct config_node *root;
	struct text text;

	config_report_init(&ignored, memory);
	root = slice_contains(yaml, SLICE(ENCRYPTED_PREFIX)) ? config_parse_verbatim(yaml, memory) : NULL;
	if (!root || root->kind != CONFIG_MAP)
		return (struct revealed){.text = yaml};
	for (struct config_entry **link = &root->first; *link;)
		if (parts_is_own((*link)->key->text, false))
			*link = (*link)->next;
		else
			link = &(*link)->next;
	walk.known = packer_over(config_alloc(memory, yaml.size, 1), yaml.size);
	walk.unknown = packer_over(config_alloc(memory, yaml.size, 1), yaml.size);
	text = text_over(config_alloc(memory, GROWTH * yaml.size + 1, 1), GROWTH * yaml.size);
	yaml = parts_join(yaml, SLICE(""), memory); /* with a NUL at its end */
	if (memory->failed)
		return (struct revealed){.text = SLICE("")};
	run(&walk, root);
	while (yaml.size) {
		write_line(&text, slice_cut(&yaml, '\n'), packed(&walk.known));
		text_string(&text, yaml.data ? "\n" : "");
	}
	return (struct revealed){text_slice(&text), packed(&walk.known), packed(&walk.unknown)};
}
