/*
 * A person's budget and limits as single amounts, each with its own end. Their settings have the same as a row of
 * phases, so that a call only has to pick one. Changes and merges are worked out in this form. Pure.
 */
#ifndef ROUTE_CONTROL_TENANCY_PERSON_AMOUNTS_H
#define ROUTE_CONTROL_TENANCY_PERSON_AMOUNTS_H

#include "route/types/person.h"

struct config_node;

/* What settings that were worked out here point to. The texts of their models' `match` stay those of the sources. */
struct person_memory {
	struct person_afterwards steps[PERSON_STEPS_MAX];
	struct model_budget_settings models[PERSON_STEPS_MAX + 2][MODEL_BUDGETS_MAX];
};

/* Merges the settings of a further id into `person`, which may point into `memory`. A block or a lower amount wins. */
void person_merge(struct person_settings *person, const struct person_settings *other, struct person_memory *memory);

/*
 * `after` is what `held` has now, with `patch` laid over it. This gives the patch's `until` to the amounts that the
 * patch sets, and lets the others keep their ends. False: there are too many ends or models.
 */
[[nodiscard]] bool person_keep_ends(const struct person_settings *held, const struct config_node *patch,
	uint64_t wall_ns, struct person_settings *after, struct person_memory *memory);

/* Returns when an amount that `person` has now ends, or 0. `field` is its name, and `match` may be NULL. */
uint64_t person_amount_end_ns(
	const struct person_settings *person, const char *field, const char *match, uint64_t wall_ns);

#endif
