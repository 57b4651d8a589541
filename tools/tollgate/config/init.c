/* `tollgate init`. */
#include "route/settings/text.h"
#include "tools/tollgate/litellm/adapt.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/client/channel.h"
#include "tools/tollgate/config/configuration.h"

#include <stdio.h>
#include <stdlib.h>

enum { GATEWAY_TIMEOUT_S = 30, NOT_SERVED = -1 };

static int write_file(const struct arguments *arguments, struct slice yaml, const char *what)
{
	const char *output = argument(arguments, "output"), *path = output ? output : CONFIGURATION_HERE;
	int status = private_file_output(arguments, path, yaml);

	if (status == CLI_DONE && strcmp(path, "-") != 0)
		printf("Wrote %s, %s. Serve it with: tollgate run%s%s\n", path, what, output ? " -c " : "",
			output ? output : "");
	return status;
}

/* Returns NOT_SERVED unless a gateway without a file runs on the data directory. */
static int write_served(const struct arguments *arguments)
{
	const char *data_dir = argument(arguments, "data-dir"), *listen = argument(arguments, "listen");
	char why[PATH_MAX];
	int channel = channel_dial(data_dir ? data_dir : ADAPT_DATA_DIR, GATEWAY_TIMEOUT_S, why, sizeof(why));
	int status = NOT_SERVED;
	struct message answer;

	if (channel < 0 || (listen && !parse_address(slice_of_string(listen), &(struct sockaddr_storage){0}, NULL))) {
		close_descriptor(&channel);
		return status; /* loading then says what is wrong with the address */
	}
	channel_send(channel, MESSAGE_STARTER, slice_of_string(listen), -1); /* a failure shows in the receive */
	if (channel_expect(channel, MESSAGE_OK, &answer, why, sizeof(why)) < 0)
		fprintf(stderr, "tollgate: warning: using this terminal's variables, not the running gateway's: %s\n",
			why);
	else if (answer.body.size)
		status = write_file(arguments, answer.body, "with the running gateway's providers and keys");
	message_fini(&answer);
	close_descriptor(&channel);
	return status;
}

/* The variable that holds a key of an earlier run may be set in this terminal alone. */
static const char *key_to_write(struct configuration *configuration, enum starter_key which)
{
	const char *inherited = getenv(starter_keys[which].variable);
	char *key = configuration->keys[which];

	if (*key || (inherited && starter_key_get(which, configuration->data_dir, false, key) == 0 &&
			    strcmp(key, inherited) == 0))
		return key;
	return NULL;
}

static int write_environment(const struct arguments *arguments, struct configuration *configuration)
{
	struct starter starter = {
		.listen = configuration->listen, .data_dir = configuration->data_dir, .is_file = true};
	static char memory[STARTER_WHOLE_BYTES];
	struct text yaml = text_over(memory, sizeof(memory));

	for (enum starter_key which = 0; which < STARTER_KEYS; which++)
		starter.keys[which] = key_to_write(configuration, which);
	if (starter_write(&starter, &yaml) < 0) {
		fprintf(stderr, "tollgate: %s can no longer be read\n", starter_unread_file(&starter));
		return CLI_FAILED;
	}
	return write_file(arguments, text_slice(&yaml), "with its keys");
}

/* Loading first finds the keys, and keeps a file with errors from being written. */
static int init(const struct arguments *arguments)
{
	struct configuration configuration = {
		.listen = argument(arguments, "listen"), .data_dir = argument(arguments, "data-dir")};
	int status = write_served(arguments);
	struct settings *settings;

	if (status != NOT_SERVED)
		return status;
	settings = configuration_load(&configuration, configuration_print_error, NULL);
	status = settings ? write_environment(arguments, &configuration) : CLI_FAILED;
	settings_free(settings);
	configuration_fini(&configuration);
	return status;
}

static const struct command_option options[] = {
	{"output", "FILE", "the file to write; - is standard output (default: " CONFIGURATION_HERE ")", .letter = 'o'},
	{"force", .help = "replace the file if it exists"},
	{"listen", "ADDRESS", .help = "where the gateway will listen (default: " STARTER_LISTEN ")"},
	{"data-dir", "DIR", .help = "where it will keep its store (default: " ADAPT_DATA_DIR ")"},
	{0},
};

const struct command command_init = {
	.name = "init",
	.summary = "write a first configuration",
	.description =
		"Writes what `tollgate run` serves without a file, with comments and with mode 0600.\n"
		"While such a gateway runs in this folder, the file has that gateway's setup and keys, with those of its "
		"providers encrypted. Otherwise providers' keys stay in the environment, and the gateway's own keys are "
		"those of an earlier run, or new random ones.",
	.options = options,
	.run = init,
};
