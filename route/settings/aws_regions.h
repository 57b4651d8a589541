/* The AWS region of a Bedrock credential that names none. */
#ifndef ROUTE_SETTINGS_AWS_REGIONS_H
#define ROUTE_SETTINGS_AWS_REGIONS_H

#include "route/settings/load.h"

/* Gives credentials with an AWS identity the region of AWS's variables, or else of their profile. It reads files. */
void settings_complete_aws_regions(struct settings_load *load);

/* Warns if nothing has named the provider's region. */
void settings_check_aws_region(
	struct settings_load *load, const struct provider_settings *provider, const struct config_node *node);

#endif
