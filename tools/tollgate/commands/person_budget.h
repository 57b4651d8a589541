/*
 * Tells what a change of a person's budget has done. Each amount comes from the first of four budgets that has it, so a
 * change can be hidden by another budget.
 */
#ifndef TOOLS_TOLLGATE_COMMANDS_PERSON_BUDGET_H
#define TOOLS_TOLLGATE_COMMANDS_PERSON_BUDGET_H

#include "tools/tollgate/cli/person_names.h"

enum { SHOWN_AMOUNTS = 4, SHOWN_AMOUNT_BYTES = 32 };

/* The texts are as the gateway wrote them, and empty where nothing is set. */
struct shown_budget {
	char amounts[SHOWN_AMOUNTS][SHOWN_AMOUNT_BYTES];
	char until[CLIENT_TIME_BYTES];
};

bool person_budget_changes(const struct arguments *arguments);

/* `person` has the team whose default counts. */
void person_budget_tell(struct client *client, const struct arguments *arguments, const struct listed_person *person);

#endif
