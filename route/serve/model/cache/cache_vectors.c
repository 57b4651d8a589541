/*
 * Embeddings are cached text by text. The provider is asked for the texts that are missing, and its vectors are put
 * among the others. Providers count tokens for a whole batch, so each text gets a part of them by its size.
 */
#include "route/serve/model/cache/cache.h"

#include "proto/json/vectors.h"

enum { TEXTS_MAX = 2048, ITEM_BYTES = 64, FRAME_BYTES = 2048 };

struct cached_text {
	struct slice input;  /* JSON, in the client's body */
	struct slice prefix; /* a copy */
	struct slice vector; /* JSON; NULL data: not in the cache */
};

struct cache_vectors {
	unsigned count, missing_count, new_count;
	struct cached_text *texts;
	struct cache_item *items, *new_items;
	unsigned *missing; /* indexes into `texts` */
	uint64_t found_tokens, found_bytes, missing_input_bytes;
	struct slice client_body, summary, body;
};

static bool allocate(struct cache_vectors *vectors, struct arena *arena)
{
	vectors->texts = arena_zalloc(arena, vectors->count * sizeof(*vectors->texts));
	vectors->items = arena_zalloc(arena, vectors->count * sizeof(*vectors->items));
	vectors->new_items = arena_zalloc(arena, vectors->count * sizeof(*vectors->new_items));
	vectors->missing = arena_alloc(arena, vectors->count * sizeof(*vectors->missing));
	return vectors->texts && vectors->items && vectors->new_items && vectors->missing;
}

/* A list of integers counts as one tokenised text. */
bool cache_vectors_open(struct model_call *call)
{
	const struct json_parser *json = call->payload.json;
	struct arena *arena = &call->request->arena;
	json_ref input = json_member(json, 0, SLICE("input")), first = chat_first(json, input);
	bool listed =
		first != JSON_NONE && json_type(json, input) == JSON_ARRAY && json_type(json, first) != JSON_INTEGER;
	struct cache_vectors *vectors = arena_zalloc(arena, sizeof(*vectors));

	if (!vectors || input == JSON_NONE)
		return false;
	vectors->count = listed ? json_count(json, input) : 1;
	if (vectors->count > TEXTS_MAX || !allocate(vectors, arena))
		return false;
	input = listed ? first : input;
	for (unsigned i = 0; i < vectors->count; i++, input = json_next(json, input)) {
		vectors->texts[i].input = json_raw(json, input);
		vectors->texts[i].prefix = arena_copy(arena, cache_prefix(json_string(json, input)));
		if (!cache_key_of_input(&call->cache->context, json, input, &vectors->items[i].key))
			return false;
	}
	vectors->client_body = call->payload.body;
	call->cache->vectors = vectors;
	return true;
}

enum call_step cache_vectors_fetch(struct model_call *call)
{
	return cache_fetch_items(call, call->cache->vectors->items, call->cache->vectors->count, false);
}

/* ---- what is missing ---- */

static void take_found(struct model_call *call, unsigned place)
{
	struct call_cache *cache = call->cache;
	struct cache_vectors *vectors = cache->vectors;

	if (cache_judge(call, vectors->items[place].value) != CACHE_USABLE) {
		vectors->missing[vectors->missing_count++] = place;
		vectors->missing_input_bytes += vectors->texts[place].input.size;
		return;
	}
	vectors->texts[place].vector = cache->entry.answer;
	vectors->found_bytes += cache->entry.answer.size;
	vectors->found_tokens += cache->entry.usage.prompt_tokens;
	cache->savings_nusd += cache->entry.cost_nusd;
}

/* An empty fallback chain keeps another model's vectors from being mixed with the cached ones. */
static struct slice write_request(struct model_call *call)
{
	const struct cache_vectors *vectors = call->cache->vectors;
	const struct json_parser *json = call->payload.json;
	struct text body = arena_text(&call->request->arena, call->payload.body.size + ITEM_BYTES);

	text_literal(&body, "{\"x-fallback-chain\":[],\"input\":");
	for (unsigned i = 0; i < vectors->missing_count; i++) {
		text_char(&body, i ? ',' : '[');
		text_add(&body, vectors->texts[vectors->missing[i]].input);
	}
	text_char(&body, ']');
	for (json_ref v = json_first(json, 0); v != JSON_NONE; v = json_next(json, v)) {
		if (slice_equal(json_key(json, v), SLICE("input")) ||
			slice_equal(json_key(json, v), SLICE("x-fallback-chain")))
			continue;
		json_copy_member(&body, json, v);
	}
	text_char(&body, '}');
	return body.full ? SLICE_NONE : arena_copy_padded(&call->request->arena, text_slice(&body));
}

/* Calls share a flight if they lack the same texts. */
static bool make_flight_key(struct call_cache *cache)
{
	const struct cache_vectors *vectors = cache->vectors;

	for (unsigned i = 0; i < vectors->missing_count; i++)
		if (!cache_key_derive(&vectors->items[vectors->missing[i]].key,
			    slice_of(&cache->key, sizeof(cache->key)), &cache->key))
			return false;
	return true;
}

static enum call_step ask_for_missing(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;
	struct cache_vectors *vectors = cache->vectors;
	struct slice body;

	if (cache->read)
		cache_read_take(cache->read);
	for (unsigned i = 0; i < vectors->count; i++)
		take_found(call, i);
	if (!vectors->missing_count)
		return cache_serve(call, CACHE_HIT);
	if (!make_flight_key(cache) || payload_view(&call->payload) < 0)
		return call_refuse_memory(base);
	if (vectors->missing_count == vectors->count)
		return CALL_NEXT;
	body = write_request(call);
	if (!body.data)
		return call_refuse_memory(base);
	call->payload.body = body;
	return payload_read(&call->payload, &base->error) ? CALL_NEXT : CALL_REFUSE;
}

enum call_step cache_vectors_found(struct call *base)
{
	struct model_call *call = model_call_of(base);
	const struct cache_read *read = call->cache->read;
	size_t bytes = call->payload.body.size;

	for (unsigned i = 0; read && read->replied && i < read->count; i++)
		bytes += read->items[i].found.size;
	return call_offload(base, bytes, ask_for_missing, NULL);
}

/* ---- the answer ---- */

/* Returns false unless the response has exactly one vector for each missing text. */
static bool read_bought(struct model_call *call)
{
	struct cache_vectors *vectors = call->cache->vectors;
	struct json_parser *json = call->payload.json;
	struct slice answer = call->cache->entry.answer;
	unsigned count = 0;

	if (!answer.data || json_parse_vectors(json, answer, UINT32_MAX, &(struct json_error){0}) < 0)
		return false;
	for (json_ref v = chat_first(json, json_member(json, 0, SLICE("data"))); v != JSON_NONE;
		v = json_next(json, v)) {
		json_ref index = json_member(json, v, SLICE("index"));
		struct slice vector = chat_member_json(json, v, SLICE("embedding"));
		int64_t place = count++;

		if (index != JSON_NONE && !json_integer(json, index, &place))
			return false;
		if (!vector.data || place < 0 || place >= vectors->missing_count ||
			vectors->texts[vectors->missing[place]].vector.data)
			return false;
		vectors->texts[vectors->missing[place]].vector = vector;
	}
	return count == vectors->missing_count;
}

static uint64_t take_part(uint64_t *left, uint64_t bytes, uint64_t left_bytes)
{
	uint64_t part = *left / left_bytes * bytes + *left % left_bytes * bytes / left_bytes;

	*left -= part;
	return part;
}

/* A vector is a list of numbers or a base64 string. */
static bool has_values(struct slice vector)
{
	return vector.size > 2 && (vector.data[0] == '[' || vector.data[0] == '"') &&
	       !chat_is_blank(slice_of(vector.data + 1, vector.size - 2));
}

static void encode_new(struct model_call *call)
{
	struct cache_vectors *vectors = call->cache->vectors;
	struct cache_entry entry = call->cache->entry;
	uint64_t tokens = entry.usage.prompt_tokens, nusd = (uint64_t)entry.cost_nusd,
		 bytes = vectors->missing_input_bytes;

	for (unsigned i = 0; i < vectors->missing_count; i++) {
		const struct cached_text *text = &vectors->texts[vectors->missing[i]];

		entry.question = text->prefix;
		entry.answer = text->vector;
		entry.usage.prompt_tokens = take_part(&tokens, text->input.size, bytes);
		entry.cost_nusd = (int64_t)take_part(&nusd, text->input.size, bytes);
		bytes -= text->input.size;
		if (!has_values(text->vector))
			continue;
		vectors->new_items[vectors->new_count++] =
			(struct cache_item){.key = vectors->items[vectors->missing[i]].key,
				.value = cache_entry_encode(&entry, &call->request->arena)};
	}
}

static struct slice write_body(struct model_call *call)
{
	const struct cache_vectors *vectors = call->cache->vectors;
	const struct cache_entry *entry = &call->cache->entry;
	struct arena *arena = &call->request->arena;
	const struct chat_frame frame = {.model_json = arena_quote(arena, entry->model),
		.members = vectors->summary,
		.usage.prompt_tokens =
			vectors->found_tokens + (vectors->missing_count ? entry->usage.prompt_tokens : 0)};
	struct text body = arena_text(
		arena, vectors->found_bytes + entry->answer.size + (size_t)vectors->count * ITEM_BYTES + FRAME_BYTES);

	embeddings_open_answer(&body);
	for (unsigned i = 0; i < vectors->count; i++) {
		if (i)
			text_char(&body, ',');
		text_append(&body, "{\"object\":\"embedding\",\"index\":", i);
		chat_write_json(&body, SLICE("embedding"), vectors->texts[i].vector);
		text_char(&body, '}');
	}
	embeddings_close_answer(&frame, &body);
	return frame.model_json.data && frame.members.data ? text_or(&body, SLICE_NONE) : SLICE_NONE;
}

static enum call_step write_answer(struct call *base)
{
	struct model_call *call = model_call_of(base);
	struct call_cache *cache = call->cache;
	struct cache_vectors *vectors = cache->vectors;
	const struct attempt *attempt = call->attempts.latest;
	bool passes = attempt && vectors->missing_count == vectors->count;

	if (attempt)
		cache->entry.answer =
			arena_join_padded(&call->request->arena, attempt->answer.pieces, attempt->answer.piece_count);
	if (vectors->missing_count && !read_bought(call)) {
		enum failure_kind kind = cache->entry.answer.data ? FAILURE_BAD_ANSWER : FAILURE_NO_MEMORY;

		cache->entry.answer = SLICE_NONE;
		return passes ? CALL_NEXT : call_fail(base, failure_error(&(struct failure){.kind = kind}));
	}
	if (!passes)
		vectors->body = write_body(call);
	if (!passes && !vectors->body.data)
		return call_fail(base, failure_error(&(struct failure){.kind = FAILURE_NO_MEMORY}));
	if (attempt && cache->writes && attempt->candidate->model == cache->asked)
		encode_new(call);
	return CALL_NEXT;
}

enum call_step cache_vectors_answer(struct model_call *call, call_step_function *then)
{
	const struct attempt *attempt = call->attempts.latest;
	struct cache_vectors *vectors = call->cache->vectors;
	size_t bytes = attempt ? iovec_bytes(attempt->answer.pieces, attempt->answer.piece_count)
			       : call->cache->entry.answer.size;

	vectors->summary = cache_summary(call);
	if (call->request->http) /* store the client's original request */
		call->payload.body = vectors->client_body;
	return call_offload(&call->base, vectors->found_bytes + bytes, write_answer, then);
}

struct slice cache_vectors_body(const struct model_call *call)
{
	return call->cache->vectors->body;
}

void cache_vectors_put(struct model_call *call)
{
	const struct cache_vectors *vectors = call->cache->vectors;

	if (vectors->new_count)
		cache_put(call, vectors->new_items, vectors->new_count);
}
