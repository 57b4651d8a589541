/* Index rows over blocks of receipts: see receipt_index.h for their form. */
#include "store/receipt_index.h"

#include <assert.h>
#include <stdlib.h>

#include "core/array.h"
#include "core/pack.h"

enum { INDEX_VERSION = 1 };

static uint32_t second_of(const struct ulid *id)
{
	uint64_t ms = 0;

	for (unsigned i = 0; i < 6; i++)
		ms = ms << 8 | id->bytes[i];
	return (uint32_t)(ms / 1000);
}

static uint16_t last_bits_of(const struct ulid *id)
{
	return (uint16_t)(id->bytes[14] << 8 | id->bytes[15]);
}

static void index_second_key(char key[static INDEX_TIME_KEY_BYTES], uint32_t second, uint64_t block)
{
	struct packer p = packer_over(key, INDEX_TIME_KEY_BYTES);

	pack_u8(&p, 't');
	pack_be32(&p, second);
	pack_be64(&p, block);
}

void index_time_key(char key[static INDEX_TIME_KEY_BYTES], const struct ulid *request_id, uint64_t block)
{
	index_second_key(key, second_of(request_id), block);
}

void index_builder_clear(struct index_builder *builder)
{
	builder->count = 0;
}

void index_builder_add(struct index_builder *builder, const struct ulid *request_id)
{
	assert(builder->count < BLOCK_RECEIPTS_MAX);
	builder->starts[builder->count] = (uint64_t)second_of(request_id) << 16 | last_bits_of(request_id);
	builder->count++;
}

void index_builder_rows(struct index_builder *builder, uint64_t block, index_emit *emit, void *context)
{
	char key[INDEX_TIME_KEY_BYTES], value[1 + 2 * BLOCK_RECEIPTS_MAX];

	qsort(builder->starts, builder->count, sizeof(*builder->starts), array_compare_u64);
	for (uint32_t i = 0; i < builder->count;) {
		uint64_t second = builder->starts[i] >> 16;
		struct packer p = PACKER(value);

		pack_u8(&p, INDEX_VERSION);
		for (; i < builder->count && builder->starts[i] >> 16 == second; i++) {
			uint16_t bits = htobe16((uint16_t)builder->starts[i]);

			pack_bytes(&p, &bits, sizeof(bits));
		}
		index_second_key(key, (uint32_t)second, block);
		emit(context, slice_of(key, sizeof(key)), slice_of(value, (size_t)(p.at - value)));
	}
}

bool index_time_may_hold(struct slice value, const struct ulid *request_id)
{
	uint16_t bits = htobe16(last_bits_of(request_id)), held;

	for (size_t at = 1; at + sizeof(held) <= value.size; at += sizeof(held)) {
		memcpy(&held, value.data + at, sizeof(held));
		if (held == bits)
			return true;
	}
	return false;
}
