/*
 * The catalog that is built from data/. At the program's start, the lines of those files are indexed by their layout.
 * Each row stays YAML text, so that the gateway parses only the rows that it needs.
 */
#include "route/providers/catalog/model_catalog.h"

#include <assert.h>
#include <err.h>

/* An earlier file wins. */
static const unsigned char files[] = {
#embed "data/by_hand.yaml" suffix(, '\n', )
#embed "data/prices.yaml" suffix(, '\n', )
#embed "data/gaps.yaml" suffix(, '\n', )
#embed "data/facts.yaml"
};

/* A row has some 170 bytes on average, so there is room to spare. Only the pages that are filled take memory. */
enum { FILE_COUNT = 4, ROW_PLACES = sizeof(files) / 64, SECTION_PLACES = ROW_PLACES / 16 };

static struct catalog_source sources[FILE_COUNT + 1];

const struct catalog_source *const catalog_built_in = sources;

/* Copies the first quoted text of the line, since its users need a NUL after it. */
static const char *copy_quoted(struct slice line, char **copies)
{
	char *copy = *copies;

	slice_cut(&line, '"');
	line = slice_cut(&line, '"');
	*copies = (char *)mempcpy(copy, line.data, line.size) + 1;
	return copy;
}

/* Each list begins one place after the list before it, which leaves that one its last item of zeros. */
static __attribute__((constructor)) void index_files(void)
{
	static struct catalog_section sections[SECTION_PLACES];
	static struct catalog_row rows[ROW_PLACES];
	static char names[sizeof(files)];
	struct catalog_source *source = sources;
	struct catalog_section *section = sections;
	struct catalog_row *row = rows;
	char *copies = names;

	for (struct slice rest = slice_of(files, sizeof(files)); rest.size;) {
		const struct slice line = slice_cut(&rest, '\n'), words = slice_trim(line);

		if (!words.size || words.data[0] == '#')
			continue;
		if (slice_starts_with(line, SLICE("  - { names: \"")))
			*row++ = (struct catalog_row){copy_quoted(line, &copies), .yaml = slice_after(line, 4)};
		else if (slice_starts_with(line, SLICE("      "))) /* the row goes on */
			row[-1].yaml.size = (size_t)(line.data + line.size - row[-1].yaml.data);
		else if (slice_starts_with(line, SLICE("- name: \"")))
			*section++ = (struct catalog_section){copy_quoted(line, &copies), ++row};
		else if (slice_starts_with(line, SLICE("source: \"")))
			*source++ = (struct catalog_source){copy_quoted(line, &copies), ++section};
		else if (!slice_equal(line, SLICE("providers:")) && !slice_equal(line, SLICE("  models:")))
			errx(1, "catalog/data: expected a source, a provider, a row or its continuation: %.*s",
				(int)line.size, line.data);
		assert(source <= sources + FILE_COUNT && section < sections + SECTION_PLACES &&
			row < rows + ROW_PLACES);
	}
}
