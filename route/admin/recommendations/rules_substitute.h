/* Whether one model can take requests that asked for another, and the routing rules that send them there. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_RULES_SUBSTITUTE_H
#define ROUTE_ADMIN_RECOMMENDATIONS_RULES_SUBSTITUTE_H

#include "route/admin/recommendations/rules.h"

/* The sums of all deployments of a model, without their waits. */
struct deployment_traffic substitute_record(const struct traffic *traffic, const struct model_settings *model);
bool substitute_fails_often(const struct deployment_traffic *record);

/* Whether `other` serves chats, is paid for in the same way, and has not failed often. */
bool substitute_is_sound(
	const struct traffic *traffic, const struct model_settings *model, const struct model_settings *other);

/* The same, but it is enough that the provider lists a wildcard's model. A fallback gets only calls that have failed.
 */
bool substitute_may_serve(
	const struct traffic *traffic, const struct model_settings *model, const struct model_settings *other);

/* Whether `other` has every capability of the model, and room for so many tokens. */
bool substitute_is_as_able(const struct model_settings *model, const struct model_settings *other, uint64_t tokens);

/* Whether the caller may use the model at that provider; NULL: at any of its providers. */
bool substitute_is_open_to(const struct traffic *traffic, const struct caller_traffic *caller,
	const struct model_settings *other, const char *provider);

/* The same for all who asked for `model`, and for every key that could. It reads all keys, so ask it last. */
bool substitute_is_open_to_all(const struct traffic *traffic, const struct model_settings *model,
	const struct model_traffic *asked, const struct model_settings *other, const char *provider);

/* Whether a routing rule sends requests for the model elsewhere. Earlier receipts then say little about new ones. */
bool substitute_is_ruled(const struct traffic *traffic, const struct model_settings *model);

/* Makes the draft's change a rule for the model. `conditions` are more members of `when`, or "". */
void substitute_by_rules(struct recommendation *draft, const struct model_traffic *asked, const char *conditions,
	const struct model_settings *other);

#endif
