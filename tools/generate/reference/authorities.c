/* See authorities.h. The test docs/authorities compares its output with the source. */
#include "tools/generate/reference/authorities.h"

#include "route/admin/openapi/error_codes.h"
#include "store/receipt.h"

static const char *const authority_names[] = {"nobody", "operator", "provider", "self-protection"};

static const struct {
	enum authority authority;
	const char *reason;
} verdicts[VERDICT_COUNT] = {
	[VERDICT_CHOSEN] = {BY_OPERATOR, "The candidate is the first that the settings and the request leave."},
	[VERDICT_FAILED] = {BY_PROVIDER, "The provider has failed this call's attempt."},
	[VERDICT_DEARER] = {BY_OPERATOR, "The routing priority has put a cheaper candidate first."},
	[VERDICT_SLOWER] = {BY_OPERATOR, "The routing priority has put a faster candidate first."},
	[VERDICT_BELOW_QUALITY] = {BY_OPERATOR, "The model's quality is below what the routing asks for."},
	[VERDICT_BREAKER_OPEN] = {BY_PROVIDER,
		"The provider has failed earlier calls, which by default only chooses among candidates."},
	[VERDICT_COOLING] = {BY_PROVIDER,
		"The provider has asked for a wait, which by default only chooses among candidates."},
	[VERDICT_LIMITED] = {BY_OPERATOR, "A configured limit of the credential or the provider has no room."},
	[VERDICT_OVER_BUDGET] = {BY_OPERATOR, "A budget does not pay for this candidate."},
	[VERDICT_PRICE_UNKNOWN] = {BY_OPERATOR, "A budget applies, and the candidate has no price."},
	[VERDICT_DISABLED] = {BY_OPERATOR, "An admin has disabled the deployment."},
	[VERDICT_EXCLUDED] = {BY_OPERATOR,
		"The routing preferences, or the hints that they allow, exclude the provider."},
	[VERDICT_NOT_ALLOWED] = {BY_OPERATOR, "A list of models or providers excludes the candidate."},
	[VERDICT_NO_CAPABILITY] = {BY_PROVIDER, "The provider's API or the model cannot do what the request asks for."},
	[VERDICT_TOO_SMALL_CONTEXT] = {BY_PROVIDER, "The request is longer than the model's context window."},
	[VERDICT_NO_CREDENTIAL] = {BY_PROVIDER,
		"The provider has rejected the credential or given no token; a 403 only chooses among candidates."},
	[VERDICT_RESIDENCY] = {BY_OPERATOR, "The provider is outside the workspace's region."},
};

static void print_row(
	struct text *page, const char *table, struct slice name, enum authority authority, const char *reason)
{
	text_append(page, table, "\t", name, "\t");
	text_append(page, authority_names[authority], "\t", slice_of_string(reason), "\n");
}

void authorities_print(struct text *page)
{
	for (const struct error_section *section = error_sections; section->heading; section++)
		for (const struct error_code *row = section->codes; row < section->codes + section->code_count; row++)
			print_row(page, "error", slice_of_string(row->code), row->authority, row->reason);
	for (enum receipt_verdict verdict = 0; verdict < VERDICT_COUNT; verdict++)
		print_row(page, "verdict", receipt_verdict_name(verdict), verdicts[verdict].authority,
			verdicts[verdict].reason);
}
