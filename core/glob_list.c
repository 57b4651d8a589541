/*
 * This is the shift-and algorithm. State N lies in row N % GLOB_ROWS, so advancing all states moves each row to the
 * next, and only the last row has to be shifted.
 */
#include "core/glob_list.h"

#include "core/glob.h"
#include "core/simd.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>

enum {
	WORD_BITS = 64,
	BLOCK_STATES = sizeof(struct glob_states) * 8,
	/* A short list has at most so many globs, and so many bytes that glob_match() may retry at each offset. */
	SHORT_GLOBS = 32,
	SHORT_RETRIED_BYTES = 64,
	STRETCH_BYTES = 32, /* After each stretch of text, a block without a live state is given up. */
	STEPS_PER_BYTE = 8,
	STEM_SEARCH_STEPS = 256,
	SETUP_BYTES = 4, /* Starting a block costs as much as so many bytes. */
};

/* Unrolled, so that the states stay in registers. */
#define FOR_EACH_ROW(row) _Pragma("GCC unroll 4") for (unsigned row = 0; row < GLOB_ROWS; row++)

/* ---- exact names and prefixes ---- */

struct glob_stem {
	struct slice text;
	bool has_star;
	const struct glob_stem *shorter; /* the longest shorter one that matches `text`, or NULL */
};

static bool is_stem(const char *glob)
{
	const char *rest = glob + strcspn(glob, "*?");

	return !*rest || strcmp(rest, "*") == 0;
}

static struct glob_stem stem_of(const char *glob)
{
	const size_t size = strcspn(glob, "*");

	return (struct glob_stem){.text = slice_of(glob, size), .has_star = glob[size] == '*'};
}

static int compare_stems(const void *left, const void *right)
{
	const struct glob_stem *a = left, *b = right;
	const int order = slice_compare(a->text, b->text);

	return order ? order : a->has_star - b->has_star;
}

/* `stem` is the last that does not sort behind the text, so it begins with each stem that matches. NULL: none does. */
static const struct glob_stem *longest_match(const struct glob_stem *stem, struct slice text)
{
	size_t same = 0;

	while (same < MIN(stem->text.size, text.size) && stem->text.data[same] == text.data[same])
		same++;
	while (stem && (stem->text.size > same || (!stem->has_star && stem->text.size < text.size)))
		stem = stem->shorter;
	return stem;
}

static void sort_stems(struct glob_stem *stems, unsigned count)
{
	qsort(stems, count, sizeof(*stems), compare_stems);
	for (unsigned i = 1; i < count; i++)
		stems[i].shorter = slice_equal(stems[i - 1].text, stems[i].text)
					   ? stems[i - 1].shorter
					   : longest_match(&stems[i - 1], stems[i].text);
}

static const struct glob_stem *find_stem(const struct glob_list *list, struct slice text)
{
	unsigned low = 0, high = list->stem_count;

	while (low < high) {
		const unsigned middle = low + (high - low) / 2;

		if (slice_compare(list->stems[middle].text, text) <= 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low ? longest_match(&list->stems[low - 1], text) : NULL;
}

/* ---- compiling ---- */

static bool is_short(const struct strings *globs)
{
	size_t retried_bytes = 0;

	if (globs->count > SHORT_GLOBS)
		return false;
	for (unsigned i = 0; i < globs->count; i++)
		retried_bytes += strlen(globs->list[i]) - strcspn(globs->list[i], "*");
	return retried_bytes <= SHORT_RETRIED_BYTES;
}

/* Returns the glob's first state, and moves `end` behind its last. No glob spans two blocks. */
static size_t place_glob(const char *glob, size_t *end)
{
	size_t count = 1, room = BLOCK_STATES - *end % BLOCK_STATES;

	for (; *glob; glob++)
		count += *glob != '*';
	assert(count <= BLOCK_STATES);
	*end += count <= room ? count : room + count;
	return *end - count;
}

static void set_state(struct glob_states *states, size_t state)
{
	size_t bit = state / GLOB_ROWS;

	states->rows[state % GLOB_ROWS][bit / WORD_BITS] |= UINT64_C(1) << bit % WORD_BITS;
}

static void add_character(struct glob_block *block, size_t state, uint8_t character)
{
	set_state(&block->high[character / GLOB_NIBBLES], state);
	set_state(&block->low[character % GLOB_NIBBLES], state);
	for (unsigned nibble = 0; character == '?' && nibble < GLOB_NIBBLES; nibble++) {
		set_state(&block->high[nibble], state);
		set_state(&block->low[nibble], state);
	}
}

static void add_glob(struct glob_block *block, size_t state, const char *glob)
{
	set_state(&block->starts, state);
	for (const char *at = glob; *at; at++) {
		if (*at == '*')
			set_state(&block->loops, state);
		else
			add_character(block, ++state, (uint8_t)*at);
	}
	set_state(&block->ends, state);
	if (!strpbrk(glob, "*?"))
		set_state(&block->literal_ends, state);
}

static const struct glob_list *compile(const struct strings *globs, struct config_memory *memory, bool with_stems)
{
	struct glob_list *list = memory->failed || is_short(globs) ? NULL : config_alloc(memory, 1, sizeof(*list));
	size_t end = 0;

	if (!list)
		return NULL;
	for (unsigned i = 0; i < globs->count; i++) {
		if (with_stems && is_stem(globs->list[i]))
			list->stem_count++;
		else
			place_glob(globs->list[i], &end);
	}
	list->block_count = (unsigned)((end + BLOCK_STATES - 1) / BLOCK_STATES);
	list->blocks = config_alloc(memory, list->block_count, sizeof(*list->blocks));
	list->stems = config_alloc(memory, list->stem_count, sizeof(*list->stems));
	if (!list->blocks || !list->stems)
		return NULL;
	end = 0;
	for (unsigned i = 0, stem = 0; i < globs->count; i++) {
		size_t first;

		if (with_stems && is_stem(globs->list[i])) {
			list->stems[stem++] = stem_of(globs->list[i]);
			continue;
		}
		first = place_glob(globs->list[i], &end);
		add_glob(&list->blocks[first / BLOCK_STATES], first % BLOCK_STATES, globs->list[i]);
	}
	sort_stems(list->stems, list->stem_count);
	return list;
}

const void *glob_list_compile(const struct strings *globs, struct config_memory *memory)
{
	return compile(globs, memory, true);
}

const struct glob_list *glob_list_compile_blocks(const struct strings *globs, struct config_memory *memory)
{
	return compile(globs, memory, false);
}

size_t glob_list_bytes(const struct glob_list *list)
{
	return sizeof(*list) + list->block_count * sizeof(*list->blocks) + list->stem_count * sizeof(*list->stems);
}

/* ---- matching ---- */

static inline __attribute__((always_inline)) bool has_any(const struct glob_states *states)
{
	glob_row all = {0};

	FOR_EACH_ROW(row)
	all |= states->rows[row];
	return (all[0] | all[1] | all[2] | all[3]) != 0;
}

static inline __attribute__((always_inline)) void advance(
	const struct glob_block *block, struct glob_states *states, uint8_t byte)
{
	const glob_row *high = block->high[byte / GLOB_NIBBLES].rows, *low = block->low[byte % GLOB_NIBBLES].rows;
	const glob_row last = states->rows[GLOB_ROWS - 1];
	/* The bit that wraps round meets the start of a glob, which no byte enters. */
	glob_row before = last << 1 | (glob_row){last[3], last[0], last[1], last[2]} >> (WORD_BITS - 1);

	FOR_EACH_ROW(row)
	{
		const glob_row own = states->rows[row];

		states->rows[row] = (before & high[row] & low[row]) | (own & block->loops.rows[row]);
		before = own;
	}
}

/* The states of the globs that begin with exactly this text. Only a question mark accepts a zero byte. */
static struct glob_states states_after(const struct glob_block *block, struct slice literal)
{
	struct glob_states states = block->starts;

	for (size_t at = 0; at < literal.size; at++) {
		FOR_EACH_ROW(row)
		states.rows[row] &= ~block->loops.rows[row];
		advance(block, &states, (uint8_t)literal.data[at]);
		FOR_EACH_ROW(row)
		states.rows[row] &= ~(block->high[0].rows[row] & block->low[0].rows[row]);
	}
	return states;
}

static inline __attribute__((always_inline)) struct glob_states run_plain(
	const struct glob_block *block, const struct glob_states *from, struct slice text)
{
	struct glob_states states = *from, ends;

	for (size_t at = 0; at < text.size && (!at || has_any(&states));)
		for (const size_t end = MIN(at + STRETCH_BYTES, text.size); at < end; at++)
			advance(block, &states, (uint8_t)text.data[at]);
	FOR_EACH_ROW(row)
	ends.rows[row] = states.rows[row] & block->ends.rows[row];
	return ends;
}

#if SIMD_BUILT
SIMD static struct glob_states run_wide(
	const struct glob_block *block, const struct glob_states *from, struct slice text)
{
	return run_plain(block, from, text);
}
#endif

/* Returns the last states of the globs that match. */
static struct glob_states run_block(const struct glob_block *block, const struct glob_states *from, struct slice text)
{
	return SIMD_OR(run_wide(block, from, text), run_plain(block, from, text));
}

static bool match_short(const struct strings *globs, struct slice text, size_t literal_bytes)
{
	for (unsigned i = 0; i < globs->count; i++)
		if ((!literal_bytes || strcspn(globs->list[i], "*?") >= literal_bytes) &&
			glob_match(globs->list[i], text))
			return true;
	return false;
}

static __attribute__((noinline)) bool match_long(const struct glob_list *list, struct slice text, size_t literal_bytes)
{
	const struct glob_stem *stem = find_stem(list, text);

	if (stem && stem->text.size >= literal_bytes)
		return true;
	for (unsigned i = 0; i < list->block_count; i++) {
		const struct glob_states from = states_after(&list->blocks[i], slice_of(text.data, literal_bytes));
		const struct glob_states ends = run_block(&list->blocks[i], &from, slice_after(text, literal_bytes));

		if (has_any(&ends))
			return true;
	}
	return false;
}

bool glob_list_match(const struct strings *globs, struct slice text, size_t literal_bytes)
{
	assert(literal_bytes <= text.size);
	return globs->compiled ? match_long(globs->compiled, text, literal_bytes)
			       : match_short(globs, text, literal_bytes);
}

size_t glob_list_steps(const struct strings *globs, size_t text_bytes)
{
	const struct glob_list *list = globs->compiled;

	if (!list)
		return (size_t)STEPS_PER_BYTE * globs->count;
	return (list->stem_count ? STEM_SEARCH_STEPS : 0) +
	       (SETUP_BYTES + text_bytes) * STEPS_PER_BYTE * list->block_count;
}

bool glob_block_collect(const struct glob_block *block, struct slice text, struct glob_states *matched)
{
	const struct glob_states ends = run_block(block, &block->starts, text);

	FOR_EACH_ROW(row)
	matched->rows[row] |= ends.rows[row];
	return has_any(&ends);
}

bool glob_block_match_except(const struct glob_block *block, struct slice text, const struct glob_states *ignored)
{
	struct glob_states ends = run_block(block, &block->starts, text);

	FOR_EACH_ROW(row)
	ends.rows[row] &= ~ignored->rows[row];
	return has_any(&ends);
}

void glob_block_keep_literals(const struct glob_block *block, struct glob_states *matched)
{
	FOR_EACH_ROW(row)
	matched->rows[row] &= block->literal_ends.rows[row];
}
