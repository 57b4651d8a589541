/* Fuzzes the translation of LiteLLM files: it tells an error, or gives YAML with an origin for each line. */
#include "fuzz/input.h"
#include "tools/tollgate/litellm/adapt.h"

#include <errno.h>

enum { TEXT_MAX_BYTES = 4096 };

static int read_file(const char *path, char **data, size_t *size)
{
	if (strcmp(path, "more.yaml") != 0)
		return -ENOENT;
	*data = strdup("model_list: [{model_name: m, litellm_params: {model: o3}}]\nrouter_settings: {timeout: 1}");
	assert(*data);
	*size = strlen(*data);
	return 0;
}

static char *variable(const char *name)
{
	return *name == 'A' ? "openai/\xff\"\n" : *name == 'N' ? "7" : NULL;
}

static void count_errors(void *count, struct adapt_place place, enum adapt_verdict verdict, const char *message)
{
	assert(place.file && *message);
	*(unsigned *)count += verdict == ADAPT_ERROR;
}

/* A part of the input may end up deeper than it was. */
static void allow_only_depth(void *, unsigned, unsigned, const char *message)
{
	assert(strstr(message, "nested too deeply"));
}

static void check_result(struct adaptation *result)
{
	const struct config_source source = {.yaml = result->yaml, .verbatim = true};
	struct config_report errors;
	unsigned lines = 0;
	bool has_long_line = false; /* YAML bounds a name at 1,024 bytes */

	for (struct slice rest = result->yaml; rest.size; lines++) {
		has_long_line |= slice_cut(&rest, '\n').size > 1000;
		assert(lines < result->line_count && result->origins[lines].file);
	}
	assert(lines == result->line_count);
	config_report_init(&errors, &result->memory);
	config_parse(&source, &result->memory, &errors);
	if (!has_long_line)
		config_report_tell(&errors, allow_only_depth, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned errors = 0;
	const struct adapt_options options = {.path = "config.yaml",
		.read_file = read_file,
		.variable = variable,
		.tell = count_errors,
		.context = &errors};
	struct adaptation result;
	bool good;

	if (!size || size > TEXT_MAX_BYTES)
		return 0;
	good = adapt(slice_of(data, size), &options, &result);
	assert(good == (errors == 0));
	if (good)
		check_result(&result);
	config_memory_fini(&result.memory);
	return 0;
}
