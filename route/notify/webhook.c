/* Webhooks, from a text to its delivery: see webhook.h. */
#include "route/notify/webhook.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/resolve.h"
#include "route/notify/courier.h"
#include "route/snapshot/snapshot_tls.h"
#include "route/settings/settings_text.h"
#include "route/settings/webhook_rule.h"
#include "tls/client.h"
#include "route/tenancy/tenant_index.h"

#include <stdlib.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/hmac.h>

enum {
	PENDING_MAX = 256, /* of a shard; more at once are refused */
	HEAD_BYTES = 1536,
	PAUSES = 5,
};

/* The shard's, then the courier's thread's, then the shard's again. */
struct webhook {
	struct letter message;
	struct list link;
	struct courier *courier;
	struct snapshot *snapshot; /* that it was sent under, and whose issuers it trusts; a reference */
	struct webhook_shard *own;
	webhook_done *done;
	void *context;
	bool taken;
	struct resolve_query query;
	struct timer timer;
	struct http_call call;
	struct http_head answer_head;
	struct http_origin *origin;
	struct iovec body_iov;
	unsigned failures, status;
	bool asking, calling, given_up;
	size_t host_bytes, body_bytes, head_bytes;
	uint16_t port;
	bool tls, guarded;
	char host[RESOLVE_NAME_MAX + 1], body[WEBHOOK_BODY_BYTES], head[HEAD_BYTES];
};

struct target {
	const char *field, *url;
	enum webhook_source source;
};

static struct target target_of(const struct workspace_settings *workspace, enum webhook_kind kind)
{
	if (kind == WEBHOOK_ALERTS)
		return (struct target){
			"alerts.webhook_url", workspace->alert_webhook_url, workspace->alert_webhook_source};
	return (struct target){
		"auto_reload.webhook_url", workspace->auto_reload_webhook_url, workspace->auto_reload_webhook_source};
}

void webhook_list_legacy(const struct tenant_index *tenants, webhook_tell *tell, void *context)
{
	struct tenant_walk workspaces = tenant_workspaces(tenants);
	const struct workspace_settings *workspace;

	while ((workspace = tenant_walk_next(&workspaces))) {
		for (unsigned kind = 0; kind < WEBHOOK_KINDS; kind++) {
			struct target target = target_of(workspace, kind);
			struct url_parts url;

			if (target.url && target.source == WEBHOOK_LEGACY &&
				url_split(slice_of_string(target.url), &url))
				tell(context, workspace->id, target.field, url.host);
		}
	}
}

uint64_t webhook_pause_ns(unsigned failures)
{
	static const unsigned seconds[PAUSES] = {1, 5, 30, 120, 600};

	return failures >= 1 && failures <= PAUSES ? seconds[failures - 1] * NS_PER_S : 0;
}

/* ---- the signature ---- */

static bool hmac(const void *key, size_t key_bytes, const struct slice *parts, unsigned count,
	uint8_t digest[static WC_SHA256_DIGEST_SIZE])
{
	Hmac state;
	int rc = wc_HmacInit(&state, NULL, INVALID_DEVID);

	if (rc == 0)
		rc = wc_HmacSetKey(&state, WC_SHA256, key, (word32)key_bytes);
	for (unsigned i = 0; rc == 0 && i < count; i++)
		rc = wc_HmacUpdate(&state, (const byte *)parts[i].data, (word32)parts[i].size);
	if (rc == 0)
		rc = wc_HmacFinal(&state, digest);
	wc_HmacFree(&state);
	return rc == 0;
}

bool webhook_sign(struct slice master_key, struct slice workspace, struct slice body,
	char signature[static WEBHOOK_SIGNATURE_BYTES])
{
	const struct slice name[] = {slice_of("webhook", sizeof("webhook")), workspace};
	uint8_t key[WC_SHA256_DIGEST_SIZE], digest[WC_SHA256_DIGEST_SIZE];
	struct text hex = text_over(signature, WEBHOOK_SIGNATURE_BYTES);
	bool good = hmac(master_key.data, master_key.size, name, 2, key) && hmac(key, sizeof(key), &body, 1, digest);

	text_hex(&hex, digest, sizeof(digest));
	explicit_bzero(key, sizeof(key));
	return good && !hex.full;
}

static bool write_head(struct webhook *hook, const struct workspace_settings *workspace, struct slice path)
{
	const struct settings *settings = hook->snapshot->settings;
	struct text head = text_over(hook->head, sizeof(hook->head));
	char signature[WEBHOOK_SIGNATURE_BYTES];

	if (!webhook_sign(slice_of_string(settings->admin_master_key), slice_of_string(workspace->id),
		    slice_of(hook->body, hook->body_bytes), signature))
		return false;
	text_literal(&head, "POST ");
	text_add(&head, path.size ? path : SLICE("/"));
	text_literal(&head, " HTTP/1.1\r\nHost: ");
	text_add(&head, slice_of(hook->host, hook->host_bytes));
	if (hook->port != (hook->tls ? 443 : 80)) {
		text_char(&head, ':');
		text_u64(&head, hook->port);
	}
	text_literal(
		&head, "\r\nContent-Type: application/json\r\nUser-Agent: tollgate\r\nX-Tollgate-Signature: sha256=");
	text_add(&head, slice_of(signature, sizeof(signature)));
	text_literal(&head, "\r\nContent-Length: ");
	text_u64(&head, hook->body_bytes);
	text_literal(&head, "\r\n\r\n");
	hook->head_bytes = head.size;
	return !head.full;
}

/* ---- the call, and the next ---- */

static void say(const struct webhook *hook, enum log_level level, const char *what)
{
	struct log_writer *log = hook->courier->log;
	struct log_field fields[] = {LOG_TEXT("host", slice_of(hook->host, hook->host_bytes)),
		LOG_INT("status", hook->status), LOG_INT("failures", hook->failures)};

	if (log)
		log_say(log, level, what, fields, sizeof(fields) / sizeof(fields[0]));
}

static void on_returned(struct letter *message)
{
	struct webhook *hook = container_of(message, struct webhook, message);

	hook->own->count--;
	if (hook->done)
		hook->done(hook->own, hook->context, hook->taken);
	free(hook);
}

/* Its owner is told once, whatever became of it. */
static void give_back(struct webhook *hook, bool taken)
{
	struct courier *courier = hook->courier;

	if (hook->calling)
		http_call_cancel(&hook->call);
	timer_disarm(&courier->shard.timers, &hook->timer);
	list_remove(&hook->link);
	snapshot_give(&hook->snapshot);
	hook->taken = taken;
	hook->message.open = on_returned;
	shard_post(hook->own->shard, &hook->message, &courier->shard);
}

static void failed(struct webhook *hook)
{
	struct shard *shard = &hook->courier->shard;
	uint64_t pause_ns = webhook_pause_ns(++hook->failures);

	if (pause_ns && !hook->given_up) {
		timer_arm(&shard->timers, &hook->timer, shard_now_ns(shard) + pause_ns);
		return;
	}
	say(hook, LOG_WARN, "a webhook was not delivered");
	give_back(hook, false);
}

static void on_head(struct http_call *call)
{
	struct webhook *hook = call->user;

	hook->status = call->head->status;
}

static void on_data(struct http_call *call, struct slice data, struct buffer *buffer)
{
	(void)call; /* what it says besides is of no interest */
	(void)data;
	(void)buffer;
}

static void on_end(struct http_call *call)
{
	struct webhook *hook = call->user;

	hook->calling = false;
	if (hook->status / 100 == 2)
		give_back(hook, true);
	else
		failed(hook);
}

static void on_failed(struct http_call *call, enum http_failure failure, int error, struct slice detail)
{
	struct webhook *hook = call->user;

	(void)failure;
	(void)error;
	(void)detail;
	hook->calling = false;
	hook->status = 0;
	failed(hook);
}

static const struct http_call_handler handler = {
	.on_head = on_head,
	.on_data = on_data,
	.on_end = on_end,
	.on_failed = on_failed,
};

static void start_call(struct webhook *hook)
{
	hook->body_iov = (struct iovec){hook->body, hook->body_bytes};
	hook->call = (struct http_call){.handler = &handler,
		.origin = hook->origin,
		.request_head = slice_of(hook->head, hook->head_bytes),
		.body = &hook->body_iov,
		.body_count = 1,
		.timeouts = {.connect_ns = 5 * NS_PER_S,
			.head_ns = 10 * NS_PER_S,
			.idle_ns = 10 * NS_PER_S,
			.total_ns = 20 * NS_PER_S},
		.limits = {16384, HTTP_HEADERS_MAX, 1 << 20},
		.head = &hook->answer_head,
		.user = hook};
	hook->calling = true;
	http_call_start(hook->courier->client, &hook->call);
}

/* The connection goes to these very addresses, so a name cannot change between the check and the call. */
static void call_addresses(struct webhook *hook, struct sockaddr_storage *addresses, unsigned count)
{
	unsigned allowed = 0;

	for (unsigned i = 0; i < count; i++)
		if (!hook->guarded || webhook_may_reach(&hook->snapshot->settings->webhooks_allow, &addresses[i]))
			addresses[allowed++] = addresses[i];
	if (allowed || !hook->guarded) {
		http_origin_set_addresses(hook->origin, addresses, allowed);
		start_call(hook);
	} else if (count) {
		say(hook, LOG_WARN, "a webhook was refused: its address is private and not in webhooks.allow");
		give_back(hook, false);
	} else {
		failed(hook); /* the origin's earlier addresses may not be allowed any more */
	}
}

static void resolved(struct resolve_query *query)
{
	struct webhook *hook = container_of(query, struct webhook, query);

	hook->asking = false;
	if (hook->given_up) {
		give_back(hook, false);
		return;
	}
	call_addresses(hook, query->addresses, query->result == 0 ? query->count : 0);
}

/* The name is looked up for each attempt: webhooks are rare. */
static void attempt(struct webhook *hook)
{
	struct resolver *resolver = hook->courier->options.resolver;
	struct sockaddr_storage address;

	if (resolve_literal(slice_of(hook->host, hook->host_bytes), hook->port, &address)) {
		call_addresses(hook, &address, 1);
		return;
	}
	if (!resolver) {
		failed(hook);
		return;
	}
	hook->query = (struct resolve_query){.shard = &hook->courier->shard, .done = resolved, .port = hook->port};
	memcpy(hook->query.name, hook->host, hook->host_bytes + 1);
	hook->asking = true;
	resolve_start(resolver, &hook->query);
}

static void again(struct timer *timer)
{
	attempt(container_of(timer, struct webhook, timer));
}

/* The snapshot has the system's issuers only when the file needs them. NULL: they cannot be read. */
static struct tls_client *find_issuers(struct webhook *hook)
{
	static const struct tls_client_options options = {.ca = NULL};
	struct tls_client *client = CONFIG(TLS) ? snapshot_tls_webhook(hook->snapshot->tls) : NULL;
	struct courier *courier = hook->courier;
	char why[256];

	if (client)
		return client;
	if (CONFIG(TLS) && !courier->issuers && tls_client_make(&courier->issuers, &options, why, sizeof(why)) < 0 &&
		courier->log)
		log_event(courier->log, LOG_WARN, "the system's issuers cannot be read",
			LOG_TEXT("why", slice_of_string(why)));
	return courier->issuers;
}

/* Guarded webhooks have origins of their own: they must not use the addresses or connections of the others. */
static bool find_origin(struct webhook *hook)
{
	struct slice host = slice_of(hook->host, hook->host_bytes);
	char memory[sizeof("guarded ") + RESOLVE_NAME_MAX];
	struct text name = text_over(memory, sizeof(memory));
	struct tls_client *client;

	text_string(&name, hook->guarded ? "guarded " : "");
	text_add(&name, host);
	hook->origin = http_client_origin(
		hook->courier->client, text_slice(&name), hook->port, hook->tls ? SLICE("system") : SLICE_NONE);
	if (!hook->origin || !hook->tls)
		return hook->origin;
	client = find_issuers(hook);
	return client && http_origin_set_tls(hook->origin, hook->courier->tls, client, host) == 0;
}

/* In the courier's thread. */
static void on_sent(struct letter *message)
{
	struct webhook *hook = container_of(message, struct webhook, message);

	list_append(&hook->courier->webhooks, &hook->link);
	if (find_origin(hook)) {
		attempt(hook);
		return;
	}
	say(hook, LOG_WARN, "a webhook could not be called");
	give_back(hook, false);
}

bool webhook_send(struct webhook_shard *own, const struct workspace_settings *workspace, enum webhook_kind kind,
	struct slice body, webhook_done *done, void *context)
{
	struct courier *courier = own->courier;
	struct target target = target_of(workspace, kind);
	struct url_parts url;
	struct webhook *hook;

	if (!courier || own->closed || own->count == PENDING_MAX || body.size > WEBHOOK_BODY_BYTES ||
		!url_split(slice_of_string(target.url), &url) || url.host.size > RESOLVE_NAME_MAX)
		return false;
	hook = calloc(1, sizeof(*hook));
	if (!hook)
		return false;
	*hook = (struct webhook){.message.open = on_sent,
		.courier = courier,
		.snapshot = snapshot_borrow(own->snapshot),
		.own = own,
		.done = done,
		.context = context,
		.host_bytes = url.host.size,
		.body_bytes = body.size,
		.port = url.port,
		.guarded = target.source == WEBHOOK_GUARDED,
		.tls = url.https};
	list_init(&hook->link);
	timer_init(&hook->timer, again);
	memcpy(hook->host, url.host.data, url.host.size);
	memcpy(hook->body, body.data, body.size);
	if (!write_head(hook, workspace, url.path)) {
		snapshot_give(&hook->snapshot);
		free(hook);
		return false;
	}
	own->count++;
	shard_post(&courier->shard, &hook->message, own->shard);
	return true;
}

/* ---- the end ---- */

static void on_given_up(struct letter *message)
{
	container_of(message, struct webhook_shard, give_up)->giving_up = false;
}

/* In the courier's thread: those of one shard. One whose name is being looked up comes back when that is over. */
static void on_give_up(struct letter *message)
{
	struct webhook_shard *own = container_of(message, struct webhook_shard, give_up);
	struct courier *courier = own->courier;

	for (struct list *l = courier->webhooks.next, *next; l != &courier->webhooks; l = next) {
		struct webhook *hook = container_of(l, struct webhook, link);

		next = l->next;
		if (hook->own != own)
			continue;
		hook->given_up = true;
		say(hook, LOG_WARN, "a webhook was not delivered");
		if (!hook->asking)
			give_back(hook, false);
	}
	message->open = on_given_up;
	shard_post(own->shard, message, &courier->shard);
}

bool webhook_shard_close(struct webhook_shard *own)
{
	struct courier *courier = own->courier;

	if (!own->closed && own->count) {
		own->giving_up = true;
		own->give_up.open = on_give_up;
		shard_post(&courier->shard, &own->give_up, own->shard);
	}
	own->closed = true;
	return own->count == 0 && own->storing == 0 && !own->giving_up;
}
