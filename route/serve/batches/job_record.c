/* See job_record.h. */
#include "route/serve/batches/job_record.h"

#include "core/pack.h"

#include <assert.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

enum { ROW_VERSION = 1, FRAME_BYTES = 256 + JOB_MODELS_MAX * 2 * PACK_VARINT_BYTES_MAX };

#define AT(member) offsetof(struct job_record, member)

static const size_t texts[] = {AT(workspace), AT(team), AT(key_id), AT(user), AT(tags), AT(credential),
	AT(input_file_id), AT(batch_id), AT(mixed)};

enum { TEXT_COUNT = sizeof(texts) / sizeof(texts[0]) };

static struct slice text_at(const struct job_record *record, unsigned index)
{
	return *(const struct slice *)(const void *)((const char *)record + texts[index]);
}

size_t job_record_bytes(const struct job_record *record)
{
	size_t bytes = FRAME_BYTES;

	for (unsigned i = 0; i < TEXT_COUNT; i++)
		bytes += text_at(record, i).size;
	for (unsigned i = 0; i < record->model_count; i++)
		bytes += record->models[i].id.size;
	return bytes;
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
	return !u.bad && record->model_count && record->line_count && record->line_count <= UINT32_MAX;
}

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
