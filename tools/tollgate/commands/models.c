/* `tollgate models`: what a running gateway serves. */
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/key_names.h"
#include "tools/tollgate/cli/listing.h"

static const struct table_column columns[] = {
	{"MODEL", "id", COLUMN_NAME, 44, 0},
	{"INPUT", "price.input", COLUMN_NUMBER, 9, 1},
	{"OUTPUT", "price.output", COLUMN_NUMBER, 9, 1},
	{"CONTEXT", "context_window", COLUMN_NUMBER, 9, 2},
	{"PROVIDERS", "providers", COLUMN_NAME, 20, 3},
	{"ALIASES", "aliases", COLUMN_NAME, 1, 4},
	{0},
};

static bool list_models(struct client *client, const struct arguments *arguments)
{
	const char *key = argument(arguments, "key");
	char id[KEY_NAMES_ID_BYTES];
	const struct client_filter filters[] = {{"key", key ? id : NULL}, {0}};

	return (!key || key_id_of(client, key, id)) &&
	       listing_print(
		       client, &(struct listing){.path = "/admin/models", .filters = filters, .columns = columns});
}

static const struct command_option options[] = {
	{"key", "KEY", .help = "only those that this key may use, by its name or id"},
	{0},
};

const struct command command_models = {
	.name = "models",
	.summary = "list the models that a running gateway serves",
	.description = "Lists the models with their prices, in USD for a million tokens.",
	.examples = "tollgate models --key app",
	.options = options,
	.ask = list_models,
};
