/* See fixture.h. */
#include "fuzz/fixture.h"

#include "core/clock.h"

#include <netinet/in.h>

enum { DOCUMENT_BYTES_MAX = 4 << 20, PARSERS = 2 };

#define START_NS (1000 * NS_PER_S)

static struct {
	struct call_shard calls;
	struct services services;
	struct shard shard;
	struct deployments *deployments;
	struct limit_book *book;
	struct shard_snapshots snapshots;
	struct shard_snapshot snapshot;
	struct json_parser *parsers[PARSERS];
} world;

/* ---- twins ---- */

void shard_snapshot_give(struct shard_snapshot *snapshot)
{
	assert(snapshot->users > 0);
	snapshot->users--;
}

uint64_t resolve_again_ns(const struct resolve_query *)
{
	return NS_PER_DAY;
}

NOT_REACHED(room_wait_start) /* nothing counts memory here */

void request_release(struct request *request)
{
	assert(request->holds > 1);
	request->holds--;
}

/* ---- the shard ---- */

static void complain(void *, unsigned line, unsigned column, const char *message)
{
	fprintf(stderr, "settings %u:%u: %s\n", line, column, message);
	abort();
}

static void open_world(void)
{
	char memory[4096], why[256];
	struct text yaml = text_over(memory, sizeof(memory));
	struct settings *settings;

	text_literal(&yaml, "admin: { master_key: master-key-for-tests }\n");
	text_string(&yaml, fixture_yaml);
	assert(!yaml.full);
	settings = settings_parse(text_slice(&yaml), complain, NULL, NULL);
	world.services.shard_count = 1;
	world.book = limit_book_open(1);
	assert(settings && world.book && deployments_open(&world.deployments, 1) == 0);
	world.snapshots.shard = &world.shard;
	world.snapshot.owner = &world.snapshots;
	world.snapshot.shared = snapshot_make(settings, world.deployments, NULL, why, sizeof(why));
	assert(world.snapshot.shared && snapshot_bind_declared(world.snapshot.shared, world.book));
	arena_pool_init(&world.shard.arenas, 0);
	world.calls.worker = (struct worker){
		.services = &world.services, .shard = &world.shard, .json = json_parser_open(DOCUMENT_BYTES_MAX)};
	for (unsigned i = 0; i < PARSERS; i++)
		world.parsers[i] = json_parser_open(DOCUMENT_BYTES_MAX);
}

void fixture_reset(void)
{
	if (!world.book)
		open_world();
	assert(!world.shard.timers.armed_count && !world.snapshot.users);
	world.shard.now_ns = START_NS;
	world.shard.wall_offset_ns = 20000 * NS_PER_DAY;
	timers_init(&world.shard.timers, START_NS);
	rand_seed(&world.shard.rand, 1);
}

void fixture_advance(uint64_t ns)
{
	world.shard.now_ns += ns;
	timers_run(&world.shard.timers, world.shard.now_ns);
}

/* ---- requests ---- */

static struct held_owner find_nobody(const struct holding *)
{
	return (struct held_owner){0};
}

struct request *fixture_open_request(unsigned key)
{
	const struct snapshot *snapshot = world.snapshot.shared;
	struct request *request = malloc(sizeof(*request));

	assert(request && key < snapshot->settings->key_count);
	*request = (struct request){.worker = &world.calls.worker,
		.http = calloc(1, sizeof(*request->http)),
		.shard_snapshot = &world.snapshot,
		.snapshot = snapshot,
		.settings = snapshot->settings,
		.held = {.find_owner = find_nobody},
		.holds = 1,
		.received_ns = world.shard.now_ns,
		.received_wall_ns = shard_wall_ns(&world.shard),
		.dialect = &dialect_openai,
		.key = &snapshot->settings->keys[key]};
	memcpy(request->id_text, "req_01234567890123456789012345", sizeof(request->id_text));
	assert(request->http);
	request->http->peer.ss_family = AF_INET;
	request->client = &request->http->peer;
	request->subject = limit_subject_of(snapshot->limits, request->key);
	request->workspace = request->subject->workspace;
	arena_init(&request->arena, &world.shard.arenas, REQUEST_ARENA_BYTES_MAX);
	return request;
}

void fixture_close_request(struct request *request)
{
	assert(request->holds == 1);
	arena_fini(&request->arena);
	free(request->http);
	free(request);
}

struct json_parser *fixture_parse(struct request *request, unsigned parser, struct slice document)
{
	struct json_parser *json = world.parsers[parser];
	struct json_error error;

	document = arena_copy_padded(&request->arena, document.size ? document : SLICE(""));
	assert(document.data);
	return json_parse(json, document, &error) == 0 ? json : NULL;
}

bool fixture_read_head(struct request *request, enum http_parser_kind kind, struct slice *bytes, struct http_head *head)
{
	static const struct http_limits limits = {4 * FIXTURE_INPUT_BYTES_MAX, HTTP_HEADERS_MAX, UINT64_MAX};
	struct http_parser *parser = http_parser_open(kind, &limits);
	struct slice piece;
	bool found;

	*bytes = arena_copy(&request->arena, bytes->size ? *bytes : SLICE(""));
	assert(parser && bytes->data);
	http_parser_begin(parser, head, false);
	found = http_parser_next(parser, bytes, &piece) == HTTP_PARSED_HEAD;
	if (found) {
		struct http_header *headers = arena_alloc(&request->arena, HTTP_HEADERS_MAX * sizeof(*headers));

		assert(headers && !http_parser_gathered(parser));
		for (unsigned i = 0; i < head->header_count; i++)
			headers[i] = head->headers[i];
		head->headers = headers;
	}
	http_parser_close(parser);
	return found;
}
