/* The sections of the configuration whose fields the admin API may set, where the file does not give them. */
#ifndef ROUTE_SETTINGS_SECTIONS_H
#define ROUTE_SETTINGS_SECTIONS_H

#include "core/schema.h"
#include "route/settings/settings.h"

enum { SECTION_FIELDS_MAX = 32 }; /* a set of fields is a 32-bit mask */

const struct schema_field *section_row(enum section section); /* in settings_schema */

/* Both return -1 for an unknown name. */
int section_named(struct slice name);
int section_field(enum section section, struct slice name);

bool section_field_may_change(enum section section, unsigned field); /* while the gateway runs */

/* False: one of these fields refers to something that the settings lack or forbid. */
bool section_check(
	enum section section, const struct settings *settings, uint32_t fields, struct endpoint_complaint *complaint);

/* Copies those of the fields that the file of `to` does not set. `retries` and `hedge` count member by member. */
void section_copy_undeclared(enum section section, uint32_t fields, const struct settings *from, struct settings *to);
void section_print(enum section section, const struct settings *settings, struct text *json); /* for the admin API */

#endif
