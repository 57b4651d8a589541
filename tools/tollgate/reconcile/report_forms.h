/* How OpenAI and Anthropic are asked for their reports of usage and cost, and how they write them. */
#ifndef TOOLS_TOLLGATE_RECONCILE_REPORT_FORMS_H
#define TOOLS_TOLLGATE_RECONCILE_REPORT_FORMS_H

#include "core/decimal.h"
#include "tools/tollgate/reconcile/comparison.h"

enum amount_unit { AMOUNT_CENTS = USD_DIGITS - 2, AMOUNT_DOLLARS = USD_DIGITS }; /* the digits for nano-USD */
enum report_kind { REPORT_USAGE, REPORT_COST, REPORT_KINDS };

struct report_form {
	const char *kind; /* of the provider */
	const char *key_variable;
	const char *key_prefix; /* the header lines up to the key */
	const char *paths[REPORT_KINDS];
	const char *start, *end; /* of the query's range; a bucket's start has the same name */
	bool has_unix_times;     /* or else RFC 3339 */

	/* A part of the organisation: a project or a workspace. */
	const char *part_option;
	const char *part_filters[REPORT_KINDS]; /* NULL: that report can only be grouped by part_member */
	const char *part_member;
	const char *unnamed_part; /* our name for the part whose id is null; NULL: there is none */

	struct token_member {
		const char *path; /* NULL ends the list */
		enum reconcile_token_kind kind;
		bool required;
	} tokens[7];
	const char *amount, *currency;
	enum amount_unit unit;
	bool amount_required;
	const char *cost_lacks; /* a sentence on what the report of cost leaves out; may be NULL */
};

/* A row without a kind ends the table. */
extern const struct report_form report_forms[];

#endif
