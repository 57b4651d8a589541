/* Limits of tokens that leave out what a provider reads from its cache: `tpm_counts_cached: false`. */
#include "route/metering/limits/limits.h"

enum { COUNTS_CACHED = 1, SKIPS_CACHED = 2 };

static unsigned manner_of(const struct limit_settings *limits)
{
	if (!limits->tpm)
		return 0;
	return limits->tpm_counts_cached ? COUNTS_CACHED : SKIPS_CACHED;
}

static unsigned manners_of(const struct limit_subject *subject)
{
	unsigned manners = 0;

	for (unsigned i = 0; i < subject->scope_count; i++)
		manners |= manner_of(&subject->scopes[i].limits);
	return manners;
}

bool limit_subject_is_mixed(const struct limit_subject *subject)
{
	return manners_of(subject) == (COUNTS_CACHED | SKIPS_CACHED);
}

bool limit_subject_skips_cached(const struct limit_subject *subject)
{
	return manners_of(subject) == SKIPS_CACHED;
}

void limit_subject_split(const struct limit_subject *mixed, struct limit_subject *rest, struct limit_subject *uncached)
{
	*rest = *mixed;
	rest->joined = true;
	rest->scope_count = 0;
	rest->tokens_least = 0;
	*uncached = (struct limit_subject){.owner = mixed->owner,
		.per_request_nusd = -1,
		.key = mixed->key,
		.workspace = mixed->workspace,
		.debtors = mixed->debtors,
		.joined = true};
	for (unsigned i = 0; i < mixed->scope_count; i++) {
		struct limit_scope scope = mixed->scopes[i];
		const struct limit_settings tokens = {.tpm = scope.limits.tpm, .smooth = scope.limits.smooth};

		if (manner_of(&scope.limits) == SKIPS_CACHED) {
			limit_subject_add_scope(uncached, (struct limit_scope){scope.meter, tokens, scope.place});
			scope.limits.tpm = 0;
		}
		if (limit_settings_any(&scope.limits))
			limit_subject_add_scope(rest, scope);
	}
}
