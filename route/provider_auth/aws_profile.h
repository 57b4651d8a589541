/* AWS's shared files, `credentials` and `config`: INI files with a section for each profile. Pure. */
#ifndef ROUTE_PROVIDER_AUTH_AWS_PROFILE_H
#define ROUTE_PROVIDER_AUTH_AWS_PROFILE_H

#include "core/slice.h"

struct aws_file {
	struct slice text;
	bool is_config; /* its sections are [profile NAME] and [default], and not [NAME] */
};

bool aws_profile_exists(struct aws_file file, const char *profile);

/* Empty: the profile has no such setting. Of several the last holds. */
struct slice aws_profile_value(struct aws_file file, const char *profile, const char *name);

#endif
