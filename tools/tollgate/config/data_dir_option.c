#include "tools/tollgate/config/data_dir_option.h"

#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/config/configuration.h"

#include <stdio.h>

const struct command_option data_dir_options[] = {DATA_DIR_OPTIONS, {0}};

int data_dir_of(const struct arguments *arguments, char data_dir[static PATH_MAX])
{
	const char *given = argument(arguments, "data-dir"), *path = argument(arguments, "config");
	struct configuration configuration = {.path = path};
	struct settings *settings;
	int bytes;

	if (!given && !path)
		return local_data_dir(data_dir) ? CLI_DONE
						: usage_error(arguments, "name the gateway with -d DIR or -c FILE");
	if (path && data_dir_of_file(path, data_dir))
		return CLI_DONE;
	settings = path ? configuration_load(&configuration, configuration_print_error, NULL) : NULL; /* it says why */
	configuration_fini(&configuration);
	if (!given && !settings)
		return CLI_FAILED;
	bytes = snprintf(data_dir, PATH_MAX, "%s", settings ? settings->data_dir : given);
	settings_free(settings);
	return bytes < PATH_MAX ? CLI_DONE : usage_error(arguments, "the data directory has a name that is too long");
}
