/* After a difference the diff resumes at the nearest pair of equal lines: not always minimal, but fast. */
#include "tools/tollgate/editor/diff.h"

#include "core/text.h"

#include <sys/param.h>

enum {
	CONTEXT_LINES = 3,
	DISTANCE_MAX = 1000,
	FRAME_BYTES = 256,
	BYTES_A_LINE = 8 /* its sign, and its share of a hunk's head */
};

struct lines {
	struct slice *at; /* each with its line end */
	size_t count, done;
};

struct step {
	char sign;
	struct slice line;
	size_t before, after; /* lines of each text before this step */
};

static struct lines split(struct slice text, struct config_memory *memory)
{
	struct lines lines = {0};

	for (struct slice rest = text; rest.size; slice_cut(&rest, '\n'))
		lines.count++;
	lines.at = config_alloc(memory, lines.count + 1, sizeof(*lines.at));
	for (size_t i = 0; lines.at && i < lines.count; i++) {
		lines.at[i] = slice_cut(&text, '\n');
		lines.at[i].size += text.data != NULL;
	}
	return lines;
}

static void find_equal(const struct lines *a, const struct lines *b, size_t *removed, size_t *added)
{
	for (size_t distance = 0; distance < DISTANCE_MAX; distance++) {
		for (*removed = 0; *removed <= distance && a->done + *removed < a->count; ++*removed) {
			*added = distance - *removed;
			if (b->done + *added < b->count &&
				slice_equal(a->at[a->done + *removed], b->at[b->done + *added]))
				return;
		}
	}
	*removed = a->count - a->done;
	*added = b->count - b->done;
}

/* Returns the number of steps. A sentinel step without a line follows the last. */
static size_t compare(struct lines a, struct lines b, struct step *steps)
{
	size_t count = 0, removed, added;

	for (;; a.done++, b.done++, count++) {
		find_equal(&a, &b, &removed, &added);
		for (; removed; removed--, a.done++)
			steps[count++] = (struct step){'-', a.at[a.done], a.done, b.done};
		for (; added; added--, b.done++)
			steps[count++] = (struct step){'+', b.at[b.done], a.done, b.done};
		steps[count] = (struct step){' ', a.at[a.done], a.done, b.done};
		if (a.done == a.count)
			return count;
	}
}

static void print_hunk(const struct step *step, const struct step *end, struct text *text)
{
	text_string(text, text->size ? "" : "--- current\n+++ new\n");
	text_format(text, "@@ -%zu,%zu +%zu,%zu @@\n", step->before + (end->before > step->before),
		end->before - step->before, step->after + (end->after > step->after), end->after - step->after);
	for (; step < end; step++) {
		text_char(text, step->sign);
		text_add(text, step->line);
		if (!slice_ends_with(step->line, SLICE("\n")))
			text_literal(text, "\n\\ No newline at end of file\n");
	}
}

struct slice diff_unified(struct slice before, struct slice after, struct config_memory *memory)
{
	struct lines a = split(before, memory), b = split(after, memory);
	struct step *steps = config_alloc(memory, a.count + b.count + 1, sizeof(*steps));
	size_t capacity = before.size + after.size + BYTES_A_LINE * (a.count + b.count) + FRAME_BYTES;
	struct text text = text_over(config_alloc(memory, capacity, 1), capacity);
	size_t count = memory->failed ? 0 : compare(a, b, steps);

	for (size_t first = 0, last; first < count; first = last + 1) {
		last = first;
		if (steps[first].sign == ' ')
			continue;
		for (size_t i = first; i < count && i <= last + 2 * CONTEXT_LINES + 1; i++)
			last = steps[i].sign == ' ' ? last : i;
		print_hunk(
			&steps[first - MIN(first, CONTEXT_LINES)], &steps[MIN(last + 1 + CONTEXT_LINES, count)], &text);
	}
	return text_slice(&text);
}
