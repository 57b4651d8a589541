/* How positions moved when parts of a text were replaced, so that an error can point into the text as it was. */
#ifndef TOOLS_TOLLGATE_CONFIG_SHIFTS_H
#define TOOLS_TOLLGATE_CONFIG_SHIFTS_H

#include <stddef.h>

struct text_place {
	unsigned line, column; /* from 1, in characters; 0: the text as a whole */
};

struct shift {
	struct text_place before, after; /* the end of a replaced part */
};

struct shifts {
	struct shift *all; /* in the order of the text */
	size_t count;
};

static inline struct text_place shifts_undo(struct shifts shifts, struct text_place place)
{
	for (size_t i = shifts.count; i > 0; i--) {
		const struct text_place before = shifts.all[i - 1].before, after = shifts.all[i - 1].after;

		if (place.line > after.line)
			return (struct text_place){before.line + (place.line - after.line), place.column};
		if (place.line == after.line && place.column >= after.column)
			return (struct text_place){before.line, before.column + (place.column - after.column)};
	}
	return place;
}

#endif
