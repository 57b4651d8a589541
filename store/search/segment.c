/* Segments as rows of the database: see segment.h. */
#include "store/search/segment.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <xxhash.h>

#include "core/pack.h"

enum {
	HEAD_KEY_BYTES = 10,
	KEY_BYTES = 23,
	BLOOM_PROBES = 4, /* with 16 bits a name, one look-up in 400 reads a column in vain */
	BLOOM_BYTES_A_NAME = 2,
	ENCODED_BYTES_A_ROW =
		BLOOM_BYTES_A_NAME * (NAMED_COLUMNS + 1), /* an upper bound without names; the head fits too */
};

static struct slice head_key(char key[static KEY_BYTES], uint64_t last_block)
{
	key[0] = 'r';
	key[1] = SEGMENT_VERSION;
	block_key(key + 2, last_block);
	return slice_of(key, HEAD_KEY_BYTES);
}

static struct slice column_key(char key[static KEY_BYTES], const struct segment *segment, unsigned column)
{
	struct packer p = packer_over(key, KEY_BYTES);

	pack_u8(&p, 's');
	pack_u8(&p, SEGMENT_VERSION);
	pack_be64(&p, segment->last_block);
	pack_be64(&p, segment->first_block);
	pack_be32(&p, segment->rows);
	pack_u8(&p, (uint8_t)column);
	return slice_of(key, KEY_BYTES);
}

static bool has_column(const struct segment *segment, unsigned column)
{
	return column < DIMENSION_TAG + segment->tag_columns || column >= NAMED_COLUMNS;
}

static size_t bloom_bit(uint64_t hash, unsigned probe, size_t bytes)
{
	uint32_t mixed = (uint32_t)(hash + probe * (hash >> 32));

	return (size_t)((uint64_t)mixed * 8 * bytes >> 32);
}

static uint64_t hash_name(unsigned column, struct slice name)
{
	return XXH3_64bits_withSeed(name.data, name.size, column);
}

uint64_t segment_hash_id(struct slice external_id)
{
	return external_id.size ? hash_name(COLUMN_EXTERNAL_ID, external_id) : 0;
}

uint16_t segment_hash_upstream(struct slice upstream_model)
{
	return upstream_model.size ? (uint16_t)hash_name(COLUMN_UPSTREAM_MODEL, upstream_model) : 0;
}

/* ---- reading ---- */

void segment_seek(struct kv_walk *walk, uint64_t block)
{
	char key[KEY_BYTES];

	kv_walk_seek(walk, head_key(key, block));
}

void segment_seek_back(struct kv_walk *walk, uint64_t block)
{
	char key[KEY_BYTES];

	kv_walk_seek_back(walk, head_key(key, block));
}

int segment_at(const struct kv_walk *walk, struct segment *segment)
{
	struct slice key = kv_walk_valid(walk) ? kv_walk_key(walk) : SLICE_NONE, value;
	struct unpacker u;

	*segment = (struct segment){0};
	if (key.size != HEAD_KEY_BYTES || key.data[0] != 'r' || key.data[1] != SEGMENT_VERSION)
		return kv_walk_error(walk);
	segment->last_block = block_of_key(key);
	value = kv_walk_value(walk);
	u = unpacker_over(value);
	segment->first_block = unpack_u64(&u);
	segment->oldest_ns = unpack_u64(&u);
	segment->newest_ns = unpack_u64(&u);
	segment->committed_ns = unpack_u64(&u);
	segment->rows = unpack_u32(&u);
	segment->tag_columns = unpack_u8(&u);
	if (u.bad || !segment->first_block || segment->first_block > segment->last_block)
		return -EBADMSG;
	return segment->rows <= SEGMENT_ROWS_MAX && segment->tag_columns <= RECEIPT_TAGS_MAX ? 1 : -EBADMSG;
}

int segment_get(struct kv *kv, const struct segment *segment, unsigned column, struct kv_row *row)
{
	char key[KEY_BYTES];

	return kv_get(kv, KV_INDEX, column_key(key, segment, column), row);
}

/* A loop for each width, which the compiler turns into vector instructions. */
#define WIDEN(type, to_host)                                                                                           \
	for (size_t i = 0; width == sizeof(type) && i < rows; i++) {                                                   \
		type value;                                                                                            \
		memcpy(&value, bytes + i * sizeof(type), sizeof(type));                                                \
		values[i] = base + to_host(value);                                                                     \
	}

static void widen(const char *restrict bytes, size_t width, uint64_t base, size_t rows, uint64_t *restrict values)
{
	for (size_t i = 0; width == 0 && i < rows; i++)
		values[i] = base;
	WIDEN(uint8_t, (uint8_t))
	WIDEN(uint16_t, le16toh)
	WIDEN(uint32_t, le32toh)
	WIDEN(uint64_t, le64toh)
}

int column_decode(struct slice value, uint32_t rows, struct column *column)
{
	struct unpacker u = unpacker_over(value);
	uint64_t count = unpack_varint(&u), base;
	size_t width;

	if (count > rows)
		return -EBADMSG;
	column->name_count = (uint32_t)count;
	column->names[0] = SLICE_NONE;
	for (uint32_t i = 1; i <= count; i++)
		column->names[i] = unpack_string(&u);
	base = unpack_u64(&u);
	width = unpack_u8(&u);
	if (u.bad || width > sizeof(base) || !powerof2(width) || (size_t)(u.end - u.at) != width * rows)
		return -EBADMSG;
	widen(u.at, width, base, rows, column->values);
	return 0;
}

bool segment_may_hold(struct slice bloom, unsigned column, struct slice name)
{
	uint64_t hash = hash_name(column, name);

	for (unsigned probe = 0; name.size && bloom.size && probe < BLOOM_PROBES; probe++) {
		size_t bit = bloom_bit(hash, probe, bloom.size);

		if (!(bloom.data[bit / 8] >> bit % 8 & 1))
			return false;
	}
	return true;
}

/* ---- writing ---- */

static void pack_names(struct packer *p, const struct names *names)
{
	pack_varint(p, names->count);
	for (uint32_t i = 1; i <= names->count; i++)
		pack_string(p, names_at(names, i));
}

static void pack_values(struct packer *p, const uint64_t *values, uint32_t rows)
{
	uint64_t least = UINT64_MAX, most = 0;
	unsigned width = 0;

	for (uint32_t i = 0; i < rows; i++) {
		least = MIN(least, values[i]);
		most = MAX(most, values[i]);
	}
	while (width < sizeof(least) && (most - least) >> 8 * width)
		width = width ? 2 * width : 1;
	pack_u64(p, least);
	pack_u8(p, (uint8_t)width);
	for (uint32_t i = 0; width && i < rows; i++) {
		pack_u64(p, values[i] - least);
		p->at -= sizeof(least) - width;
	}
}

static void bloom_add(char *bloom, size_t bytes, uint64_t hash)
{
	for (unsigned probe = 0; probe < BLOOM_PROBES; probe++) {
		size_t bit = bloom_bit(hash, probe, bytes);

		bloom[bit / 8] |= (char)(1 << bit % 8);
	}
}

static struct slice encode_bloom(const struct segment_builder *builder, char *memory)
{
	const uint64_t *ids = builder->values[COLUMN_EXTERNAL_ID];
	size_t bytes = 0;

	for (unsigned column = 0; column < NAMED_COLUMNS; column++)
		bytes += (size_t)BLOOM_BYTES_A_NAME * builder->names[column].count;
	for (uint32_t row = 0; row < builder->segment.rows; row++)
		bytes += ids[row] ? BLOOM_BYTES_A_NAME : 0;
	memset(memory, 0, bytes);
	for (unsigned column = 0; column < NAMED_COLUMNS; column++)
		for (uint32_t i = 1; i <= builder->names[column].count; i++)
			bloom_add(memory, bytes, hash_name(column, names_at(&builder->names[column], i)));
	for (uint32_t row = 0; row < builder->segment.rows; row++)
		if (ids[row])
			bloom_add(memory, bytes, ids[row]);
	return slice_of(memory, bytes);
}

static struct slice encode_head(const struct segment *segment, char *memory)
{
	struct packer p = packer_over(memory, ENCODED_BYTES_A_ROW);

	pack_u64(&p, segment->first_block);
	pack_u64(&p, segment->oldest_ns);
	pack_u64(&p, segment->newest_ns);
	pack_u64(&p, segment->committed_ns);
	pack_u32(&p, segment->rows);
	pack_u8(&p, (uint8_t)segment->tag_columns);
	return slice_of(memory, (size_t)(p.at - memory));
}

int segment_encode(const struct segment_builder *builder, segment_emit *emit, void *context)
{
	const struct segment *segment = &builder->segment;
	size_t capacity = (size_t)ENCODED_BYTES_A_ROW * (segment->rows + 1);
	char key[KEY_BYTES], *memory;

	for (unsigned column = 0; column < NAMED_COLUMNS; column++)
		capacity += builder->names[column].size;
	memory = malloc(capacity);
	if (!memory)
		return -ENOMEM;
	for (unsigned column = 0; column < COLUMN_BLOOM; column++) {
		struct packer p = packer_over(memory, capacity);

		if (!has_column(segment, column))
			continue;
		pack_names(&p, column < NAMED_COLUMNS ? &builder->names[column] : &(const struct names){0});
		pack_values(&p, builder->values[column], segment->rows);
		emit(context, column_key(key, segment, column), slice_of(memory, (size_t)(p.at - memory)));
	}
	emit(context, column_key(key, segment, COLUMN_BLOOM), encode_bloom(builder, memory));
	emit(context, head_key(key, segment->last_block), encode_head(segment, memory));
	free(memory);
	return 0;
}

int segments_remove(struct kv *kv, struct kv_batch *batch, uint64_t first_block, uint64_t last_block)
{
	struct kv_walk *walk = kv_walk_open(kv, KV_INDEX);
	struct segment segment;
	char key[KEY_BYTES];
	int rc;

	if (!walk)
		return -EIO;
	segment_seek(walk, first_block);
	for (; (rc = segment_at(walk, &segment)) > 0 && segment.first_block <= last_block; kv_walk_next(walk)) {
		kv_batch_delete(kv, batch, KV_INDEX, head_key(key, segment.last_block));
		for (unsigned column = 0; column <= COLUMN_BLOOM; column++)
			if (has_column(&segment, column))
				kv_batch_delete(kv, batch, KV_INDEX, column_key(key, &segment, column));
	}
	kv_walk_close(walk);
	return MIN(rc, 0);
}
