#include "tools/tollgate/cli/key_names.h"

#include <search.h>
#include <stdlib.h>

enum { KEY_ID_SIZE = 29, TIMEOUT_S = 5 };

static bool is_key_id(const char *word)
{
	return strlen(word) == KEY_ID_SIZE && strncmp(word, "vk_", 3) == 0 && client_is_id(word);
}

static int compare(const void *a, const void *b)
{
	return strcmp(a, b);
}

static void remember(struct key_names *names, struct slice id, struct slice name)
{
	char *entry, **found;

	if (asprintf(&entry, "%.*s%c%.*s", (int)id.size, id.data, '\0', (int)name.size, name.data) < 0)
		return;
	found = tsearch(entry, &names->known, compare);
	if (!found || *found != entry)
		free(entry);
}

/* One page holds all keys of most gateways. The others are asked for one by one. */
static bool load_first_page(struct key_names *names)
{
	struct client *client = &names->client;
	char cursor[CLIENT_CURSOR_BYTES] = "";

	if (!client_open(client, names->arguments))
		return false;
	client->quiet = true;
	client->timeout_s = TIMEOUT_S;
	if (client_get_page(client, "/admin/keys?limit=1000", NULL, cursor))
		for (json_ref key = client_first_row(client); key != JSON_NONE; key = json_next(client->parser, key))
			remember(names, client_text(client, key, "id"), client_text(client, key, "name"));
	return true;
}

struct slice key_name(struct key_names *names, struct slice id)
{
	char wanted[KEY_NAMES_ID_BYTES], path[CLIENT_PATH_BYTES], **found;

	snprintf(wanted, sizeof(wanted), "%.*s", (int)id.size, id.data);
	if (!is_key_id(wanted))
		return id;
	if (!names->client.parser && !load_first_page(names))
		return id;
	if (!tfind(wanted, &names->known, compare)) {
		snprintf(path, sizeof(path), "/admin/keys/%s", wanted);
		remember(names, id, client_get(&names->client, path) ? client_text(&names->client, 0, "name") : id);
	}
	found = tfind(wanted, &names->known, compare);
	return found ? slice_of_string(*found + KEY_ID_SIZE + 1) : id;
}

void key_names_fini(struct key_names *names)
{
	tdestroy(names->known, free);
	client_close(&names->client);
}

bool key_id_of(struct client *client, const char *word, char id[static KEY_NAMES_ID_BYTES])
{
	char cursor[CLIENT_CURSOR_BYTES] = "";
	unsigned live = 0, all = 0;

	snprintf(id, KEY_NAMES_ID_BYTES, "%s", word);
	if (is_key_id(word))
		return true;
	do {
		if (!client_get_page(client, "/admin/keys?limit=1000", NULL, cursor))
			return false;
		for (json_ref key = client_first_row(client); key != JSON_NONE; key = json_next(client->parser, key)) {
			struct slice found = client_text(client, key, "id");

			if (!slice_equal(client_text(client, key, "name"), slice_of_string(word)))
				continue;
			if (!live)
				snprintf(id, KEY_NAMES_ID_BYTES, "%.*s", (int)found.size, found.data);
			live += !slice_equal(client_text(client, key, "status"), SLICE("revoked"));
			all++;
		}
	} while (*cursor);
	if (live == 1 || all <= 1)
		return true;
	fprintf(stderr, "tollgate: %u keys are called \"%s\" (give an id from `tollgate keys list`)\n", all, word);
	return false;
}

bool key_name_is_taken(struct client *client, const char *name)
{
	const struct client_filter filters[] = {{"search", name}, {0}};
	char cursor[CLIENT_CURSOR_BYTES] = "";
	bool is_taken = false;

	client->quiet = true;
	while (client_get_page(client, "/admin/keys?limit=1000", filters, cursor)) {
		for (json_ref key = client_first_row(client); key != JSON_NONE; key = json_next(client->parser, key))
			is_taken |= slice_equal(client_text(client, key, "name"), slice_of_string(name)) &&
				    !slice_equal(client_text(client, key, "status"), SLICE("revoked"));
		if (is_taken || !*cursor)
			break;
	}
	client->quiet = false;
	return is_taken;
}
