/* The syntax of an endpoint's templates: text with {{input}} and {{input.field}}. route/control/endpoints/ fills them.
 * Pure. */
#ifndef ROUTE_TEMPLATE_SYNTAX_H
#define ROUTE_TEMPLATE_SYNTAX_H

#include "core/slice.h"

struct template_part {
	bool filled;
	/* Plain text (escaped in a `struct template`); if `filled`, the path after "input." (empty: all the input). */
	struct slice text;
};

#define EXPECTED_TEMPLATE "a string whose every {{...}} is {{input}} or {{input.field}}"

/* True if every {{...}} in the text is valid. */
bool template_check(struct slice text);

/* Removes the next part from *rest; its text is not escaped. False: the template is malformed. */
bool template_next_part(struct slice *rest, struct template_part *part);

#endif
