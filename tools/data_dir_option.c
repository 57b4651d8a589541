/* See data_dir_option.h. */
#include "tools/data_dir_option.h"

#include "route/settings/settings.h"

#include <stdio.h>

const struct command_option data_dir_options[] = {
	{"data-dir", "DIR", "the data directory", .letter = 'd', .excludes = "config"},
	{"config", "FILE", "take data_dir from this configuration, whose variables have to be set", .letter = 'c'},
	{0},
};

static void complain(void *path, unsigned line, unsigned column, const char *message)
{
	if (line)
		fprintf(stderr, "%s:%u:%u: %s\n", *(const char **)path, line, column, message);
	else
		fprintf(stderr, "%s: %s\n", *(const char **)path, message);
}

int data_dir_of(const struct arguments *arguments, char data_dir[static PATH_MAX])
{
	const char *given = argument(arguments, "data-dir"), *path = argument(arguments, "config");
	struct settings *settings = path ? settings_load(path, complain, NULL, (void *)&path) : NULL;
	int bytes;

	if (!given && !settings)
		return path ? CLI_FAILED : usage_error(arguments, "name the gateway with -d DIR or -c FILE");
	bytes = snprintf(data_dir, PATH_MAX, "%s", settings ? settings->data_dir : given);
	if (settings)
		settings_free(settings);
	return bytes < PATH_MAX ? CLI_DONE : usage_error(arguments, "the data directory has too long a name");
}
