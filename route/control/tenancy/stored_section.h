/*
 * The fields of a section (route/settings/sections.h) that were set through the admin API. It is never changed once it
 * is made; whoever uses its texts holds a reference. On disk it is one JSON object, under the section's name.
 */
#ifndef ROUTE_CONTROL_TENANCY_STORED_SECTION_H
#define ROUTE_CONTROL_TENANCY_STORED_SECTION_H

#include "core/text.h"
#include "route/settings/sections.h"
#include "route/control/tenancy/json_config.h"

struct stored_section;

/* Null members count as absent. What is wrong goes to the document's report. NULL: memory is out. */
struct stored_section *stored_section_read(
	enum section section, const struct config_node *tree, struct json_config *document);

/* The row of the store, and back: NULL when it cannot be read. It has BUFFER_PADDING_BYTES behind it. */
struct slice stored_section_row_of(const struct stored_section *stored); /* of NULL: "{}" */
struct stored_section *stored_section_read_row(enum section section, struct json_parser *json, struct slice row);

/* Its fields go into settings, but for those that their file gives. The texts stay its own. */
void stored_section_apply(const struct stored_section *stored, struct settings *settings);

const struct guardrails *stored_section_guardrails(const struct stored_section *stored); /* empty in other sections */

struct stored_section *stored_section_borrow(struct stored_section *stored);
void stored_section_give(struct stored_section **stored); /* any thread */

#endif
