/* The syntax of an endpoint's templates: text with {{input}} and {{input.field}}. route/control/endpoints/ fills them.
 * Pure. */
#ifndef ROUTE_TEMPLATE_SYNTAX_H
#define ROUTE_TEMPLATE_SYNTAX_H

#include "core/slice.h"

struct template_part {
	bool filled;
	struct slice text; /* escaped, as it stands; filled: the path behind "input.", empty for the input itself */
};

#define EXPECTED_TEMPLATE "a text whose every {{...}} is {{input}} or {{input.field}}"

/* Whether each place that is to be filled says how. */
bool template_check(struct slice text);

/* The next part of *rest, taken off it; its text is not escaped. False: what is there cannot be read. */
bool template_next_part(struct slice *rest, struct template_part *part);

#endif
