/* See aws_profile.h. The syntax is that of Python's configparser, which botocore uses. */
#include "route/settings/aws_profile.h"

#include <stdio.h>

const char *aws_profile_named(const char *own, config_lookup *lookup, void *context)
{
	const char *name = own && *own ? own : lookup(context, "AWS_DEFAULT_PROFILE");

	return name ? name : lookup(context, "AWS_PROFILE");
}

const char *aws_file_path(bool is_config, config_lookup *lookup, void *context, struct config_memory *memory)
{
	const char *path = lookup(context, is_config ? "AWS_CONFIG_FILE" : "AWS_SHARED_CREDENTIALS_FILE");
	const char *home = lookup(context, "HOME");
	size_t bytes;
	char *whole;

	if (!path)
		path = is_config ? "~/.aws/config" : "~/.aws/credentials";
	if (!slice_starts_with(slice_of_string(path), SLICE("~/")))
		return path;
	if (!home)
		return NULL;
	bytes = strlen(home) + strlen(path);
	whole = config_alloc(memory, bytes, 1);
	if (whole)
		snprintf(whole, bytes, "%s%s", home, path + 1);
	return whole;
}

/* A walk over the settings of one profile. */
struct walk {
	struct aws_file rest;
	struct slice profile;
	bool inside, found;
	size_t indent; /* of the latest setting; a line that is indented further belongs to it */
};

static bool names_profile(const struct walk *walk, struct slice section)
{
	if (!walk->rest.is_config || slice_equal(section, SLICE("default")))
		return slice_equal(section, walk->profile);
	if (!slice_starts_with(section, SLICE("profile ")))
		return false;
	section = slice_trim(slice_after(section, strlen("profile ")));
	if (section.size > 2 && strchr("\"'", section.data[0]) && section.data[section.size - 1] == section.data[0])
		section = slice_of(section.data + 1, section.size - 2);
	return slice_equal(section, walk->profile);
}

/* NULL data: the file has no more. */
static struct slice next_setting(struct walk *walk)
{
	while (walk->rest.text.size) {
		struct slice whole = slice_cut(&walk->rest.text, '\n'), line;

		whole.size -= slice_ends_with(whole, SLICE("\r"));
		line = slice_trim(whole);
		if (!line.size || line.data[0] == '#' || line.data[0] == ';' ||
			(size_t)(line.data - whole.data) > walk->indent)
			continue;
		if (line.data[0] == '[') {
			line = slice_after(line, 1);
			walk->inside = names_profile(walk, slice_trim(slice_cut(&line, ']')));
			walk->found |= walk->inside;
			walk->indent = SIZE_MAX;
			continue;
		}
		walk->indent = (size_t)(line.data - whole.data);
		if (walk->inside)
			return line;
	}
	return SLICE_NONE;
}

bool aws_profile_exists(struct aws_file file, const char *profile)
{
	struct walk walk = {file, slice_of_string(profile), .indent = SIZE_MAX};

	next_setting(&walk);
	return walk.found;
}

struct slice aws_profile_value(struct aws_file file, const char *profile, const char *name)
{
	struct walk walk = {file, slice_of_string(profile), .indent = SIZE_MAX};
	struct slice line, value = SLICE_NONE;

	while ((line = next_setting(&walk)).data) {
		size_t name_bytes = 0;

		while (name_bytes < line.size && line.data[name_bytes] != '=' && line.data[name_bytes] != ':')
			name_bytes++;
		if (slice_equal_nocase(slice_trim(slice_of(line.data, name_bytes)), slice_of_string(name)))
			value = slice_trim(slice_after(line, name_bytes + 1));
	}
	return value;
}
