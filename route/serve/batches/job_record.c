#include "route/serve/batches/job_record.h"

#include "core/pack.h"
#include "route/metering/money/price.h"

#include <assert.h>
#include <xxhash.h>

enum { ROW_VERSION = 1, FRAME_BYTES = 384 + JOB_MODELS_MAX * 3 * PACK_VARINT_BYTES_MAX };

#define AT(member) offsetof(struct job_record, member)

static const size_t texts[] = {AT(workspace), AT(team), AT(key_id), AT(user), AT(tags), AT(credential),
	AT(input_file_id), AT(batch_id), AT(mixed)};

enum { TEXT_COUNT = countof(texts) };

static struct slice text_at(const struct job_record *record, unsigned index)
{
	return *(const struct slice *)(const void *)((const char *)record + texts[index]);
}

size_t job_record_bytes(const struct job_record *record)
{
	size_t bytes = FRAME_BYTES + record->advisors.size + record->upstream_model.size + 2 * PACK_VARINT_BYTES_MAX +
		       record->checks.demands.size + record->checks.side_models.size + record->personal_key_id.size +
		       PACK_VARINT_BYTES_MAX;

	for (unsigned i = 0; i < TEXT_COUNT; i++)
		bytes += text_at(record, i).size;
	for (unsigned i = 0; i < record->model_count; i++)
		bytes += record->models[i].id.size + record->models[i].price.size;
	return bytes;
}

/* The prices, the checks and the personal key end the row. A row of an earlier release may end before each. */
static void pack_prices(struct packer *p, const struct job_record *record)
{
	const struct job_tokens *tokens = &record->tokens;

	for (unsigned i = 0; i < record->model_count; i++)
		pack_string(p, record->models[i].price);
	pack_string(p, record->advisors);
	pack_u32(p, record->fee_ppm);
	pack_string(p, record->upstream_model);
	pack_varint(p, tokens->prompt);
	pack_varint(p, tokens->output);
	pack_varint(p, tokens->longest_prompt);
	pack_varint(p, tokens->longest_output);
	pack_u32(p, tokens->extras);
	pack_u8(p, tokens->has_side_calls);
}

static void unpack_prices(struct unpacker *u, struct job_record *record)
{
	struct job_tokens *tokens = &record->tokens;

	for (unsigned i = 0; i < record->model_count; i++)
		record->models[i].price = unpack_string(u);
	record->advisors = unpack_string(u);
	record->fee_ppm = unpack_u32(u);
	record->upstream_model = unpack_string(u);
	tokens->prompt = unpack_varint(u);
	tokens->output = unpack_varint(u);
	tokens->longest_prompt = unpack_varint(u);
	tokens->longest_output = unpack_varint(u);
	tokens->extras = unpack_u32(u);
	tokens->has_side_calls = unpack_u8(u);
}

static void pack_checks(struct packer *p, const struct file_checks *checks)
{
	pack_u8(p, checks->names_unowned);
	pack_string(p, checks->demands);
	pack_string(p, checks->side_models);
}

static void unpack_checks(struct unpacker *u, struct file_checks *checks)
{
	checks->recorded = true;
	checks->names_unowned = unpack_u8(u);
	checks->demands = unpack_string(u);
	checks->side_models = unpack_string(u);
}

struct slice job_record_encode(const struct job_record *record, char *memory)
{
	struct packer p = packer_over(memory, job_record_bytes(record));

	pack_u8(&p, ROW_VERSION);
	pack_bytes(&p, &record->id, sizeof(record->id));
	pack_bytes(&p, &record->owner, sizeof(record->owner));
	pack_u8(&p, (uint8_t)record->kind);
	pack_u8(&p, (uint8_t)record->api);
	for (unsigned i = 0; i < TEXT_COUNT; i++)
		pack_string(&p, text_at(record, i));
	pack_varint(&p, record->line_count);
	pack_varint(&p, record->cursor);
	pack_signed(&p, record->dearest_nusd);
	pack_u64(&p, record->seed);
	pack_u64(&p, record->hash_sum);
	pack_u8(&p, (uint8_t)record->model_count);
	for (unsigned i = 0; i < record->model_count; i++) {
		pack_string(&p, record->models[i].id);
		pack_varint(&p, (uint64_t)record->models[i].reserved_nusd);
	}
	pack_prices(&p, record);
	if (record->checks.recorded || record->personal_key_id.size)
		pack_checks(&p, &record->checks);
	if (record->personal_key_id.size)
		pack_string(&p, record->personal_key_id);
	assert(!p.full);
	return packed(&p);
}

bool job_record_decode(struct slice row, struct job_record *record)
{
	struct unpacker u = unpacker_over(row);
	uint8_t version = unpack_u8(&u);
	const char *names = unpack_bytes(&u, sizeof(record->id) + sizeof(record->owner));

	if (!names || version != ROW_VERSION)
		return false;
	*record = (struct job_record){0};
	memcpy(&record->id, names, sizeof(record->id));
	memcpy(&record->owner, names + sizeof(record->id), sizeof(record->owner));
	record->kind = unpack_u8(&u);
	record->api = unpack_u8(&u);
	for (unsigned i = 0; i < TEXT_COUNT; i++)
		*(struct slice *)(void *)((char *)record + texts[i]) = unpack_string(&u);
	record->line_count = unpack_varint(&u);
	record->cursor = unpack_varint(&u);
	record->dearest_nusd = unpack_signed(&u);
	record->seed = unpack_u64(&u);
	record->hash_sum = unpack_u64(&u);
	record->model_count = unpack_u8(&u);
	if (record->kind >= PROVIDER_OBJECT_KINDS || record->api >= API_COUNT || record->model_count > JOB_MODELS_MAX)
		return false;
	for (unsigned i = 0; i < record->model_count; i++) {
		record->models[i].id = unpack_string(&u);
		record->models[i].reserved_nusd = (int64_t)(unpack_varint(&u) & INT64_MAX);
	}
	if (unpack_has_more(&u))
		unpack_prices(&u, record);
	if (unpack_has_more(&u))
		unpack_checks(&u, &record->checks);
	if (unpack_has_more(&u))
		record->personal_key_id = unpack_string(&u);
	return !u.bad && record->model_count && record->line_count && record->line_count <= UINT32_MAX;
}

/* ---- prices ---- */

#define PART(member) {offsetof(struct price_settings, member), sizeof(((struct price_settings *)0)->member)}

/* In the order in which they are stored, so a new one goes to the end. */
static const struct {
	size_t at, bytes;
} price_parts[] = {PART(known), PART(input_pusd), PART(cached_input_pusd), PART(output_pusd), PART(cache_write_pusd),
	PART(reasoning_pusd), PART(has_cached_input), PART(has_cache_write), PART(has_reasoning), PART(has_above),
	PART(image_nusd), PART(per_minute_nusd), PART(per_million_chars_nusd), PART(per_search_nusd), PART(min_audio_s),
	PART(above_tokens), PART(above_input_pusd), PART(above_cached_input_pusd), PART(above_output_pusd),
	PART(above_cache_write_pusd), PART(cache_write_1h_pusd), PART(above_cache_write_1h_pusd),
	PART(audio.input_pusd), PART(audio.cached_input_pusd), PART(audio.output_pusd), PART(image.input_pusd),
	PART(image.cached_input_pusd), PART(image.output_pusd), PART(web_search_nusd), PART(has_web_search),
	PART(incomplete), PART(from_catalog), PART(cache_write_12h_pusd), PART(above_cache_write_12h_pusd)};

enum { PRICE_PARTS = countof(price_parts), PRICE_BYTES = PRICE_PARTS * PACK_VARINT_BYTES_MAX };

static_assert(sizeof(struct price_settings) == 248, "a new rate needs a place in price_parts");
static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "a short part is the low end of a number");

struct slice job_price_encode(const struct price_settings *price, uint64_t wall_ns, struct arena *arena)
{
	const struct price_settings rates = price_of_batch(price, (struct way){0}, wall_ns);
	/* Without the last two rates, the bytes equal those that an earlier release stored for the same price. */
	const unsigned count =
		rates.cache_write_12h_pusd || rates.above_cache_write_12h_pusd ? PRICE_PARTS : PRICE_PARTS - 2;
	char memory[PRICE_BYTES];
	struct packer p = PACKER(memory);

	for (unsigned i = 0; i < count; i++) {
		uint64_t value = 0;

		memcpy(&value, (const char *)&rates + price_parts[i].at, price_parts[i].bytes);
		pack_varint(&p, value);
	}
	return arena_copy(arena, packed(&p));
}

bool job_price_decode(struct slice bytes, struct price_settings *rates)
{
	struct unpacker u = unpacker_over(bytes);

	*rates = (struct price_settings){0};
	for (unsigned i = 0; i < PRICE_PARTS && unpack_has_more(&u); i++) {
		uint64_t value = unpack_varint(&u);

		if (price_parts[i].bytes == sizeof(bool))
			value = value != 0;
		memcpy((char *)rates + price_parts[i].at, &value, price_parts[i].bytes);
	}
	return bytes.size && !u.bad;
}

bool job_add_string(struct text *list, struct slice string, struct arena *arena)
{
	size_t bytes = string.size + PACK_VARINT_BYTES_MAX;
	struct packer p;

	if (!arena_text_reserve(arena, list, bytes))
		return false;
	p = packer_over(list->data + list->size, bytes);
	pack_string(&p, string);
	list->size += packed_bytes(&p);
	return true;
}

struct slice job_advisor_price(struct slice advisors, struct slice name)
{
	struct unpacker u = unpacker_over(advisors);

	while (!u.bad && unpack_has_more(&u)) {
		struct slice listed = unpack_string(&u), price = unpack_string(&u);

		if (slice_equal(listed, name))
			return price;
	}
	return SLICE_NONE;
}

/* ---- lines ---- */

uint64_t job_line_hash(const struct job_record *record, struct slice custom_id)
{
	uint64_t hash = XXH3_64bits_withSeed(custom_id.data, custom_id.size, record->seed);

	return hash ? hash : 1;
}

unsigned job_model_of_line(const struct job_record *record, uint64_t hash)
{
	size_t low = 0, high = record->mixed.size / sizeof(uint64_t);

	while (low < high) {
		size_t middle = low + (high - low) / 2;
		struct unpacker u = unpacker_over(slice_after(record->mixed, middle * sizeof(uint64_t)));
		uint64_t entry = unpack_u64(&u);

		if (entry / JOB_MODELS_MAX == hash / JOB_MODELS_MAX)
			return (unsigned)(entry % JOB_MODELS_MAX) % record->model_count;
		if (entry < hash)
			low = middle + 1;
		else
			high = middle;
	}
	return 0;
}

void job_count_lines(const struct job_record *record, uint32_t by_model[static JOB_MODELS_MAX])
{
	size_t mixed_count = record->mixed.size / sizeof(uint64_t);
	struct unpacker u = unpacker_over(record->mixed);

	memset(by_model, 0, JOB_MODELS_MAX * sizeof(*by_model));
	by_model[0] = (uint32_t)(record->line_count - mixed_count);
	for (size_t i = 0; i < mixed_count; i++)
		by_model[unpack_u64(&u) % JOB_MODELS_MAX]++;
}
