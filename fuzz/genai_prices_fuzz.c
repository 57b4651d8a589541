/*
 * Fuzzes the converter of genai-prices' data. What is refused must say why. What is taken must be a catalog file with
 * one valid, priced row for each model, whatever the names in the data hold.
 *
 * An input: the document.
 */
#include "fuzz/document.h"
#include "route/settings/catalog.h"
#include "tools/tollgate/genai_prices/genai_prices.h"

enum { YAML_BYTES = 1 << 16, UNUSED_BYTES = 512 /* so that it fills */, MEMORY_BYTES = 64 << 20 };

static void expect_catalog(const struct genai_conversion *conversion)
{
	struct config_memory memory;
	struct config_report errors;
	struct schema_walk walk = {.memory = &memory, .errors = &errors, .warnings = &errors};
	const struct config_node *file;
	const struct catalog_source *catalog;
	unsigned row_count = 0;

	config_memory_init(&memory, MEMORY_BYTES);
	config_report_init(&errors, &memory);
	file = catalog_parse(text_slice(&conversion->yaml), &memory, &errors);
	assert(file && errors.count == 0);
	catalog = catalog_with_file(file, &memory);
	assert(catalog);
	for (const struct catalog_section *section = catalog->sections; section->providers; section++) {
		for (const struct catalog_row *row = section->rows; row->names; row++, row_count++) {
			struct catalog_model facts;

			settings_catalog_priced_row(&walk, row, &facts);
			assert(facts.price.known && errors.count == 0);
		}
	}
	assert(row_count == conversion->model_count);
	config_memory_fini(&memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char yaml[YAML_BYTES], unused[UNUSED_BYTES];
	struct genai_conversion conversion = {.source = "fuzz",
		.day = "2026-06-01",
		.yaml = text_over(yaml, sizeof(yaml)),
		.unused = text_over(unused, sizeof(unused))};
	struct json_parser *parser;
	struct json_error error;
	char *document;

	if (size > DOCUMENT_MAX_BYTES)
		return 0;
	parser = json_parser_open(DOCUMENT_MAX_BYTES);
	assert(parser);
	document = padded_copy(slice_of((const char *)data, size));
	if (json_parse(parser, slice_of(document, size), &error) == 0) {
		if (genai_convert(parser, &conversion))
			expect_catalog(&conversion);
		else
			assert(*conversion.error);
	}
	json_parser_close(parser);
	free(document);
	return 0;
}
