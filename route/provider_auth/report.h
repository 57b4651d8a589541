/* What an operator is told of credentials that renew themselves. None of it holds a token. */
#ifndef ROUTE_PROVIDER_AUTH_REPORT_H
#define ROUTE_PROVIDER_AUTH_REPORT_H

#include "core/text.h"
#include "route/settings/settings.h"

/* Appends the state of a credential's slot as a JSON object. */
void token_print(const struct credential_settings *credential, uint64_t now_ns, struct text *json);

void token_metrics_print(const struct settings *settings, uint64_t now_ns, struct text *text);

/*
 * Warns of each credential whose token exchange would fail here before its first request, or would send that request in
 * clear text. It sends no request.
 */
void identities_review(const struct settings *settings, void (*warn)(void *context, const char *line), void *context);

#endif
