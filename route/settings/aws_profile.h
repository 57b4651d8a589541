/* AWS's shared files, `credentials` and `config`: INI files with a section for each profile. Pure. */
#ifndef ROUTE_SETTINGS_AWS_PROFILE_H
#define ROUTE_SETTINGS_AWS_PROFILE_H

#include "core/config_tree.h"

#define AWS_DEFAULT_PROFILE "default"

struct aws_file {
	struct slice text;
	bool is_config; /* its sections are [profile NAME] and [default], and not [NAME] */
};

/* In both of these, `lookup` returns NULL for a variable that is unset or empty. */
const char *aws_profile_named(const char *own, config_lookup *lookup, void *context); /* NULL: the default */
const char *aws_file_path(
	bool is_config, config_lookup *lookup, void *context, struct config_memory *memory); /* or NULL */

bool aws_profile_exists(struct aws_file file, const char *profile);

/* Empty: the profile has no such setting. Of several the last holds. */
struct slice aws_profile_value(struct aws_file file, const char *profile, const char *name);

#endif
