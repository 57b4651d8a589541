/* Shapes that configuration is read into, shared by the schema walk below and the settings above it. */
#ifndef CORE_CONFIG_VALUES_H
#define CORE_CONFIG_VALUES_H

#include <stdbool.h>
#include <string.h>

struct strings {
	unsigned count;
	char **list;
	const void *compiled; /* what its field's compile() made of it; NULL: nothing */
};

static inline bool strings_contain(const struct strings *strings, const char *wanted)
{
	for (unsigned i = 0; i < strings->count; i++)
		if (strcmp(strings->list[i], wanted) == 0)
			return true;
	return false;
}

struct named_value {
	char *name, *value;
};

#endif
