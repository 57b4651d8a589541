/* The mapped table, byte-pair encoding and pooling: see embedder.h. */
#include "route/content/semantic/embedder.h"

#include "core/seeded_hash.h"
#include "core/text.h"
#include "route/content/semantic/installed.h"
#include "route/content/semantic/letters.h"

#include <errno.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { NO_PIECE = EMBEDDER_SLOTS };

static size_t table_bytes(const struct embedder *table)
{
	return sizeof(*table) + table->piece_count * sizeof(table->rows[0]);
}

static int map_table(const struct embedder **embedder, int fd)
{
	struct embedder *table;
	struct stat file;

	if (fstat(fd, &file) < 0)
		return -errno;
	if ((size_t)file.st_size < sizeof(*table))
		return -EINVAL;
	table = mmap(NULL, file.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	if (table == MAP_FAILED)
		return -errno;
	if (memcmp(table->magic, EMBEDDER_MAGIC, sizeof(table->magic)) != 0 || table->piece_count > EMBEDDER_SLOTS ||
		table->piece_count < EMBEDDER_FIRST_BYTE + 256 || table_bytes(table) != (size_t)file.st_size) {
		munmap(table, file.st_size);
		return -EINVAL;
	}
	*embedder = table;
	return 0;
}

int embedder_open(const struct embedder **embedder, const char *path)
{
	int fd = installed_open(path, "embedder.table"), err;

	*embedder = NULL;
	if (fd < 0)
		return -errno;
	err = map_table(embedder, fd);
	close(fd);
	return err;
}

void embedder_close(const struct embedder *embedder)
{
	if (embedder)
		munmap((void *)(uintptr_t)embedder, table_bytes(embedder));
}

/* Slots are validated here and not at startup, so that an unused table takes no memory. */
static unsigned find_piece(const struct embedder *embedder, const char *begin, const char *end)
{
	uint64_t hash = seeded_hash(1, slice_of(begin, end - begin));

	for (unsigned i = 0; i < EMBEDDER_SLOTS; i++) {
		uint64_t slot = embedder->slots[(hash + i) % EMBEDDER_SLOTS];

		if (!slot)
			break;
		if (slot / EMBEDDER_SLOTS == hash / EMBEDDER_SLOTS && slot % EMBEDDER_SLOTS < embedder->piece_count)
			return slot % EMBEDDER_SLOTS;
	}
	return NO_PIECE;
}

/* Part i lies between cuts[i] and cuts[i + 1]. Pieces are numbered by rank, so the lowest is merged first. */
static unsigned merge_parts(const struct embedder *embedder, const char **cuts, unsigned count)
{
	unsigned joined[EMBEDDER_PIECES_MAX] = {0};

	for (unsigned i = 0; i + 1 < count; i++)
		joined[i] = find_piece(embedder, cuts[i], cuts[i + 2]);
	while (count > 1) {
		unsigned best = 0;

		for (unsigned i = 1; i + 1 < count; i++)
			best = joined[i] < joined[best] ? i : best;
		if (joined[best] == NO_PIECE)
			break;
		count--;
		memmove(&cuts[best + 1], &cuts[best + 2], (count - best) * sizeof(*cuts));
		memmove(&joined[best], &joined[best + 1], (count - best) * sizeof(*joined));
		for (unsigned i = best ? best - 1 : 0; i <= best && i + 1 < count; i++)
			joined[i] = find_piece(embedder, cuts[i], cuts[i + 2]);
	}
	return count;
}

static unsigned cut_word(const struct embedder *embedder, const char *at, const char *end, const char **cuts)
{
	unsigned count = 0;

	cuts[0] = at;
	cuts[1] = end;
	if (find_piece(embedder, at, end) != NO_PIECE)
		return 1;
	while (at < end) {
		size_t bytes = text_utf8_bytes(at, end - at);

		at += bytes ? bytes : 1;
		cuts[++count] = at;
	}
	return merge_parts(embedder, cuts, count);
}

unsigned embedder_tokenize(
	const struct embedder *embedder, struct slice word, uint16_t pieces[static EMBEDDER_PIECES_MAX])
{
	size_t size = word.size < EMBEDDER_WORD_BYTES_MAX ? word.size : EMBEDDER_WORD_BYTES_MAX;
	char spelled[EMBEDDER_WORD_BYTES_MAX + 1] = " ";
	const char *cuts[EMBEDDER_PIECES_MAX + 1];
	unsigned parts, count = 0;

	for (size_t i = 0; i < size; i++)
		spelled[i + 1] = lower_byte(word, i);
	parts = cut_word(embedder, spelled, spelled + size + 1, cuts);
	for (unsigned i = 0; i < parts; i++) {
		unsigned piece = find_piece(embedder, cuts[i], cuts[i + 1]);

		if (piece != NO_PIECE) {
			pieces[count++] = (uint16_t)piece;
			continue;
		}
		for (const char *at = cuts[i]; at < cuts[i + 1]; at++)
			pieces[count++] = (uint16_t)(EMBEDDER_FIRST_BYTE + (unsigned char)*at);
	}
	return count;
}

/* Returns 0 inside a word. U+0080 to U+00BF and U+2000 to U+203F are punctuation too. */
static size_t separator_bytes(struct slice text, size_t at)
{
	struct slice rest = slice_after(text, at);

	if ((unsigned char)rest.data[0] < 0x80)
		return !is_digit(rest.data[0]) && !letter_bytes(rest, 0);
	if (rest.data[0] == '\xc2')
		return 2;
	return slice_starts_with(rest, SLICE("\xe2\x80")) ? 3 : 0;
}

/* The sum serves as the mean: a cosine does not depend on length. */
static void pool(const struct embedder *embedder, struct slice text, float sum[static EMBEDDER_DIMENSIONS])
{
	while (text.size) {
		uint16_t pieces[EMBEDDER_PIECES_MAX];
		size_t size = 0;
		unsigned count;

		while (size < text.size && size < EMBEDDER_WORD_BYTES_MAX && !separator_bytes(text, size))
			size++;
		count = size ? embedder_tokenize(embedder, slice_of(text.data, size), pieces) : 0;
		for (unsigned i = 0; i < count; i++) {
			const struct embedder_row *row = &embedder->rows[pieces[i]];

			vector_add_scaled(sum, row->values, row->scale, EMBEDDER_DIMENSIONS);
		}
		text = slice_after(text, size ? size : separator_bytes(text, 0));
	}
}

bool embedder_embed(const struct embedder *embedder, struct slice text, struct vector *vector,
	int8_t memory[static EMBEDDER_DIMENSIONS])
{
	float sum[EMBEDDER_DIMENSIONS] = {0};

	pool(embedder, text, sum);
	return vector_make(vector, memory, sum, EMBEDDER_DIMENSIONS);
}

bool embedder_embed_terms(const struct embedder *embedder, const struct terms *terms, struct vector *vector,
	int8_t memory[static EMBEDDER_DIMENSIONS])
{
	float sum[EMBEDDER_DIMENSIONS] = {0};

	for (unsigned i = 0; i < terms->count; i++)
		pool(embedder, terms->list[i].text, sum);
	return vector_make(vector, memory, sum, EMBEDDER_DIMENSIONS);
}
