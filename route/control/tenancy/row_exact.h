/*
 * The member `exact` of a stored row, which lies beside `meta` and `settings`. It has a key's scopes, a bound token's
 * expiry and births, and who has disabled a person. It is closed: a new setting is a plain member of `settings`.
 */
#ifndef ROUTE_CONTROL_TENANCY_ROW_EXACT_H
#define ROUTE_CONTROL_TENANCY_ROW_EXACT_H

#include "route/control/tenancy/tenant.h"

/* Prints the members of a row's `settings`. It may close that map, and open the row's member `exact`. */
void row_exact_print(const struct tenant *tenant, struct text *json);
void row_exact_print_key(const struct key_settings *key, struct text *json);
/* Release 0.7.0 stored a person's model budgets as `bounds`. Gives them the name that the schema has for them. */
void row_exact_find_models(enum tenant_kind kind, struct config_node *settings);
/* Corrects the settings that were read from `row` by its member `exact`. */
void row_exact_read(struct schema_walk *walk, const struct config_node *row, struct tenant *tenant);

#endif
