/*
 * A configuration's TLS: what each listener shows, whom each provider's calls trust. Made on the control thread from
 * files, read-only afterwards. Not there without CONFIG_TLS.
 */
#ifndef ROUTE_CONTROL_SNAPSHOT_TLS_H
#define ROUTE_CONTROL_SNAPSHOT_TLS_H

#include "core/text.h"
#include "route/settings/settings.h"

struct snapshot_tls;
struct tls_client;
struct tls_server;
struct tls_tickets;

enum { SNAPSHOT_TRUST_BYTES = 2 * 4096 + 64 };

/* -errno and `why`, which names the listener or provider and the file. `tickets` outlive it; NULL: none. */
int snapshot_tls_make(struct snapshot_tls **tls, const struct settings *settings, const struct tls_tickets *tickets,
	char *why, size_t why_bytes);
void snapshot_tls_free(struct snapshot_tls *tls); /* NULL is let pass */

/* Borrowed from it, by index in the settings; NULL: plain. */
struct tls_server *snapshot_tls_server(const struct snapshot_tls *tls, unsigned listener);
struct tls_client *snapshot_tls_client(const struct snapshot_tls *tls, unsigned provider);

/* Whom calls to webhooks trust: the system's issuers. */
struct tls_client *snapshot_tls_webhook(const struct snapshot_tls *tls);

/* Whom a hook with this `ca` trusts, and a name for that in *trust. */
struct tls_client *snapshot_tls_hook(const struct snapshot_tls *tls, const char *ca, struct slice *trust);

/* What tells apart whom calls to a provider trust: for http_client_origin(). */
void snapshot_tls_trust(const struct provider_settings *provider, struct text *trust);

/* When the first of the listeners' certificates ends; INT64_MAX: there is none. */
int64_t snapshot_tls_not_after_s(const struct snapshot_tls *tls);

/* Says, a line each, which certificates have ended or will within 30 days of `now_s`, and which issuers are skipped. */
void snapshot_tls_warn(const struct snapshot_tls *tls, const struct settings *settings, int64_t now_s,
	void (*say)(void *context, const char *line), void *context);

#endif
