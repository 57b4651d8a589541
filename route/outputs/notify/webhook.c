/* Webhooks, from a text to its delivery: see webhook.h. */
#include "route/outputs/notify/webhook.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/share.h"
#include "route/outputs/notify/post.h"
#include "route/control/snapshot/tls.h"
#include "route/settings/text.h"
#include "tls/client.h"
#include "tls/hmac.h"

#include <stdio.h>
#include <stdlib.h>

enum {
	PENDING_ALERTS_MAX = 1024, /* of a shard; a top-up needs no place, since a workspace has one at a time */
	NAME_BYTES = 2 * (TENANT_ID_BYTES_MAX + 1),
	SHARES_MAX = 3,
	TIMEOUT_S = 20,
	PAUSES = 5,
};

/* Where a pending alert has its place. One that finds its share of the common pool full tries the reserve. */
enum pool { POOL_COMMON, POOL_RESERVE, POOL_TESTS };

/* On a shard. Anybody who may make teams can have any number of webhooks, so all those of teams have a bound too. */
static const unsigned places_of_webhook[] = {[POOL_RESERVE] = 16, [POOL_TESTS] = 2};
static const unsigned places_of_workspace[] = {[POOL_RESERVE] = 64, [POOL_TESTS] = 4};

/* The shard's, then the courier's thread's, then the shard's again. */
struct webhook {
	struct letter message;
	struct list link;
	struct snapshot *snapshot; /* that it was sent under, and whose issuers it trusts; a reference */
	struct webhook_shard *own;
	webhook_done *done;
	void *context;
	enum webhook_kind kind;
	enum webhook_outcome outcome;
	struct timer timer;
	struct post post;
	unsigned failures;
	bool given_up;
	uint64_t sent_number; /* of an alert */
	char name[NAME_BYTES]; /* that it is signed with: "WORKSPACE", "WORKSPACE/TEAM" or "" */
	char share[1 + NAME_BYTES]; /* its name in the tally: its pool as a digit, and then `name` */
	char head[WEBHOOK_HEAD_BYTES], url[]; /* the body follows the URL */
};

struct webhook_target webhook_of_workspace(const struct workspace_settings *workspace, enum webhook_kind kind)
{
	if (kind == WEBHOOK_AUTO_RELOAD)
		return (struct webhook_target){kind, workspace->auto_reload_webhook_url,
			workspace->auto_reload_webhook_source, .workspace = workspace->id};
	return (struct webhook_target){kind, workspace->alert_webhook_url, workspace->alert_webhook_source,
		.workspace = workspace->id, .format = workspace->alert_webhook_format};
}

uint64_t webhook_pause_ns(unsigned failures)
{
	static const unsigned seconds[PAUSES] = {1, 5, 30, 120, 600};

	return failures >= 1 && failures <= PAUSES ? seconds[failures - 1] * NS_PER_S : 0;
}

/* ---- the body ---- */

/* What stands before and after an alert's text. The workflows of Microsoft Teams post only Adaptive Cards. */
static const struct {
	const char *before, *after;
} frames[] = {
	[WEBHOOK_AS_JSON] = {"", ""},
	[WEBHOOK_AS_TEXT] = {"{\"text\":\"", "\"}"},
	[WEBHOOK_AS_CARD] = {"{\"type\":\"message\",\"attachments\":[{"
			     "\"contentType\":\"application/vnd.microsoft.card.adaptive\",\"contentUrl\":null,\"content\":{"
			     "\"$schema\":\"http://adaptivecards.io/schemas/adaptive-card.json\",\"type\":\"AdaptiveCard\","
			     "\"version\":\"1.2\",\"body\":[{\"type\":\"TextBlock\",\"wrap\":true,\"text\":\"",
		"\"}]}}]}"},
};

/* Returns the member `text` without its quotes. Each alert has it, and no quote is within it: see alert.h. */
static struct slice text_of(struct slice alert)
{
	const struct slice name = SLICE(",\"text\":\"");
	const char *at = memmem(alert.data, alert.size, name.data, name.size);

	assert(at);
	alert = slice_after(alert, (size_t)(at - alert.data) + name.size);
	return slice_cut(&alert, '"');
}

/* ---- the signature ---- */

static bool sign(struct slice key, struct slice body, char signature[static WEBHOOK_SIGNATURE_BYTES])
{
	uint8_t digest[WC_SHA256_DIGEST_SIZE];
	struct text hex = text_over(signature, WEBHOOK_SIGNATURE_BYTES);

	if (hmac_sha256(key, &body, 1, digest) == 0)
		text_hex(&hex, digest, sizeof(digest));
	return hex.size == WEBHOOK_SIGNATURE_BYTES;
}

bool webhook_sign(struct slice master_key, struct slice workspace, struct slice body,
	char signature[static WEBHOOK_SIGNATURE_BYTES])
{
	const struct slice name[] = {slice_of("webhook", sizeof("webhook")), workspace};
	uint8_t key[WC_SHA256_DIGEST_SIZE];
	bool good = hmac_sha256(master_key, name, 2, key) == 0 && sign(slice_of(key, sizeof(key)), body, signature);

	explicit_bzero(key, sizeof(key));
	return good;
}

bool webhook_add_signature(
	const struct settings *settings, const char *workspace, const char *secret, struct slice body, struct text *head)
{
	char signature[WEBHOOK_SIGNATURE_BYTES];

	if (secret ? !sign(slice_of_string(secret), body, signature)
		   : !webhook_sign(slice_of_string(settings->admin.master_key), slice_of_string(workspace), body, signature))
		return false;
	text_literal(head, "X-Tollgate-Signature: sha256=");
	text_add(head, slice_of(signature, sizeof(signature)));
	text_literal(head, "\r\n");
	return true;
}

static bool write_head(struct webhook *hook)
{
	struct text head = text_over(hook->head, sizeof(hook->head));

	post_begin_head(&head, "POST", hook->post.url.path);
	text_literal(&head, "Content-Type: application/json\r\n");
	return webhook_add_signature(hook->snapshot->settings, hook->name, NULL, hook->post.body, &head) &&
	       post_end_head(&hook->post, &head);
}

/* ---- the call, and the next ---- */

static void say(const struct webhook *hook, enum log_level level, const char *what)
{
	struct log_writer *log = hook->post.courier->log;
	struct log_field fields[] = {LOG_TEXT("host", hook->post.url.host), LOG_INT("status", hook->post.status),
		LOG_INT("failures", hook->failures), LOG_TEXT("cause", slice_of_string(hook->post.failure))};

	if (log)
		log_say(log, level, what, fields, sizeof(fields) / sizeof(fields[0]) - !hook->post.failure);
}

/*
 * Names the shares that an alert counts in, the widest first, and returns their number. In each pool, the webhooks of
 * teams have a room of their own, which is shared by workspace and then by team.
 */
static unsigned name_shares(const struct webhook *hook, struct slice names[static SHARES_MAX])
{
	const char *slash = strchr(hook->share, '/');
	unsigned count = 0;

	if (hook->kind == WEBHOOK_AUTO_RELOAD)
		return 0;
	if (hook->share[0] == '0' + POOL_COMMON)
		names[count++] = slash ? SLICE("all teams") : SLICE("all others");
	if (slash)
		names[count++] = slice_of(hook->share, (size_t)(slash + 1 - hook->share));
	names[count++] = slice_of_string(hook->share);
	return count;
}

static void uncount_pending(const struct webhook *hook, unsigned shares_max)
{
	struct slice names[SHARES_MAX];

	for (unsigned i = 0, count = name_shares(hook, names); i < count && i < shares_max; i++)
		tally_subtract(&hook->own->alerts, names[i], 1);
}

/*
 * On each shard, the workspaces' webhooks share 1,024 places, and the teams' another 1,024. A webhook may exceed its
 * share by 16 alerts, but all teams of a workspace together by only 64.
 */
static bool has_room(struct tally *tally, enum pool pool, const struct slice *names, unsigned count)
{
	uint64_t room = PENDING_ALERTS_MAX, own = tally_get(tally, names[count - 1]);

	if (pool != POOL_COMMON)
		return own < places_of_webhook[pool] && tally_get(tally, names[0]) < places_of_workspace[pool];
	for (unsigned i = 1; i < count; i++)
		room = share_of(room, tally_get(tally, names[i - 1]), tally_get(tally, names[i]));
	return own < room;
}

/* False: there is no room, or no memory. */
static bool count_in(struct webhook *hook, enum pool pool)
{
	struct tally *tally = &hook->own->alerts;
	struct slice names[SHARES_MAX];
	unsigned count, counted = 0;

	snprintf(hook->share, sizeof(hook->share), "%c%s", '0' + pool, hook->name);
	count = name_shares(hook, names);
	if (count && !has_room(tally, pool, names, count))
		return false;
	while (counted < count && tally_add(tally, names[counted], 1))
		counted++;
	if (counted < count)
		uncount_pending(hook, counted);
	return counted == count;
}

static bool count_pending(struct webhook *hook)
{
	if (hook->kind == WEBHOOK_TEST)
		return count_in(hook, POOL_TESTS);
	if (count_in(hook, POOL_COMMON) || count_in(hook, POOL_RESERVE))
		return true;
	if (hook->own->log)
		log_event(hook->own->log, LOG_WARN, "an alert was not sent: too many wait for this workspace's webhook",
			LOG_TEXT("workspace", slice_of_string(hook->name)));
	return false;
}

static void on_returned(struct letter *message)
{
	struct webhook *hook = container_of(message, struct webhook, message);

	assert_on_shard(hook->own->shard);
	uncount_pending(hook, SHARES_MAX);
	hook->own->count--;
	sent_alerts_end(&hook->post.courier->sent, hook->sent_number,
		hook->outcome == WEBHOOK_TAKEN ? DELIVERY_DONE : DELIVERY_FAILED);
	if (hook->done)
		hook->done(hook->own, hook->context, hook->outcome, &hook->post);
	free(hook);
}

/* Its owner is told once, whatever became of it. */
static void give_back(struct webhook *hook, enum webhook_outcome outcome)
{
	struct courier *courier = hook->post.courier;

	timer_disarm(&courier->shard.timers, &hook->timer);
	list_remove(&hook->link);
	snapshot_give(&hook->snapshot);
	hook->outcome = outcome;
	shard_send(hook->own->shard, &hook->message, on_returned, &courier->shard);
}

static void failed(struct webhook *hook)
{
	struct shard *shard = &hook->post.courier->shard;
	uint64_t pause_ns = webhook_pause_ns(++hook->failures);

	if (pause_ns && !hook->given_up && hook->kind != WEBHOOK_TEST) {
		timer_arm(&shard->timers, &hook->timer, shard_now_ns(shard) + pause_ns);
		return;
	}
	say(hook, LOG_WARN, "a webhook was not delivered");
	give_back(hook, WEBHOOK_FAILED);
}

/* The name is resolved for each attempt, and checked against private_networks.allow as it was at the first. */
static void on_posted(struct post *post)
{
	struct webhook *hook = container_of(post, struct webhook, post);

	if (post->forbidden)
		say(hook, LOG_WARN, "a webhook was refused: its address is private and not in private_networks.allow");
	if (post->forbidden || post->status / 100 == 2)
		give_back(hook, post->forbidden ? WEBHOOK_FAILED : WEBHOOK_TAKEN);
	else if (hook->kind == WEBHOOK_AUTO_RELOAD && post->status == 402)
		give_back(hook, WEBHOOK_DECLINED);
	else
		failed(hook);
}

static void attempt(struct webhook *hook)
{
	if (post_start(&hook->post))
		return;
	say(hook, LOG_WARN, "a webhook could not be called");
	give_back(hook, WEBHOOK_FAILED);
}

static void again(struct timer *timer)
{
	attempt(container_of(timer, struct webhook, timer));
}

/* The snapshot has the system's issuers only when the file needs them. NULL: they cannot be read. */
static struct tls_client *find_issuers(struct courier *courier, const struct snapshot *snapshot)
{
	static const struct tls_client_options options = {.ca = NULL};
	struct tls_client *client = CONFIG(TLS) ? snapshot_tls_webhook(snapshot->tls) : NULL;
	char why[256];

	if (client)
		return client;
	if (CONFIG(TLS) && !courier->issuers && tls_client_make(&courier->issuers, &options, why, sizeof(why)) < 0 &&
		courier->log)
		log_event(courier->log, LOG_WARN, "the system's issuers cannot be read",
			LOG_TEXT("why", slice_of_string(why)));
	return courier->issuers;
}

static void on_sent(struct letter *message)
{
	struct webhook *hook = container_of(message, struct webhook, message);

	assert_on_shard(&hook->post.courier->shard);
	list_append(&hook->post.courier->webhooks, &hook->link);
	hook->post.issuers = hook->post.url.https ? find_issuers(hook->post.courier, hook->snapshot) : NULL;
	hook->post.trust = SLICE("system");
	attempt(hook);
}

bool webhook_send(struct webhook_shard *own, struct webhook_target target, struct slice body,
	webhook_done *done, void *context)
{
	struct courier *courier = own->courier;
	struct url_parts url;
	struct webhook *hook;
	const struct slice content = target.format == WEBHOOK_AS_JSON ? body : text_of(body);
	size_t url_bytes, posted_bytes = strlen(frames[target.format].before) + content.size + strlen(frames[target.format].after);
	struct text posted;

	if (!courier || own->closed || !target.url || !url_split(slice_of_string(target.url), &url) ||
		url.host.size > RESOLVE_NAME_MAX)
		return false;
	url_bytes = strlen(target.url) + 1;
	hook = calloc(1, sizeof(*hook) + url_bytes + posted_bytes);
	if (!hook)
		return false;
	*hook = (struct webhook){.message.open = on_sent,
		.snapshot = snapshot_borrow(own->snapshot),
		.own = own,
		.done = done,
		.context = context,
		.kind = target.kind,
		.post = {.courier = courier,
			.body = slice_of(hook->url + url_bytes, posted_bytes),
			.timeout_ns = TIMEOUT_S * NS_PER_S,
			.allow = target.source == WEBHOOK_GUARDED ? &own->snapshot->settings->private_networks.allow
								  : NULL,
			.done = on_posted}};
	list_init(&hook->link);
	timer_init(&hook->timer, again);
	memcpy(hook->url, target.url, url_bytes);
	url_split(slice_of_string(hook->url), &hook->post.url);
	posted = text_over(hook->url + url_bytes, posted_bytes);
	text_append(&posted, frames[target.format].before, content, frames[target.format].after);
	snprintf(hook->name, sizeof(hook->name), "%s%s%s", target.workspace ? target.workspace : "",
		target.team ? "/" : "", target.team ? target.team : "");
	if (target.kind != WEBHOOK_AUTO_RELOAD)
		hook->sent_number = sent_alerts_add(&courier->sent, hook->name, body, shard_wall_ns(own->shard));
	if (!write_head(hook) || !count_pending(hook)) {
		sent_alerts_end(&courier->sent, hook->sent_number, DELIVERY_FAILED);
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

/* Gives up the webhooks of one shard. One whose name is being looked up comes back when that is over. */
static void on_give_up(struct letter *message)
{
	struct webhook_shard *own = container_of(message, struct webhook_shard, give_up);
	struct courier *courier = own->courier;

	assert_on_shard(&courier->shard);
	list_for_each_safe (hook, &courier->webhooks, struct webhook, link) {
		if (hook->own != own)
			continue;
		hook->given_up = true;
		if (timer_armed(&hook->timer))
			failed(hook);
		else
			post_cancel(&hook->post);
	}
	shard_send(own->shard, message, on_given_up, &courier->shard);
}

bool webhook_shard_close(struct webhook_shard *own)
{
	struct courier *courier = own->courier;

	if (!own->closed && own->count) {
		own->giving_up = true;
		shard_send(&courier->shard, &own->give_up, on_give_up, own->shard);
	}
	own->closed = true;
	return own->count == 0 && own->storing == 0 && !own->giving_up;
}
