/*
 * Fuzzes the normaliser of paths. The input is a path, and after a "?" a query. A path that it accepts is its own
 * normal form, and a server that decodes it once or twice finds no dot segment, and stays in a route that matches.
 */
#include "fuzz/input.h"
#include "proto/http/path.h"

static void check_decoded(struct slice normal)
{
	char *decoded = malloc(normal.size + 1), *twice = malloc(normal.size + 1);
	struct slice path = slice_of(decoded, text_percent_decode(normal, decoded));

	assert(text_percent_decode(path, twice) == path.size);
	assert(!slice_contains(path, SLICE("//")));
	if (http_path_match(SLICE("/*/a"), normal) == HTTP_PATH_MATCHES) {
		struct slice rest = slice_after(path, 1);

		slice_cut(&rest, '/');
		assert(slice_equal(rest, SLICE("a")) || slice_equal(rest, SLICE("a/")));
	}
	for (size_t i = 0; i < path.size; i++)
		assert((unsigned char)path.data[i] >= ' ' && path.data[i] != '\\');
	while (path.size) {
		struct slice segment = slice_cut(&path, '/');

		segment = slice_trim(slice_cut(&segment, ';'));
		assert(!slice_equal(segment, SLICE(".")) && !slice_equal(segment, SLICE("..")));
	}
	free(decoded);
	free(twice);
}

static struct text room_for(struct slice path)
{
	return text_over(malloc(HTTP_PATH_GROWTH * path.size + !path.size), HTTP_PATH_GROWTH * path.size);
}

static void check_normal(struct slice normal)
{
	struct text again = room_for(normal);
	const char *objection = http_path_normalise(normal, &again);
	bool below = slice_equal(normal, SLICE("/a")) || slice_starts_with(normal, SLICE("/a/"));

	assert(!objection && slice_equal(text_slice(&again), normal));
	for (size_t i = 0; i < normal.size; i++)
		assert(normal.data[i] > ' ' && normal.data[i] < 0x7f && normal.data[i] != '?' && normal.data[i] != '#');
	assert((http_path_match(SLICE("/a/**"), normal) == HTTP_PATH_MATCHES) == below);
	check_decoded(normal);
	free(again.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *target = copy_of(slice_of((const char *)data, size));
	struct slice query = slice_of(target, size), path = slice_cut(&query, '?');
	struct text normal = room_for(path);

	if ((!path.size || path.data[0] == '/') && !http_path_normalise(path, &normal))
		check_normal(text_slice(&normal));
	if (!http_query_objection(query))
		assert(!slice_starts_with(query, SLICE("_method=")) && !slice_contains(query, SLICE("&_method=")));
	free(normal.data);
	free(target);
	return 0;
}
