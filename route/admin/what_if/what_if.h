/*
 * Computes how stored calls would have ended under another configuration: docs/reference/receipts.md. Start reading at
 * replay.c. These functions block, so run them on a thread of their own.
 */
#ifndef ROUTE_ADMIN_WHAT_IF_WHAT_IF_H
#define ROUTE_ADMIN_WHAT_IF_WHAT_IF_H

#include "route/control/tenancy/tables.h"
#include "route/admin/what_if/coverage.h"

/* posted.c: like settings_parse(), but the text can read no variable, and no file that `running` has not read. */
struct settings *what_if_parse(
	struct slice yaml, const struct settings *running, settings_complain *complain, void *context);

/* ignored.c: prints the items of `ignored`, at most one per field of the schema. Both settings come from files. */
enum { WHAT_IF_IGNORED_BYTES = 64 << 10 };
/* False: a replay would show none of the changes, and `unshown` has got a line for each. */
bool what_if_print_ignored(
	const struct settings *running, const struct settings *posted, struct text *json, struct text *unshown);

/* More such items, for what budgets have that a replay leaves out, changed or not. */
struct tenant_index;
void what_if_print_budget_gaps(const struct tenant_index *tenants, bool has_reset, struct text *json);

/* Amounts that replace those of one key's, team's or workspace's budget, whether it is declared or stored. */
struct other_budget {
	enum tenant_kind kind;
	char id[TENANT_ID_BYTES_MAX + 1]; /* empty: no budget changes */
	int64_t nusd[BUDGET_WINDOWS];     /* -1: none */
};

struct what_if {
	const struct store *store;
	struct settings *settings; /* as parsed from a file */
	const struct tenant_tables *stored;
	const struct snapshot *running; /* what the gateway serves now */
	struct other_budget budget;
	struct coverage coverage;
	struct text *ignored; /* the items so far */
	bool has_reset;
	unsigned differences_max;
	const atomic_bool *cancelled;
};

/* Returns 0, -ECANCELED, or an error of store/scan/scan.h. The caller frees json->data. */
int what_if_run(const struct what_if *question, struct text *json);

#endif
