/* Whether prompts and responses are stored, as a workspace, a team or a key says it. */
#ifndef ROUTE_TYPES_STORING_H
#define ROUTE_TYPES_STORING_H

#include <stdint.h>

enum stored_part { STORED_PROMPTS, STORED_RESPONSES, STORED_PARTS };

struct storing_settings {
	int8_t parts[STORED_PARTS]; /* -1: unset */
};

static inline bool storing_is_given(const struct storing_settings *storing)
{
	return storing->parts[STORED_PROMPTS] >= 0 || storing->parts[STORED_RESPONSES] >= 0;
}

/* A `false` at any of the three places holds, and otherwise a `true` at any. `of_team` may be NULL. */
static inline bool storing_applies(const struct storing_settings *of_key, const struct storing_settings *of_team,
	const struct storing_settings *of_workspace, enum stored_part part)
{
	/* Unset has every bit, so it changes nothing. */
	return (of_key->parts[part] & (of_team ? of_team->parts[part] : -1) & of_workspace->parts[part]) == 1;
}

#endif
