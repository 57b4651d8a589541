/*
 * One ask, on the courier's thread. A request holds each, so a drain of the shards waits for them.
 *
 *   look -> claim here -> ask the other nodes -> look again -> the flow's requests -> store -> tell the others -> reply
 */
#include "route/serve/accounts/flow.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "route/control/snapshot/backends.h"
#include "route/outputs/notify/post.h"
#include "tls/client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

enum { MEMORY_BYTES_MAX = 8 << 20, HEAD_FRAME_BYTES = 512 };

#define REQUEST_TIMEOUT_NS (15 * NS_PER_S)
#define CLAIM_WAIT_NS (20 * NS_PER_S) /* outlasts another's request, and the news of a node's death */
#define CLAIM_PAUSE_NS (100 * NS_PER_MS)
#define REFUSED_PAUSE_MAX_NS (60 * NS_PER_S)

struct job {
	struct account_ask *ask;
	struct accounts *accounts;
	struct flow flow;
	struct account_id claim, written; /* the last row that it wrote, which the other nodes need at once */
	bool has_claim, has_written;
	uint64_t started_ns;
	struct timer pause;
	struct account_round round;
	struct records_work saving;
	struct post post;
	struct tls_client *issuers; /* those of identity.ca */
};

static struct shard *thread_of(const struct job *job)
{
	return &job->accounts->services->courier->shard;
}

static struct account_value read_part(struct job *job, uint8_t part)
{
	struct account_id id = job->ask->id;
	struct account_value account;

	id.part = part;
	account_copy(job->accounts, &id, &job->flow.exchange.memory, &account);
	return account;
}

/* ---- the end ---- */

DEFINE_REPLY(on_replied, struct account_ask, letter)

static void fail(struct job *job, int result, const char *why)
{
	if (job->ask->result)
		return;
	job->ask->result = result;
	snprintf(job->ask->why, sizeof(job->ask->why), "%s", why);
}

static void give_text(struct job *job, const char *text)
{
	job->ask->text = job->ask->result ? NULL : strdup(text);
	if (!job->ask->text)
		fail(job, -ENOMEM, "out of memory");
}

static bool is_usable(const struct job *job, const struct account_value *account)
{
	return shard_wall_ns(thread_of(job)) < account->expires_ns &&
	       !account_has(account, FIELD_ACCESS_TOKEN, job->ask->rejected);
}

/* A token that has not expired serves although its renewal has failed. */
static void give_token(struct job *job)
{
	const struct account_value account = read_part(job, PART_ACCOUNT);
	uint64_t wall_ns = shard_wall_ns(thread_of(job));

	if (job->flow.exchange.memory.failed) {
		fail(job, -ENOMEM, "out of memory");
	} else if (!account_connected_since(&account, job->ask->server, wall_ns) ||
		   !account_has(&account, FIELD_WORKSPACE, job->ask->project->workspace)) {
		job->ask->result = -ENOENT;
	} else if (!account_is_saved(job->accounts, &job->ask->id)) {
		fail(job, -EAGAIN, "the token is not stored yet");
	} else if (!is_usable(job, &account)) {
		fail(job, -EPROTO, "the server refuses the account's token (disconnect, and connect again)");
	} else {
		job->ask->result = 0;
		job->ask->life_ns = wall_ns < account.renew_at_ns ? MIN(account.renew_at_ns - wall_ns, NS_PER_DAY)
								  : MIN(account.expires_ns - wall_ns, NS_PER_S);
		job->ask->life_ns += shard_now_ns(thread_of(job)) - job->started_ns;
		give_text(job, account.fields[FIELD_ACCESS_TOKEN]);
	}
}

static void reply(struct account_round *round)
{
	struct job *job = container_of(round, struct job, round);
	struct account_ask *ask = job->ask;

	if (ask->verb == ACCOUNT_TOKEN)
		give_token(job);
	else if (ask->verb == ACCOUNT_LINK)
		give_text(job, job->flow.authorize_url);
	if (job->has_claim)
		account_unclaim(job->accounts, &job->claim);
	token_exchange_end(&job->flow.exchange);
	if (CONFIG(TLS))
		tls_client_give(&job->issuers);
	shard_send(ask->shard, &ask->letter, on_replied, thread_of(job));
	free(job);
}

/* With a NULL `id` there is nothing to send. */
static void begin_round(struct job *job, const struct account_id *id, void (*done)(struct account_round *round))
{
	job->round = (struct account_round){.accounts = job->accounts, .done = done, .is_clear = true};
	if (CONFIG(CLUSTER) && job->accounts->services->cluster && id)
		account_round_start(&job->round, id, &job->flow.exchange.memory);
	else
		done(&job->round);
}

/* The ask's own row may have come from another node, and not be stored here yet. */
static int save_rows(struct records_work *work)
{
	struct job *job = container_of(work, struct job, saving);
	int rc = account_save(job->accounts, work, &job->ask->id);

	return rc == 0 && job->has_written ? account_save(job->accounts, work, &job->written) : rc;
}

static void on_saved(struct records_work *work)
{
	struct job *job = container_of(work, struct job, saving);

	if (work->result < 0)
		fail(job, -EAGAIN, "the gateway's store cannot be written");
	begin_round(job, job->has_written ? &job->written : NULL, reply);
}

static void finish(struct job *job)
{
	if (!job->has_written && account_is_saved(job->accounts, &job->ask->id)) {
		reply(&job->round);
		return;
	}
	job->saving = (struct records_work){.shard = thread_of(job), .work = save_rows, .done = on_saved};
	records_work_start(job->accounts->services->store, &job->saving);
}

/* ---- what a flow has found ---- */

static void write_row(struct job *job, struct account_id id, const struct account_value *account)
{
	job->written = id;
	job->has_written = true;
	if (!account_write(job->accounts, &id, account))
		fail(job, -ENOMEM, "out of memory");
}

/* The new row wins over the one that is there, also if that came from a node whose clock is ahead. */
static void replace_row(struct job *job, struct account_id id, struct account_value account)
{
	struct account_value old;

	account_copy(job->accounts, &id, &job->flow.exchange.memory, &old);
	account.since_ns = MAX(shard_wall_ns(thread_of(job)), old.since_ns + 1);
	write_row(job, id, &account);
}

static struct account_id registration_id(const struct job *job)
{
	struct account_id id = account_id_of("", NULL, job->ask->server);

	id.part = PART_REGISTRATION;
	return id;
}

/* The tokens stay, since the cause may be the client's or may pass. The pause before the next try doubles. */
static void mark_refused(struct account_value *account, uint64_t wall_ns)
{
	if (!account->fields[FIELD_REFUSED] || account->expires_ns > wall_ns)
		account->expires_ns = wall_ns;
	account->renew_at_ns = wall_ns + MIN(MAX(wall_ns - account->expires_ns, NS_PER_S), REFUSED_PAUSE_MAX_NS);
	account->fields[FIELD_REFUSED] = "true";
}

/* Slack says `invalid_refresh_token`, and GitHub `bad_refresh_token`. */
static bool names_refresh_token(const char *error)
{
	return error && (strcmp(error, "invalid_grant") == 0 || strstr(error, "refresh_token"));
}

static void take_renewal(struct job *job, bool is_done)
{
	struct flow *flow = &job->flow;
	struct account_value *account = &flow->account;

	account->renewals++;
	if (!is_done && names_refresh_token(flow->error))
		*account = (struct account_value){.since_ns = account->since_ns, .renewals = account->renewals};
	else if (!is_done && (flow->is_refused || account->fields[FIELD_REFUSED]) && !is_usable(job, account))
		mark_refused(account, shard_wall_ns(thread_of(job)));
	else if (!is_done && !flow->has_rotated)
		return;
	write_row(job, job->ask->id, account);
}

static void take_link(struct job *job, bool is_done)
{
	struct account_value *link = &job->flow.account, registration = *link;

	if (!is_done)
		return;
	registration.fields[FIELD_KEY_ID] = registration.fields[FIELD_STATE] = registration.fields[FIELD_VERIFIER] =
		NULL;
	if (job->ask->server->upstream.credential.identity.client_id)
		registration.fields[FIELD_REDIRECT_URI] = NULL;
	if (job->flow.has_registered)
		replace_row(job, registration_id(job), registration);
	link->expires_ns = shard_wall_ns(thread_of(job)) + ACCOUNT_LINK_S * NS_PER_S;
	replace_row(job, job->ask->id, *link);
}

static void take_account(struct job *job, bool is_done)
{
	struct account_value *account = &job->flow.account;
	struct account_id id = job->ask->id;

	id.part = PART_ACCOUNT;
	account->fields[FIELD_STATE] = account->fields[FIELD_VERIFIER] = NULL;
	if (is_done)
		replace_row(job, id, *account);
}

static void end_flow(struct job *job)
{
	static void (*const takers[])(struct job *, bool) = {
		[ACCOUNT_TOKEN] = take_renewal, [ACCOUNT_LINK] = take_link, [ACCOUNT_REDEEM] = take_account};
	struct token_exchange *exchange = &job->flow.exchange;
	struct log_writer *log = job->accounts->services->courier->log;

	if (exchange->memory.failed)
		fail(job, -ENOMEM, "out of memory");
	if (token_exchange_failed(exchange))
		fail(job, -EPROTO, exchange->why);
	if (job->ask->result && log)
		log_event(log, LOG_WARN, "an account at an MCP server got no token",
			LOG_TEXT("server", slice_of_string(job->ask->server->upstream.full_name)),
			LOG_TEXT("why", slice_of_string(job->ask->why)));
	takers[job->ask->verb](job, job->ask->result == 0);
	finish(job);
}

/* ---- a flow's requests ---- */

static void go_on(struct job *job);

static void on_response(struct post *post)
{
	struct job *job = container_of(post, struct job, post);
	struct flow *flow = &job->flow;
	struct text answer = post->answer;

	if (!post->status)
		token_exchange_unanswered(&flow->exchange, post->failure);
	else if (!flow->intercept || !flow->intercept(flow, &post->answer_head, text_slice(&answer)))
		token_exchange_read(&flow->exchange, post->status, text_slice(&answer), shard_wall_ns(thread_of(job)));
	if (answer.data)
		explicit_bzero(answer.data, answer.size);
	free(answer.data);
	go_on(job);
}

/* The server's `tls` and `proxy` are for its own host. Elsewhere identity.ca applies, or else the system's CAs. */
static void choose_way(struct job *job, struct post *post)
{
	const struct account_ask *ask = job->ask;
	const struct backend *backend =
		backend_groups(ask->snapshot->backends, ask->project)[ask->server - ask->project->servers].backends;
	const char *ca = backend->settings->credential.identity.ca;
	struct tls_client **issuers = ca ? &job->issuers : &post->courier->issuers;
	bool is_own_host = flow_is_own_host(&job->flow, &post->url);

	if (is_own_host && backend->settings->proxy_url) {
		post->proxy = backend->settings->proxy_rules;
		post->direct = !post->proxy;
	}
	if (backend->issuers && is_own_host && (!ca || post->url.port == backend->url->port)) {
		post->issuers = backend->issuers;
		post->trust = backend->trust;
		post->server_name = slice_of_nonempty(backend->settings->tls_server_name);
	} else if (token_exchange_load_issuers(&job->flow.exchange, issuers)) {
		post->issuers = *issuers;
		post->trust = slice_of_string(token_exchange_print(&job->flow.exchange, "identity %s", ca ? ca : ""));
	}
}

/* False: the flow has failed. */
static bool send_request(struct job *job)
{
	struct token_exchange *exchange = &job->flow.exchange;
	const struct token_exchange_request *request = &exchange->request;
	struct text head = token_exchange_text(
		exchange, HEAD_FRAME_BYTES + request->url.path.size + request->url.host.size + request->headers.size);

	job->post = (struct post){.courier = job->accounts->services->courier,
		.url = request->url,
		.allow = flow_allowed(&job->flow, &request->url),
		.body = text_slice(&request->body),
		.timeout_ns = REQUEST_TIMEOUT_NS,
		.keeps_answer = true,
		.done = on_response};
	choose_way(job, &job->post);
	post_begin_head(&head, request->method, request->url.path);
	text_add(&head, text_slice(&request->headers));
	if (!post_end_head(&job->post, &head) || request->headers.full || request->body.full)
		token_exchange_fail(exchange, "the request to %s would be too long", request->peer);
	if (job->ask->server->upstream.lacks_secrets)
		token_exchange_fail(exchange, "the server's secrets have not reached this node");
	if (!token_exchange_failed(exchange) && post_start(&job->post))
		return true;
	token_exchange_unanswered(exchange, job->post.failure);
	return false;
}

static void go_on(struct job *job)
{
	if (job->flow.exchange.state != TOKEN_EXCHANGE_ASKS || !send_request(job))
		end_flow(job);
}

/* ---- the verbs ---- */

static bool needs_renewal(struct job *job)
{
	const struct account_value *account = &job->flow.account;
	uint64_t wall_ns = shard_wall_ns(thread_of(job));

	if (account->fields[FIELD_REFUSED])
		return account_has(account, FIELD_SERVER_URL, job->ask->server->url) && wall_ns >= account->renew_at_ns;
	return account_connected_since(account, job->ask->server, wall_ns) && account->fields[FIELD_REFRESH_TOKEN] &&
	       (wall_ns >= account->renew_at_ns || !is_usable(job, account));
}

/* The link names the server. It is of no use if that has since gone, or got another URL. */
static bool is_open_link(struct job *job)
{
	const struct account_value *link = &job->flow.account;
	struct account_ask *ask = job->ask;
	bool is_open = account_has(link, FIELD_STATE, ask->state) && shard_wall_ns(thread_of(job)) < link->expires_ns;

	ask->server = is_open ? account_server(ask->snapshot, link, &ask->project) : NULL;
	if (ask->server && account_has(link, FIELD_SERVER_URL, ask->server->url))
		return true;
	fail(job, -ENOENT, "the link was used already, or has expired");
	return false;
}

/* Reads the ask's row anew. False: there is nothing to do. */
static bool has_work(struct job *job)
{
	job->flow.account = read_part(job, job->ask->id.part);
	if (job->ask->verb == ACCOUNT_TOKEN)
		return needs_renewal(job);
	return job->ask->verb != ACCOUNT_REDEEM || is_open_link(job);
}

/*
 * An issuer that has forgotten a registration tells only the browser, so one is renewed sooner for a caller who has
 * left a link unused, and at once for one whom the issuer has refused with it.
 */
static void recall_for_link(struct job *job)
{
	const struct account_id id = registration_id(job);
	const struct account_value account = read_part(job, PART_ACCOUNT), missed = read_part(job, PART_SCOPE);
	uint64_t wall_ns = shard_wall_ns(thread_of(job));
	struct flow *flow = &job->flow;

	account_copy(job->accounts, &id, &flow->exchange.memory, &flow->registration);
	flow->may_reuse = wall_ns <= flow->registration.since_ns + (flow->has_unused_link ? 60 * NS_PER_S : NS_PER_DAY);
	if (account.fields[FIELD_REFUSED] &&
		account_has(&flow->registration, FIELD_CLIENT_ID, account.fields[FIELD_CLIENT_ID]))
		flow->may_reuse = false;
	if (!account_connected_since(&account, job->ask->server, wall_ns))
		return;
	flow->more_scope[0] = account.fields[FIELD_SCOPE];
	flow->more_scope[1] = missed.since_ns == account.since_ns ? missed.fields[FIELD_SCOPE] : NULL;
}

/* A new link takes the place of the caller's oldest. */
static void begin_link(struct job *job)
{
	struct account_ask *ask = job->ask;
	uint64_t oldest_ns = UINT64_MAX;
	struct flow *flow = &job->flow;

	for (uint8_t part = PART_LINK; part < PART_LINK + LINKS_MAX; part++) {
		const struct account_value link = read_part(job, part);

		flow->has_unused_link |= link.expires_ns != 0;
		if (link.expires_ns < oldest_ns) {
			oldest_ns = link.expires_ns;
			ask->id.part = part;
		}
	}
	recall_for_link(job);
	account_print_state(&ask->id, slice_of_string(ask->cookie), ask->state);
	flow->account = (struct account_value){.fields = {[FIELD_SERVER] = ask->server->upstream.full_name,
						       [FIELD_SERVER_URL] = ask->server->url,
						       [FIELD_WORKSPACE] = ask->project->workspace,
						       [FIELD_KEY_ID] = ask->key_id,
						       [FIELD_REDIRECT_URI] = ask->redirect_uri,
						       [FIELD_STATE] = ask->state,
						       [FIELD_VERIFIER] = ask->verifier}};
	flow_discover(flow);
}

/* A code from another issuer must not reach this one (RFC 9700, section 4.4.2). The link is spent in any case. */
static void begin_redeeming(struct job *job)
{
	const struct account_ask *ask = job->ask;
	const struct account_value *link = &job->flow.account;
	struct url_parts back;

	replace_row(job, ask->id, (struct account_value){0});
	if (!url_split(slice_of_string(link->fields[FIELD_REDIRECT_URI]), &back) || !slice_equal(back.path, ask->path))
		fail(job, -ENOENT, "the response came to the redirect URI of another server");
	else if (ask->issuer ? !account_has(link, FIELD_ISSUER, ask->issuer) : link->fields[FIELD_SENDS_ISS] != NULL)
		fail(job, -ENOENT, "the response does not name the issuer that was asked");
	else if (!ask->code)
		fail(job, -ENOENT, "the issuer has not granted access");
	else
		flow_grant(&job->flow, ask->code);
}

/* A link's end is stored and published with the next tick. The account's is written last, and so goes out at once. */
static void forget(struct job *job)
{
	struct account_ask *ask = job->ask;
	struct account_id link = ask->id;

	ask->was_connected = job->flow.account.fields[FIELD_SERVER];
	for (link.part = PART_LINK; link.part < PART_LINK + LINKS_MAX; link.part++)
		if (read_part(job, link.part).expires_ns)
			replace_row(job, link, (struct account_value){0});
}

static void work(struct job *job)
{
	struct account_ask *ask = job->ask;

	job->flow.server = ask->server;
	job->flow.allow = &ask->snapshot->settings->private_networks.allow;
	job->flow.exchange.credential = &ask->server->upstream.credential;
	if (ask->verb == ACCOUNT_FORGET)
		forget(job);
	if (ask->verb == ACCOUNT_TOKEN)
		flow_grant(&job->flow, NULL);
	else if (ask->verb == ACCOUNT_LINK)
		begin_link(job);
	else if (ask->verb == ACCOUNT_REDEEM)
		begin_redeeming(job);
	else if (job->flow.account.since_ns || job->accounts->services->cluster)
		replace_row(job, ask->id, (struct account_value){0});
	if (ask->verb == ACCOUNT_DISCONNECT || ask->verb == ACCOUNT_FORGET || ask->result)
		finish(job);
	else
		go_on(job);
}

/* ---- the claim ---- */

/* Nobody waits for a renewal while the token still works. */
static void try_later(struct job *job)
{
	struct shard *thread = thread_of(job);

	if (job->has_claim)
		account_unclaim(job->accounts, &job->claim);
	job->has_claim = false;
	if (shard_now_ns(thread) < job->started_ns + CLAIM_WAIT_NS &&
		!(job->ask->verb == ACCOUNT_TOKEN && is_usable(job, &job->flow.account))) {
		token_exchange_end(&job->flow.exchange);
		timer_arm(
			&thread->timers, &job->pause, shard_now_ns(thread) + rand_below(&thread->rand, CLAIM_PAUSE_NS));
		return;
	}
	fail(job, -EAGAIN, "the account is busy, or the cluster's other nodes do not respond");
	finish(job);
}

static void on_asked(struct account_round *round)
{
	struct job *job = container_of(round, struct job, round);

	if (!has_work(job))
		finish(job);
	else if (round->is_clear)
		work(job);
	else
		try_later(job);
}

/* A refresh token and a link work once, so the whole cluster must agree on who uses them. */
static void try_now(struct timer *pause)
{
	struct job *job = container_of(pause, struct job, pause);
	bool spends = job->ask->verb == ACCOUNT_TOKEN || job->ask->verb == ACCOUNT_REDEEM;

	job->flow.exchange = (struct token_exchange){.state = TOKEN_EXCHANGE_ASKS};
	config_memory_init(&job->flow.exchange.memory, MEMORY_BYTES_MAX);
	if (!has_work(job)) {
		finish(job);
		return;
	}
	job->claim = job->ask->id;
	if (!spends)
		job->claim.part = (uint8_t)job->ask->verb; /* which no part equals */
	job->has_claim = (!spends || job->accounts->in_touch) && account_claim(job->accounts, &job->claim);
	if (job->has_claim)
		begin_round(job, spends ? &job->claim : NULL, on_asked);
	else
		try_later(job);
}

static void on_ask(struct letter *letter)
{
	struct account_ask *ask = container_of(letter, struct account_ask, letter);
	struct shard *thread = &ask->accounts->services->courier->shard;
	struct job *job = calloc(1, sizeof(*job));

	if (!job) {
		ask->result = -ENOMEM;
		shard_send(ask->shard, letter, on_replied, thread);
		return;
	}
	job->ask = ask;
	job->accounts = ask->accounts;
	job->started_ns = shard_now_ns(thread);
	timer_init(&job->pause, try_now);
	try_now(&job->pause);
}

void account_ask_start(struct accounts *accounts, struct account_ask *ask)
{
	ask->accounts = accounts;
	ask->result = 0;
	ask->text = NULL;
	ask->was_connected = false;
	ask->why[0] = '\0';
	shard_send(&accounts->services->courier->shard, &ask->letter, on_ask, ask->shard);
}
