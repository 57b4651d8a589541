/*
 * A configuration's TLS: each listener's certificate and each provider's trusted CAs. Built from files on the control
 * thread, and read-only afterwards. Absent without CONFIG_TLS.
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

/* Fails with -errno and `why`, naming the listener or provider and the file. `tickets` (or NULL) must outlive *tls. */
int snapshot_tls_make(struct snapshot_tls **tls, const struct settings *settings, const struct tls_tickets *tickets,
	char *why, size_t why_bytes);
void snapshot_tls_free(struct snapshot_tls *tls); /* accepts NULL */

/* Whether a listener's certificate or client CA, or a provider's CA, has changed since `tls` was made of `settings`. */
bool snapshot_tls_is_outdated(const struct snapshot_tls *tls, const struct settings *settings);

/* The results are borrowed from `tls`, by index in the settings. NULL: no TLS. */
struct tls_server *snapshot_tls_server(const struct snapshot_tls *tls, unsigned listener);
struct tls_client *snapshot_tls_client(const struct snapshot_tls *tls, unsigned provider);

/* Returns the client for webhooks, which trusts the system's CAs. */
struct tls_client *snapshot_tls_webhook(const struct snapshot_tls *tls);

/* Returns the client for a hook with this `ca`, and sets *trust to a name for its trust settings. */
struct tls_client *snapshot_tls_hook(const struct snapshot_tls *tls, const char *ca, struct slice *trust);

/* Returns the client for a project's server or route that has `tls.ca` or `tls.insecure`; else NULL. */
struct tls_client *snapshot_tls_upstream(const struct snapshot_tls *tls, const struct upstream_settings *upstream);

/* Writes a name for these trust settings, by which http_client_origin() distinguishes origins. */
void snapshot_tls_trust(const char *ca, bool insecure, const char *server_name, struct text *trust);

/* Returns the earliest expiry of the listeners' certificates; INT64_MAX: there is none. */
int64_t snapshot_tls_not_after_s(const struct snapshot_tls *tls);

/* Reports, one per line, the certificates that expire by 30 days after `now_s`, and the CAs that are skipped. */
void snapshot_tls_warn(const struct snapshot_tls *tls, const struct settings *settings, int64_t now_s,
	void (*say)(void *context, const char *line), void *context);

#endif
