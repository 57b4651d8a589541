/* See prompt_cache.h. */
#include "tools/mockllm/prompt_cache.h"

#include "tools/mockllm/binding.h"
#include "tools/mockllm/quota.h"
#include "tools/mockllm/rules.h"

#include <xxhash.h>

#include <pthread.h>
#include <stdlib.h>
#include <sys/param.h>

enum { BYTES_PER_TOKEN = 4, LOOK_BACK_BLOCKS = 20, SETS = 16384, SET_ENTRIES = 8 };
enum { FIXED_READ_TOKENS = 100, FIXED_WRITTEN_TOKENS = 20 };
enum { UNASKED_TOKENS_MIN = 1024, UNASKED_STEP_TOKENS = 128 };
enum { IMAGE_BYTES_MAX = 4000 * BYTES_PER_TOKEN };

/* These drop the thoughts of earlier turns from the prompt when the user speaks again. */
#define FORGETS_THOUGHTS "claude-3|-4-2025|-4-0|-4-1|haiku-4-5|sonnet-4-5"

struct entry {
	uint64_t hash, from_ns, until_ns, lifetime_ns;
};

struct mock_prompt_cache {
	pthread_mutex_t lock;
	uint64_t lifetime_ns;
	struct entry sets[SETS][SET_ENTRIES];
};

enum mark { UNMARKED, MARKED, MARKED_LONG };

/* The prefix that ends with one block. */
struct prefix {
	uint64_t hash, bytes;
	enum mark mark;
};

struct prompt {
	const struct mock_connection *c;
	const struct json_parser *p;
	struct prefix end; /* of what was read so far */
	struct prefix *prefixes;
	size_t count, capacity;
};

struct mock_prompt_cache *mock_prompt_cache_open(uint64_t lifetime_ns)
{
	struct mock_prompt_cache *cache = mock_need(calloc(1, sizeof(*cache)));

	pthread_mutex_init(&cache->lock, NULL);
	cache->lifetime_ns = lifetime_ns;
	return cache;
}

/* ---- the prompt ---- */

uint64_t mock_hash(struct slice bytes, uint64_t seed)
{
	return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}

size_t mock_unbilled_bytes(const struct json_parser *p, json_ref value)
{
	const size_t bytes = json_raw(p, value).size;
	size_t unbilled = 0;

	if (bytes <= IMAGE_BYTES_MAX || json_is(p, value, JSON_STRING))
		return 0;
	if (mock_find(p, value, "?type=image|input_image|image_url") != JSON_NONE ||
		mock_find(p, value, "image.source") != JSON_NONE)
		return bytes - IMAGE_BYTES_MAX;
	for (json_ref v = mock_find(p, value, "*"); v != JSON_NONE; v = json_next(p, v))
		unbilled += mock_unbilled_bytes(p, v);
	return unbilled;
}

static void add_setting(struct prompt *prompt, struct slice bytes)
{
	prompt->end.hash = mock_hash(bytes, prompt->end.hash);
}

static void add_bytes(struct prompt *prompt, struct slice bytes)
{
	add_setting(prompt, bytes);
	prompt->end.bytes += bytes.size;
}

static enum mark mark_of(const struct json_parser *p, json_ref mark)
{
	if (mark == JSON_NONE)
		return UNMARKED;
	return mock_find(p, mark, "?ttl=1h") == JSON_NONE ? MARKED : MARKED_LONG;
}

static void add_content(struct prompt *prompt, json_ref value)
{
	const struct json_parser *p = prompt->p;

	if (json_type(p, value) != JSON_OBJECT && json_type(p, value) != JSON_ARRAY) {
		add_bytes(prompt, mock_text(p, value));
		return;
	}
	for (json_ref v = json_first(p, value); v != JSON_NONE; v = json_next(p, v)) {
		struct slice key = json_type(p, value) == JSON_OBJECT ? json_key(p, v) : SLICE("content");

		if (mock_listed(key, SLICE("content|text|toolResult|toolUse|reasoningContent|reasoningText"))) {
			add_content(prompt, v);
		} else if (!slice_equal(key, SLICE("cache_control")) && !slice_equal(mock_text(p, v), SLICE("text"))) {
			add_bytes(prompt, key);
			add_bytes(prompt, json_raw(p, v));
		}
	}
}

uint64_t mock_content_hash(const struct json_parser *p, json_ref value, uint64_t seed)
{
	struct prompt prompt = {.p = p, .end.hash = seed};

	add_content(&prompt, value);
	return prompt.end.hash;
}

static void add_block(struct prompt *prompt, json_ref block)
{
	const struct json_parser *p = prompt->p;
	json_ref point = mock_find(p, block, "cachePoint"), mark = mock_find(p, block, "cache_control");

	if (point != JSON_NONE) {
		if (prompt->count)
			prompt->prefixes[prompt->count - 1].mark = mark_of(p, point);
		return;
	}
	if (prompt->count == prompt->capacity) {
		prompt->capacity = 2 * prompt->capacity + 64;
		prompt->prefixes = mock_need(realloc(prompt->prefixes, prompt->capacity * sizeof(*prompt->prefixes)));
	}
	add_content(prompt, block);
	prompt->end.bytes -= MIN(prompt->end.bytes, mock_unbilled_bytes(p, block));
	prompt->end.mark = mark_of(p, mark == JSON_NONE ? mock_find(p, block, "content.*.cache_control") : mark);
	prompt->prefixes[prompt->count++] = prompt->end;
}

static bool is_thought(const struct json_parser *p, json_ref block)
{
	return mock_find(p, block, "?type=thinking|redacted_thinking") != JSON_NONE ||
	       mock_find(p, block, "reasoningContent") != JSON_NONE;
}

/* Adds a string or a list of blocks. */
static void add_blocks(struct prompt *prompt, json_ref blocks, bool with_thoughts)
{
	const struct json_parser *p = prompt->p;

	if (json_is(p, blocks, JSON_STRING))
		add_block(prompt, blocks);
	for (json_ref b = mock_find(p, blocks, "*"); b != JSON_NONE; b = json_next(p, b))
		if ((with_thoughts || !is_thought(p, b)) && !mock_binding_has_dropped(prompt->c, b))
			add_block(prompt, b);
}

/* The last message of the user that is more than results; 0 if there is none. */
static json_ref last_said(const struct json_parser *p)
{
	json_ref said = 0;

	for (json_ref m = mock_find(p, 0, "messages.*"); m != JSON_NONE; m = json_next(p, m))
		if (mock_find(p, m, "?role=user") != JSON_NONE &&
			mock_find(p, m, "content.-1.?type=tool_result") == JSON_NONE &&
			mock_find(p, m, "content.*.toolResult") == JSON_NONE)
			said = m;
	return said;
}

static bool has_image(const struct json_parser *p)
{
	static const char *const places[] = {"messages.*.content.*.?type=image|image_url", "messages.*.content.*.image",
		"messages.*.content.*.content.*.?type=image", "messages.*.content.*.toolResult.content.*.image"};

	for (size_t i = 0; i < countof(places); i++)
		if (mock_find(p, 0, places[i]) != JSON_NONE)
			return true;
	return false;
}

static void add_messages(struct prompt *prompt, const struct mock_request *r)
{
	static const char *const settings[] = {
		"tool_choice", "thinking", "toolConfig.toolChoice", "additionalModelRequestFields.thinking"};
	const struct json_parser *p = prompt->p;
	json_ref thoughts_from = mock_model_is(r, FORGETS_THOUGHTS) ? last_said(p) : 0;
	json_ref first = mock_find(p, 0, "messages.*");

	if (r->path == MOCK_CHAT &&
		mock_find(p, first, "?role=system") != JSON_NONE) { /* it becomes Claude's `system` */
		add_blocks(prompt, mock_find(p, first, "content"), true);
		first = json_next(p, first);
	}
	for (size_t i = 0; i < countof(settings); i++)
		add_setting(prompt, mock_text(p, mock_find(p, 0, settings[i])));
	add_setting(prompt, has_image(p) ? SLICE("images") : SLICE(""));
	for (json_ref m = first; m != JSON_NONE; m = json_next(p, m)) {
		add_bytes(prompt, mock_string(p, m, "role"));
		add_blocks(prompt, mock_find(p, m, "content"), m >= thoughts_from);
		add_blocks(prompt, mock_find(p, m, "tool_calls"), true); /* of a chat completion */
	}
}

/* Vertex has the project in its path. A signature of AWS names the access key before its first slash. */
uint64_t mock_account_hash(const struct mock_connection *c)
{
	struct slice path = c->head.path, authorization = http_header(&c->head, SLICE("authorization"));

	return mock_hash(http_header(&c->head, SLICE("x-api-key")),
		mock_hash(c->request.at_vertex ? slice_cut(&path, ':') : slice_cut(&authorization, '/'), 0));
}

static void add_account(struct prompt *prompt, const struct mock_connection *c)
{
	prompt->end.hash = mock_account_hash(c);
	add_setting(prompt, c->request.model);
}

static void read_prompt(struct prompt *prompt, const struct mock_connection *c)
{
	const struct json_parser *p = prompt->p;
	enum mark at_end = mark_of(p, mock_find(p, 0, "cache_control"));

	add_account(prompt, c);
	add_blocks(prompt, mock_find(p, 0, c->request.path == MOCK_BEDROCK ? "toolConfig.tools" : "tools"), true);
	add_blocks(prompt, mock_find(p, 0, "system"), true);
	add_messages(prompt, &c->request);
	if (at_end && prompt->count)
		prompt->prefixes[prompt->count - 1].mark = at_end;
}

/* ---- the cache ---- */

static uint32_t min_tokens(const struct mock_request *r)
{
	if (mock_model_is(r, "opus-4-5|opus-4-6|haiku-4-5"))
		return 4096;
	if (mock_model_is(r, "opus-4-7|3-5-haiku|3-haiku"))
		return 2048;
	return mock_model_is(r, "opus-5|sonnet-5-5|haiku-5|fable") ? 512 : 1024;
}

static uint32_t tokens_of(const struct prefix *prefix)
{
	return (uint32_t)(prefix->bytes / BYTES_PER_TOKEN);
}

/* Whether the prefix has an entry, which then lives longer. */
static bool use_entry(struct mock_prompt_cache *cache, const struct prefix *prefix, uint64_t now_ns)
{
	struct entry *set = cache->sets[prefix->hash % SETS];

	for (struct entry *entry = set; entry < set + SET_ENTRIES; entry++)
		if (entry->hash == prefix->hash && entry->from_ns <= now_ns && now_ns < entry->until_ns) {
			entry->until_ns = now_ns + entry->lifetime_ns;
			return true;
		}
	return false;
}

static void put_entry(struct mock_prompt_cache *cache, const struct prefix *prefix, uint64_t from_ns)
{
	static const unsigned lifetimes[] = {[MARKED] = 1, [UNMARKED] = 6, [MARKED_LONG] = 12};
	struct entry *set = cache->sets[prefix->hash % SETS], *oldest = set;
	uint64_t lifetime_ns = cache->lifetime_ns * lifetimes[prefix->mark];

	for (struct entry *entry = set; entry < set + SET_ENTRIES; entry++)
		if (entry->until_ns < oldest->until_ns)
			oldest = entry;
	*oldest = (struct entry){prefix->hash, from_ns, from_ns + lifetime_ns, lifetime_ns};
}

/* Returns how many blocks the cache has. */
static size_t read_cache(struct mock_prompt_cache *cache, const struct prompt *prompt, uint64_t now_ns)
{
	size_t found = 0;

	for (size_t mark = 0; mark < prompt->count; mark++)
		for (size_t back = 0; prompt->prefixes[mark].mark && back < LOOK_BACK_BLOCKS && back <= mark; back++)
			if (use_entry(cache, &prompt->prefixes[mark - back], now_ns)) {
				found = mark - back + 1;
				break;
			}
	return found;
}

static void use_cache(
	struct mock_prompt_cache *cache, const struct prompt *prompt, struct mock_connection *c, uint64_t now_ns)
{
	struct mock_request *r = &c->request;
	size_t found = read_cache(cache, prompt, now_ns);

	r->cache.read_tokens = found ? tokens_of(&prompt->prefixes[found - 1]) : 0;
	if (!mock_quota_take(c, tokens_of(&prompt->end) + 1, r->cache.read_tokens))
		return;
	for (size_t i = found; i < prompt->count; i++) {
		const struct prefix *prefix = &prompt->prefixes[i];

		if (!prefix->mark || tokens_of(prefix) < min_tokens(r))
			continue;
		put_entry(cache, prefix, now_ns + r->plan.head_delay_ns);
		r->cache.written_tokens = tokens_of(prefix) - r->cache.read_tokens;
		if (prefix->mark == MARKED_LONG)
			r->cache.written_1h_tokens = r->cache.written_tokens;
	}
}

/* ---- providers that cache unasked ---- */

/* Nothing is normalised but the marks, and every item ends a prefix. */
static void read_unmarked_prompt(struct prompt *prompt, const struct mock_connection *c)
{
	static const char *const settings[] = {"prompt_cache_key", "reasoning", "reasoning_effort", "text",
		"tool_choice", "parallel_tool_calls", "response_format", "generationConfig.thinkingConfig",
		"toolConfig"};
	static const char *const parts[] = {
		"tools", "instructions", "systemInstruction", "messages", "input", "contents"};
	const struct json_parser *p = prompt->p;

	add_account(prompt, c);
	add_setting(prompt, http_header(&c->head, SLICE("x-goog-api-key")));
	for (size_t i = 0; i < countof(settings); i++)
		add_setting(prompt, mock_text(p, mock_find(p, 0, settings[i])));
	for (size_t i = 0; i < countof(parts); i++)
		add_blocks(prompt, mock_find(p, 0, parts[i]), true);
}

void mock_prompt_cache_bill_unasked(struct mock_connection *c, const struct json_parser *p)
{
	struct mock_prompt_cache *cache = c->mock->options->prompt_cache;
	const uint64_t now_ns = shard_now_ns(&c->mock->shard);
	struct mock_request *r = &c->request;
	struct prompt prompt = {.c = c, .p = p};

	read_unmarked_prompt(&prompt, c);
	r->cache = (struct mock_cache_use){0};
	if (!mock_quota_take(c, tokens_of(&prompt.end) + 1, 0))
		prompt.count = 0;
	pthread_mutex_lock(&cache->lock);
	for (const struct prefix *prefix = prompt.prefixes; prefix < prompt.prefixes + prompt.count; prefix++) {
		if (tokens_of(prefix) < UNASKED_TOKENS_MIN)
			continue;
		if (use_entry(cache, prefix, now_ns))
			r->cache.read_tokens = tokens_of(prefix) / UNASKED_STEP_TOKENS * UNASKED_STEP_TOKENS;
		else
			put_entry(cache, prefix, now_ns);
	}
	pthread_mutex_unlock(&cache->lock);
	r->prompt_tokens = tokens_of(&prompt.end) + 1 - r->cache.read_tokens;
	free(prompt.prefixes);
}

/* ---- Claude ---- */

void mock_prompt_cache_bill(struct mock_connection *c, const struct json_parser *p)
{
	struct mock_prompt_cache *cache = c->mock->options->prompt_cache;
	struct mock_request *r = &c->request;
	struct prompt prompt = {.c = c, .p = p};

	if (!cache && r->plan.cached)
		r->cache = (struct mock_cache_use){
			.read_tokens = FIXED_READ_TOKENS, .written_tokens = FIXED_WRITTEN_TOKENS};
	if (!cache || r->plan.status || r->plan.fault == MOCK_STALL_HEAD)
		return;
	read_prompt(&prompt, c);
	pthread_mutex_lock(&cache->lock);
	use_cache(cache, &prompt, c, shard_now_ns(&c->mock->shard));
	pthread_mutex_unlock(&cache->lock);
	/* The token that opens the answer is never cached. */
	r->prompt_tokens = tokens_of(&prompt.end) + 1 - r->cache.read_tokens - r->cache.written_tokens;
	free(prompt.prefixes);
}
