/* The real parts of the fixture, its clock, and a request's beginning and end: see fixture.h. */
#include "route/serve/call/tests/fixture.h"

#include "core/clock_boot.h"
#include "route/metering/limits/tests/audit.h"
#include "route/routing/deployments/call.h"
#include "route/serve/request/authenticate.h"
#include "route/control/access/lockout.h"
#include "route/control/tenancy/shard.h"

#include <malloc.h>
#include <netinet/in.h>

enum { OWN, OWNER, SHARDS, PROVIDERS_MAX = 8 };

#define URL "base_url: 'http://127.0.0.1:1/v1'"
#define PRICE "price: { input: 1, output: 2 }" /* 1000 and 2000 nusd a token */
#define CACHING "quality: 0.01, price: { input: 1, cached_input: 0.1, cache_write: 1.25, cache_write_1h: 2, output: 3 }"

static const char settings_yaml[] =
	"admin: { master_key: master-key-for-tests }\n"
	"reservations: worst_case\n"
	"providers:\n"
	"- { name: a, kind: openai, " URL ", credentials: [{ api_key: k }] }\n"
	"- { name: b, kind: openai, " URL ", credentials: [{ api_key: k }] }\n"
	"- { name: rationed, kind: openai, " URL ", credentials: [{ api_key: k, limits: { rpm: 1 } }] }\n"
	"- { name: anthropic, kind: anthropic, " URL ", credentials: [{ api_key: k }] }\n"
	"- { name: aws, kind: bedrock, " URL ",\n"
	"    credentials: [{ access_key_id: i, secret_access_key: s, region: us-east-1 }] }\n"
	"models:\n"
	"- { id: solo, provider: a, quality: 0.85, " PRICE " }\n"
	"- { id: first, provider: a, fallback: [dear], " PRICE " }\n"
	"- { id: dear, provider: b, quality: 0.99, price: { input: 10, output: 20 } }\n"
	"- { id: once, provider: rationed, " PRICE " }\n"
	"- { id: unpriced, provider: a }\n"
	"- { id: claude, provider: anthropic, upstream_model: claude-3-5-haiku-20241022, " PRICE " }\n"
	"- { id: voice, provider: a, upstream_model: tts-1 }\n"
	"- { id: titan, provider: aws, upstream_model: 'amazon.titan-embed-text-v2:0' }\n"
	"- { id: gpt, deployments: [{ provider: a }, { provider: b }], " CACHING " }\n"
	"- { id: gpt-b, provider: b, " CACHING " }\n"
	"- { id: opus, provider: anthropic, " CACHING " }\n"
	"projects:\n"
	"- id: p\n"
	"  endpoints:\n"
	"  - { slug: talk, model: solo, system_prompt: Be brief, sessions: { enabled: true } }\n"
	"  - { slug: typed, model: solo, input_schema: { type: object }, output_schema: { type: object } }\n"
	"keys:\n" /* last, so that a test can add more */
	"- { name: free, secret: free }\n"
	"- { name: once, secret: once, limits: { rpm: 1, concurrency: 1 } }\n"
	"- { name: rich, secret: rich, limits: { concurrency: 1 },\n"
	"    budget: { daily_usd: 100, reserve_output_tokens: 300 } }\n"
	"- { name: poor, secret: poor, budget: { daily_usd: 0.001, reserve_output_tokens: 300 } }\n"
	"- { name: capped, secret: capped, budget: { per_request_usd: 0.003, reserve_output_tokens: 300 } }\n"
	"- { name: tiny, secret: tiny, budget: { per_request_usd: 0.0005 } }\n";

struct call_shard calls;

static struct {
	uint64_t now_ns;
	struct services services;
	struct shard shards[SHARDS];
	struct limit_book *book;
	struct limit_shard limits[SHARDS];
	struct deployments *deployments;
	struct health_shard healths[SHARDS];
	struct tenancy_shard tenancy;
	struct shard_snapshot snapshot;
	struct shard_snapshots snapshots;
	struct shard_origin origins[PROVIDERS_MAX];
	struct sockaddr_storage peer;
} world;

/* The server's memory of one request. */
struct received {
	struct http_request http;
	char head[512];
	struct http_header headers[16];
	char body[];
};

static struct offload_lane offload_lanes_of_owner[OFFLOAD_LANES];

uint64_t clock_monotonic_ns(void)
{
	return world.now_ns;
}

uint64_t clock_boot_ns(void)
{
	return world.now_ns;
}

uint64_t ring_queue_ns(struct ring *, uint64_t)
{
	return 0;
}

uint64_t clock_wall_ns(void)
{
	return 20000 * NS_PER_DAY + world.now_ns;
}

/* The real one would link the HTTP client. */
struct http_origin *shard_snapshot_regional_origin(struct shard_origin *first, const struct credential_settings *)
{
	return first->origin;
}

void shard_snapshot_give(struct shard_snapshot *snapshot)
{
	assert_true(snapshot->users > 0);
	snapshot->users--;
}

static void ignore_budgets(struct limit_shard *, const struct limit_subject *, uint32_t, const struct budget_refusal *)
{
}

static void *hold_table(struct limit_shard *)
{
	return shard_snapshot_borrow(&world.snapshot);
}

static void release_table(void *hold)
{
	shard_snapshot_give(hold);
}

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	fail_msg("settings %u:%u: %s", line, column, message);
}

static void open_snapshot(const char *more_yaml)
{
	char yaml[CAPTURE_BYTES], why[256];
	struct settings *settings;
	struct snapshot *snapshot;

	snprintf(yaml, sizeof(yaml), "%s%s\n", settings_yaml, more_yaml);
	settings = settings_parse(slice_of_string(yaml), complain, NULL, NULL);
	snapshot = snapshot_make(settings, world.deployments, NULL, why, sizeof(why));
	assert_non_null(snapshot);
	assert_true(snapshot_bind_declared(snapshot, world.book));
	world.snapshots.shard = &world.shards[OWN];
	world.snapshot =
		(struct shard_snapshot){.shared = snapshot, .origins = world.origins, .owner = &world.snapshots};
	for (unsigned i = 0; i < PROVIDERS_MAX; i++) /* any pointer: the HTTP client here never follows it */
		world.origins[i].origin = (struct http_origin *)&world.origins[i];
}

static void give_to_owner(const struct limit_subject *subject)
{
	((struct limit_subject *)(uintptr_t)subject)->owner = OWNER;
}

/* Hashes choose the owners otherwise. */
static void give_limits_to_owner(void)
{
	const struct settings *settings = world.snapshot.shared->settings;
	struct request request = {.snapshot = world.snapshot.shared, .settings = settings};
	const struct limit_subject *credential = request.snapshot->limits->credentials;
	struct sockaddr_in *peer = (struct sockaddr_in *)&world.peer;

	for (unsigned i = 0; i < settings->key_count; i++) {
		request_set_key(&request, &settings->keys[i]);
		give_to_owner(request_key_subject(&request));
	}
	for (unsigned i = 0; i < settings->provider_count; i++)
		for (unsigned c = 0; c < settings->providers[i].credential_count; c++)
			give_to_owner(credential++);
	peer->sin_family = AF_INET;
	while ((lockout_id_of_address(world.services.lockout, &world.peer) >> 32) % SHARDS != OWNER)
		peer->sin_addr.s_addr++;
}

static void open_shard(unsigned index)
{
	static const struct limit_hooks hooks = {ignore_budgets, hold_table, release_table, NULL};
	struct shard *shard = &world.shards[index];

	shard->index = index;
	shard->now_ns = world.now_ns;
	shard->wall_offset_ns = clock_wall_ns() - world.now_ns;
	timers_init(&shard->timers, world.now_ns);
	arena_pool_init(&shard->arenas, 0);
	mallopt(M_PERTURB, '#'); /* overwrites each block that an arena frees, so that a later read shows */
	rand_seed(&shard->rand, 1);
	mailbox_init(&shard->mailbox);
	list_init(&shard->turn_end);
	list_init(&shard->turn_end);
	limit_shard_open(&world.limits[index], shard, world.book, &hooks);
	health_shard_open(&world.healths[index], shard, deployments_health(world.deployments));
	world.limits[index].table = world.snapshot.shared->limits;
}

int fixture_open(void **state)
{
	memset(&world, 0, sizeof(world));
	memset(&calls, 0, sizeof(calls));
	memset(&client, 0, sizeof(client));
	memset(&storage, 0, sizeof(storage));
	world.now_ns = 1000 * NS_PER_S;
	world.services.shard_count = SHARDS;
	world.services.lockout = lockout_open();
	memset(offload_lanes_of_owner, 0, sizeof(offload_lanes_of_owner));
	for (unsigned i = 0; i < OFFLOAD_LANES; i++) {
		offload_lanes_of_owner[i].thread = &world.shards[OWNER];
		pace_init(&offload_lanes_of_owner[i].pace, &world.shards[OWNER]);
	}
	world.services.offload = (struct offload){&world.shards[OWNER], 1, offload_lanes_of_owner, 1};
	world.book = limit_book_open(SHARDS);
	assert_int_equal(deployments_open(&world.deployments, SHARDS), 0);
	open_snapshot(*state);
	give_limits_to_owner();
	open_shard(OWN);
	open_shard(OWNER);
	calls.worker = (struct worker){.services = &world.services,
		.shard = &world.shards[OWN],
		.snapshot = &world.snapshot,
		.json = json_parser_open(1 << 20),
		.tenancy = &world.tenancy,
		.limits = &world.limits[OWN],
		.health = &world.healths[OWN]};
	call_shard_init(&calls);
	if (fixture_kind.open)
		fixture_kind.open();
	return 0;
}

void owner_replies(void)
{
	while (!list_empty(&world.shards[OWN].turn_end)) {
		struct turn_hook *hook = container_of(world.shards[OWN].turn_end.next, struct turn_hook, link);

		turn_hook_withdraw(hook);
		hook->run(hook);
	}
	mailbox_open_all(&world.shards[OWNER].mailbox);
	mailbox_open_all(&world.shards[OWN].mailbox);
}

void advance_ms(uint64_t ms)
{
	world.now_ns += ms * NS_PER_MS;
	for (unsigned i = 0; i < SHARDS; i++) {
		world.shards[i].now_ns = world.now_ns;
		timers_run(&world.shards[i].timers, world.now_ns);
	}
}

int64_t fixture_reserved_nusd(void)
{
	return limit_book_reserved_nusd(world.book);
}

/* Leases end within the seconds that pass here; a call's own timers are longer, so one that is left over shows. */
void fixture_settle(void)
{
	const struct deployment_view *view = world.snapshot.shared->deployments;

	if (client.request)
		client_close();
	if (fixture_kind.end_waits)
		fixture_kind.end_waits();
	if (storage.work)
		storage_works(0);
	while (storage.sealed)
		storage_replies(0);
	for (unsigned round = 0; round < 4; round++) {
		advance_ms(1000);
		owner_replies();
	}
	assert_int_equal(calls.worker.metrics.in_flight, 0);
	assert_int_equal(world.snapshot.users, 0);
	assert_int_equal(limit_book_in_flight(world.book), 0);
	assert_int_equal(fixture_reserved_nusd(), 0);
	assert_int_equal(world.shards[OWN].timers.armed_count, 0);
	if (fixture_kind.check_idle)
		fixture_kind.check_idle();
	for (unsigned i = 0; i < view->deployment_count; i++)
		assert_int_equal(metric_get(&view->first_uses[i]->of->health.states[OWN].in_flight), 0);
}

int fixture_close(void **)
{
	fixture_settle();
	json_parser_close(calls.worker.json);
	if (fixture_kind.close)
		fixture_kind.close();
	call_shard_fini(&calls);
	for (unsigned i = 0; i < SHARDS; i++) {
		health_shard_close(&world.healths[i]);
		limit_shard_close(&world.limits[i]);
		arena_pool_fini(&world.shards[i].arenas);
	}
	snapshot_give(&world.snapshot.shared);
	deployments_close(world.deployments);
	limit_book_close(world.book);
	lockout_close(world.services.lockout);
	return 0;
}

static void read_headers(struct http_head *head, struct slice lines)
{
	while (lines.size) {
		struct slice value = slice_cut(&lines, '\n'), name = slice_cut(&value, ':');

		head->headers[head->header_count++] = (struct http_header){name, slice_after(value, 1)};
	}
}

struct request *client_connect(const char *path, const char *key, const char *headers, const char *body)
{
	size_t bytes = strlen(body);
	struct received *received = calloc(1, sizeof(*received) + bytes + BUFFER_PADDING_BYTES);
	struct route_match match = {.route = NULL};

	fixture_settle();
	memset(&client, 0, sizeof(client));
	upstream_count = storage.receipt_count = 0;
	memcpy(received->body, body, bytes);
	snprintf(received->head, sizeof(received->head), "authorization: Bearer %s\n%s", key, headers);
	received->http = (struct http_request){.head = {.method = HTTP_POST,
						       .path = slice_of_string(path),
						       .headers = received->headers,
						       .has_length = true,
						       .content_length = bytes},
		.body = slice_of(received->body, bytes),
		.peer = world.peer,
		.received_ns = world.now_ns};
	read_headers(&received->http.head, slice_of_string(received->head));
	assert_true(route_find(fixture_kind.routes, HTTP_POST, slice_of_string(path), &match));
	client.request = request_open(&calls.worker, &world.snapshot, &received->http);
	client.request->route = match.route;
	client.request->argument = match.argument;
	assert_int_equal(request_identify(client.request, NULL), IDENTITY_SETTLED);
	return client.request;
}

void client_close(void)
{
	struct request *request = client.request;
	struct received *received = container_of(request->http, struct received, http);

	if (!client.ended && !received->http.gone) {
		received->http.gone = true;
		request_client_left(request);
	}
	if (client.pins)
		return;
	client.request = NULL;
	request_done(request);
	explicit_bzero(received, sizeof(*received) + strlen(received->body));
	free(received);
}
