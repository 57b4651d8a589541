/* `tollgate init`. */
#include "tools/tollgate/litellm/adapt.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/config/configuration.h"

#include <stdio.h>
#include <stdlib.h>

static int write_file(const struct arguments *arguments, const struct configuration *configuration)
{
	struct starter starter = {
		.listen = configuration->listen, .data_dir = configuration->data_dir, .is_file = true};
	const char *output = argument(arguments, "output"), *path = output ? output : CONFIGURATION_HERE;
	static char memory[STARTER_WHOLE_BYTES];
	struct text yaml = text_over(memory, sizeof(memory));
	int status;

	for (enum starter_key which = 0; which < STARTER_KEYS; which++)
		starter.keys[which] = *configuration->keys[which] ? configuration->keys[which] : NULL;
	if (starter_write(&starter, &yaml) < 0) {
		fprintf(stderr, "tollgate: %s can no longer be read\n", starter_unread_file(&starter));
		return CLI_FAILED;
	}
	status = private_file_output(arguments, path, text_slice(&yaml));
	if (status == CLI_DONE && strcmp(path, "-") != 0)
		printf("Wrote %s, with its keys. Serve it with: tollgate run%s%s\n", path, output ? " -c " : "",
			output ? output : "");
	return status;
}

/* Loading first finds the keys, and keeps a file with errors from being written. */
static int init(const struct arguments *arguments)
{
	struct configuration configuration = {
		.listen = argument(arguments, "listen"), .data_dir = argument(arguments, "data-dir")};
	struct settings *settings = configuration_load(&configuration, configuration_print_error, NULL);
	int status = settings ? write_file(arguments, &configuration) : CLI_FAILED;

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
		"Writes what `tollgate run` serves without a file, with comments and with mode 0600. Providers' keys "
		"stay in the environment. The gateway's own keys are those of an earlier run, or new random ones.",
	.options = options,
	.run = init,
};
