/* See tls.h. */
#include "route/control/snapshot/tls.h"

#include "core/clock.h"
#include "core/redact.h"
#include "core/why.h"
#include "route/settings/hooks.h"
#include "tls/client.h"
#include "tls/issuers.h"
#include "tls/server.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { DAY_S = 86400, WARN_DAYS = 30, NAME_BYTES = 32, LINE_BYTES = 4608 };

#define HOOK_TRUST "ca "

struct hook_client {
	struct hook_client *next;
	struct tls_client *client;
	char trust[]; /* HOOK_TRUST and the file's path */
};

struct snapshot_tls {
	unsigned listener_count, provider_count;
	uint64_t files_stamp; /* from before the files were read */
	struct tls_server **servers;
	struct tls_client **clients;
	struct tls_client *webhook; /* NULL: none */
	struct hook_client *hooks;  /* one for each `ca` of hooks, servers and routes */
	struct tls_client *insecure; /* of servers and routes; NULL: none */
};

static int make_server(struct tls_server **server, const struct listener_settings *listener,
	const struct tls_tickets *tickets, char *why, size_t why_bytes)
{
	struct tls_server_options options = {.pair_count = 1 + listener->tls_more_count,
		.allow_12 = listener->tls_min_version && strcmp(listener->tls_min_version, "1.2") == 0,
		.client_ca = listener->tls_client_ca,
		.tickets = tickets};
	struct tls_key_pair *pairs = calloc(options.pair_count, sizeof(*pairs));
	int rc;

	if (!pairs)
		return fail_why(-ENOMEM, why, why_bytes, "out of memory");
	pairs[0] = (struct tls_key_pair){listener->tls_cert, listener->tls_key};
	for (unsigned i = 0; i < listener->tls_more_count; i++)
		pairs[i + 1] = (struct tls_key_pair){listener->tls_more[i].cert, listener->tls_more[i].key};
	options.pairs = pairs;
	rc = tls_server_make(server, &options, why, why_bytes);
	free(pairs);
	return rc;
}

static const char *listener_name(const struct settings *settings, unsigned index, char name[static NAME_BYTES])
{
	if (index == settings->listener_count)
		return "admin.address";
	snprintf(name, NAME_BYTES, "address %u of 'listen'", index + 1);
	return name;
}

static int make_servers(struct snapshot_tls *tls, const struct settings *settings, const struct tls_tickets *tickets,
	char *why, size_t why_bytes)
{
	char reason[512] = "", name[NAME_BYTES];

	for (unsigned i = 0; i < settings_listener_total(settings); i++) {
		int rc = 0;

		if (settings_listener(settings, i)->has_tls)
			rc = make_server(
				&tls->servers[i], settings_listener(settings, i), tickets, reason, sizeof(reason));
		if (rc)
			return fail_why(rc, why, why_bytes, "tls of %s: %s", listener_name(settings, i, name), reason);
	}
	return 0;
}

static bool same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool same_trust(const struct provider_settings *a, const struct provider_settings *b)
{
	return a->tls && b->tls && a->tls_insecure == b->tls_insecure && same_text(a->tls_ca, b->tls_ca);
}

/* The system's store is 220 KB of issuers: providers that trust the same share one. */
static struct tls_client *find_client(const struct snapshot_tls *tls, const struct settings *settings, unsigned before)
{
	for (unsigned i = 0; i < before; i++)
		if (tls->clients[i] && same_trust(&settings->providers[i], &settings->providers[before]))
			return tls->clients[i];
	return NULL;
}

static int make_clients(struct snapshot_tls *tls, const struct settings *settings, char *why, size_t why_bytes)
{
	char reason[512] = "";

	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *provider = &settings->providers[i];
		struct tls_client_options options = {.ca = provider->tls_ca, .insecure = provider->tls_insecure};
		struct tls_client *shared = find_client(tls, settings, i);
		int rc;

		if (!provider->tls)
			continue;
		if (shared) {
			tls->clients[i] = tls_client_borrow(shared);
			continue;
		}
		rc = tls_client_make(&tls->clients[i], &options, reason, sizeof(reason));
		if (rc)
			return fail_why(rc, why, why_bytes, "tls of provider %s: %s", provider->name, reason);
	}
	return 0;
}

struct tls_client *snapshot_tls_webhook(const struct snapshot_tls *tls)
{
	return tls ? tls->webhook : NULL;
}

static bool is_https(const char *url)
{
	return url && strncmp(url, "https:", 6) == 0;
}

static bool has_webhook(const struct settings *settings)
{
	for (unsigned i = 0; i < settings->workspace_count; i++)
		if (is_https(settings->workspaces[i].alert_webhook_url) ||
			is_https(settings->workspaces[i].auto_reload_webhook_url))
			return true;
	return false;
}

/* A provider's, where one trusts the system's issuers as well. */
static int make_webhook(struct snapshot_tls *tls, const struct settings *settings, char *why, size_t why_bytes)
{
	const struct tls_client_options options = {.ca = NULL};

	for (unsigned i = 0; i < settings->provider_count && !tls->webhook; i++)
		if (tls->clients[i] && !settings->providers[i].tls_ca && !settings->providers[i].tls_insecure)
			tls->webhook = tls_client_borrow(tls->clients[i]);
	if (tls->webhook || !has_webhook(settings))
		return 0;
	return tls_client_make(&tls->webhook, &options, why, why_bytes);
}

struct tls_client *snapshot_tls_hook(const struct snapshot_tls *tls, const char *ca, struct slice *trust)
{
	for (const struct hook_client *hook = tls->hooks; hook; hook = hook->next) {
		*trust = slice_of_string(hook->trust);
		if (strcmp(hook->trust + strlen(HOOK_TRUST), ca) == 0)
			return hook->client;
	}
	return NULL;
}

static int add_hook_client(struct snapshot_tls *tls, const char *ca, const char *whose, char *why, size_t why_bytes)
{
	const struct tls_client_options options = {.ca = ca};
	size_t trust_bytes = sizeof(HOOK_TRUST) + strlen(ca);
	struct hook_client *hook = calloc(1, sizeof(*hook) + trust_bytes);
	char reason[512] = "out of memory";
	int rc = hook ? tls_client_make(&hook->client, &options, reason, sizeof(reason)) : -ENOMEM;

	if (rc) {
		snprintf(why, why_bytes, "ca of %s: %s", whose, reason);
		free(hook);
		return rc;
	}
	snprintf(hook->trust, trust_bytes, HOOK_TRUST "%s", ca);
	hook->next = tls->hooks;
	tls->hooks = hook;
	return 0;
}

/* Only the file's hooks can have a `ca`. */
static int make_hook_clients(struct snapshot_tls *tls, const struct settings *settings, char *why, size_t why_bytes)
{
	const struct guardrails *level;
	struct slice trust;
	int rc = 0;

	for (unsigned index = 0; !rc && (level = settings_guardrails(settings, index)); index++)
		for (unsigned i = 0; i < level->hook_count && !rc; i++)
			if (level->hooks[i].ca && !snapshot_tls_hook(tls, level->hooks[i].ca, &trust))
				rc = add_hook_client(tls, level->hooks[i].ca, "a guardrail's hook", why, why_bytes);
	return rc;
}

struct tls_client *snapshot_tls_upstream(const struct snapshot_tls *tls, const struct upstream_settings *upstream)
{
	struct slice trust;

	if (upstream->tls_insecure)
		return tls->insecure;
	return upstream->tls_ca ? snapshot_tls_hook(tls, upstream->tls_ca, &trust) : NULL;
}

static int add_upstream_client(
	struct snapshot_tls *tls, const struct upstream_settings *upstream, char *why, size_t why_bytes)
{
	if (snapshot_tls_upstream(tls, upstream))
		return 0;
	if (upstream->tls_insecure)
		return tls_client_make(&tls->insecure, &(struct tls_client_options){.insecure = true}, why, why_bytes);
	return upstream->tls_ca ? add_hook_client(tls, upstream->tls_ca, upstream->full_name, why, why_bytes) : 0;
}

static int make_upstream_clients(struct snapshot_tls *tls, const struct settings *settings, char *why, size_t why_bytes)
{
	const struct upstream_settings *upstream;
	int rc = 0;

	for (unsigned p = 0; p < settings->project_count; p++)
		for (unsigned i = 0; !rc && (upstream = project_upstream(&settings->projects[p], i)); i++) {
			const struct identity_settings *identity = &upstream->credential.identity;

			rc = add_upstream_client(tls, upstream, why, why_bytes);
			if (!rc && identity->source == SOURCE_TOKEN_EXCHANGE && identity->ca)
				rc = add_hook_client(tls, identity->ca, upstream->full_name, why, why_bytes);
		}
	return rc;
}

/* Only so that a wrong file is an error at once: an issuer's connections outlive the snapshot. */
static int check_issuer_cas(struct snapshot_tls *tls, const struct caller_settings *callers, char *why, size_t why_bytes)
{
	int rc = 0;

	for (unsigned i = 0; i < callers->issuer_count && !rc; i++)
		if (callers->issuers[i].tls_ca)
			rc = add_hook_client(tls, callers->issuers[i].tls_ca, callers->issuers[i].url, why, why_bytes);
	return rc;
}

static uint64_t stamp_file(const char *path)
{
	struct stat file;

	if (!path || stat(path, &file) < 0)
		return 0;
	return file.st_ino + (uint64_t)file.st_ctim.tv_sec * NS_PER_S + (uint64_t)file.st_ctim.tv_nsec;
}

/* Changes when a file of a listener, or a provider's CA, is written or replaced. A new key has a new certificate. */
static uint64_t stamp_files(const struct settings *settings)
{
	uint64_t stamp = 0;

	for (unsigned i = 0; i < settings_listener_total(settings); i++) {
		const struct listener_settings *listener = settings_listener(settings, i);

		stamp += stamp_file(listener->tls_cert) + stamp_file(listener->tls_client_ca);
		for (unsigned j = 0; j < listener->tls_more_count; j++)
			stamp += stamp_file(listener->tls_more[j].cert);
	}
	for (unsigned i = 0; i < settings->provider_count; i++)
		stamp += stamp_file(settings->providers[i].tls_ca);
	return stamp;
}

bool snapshot_tls_is_outdated(const struct snapshot_tls *tls, const struct settings *settings)
{
	return tls->files_stamp != stamp_files(settings);
}

int snapshot_tls_make(struct snapshot_tls **out, const struct settings *settings, const struct tls_tickets *tickets,
	char *why, size_t why_bytes)
{
	struct snapshot_tls *tls = calloc(1, sizeof(*tls));
	int rc = -ENOMEM;

	snprintf(why, why_bytes, "out of memory");
	if (!tls)
		return rc;
	tls->files_stamp = stamp_files(settings);
	tls->listener_count = settings_listener_total(settings);
	tls->provider_count = settings->provider_count;
	tls->servers = calloc(settings_listener_total(settings) + 1, sizeof(struct tls_server *));
	tls->clients = calloc(settings->provider_count + 1, sizeof(struct tls_client *));
	if (tls->servers && tls->clients)
		rc = make_servers(tls, settings, tickets, why, why_bytes);
	if (!rc)
		rc = make_clients(tls, settings, why, why_bytes);
	if (!rc)
		rc = make_webhook(tls, settings, why, why_bytes);
	if (!rc)
		rc = make_hook_clients(tls, settings, why, why_bytes);
	if (!rc)
		rc = make_upstream_clients(tls, settings, why, why_bytes);
	if (!rc)
		rc = check_issuer_cas(tls, &settings->access.callers, why, why_bytes);
	if (rc) {
		redact_message(why, why_bytes);
		snapshot_tls_free(tls);
		return rc;
	}
	*out = tls;
	return 0;
}

void snapshot_tls_free(struct snapshot_tls *tls)
{
	if (!tls)
		return;
	for (unsigned i = 0; tls->servers && i < tls->listener_count; i++)
		tls_server_give(&tls->servers[i]);
	for (unsigned i = 0; tls->clients && i < tls->provider_count; i++)
		tls_client_give(&tls->clients[i]);
	if (tls->webhook)
		tls_client_give(&tls->webhook);
	tls_client_give(&tls->insecure);
	for (struct hook_client *hook = tls->hooks, *next; hook; hook = next) {
		next = hook->next;
		tls_client_give(&hook->client);
		free(hook);
	}
	free(tls->servers);
	free(tls->clients);
	free(tls);
}

struct tls_server *snapshot_tls_server(const struct snapshot_tls *tls, unsigned listener)
{
	return tls->servers[listener];
}

struct tls_client *snapshot_tls_client(const struct snapshot_tls *tls, unsigned provider)
{
	return tls->clients[provider];
}

void snapshot_tls_trust(const char *ca, bool insecure, const char *server_name, struct text *trust)
{
	text_string(trust, insecure ? "anybody" : ca ? "ca " : "system");
	if (ca && !insecure)
		text_string(trust, ca);
	if (server_name)
		text_append(trust, "\n", server_name);
}

int64_t snapshot_tls_not_after_s(const struct snapshot_tls *tls)
{
	int64_t first_s = INT64_MAX;

	for (unsigned i = 0; i < tls->listener_count; i++) {
		int64_t one_s = tls->servers[i] ? tls_server_not_after_s(tls->servers[i]) : INT64_MAX;

		if (one_s < first_s)
			first_s = one_s;
	}
	return first_s;
}

struct warnings {
	void (*say)(void *context, const char *line);
	void *context;
};

__attribute__((format(printf, 2, 3))) static void warn(const struct warnings *to, const char *format, ...)
{
	char line[LINE_BYTES];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	to->say(to->context, line);
}

static void warn_of_unusable(const struct warnings *to, const struct tls_skipped_issuers *skipped, const char *path)
{
	if (skipped->unusable_count)
		warn(to, "tls: %u of the issuers in %s cannot be loaded and will not be trusted; the first is certificate %u of the file",
			skipped->unusable_count, path, skipped->first_unusable_at);
}

static void warn_of_listener(const struct warnings *to, const struct tls_server *server,
	const struct listener_settings *listener, const char *name, int64_t now_s)
{
	int64_t left_s = tls_server_not_after_s(server) - now_s;

	if (left_s < 0)
		warn(to, "tls of %s: a certificate has expired (%s)", name, listener->tls_cert);
	else if (left_s < WARN_DAYS * DAY_S)
		warn(to, "tls of %s: a certificate expires in %d days (%s)", name, (int)(left_s / DAY_S),
			listener->tls_cert);
	warn_of_unusable(to, tls_server_skipped_issuers(server), listener->tls_client_ca);
}

static void warn_of_ca(
	const struct warnings *to, const struct tls_client *client, const struct provider_settings *provider)
{
	const struct tls_skipped_issuers *skipped = tls_client_skipped_issuers(client);

	if (skipped->outdated_count)
		warn(to, "tls of provider %s: an issuer has expired or is not valid yet, and is skipped (%s)",
			provider->name, provider->tls_ca);
	warn_of_unusable(to, skipped, provider->tls_ca);
}

void snapshot_tls_warn(const struct snapshot_tls *tls, const struct settings *settings, int64_t now_s,
	void (*say)(void *context, const char *line), void *context)
{
	const struct warnings to = {say, context};
	const char *store = tls_issuers_of_system();
	char name[NAME_BYTES];

	for (unsigned i = 0; i < tls->listener_count; i++)
		if (tls->servers[i])
			warn_of_listener(&to, tls->servers[i], settings_listener(settings, i),
				listener_name(settings, i, name), now_s);
	for (unsigned i = 0; i < tls->provider_count; i++)
		if (tls->clients[i] && settings->providers[i].tls_ca)
			warn_of_ca(&to, tls->clients[i], &settings->providers[i]);
	/* A system's store keeps expired roots for years, so those are not worth a warning. */
	if (tls->webhook && store)
		warn_of_unusable(&to, tls_client_skipped_issuers(tls->webhook), store);
}
