/* See renewals.h. Only the list is shared with the control thread; all else of a renewal is the courier's. */
#include "route/gateway/renewals.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/log.h"
#include "route/provider_auth/slot.h"
#include "route/outputs/notify/post.h"
#include "route/routing/deployments/peers.h"
#include "tls/client.h"
#include "tls/secret.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { TRIES_WHILE_CALLS_WAIT = 3, SETTINGS_BYTES_MAX = 1 << 20, HEAD_FRAME_BYTES = 512 };

#define REQUEST_TIMEOUT_NS (10 * NS_PER_S)
#define RETRY_FIRST_NS (250 * NS_PER_MS)
#define RETRY_MAX_NS (30 * NS_PER_S)
#define RETRY_AFTER_MAX_NS (300 * NS_PER_S)
#define READ_AGAIN_NS NS_PER_S /* files and variables */

struct renewals {
	struct courier *courier;
	struct deployments *deployments;
	pthread_mutex_t lock; /* of the list, and of a slot's first user */
	struct list all;
	bool stopped;
};

struct renewal {
	struct token_slot slot;
	struct renewals *owner;
	struct list link;
	struct config_memory memory; /* of the next two */
	struct credential_settings settings;
	const char *name; /* PROVIDER/CREDENTIAL of its first user, for the log */
	struct timer due;
	struct token_exchange exchange;
	struct post post;
	struct tls_client *issuers; /* NULL until a request needs them */
	uint64_t asked_ns;          /* when the latest request began */
	unsigned failures;          /* in a row */
	bool running, opened_ask;
};

static struct shard *thread_of(const struct renewal *renewal)
{
	return &renewal->owner->courier->shard;
}

static void free_renewal(struct renewal *renewal)
{
	if (CONFIG(TLS))
		tls_client_give(&renewal->issuers);
	config_memory_fini(&renewal->memory);
	pthread_mutex_destroy(&renewal->slot.why_lock);
	secret_give(renewal, sizeof(*renewal));
}

/* ---- the end of a renewal ---- */

static void log_outcome(const struct renewal *renewal, enum log_level level, const char *message, const char *why)
{
	const struct log_field fields[] = {LOG_TEXT("credential", slice_of_string(renewal->name)),
		LOG_TEXT("source", slice_of_string(token_exchange_source_name(&renewal->settings))),
		LOG_TEXT("why", slice_of_string(why))};

	if (renewal->owner->courier->log)
		log_say(renewal->owner->courier->log, level, message, fields, why ? 3 : 2);
}

/* These two return the wait until the next renewal. A token's life counts from its request, to be safe. */
static uint64_t take_token(struct renewal *renewal)
{
	const struct token_exchange *exchange = &renewal->exchange;
	uint64_t life_ns = exchange->token.life_ns, spent_ns = shard_now_ns(thread_of(renewal)) - renewal->asked_ns;
	uint64_t after_ns = token_renew_after_ns(life_ns);

	if (token_slot_write(&renewal->slot, &exchange->token, life_ns ? renewal->asked_ns + life_ns : UINT64_MAX))
		deployments_hear_renewal(renewal->owner->deployments, &renewal->slot, thread_of(renewal));
	if (renewal->failures)
		log_outcome(renewal, LOG_INFO, "a credential was renewed again", NULL);
	renewal->failures = 0;
	if (!life_ns)
		return exchange->asked ? TOKEN_ENDLESS_RENEW_NS : READ_AGAIN_NS;
	return MAX(after_ns - MIN(spent_ns, after_ns), RETRY_FIRST_NS);
}

static uint64_t backoff_ns(const struct renewal *renewal)
{
	struct shard *thread = thread_of(renewal);
	uint64_t wait_ns = MIN(RETRY_FIRST_NS << MIN(renewal->failures - 1, 8), RETRY_MAX_NS);
	uint64_t expires_ns = atomic_load(&renewal->slot.expires_ns), now_ns = shard_now_ns(thread);

	wait_ns -= rand_below(&thread->rand, wait_ns / 4);
	if (expires_ns > now_ns) /* tries again before the old token ends */
		wait_ns = MIN(wait_ns, MAX((expires_ns - now_ns) / 2, RETRY_FIRST_NS));
	return MAX(wait_ns, MIN(renewal->post.retry_after_s * NS_PER_S, RETRY_AFTER_MAX_NS));
}

/* Calls that have no token wait through a few quick failures. */
static uint64_t take_failure(struct renewal *renewal, bool sent)
{
	const struct token_exchange *exchange = &renewal->exchange;
	bool quick =
		shard_now_ns(thread_of(renewal)) - renewal->asked_ns < NS_PER_S && renewal->post.retry_after_s <= 1;
	bool calls_wait = ++renewal->failures < TRIES_WHILE_CALLS_WAIT && exchange->may_pass && quick;

	if (token_slot_fail(&renewal->slot, exchange->why, !calls_wait))
		log_outcome(renewal, LOG_WARN, "a credential could not be renewed", exchange->why);
	return sent ? backoff_ns(renewal) : READ_AGAIN_NS;
}

static void finish(struct renewal *renewal, bool sent)
{
	struct shard *thread = thread_of(renewal);

	if (!renewal->owner->stopped) {
		uint64_t wait_ns = renewal->exchange.state == TOKEN_EXCHANGE_DONE ? take_token(renewal)
										  : take_failure(renewal, sent);

		timer_arm(&thread->timers, &renewal->due, shard_now_ns(thread) + wait_ns);
	}
	token_exchange_end(&renewal->exchange);
	renewal->running = false;
	if (renewal->opened_ask) /* else its message is still on the way */
		atomic_store(&renewal->slot.asked, false);
	renewal->opened_ask = false;
}

/* ---- its requests ---- */

static void go_on(struct renewal *renewal);

static void on_response(struct post *post)
{
	struct renewal *renewal = container_of(post, struct renewal, post);

	if (renewal->owner->stopped || !post->status)
		token_exchange_unanswered(&renewal->exchange, post->status ? "cancelled" : post->failure);
	else
		token_exchange_read(
			&renewal->exchange, post->status, text_slice(&post->answer), shard_wall_ns(thread_of(renewal)));
	if (CONFIG(TLS) && !post->status) /* the CA file may have been replaced */
		tls_client_give(&renewal->issuers);
	if (post->answer.data)
		explicit_bzero(post->answer.data, post->answer.size);
	free(post->answer.data);
	post->answer = (struct text){0};
	go_on(renewal);
}

static void write_head(struct renewal *renewal)
{
	const struct token_exchange_request *request = &renewal->exchange.request;
	struct text head = token_exchange_text(&renewal->exchange,
		HEAD_FRAME_BYTES + request->url.path.size + request->url.host.size + request->headers.size);

	post_begin_head(&head, request->method, request->url.path);
	text_add(&head, text_slice(&request->headers));
	post_end_head(&renewal->post, &head);
}

/* False: the token exchange has failed. */
static bool send_request(struct renewal *renewal)
{
	const struct token_exchange_request *request = &renewal->exchange.request;
	const char *ca = renewal->settings.identity.ca;

	if (!token_exchange_load_issuers(&renewal->exchange, &renewal->issuers))
		return false;
	renewal->post = (struct post){.courier = renewal->owner->courier,
		.direct = request->direct,
		.url = request->url,
		.issuers = renewal->issuers,
		.trust = slice_of_string(token_exchange_print(&renewal->exchange, "identity %s", ca ? ca : "")),
		.body = text_slice(&request->body),
		.timeout_ns = REQUEST_TIMEOUT_NS,
		.keeps_answer = true,
		.done = on_response};
	write_head(renewal);
	renewal->asked_ns = shard_now_ns(thread_of(renewal));
	if (renewal->exchange.state == TOKEN_EXCHANGE_ASKS && post_start(&renewal->post))
		return true;
	token_exchange_unanswered(&renewal->exchange, renewal->post.failure);
	return false;
}

static void go_on(struct renewal *renewal)
{
	if (renewal->exchange.state != TOKEN_EXCHANGE_ASKS || !send_request(renewal))
		finish(renewal, true);
}

static void begin(struct renewal *renewal)
{
	struct shard *thread = thread_of(renewal);

	if (renewal->running || renewal->owner->stopped)
		return;
	timer_disarm(&thread->timers, &renewal->due);
	renewal->running = true;
	renewal->asked_ns = shard_now_ns(thread);
	renewal->post.retry_after_s = 0;
	token_exchange_begin(&renewal->exchange, &renewal->settings, &token_exchange_this_host, shard_wall_ns(thread));
	if (renewal->exchange.state == TOKEN_EXCHANGE_ASKS)
		go_on(renewal);
	else
		finish(renewal, false);
}

static void on_ask(struct letter *message)
{
	struct renewal *renewal = container_of(message, struct renewal, slot.ask);

	assert_on_shard(thread_of(renewal));
	renewal->opened_ask = true;
	begin(renewal);
}

/* Only a user can ask, so a slot without users has no message on the way unless `asked` says so. */
static bool remove_if_unused(struct renewal *renewal)
{
	bool unused;

	pthread_mutex_lock(&renewal->owner->lock);
	unused = atomic_load(&renewal->slot.users) == 0 && !atomic_load(&renewal->slot.asked);
	if (unused)
		list_remove(&renewal->link);
	pthread_mutex_unlock(&renewal->owner->lock);
	return unused;
}

static void on_due(struct timer *timer)
{
	struct renewal *renewal = container_of(timer, struct renewal, due);

	if (remove_if_unused(renewal))
		free_renewal(renewal);
	else
		begin(renewal);
}

/* ---- the control thread ---- */

static struct renewal *find(struct renewals *renewals, const struct credential_settings *settings)
{
	list_for_each (renewal, &renewals->all, struct renewal, link)
		if (token_exchange_settings_equal(&renewal->settings, settings))
			return renewal;
	return NULL;
}

static const char *name_of(struct config_memory *memory, const char *provider, const char *credential)
{
	size_t bytes = strlen(provider) + strlen(credential) + 2;
	char *name = config_alloc(memory, bytes, 1);

	if (name)
		snprintf(name, bytes, "%s/%s", provider, credential);
	return name;
}

/* NULL: out of memory. */
static struct renewal *add(struct renewals *renewals, const struct credential_settings *settings, const char *provider,
	const char *credential)
{
	struct renewal *renewal = secret_take(sizeof(*renewal));

	if (!renewal)
		return NULL;
	renewal->owner = renewals;
	renewal->slot.renewal_thread = &renewals->courier->shard;
	renewal->slot.ask.open = on_ask;
	pthread_mutex_init(&renewal->slot.why_lock, NULL);
	timer_init(&renewal->due, on_due);
	config_memory_init(&renewal->memory, SETTINGS_BYTES_MAX);
	renewal->settings = token_exchange_settings_copy(settings, &renewal->memory);
	renewal->name = name_of(&renewal->memory, provider, credential);
	if (renewal->memory.failed) {
		free_renewal(renewal);
		return NULL;
	}
	list_append(&renewals->all, &renewal->link);
	return renewal;
}

static bool bind_credential(struct renewals *renewals, const struct provider_settings *provider,
	struct credential_settings *credential, const char *owner, const char *name)
{
	const struct credential_settings settings = token_exchange_settings(provider, credential);
	struct renewal *renewal;

	pthread_mutex_lock(&renewals->lock);
	renewal = find(renewals, &settings);
	if (!renewal)
		renewal = add(renewals, &settings, owner, name);
	if (renewal)
		atomic_fetch_add(&renewal->slot.users, 1);
	pthread_mutex_unlock(&renewals->lock);
	if (!renewal)
		return false;
	credential->slot = &renewal->slot;
	if (!atomic_load(&renewal->slot.expires_ns) || atomic_load(&renewal->slot.failing))
		token_slot_ask(&renewal->slot, NULL);
	return true;
}

static bool bind_project(struct renewals *renewals, const struct project_settings *project)
{
	struct upstream_settings *upstream;

	for (unsigned i = 0; (upstream = project_upstream(project, i)); i++)
		if (upstream->credential.identity.given && !upstream->credential.slot &&
			!identity_is_callers(&upstream->credential.identity) &&
			!bind_credential(renewals, NULL, &upstream->credential, project->id, upstream->name))
			return false;
	return true;
}

bool renewals_bind(struct renewals *renewals, struct settings *settings)
{
	for (unsigned i = 0; i < settings->provider_count; i++) {
		struct provider_settings *provider = &settings->providers[i];

		for (unsigned k = 0; k < provider->credential_count; k++) {
			struct credential_settings *credential = &provider->credentials[k];

			if (credential_renews(credential) && !credential->disabled && !credential->slot &&
				!bind_credential(renewals, provider, credential, provider->name, credential->name))
				return false;
		}
	}
	for (unsigned i = 0; i < settings->project_count; i++)
		if (!bind_project(renewals, &settings->projects[i]))
			return false;
	return true;
}

struct renewals *renewals_open(struct courier *courier, struct deployments *deployments)
{
	struct renewals *renewals = malloc(sizeof(*renewals));

	if (!renewals)
		return NULL;
	*renewals = (struct renewals){.courier = courier, .deployments = deployments};
	pthread_mutex_init(&renewals->lock, NULL);
	list_init(&renewals->all);
	return renewals;
}

bool renewals_stop(struct renewals *renewals)
{
	bool idle = true;

	assert_on_shard(&renewals->courier->shard);
	renewals->stopped = true;
	pthread_mutex_lock(&renewals->lock);
	list_for_each (renewal, &renewals->all, struct renewal, link) {
		timer_disarm(&thread_of(renewal)->timers, &renewal->due);
		if (renewal->running)
			post_cancel(&renewal->post);
		idle &= !renewal->running;
	}
	pthread_mutex_unlock(&renewals->lock);
	return idle;
}

void renewals_close(struct renewals *renewals)
{
	if (!renewals)
		return;
	list_take_each (renewal, &renewals->all, struct renewal, link)
		free_renewal(renewal);
	pthread_mutex_destroy(&renewals->lock);
	free(renewals);
}
