/*
 * Fuzzes what a replay reads. As a posted configuration, the input names no file once it is accepted. As a receipt's
 * inputs, each kind that it is said to have is found.
 */
#include "fuzz/input.h"
#include "route/routing/replay_inputs/replay_inputs.h"
#include "route/admin/what_if/what_if.h"

static void count_complaint(void *context, unsigned, unsigned, const char *message)
{
	assert(*message);
	++*(unsigned *)context;
}

static void check_posted(struct slice yaml)
{
	static const struct settings running;
	unsigned complaints = 0;
	struct settings *settings = what_if_parse(yaml, &running, count_complaint, &complaints);

	assert(!settings == (complaints > 0));
	if (!settings)
		return;
	assert(!settings->catalog_file && !settings->cache.table_file && !settings->log.file);
	assert(!settings->telemetry.sink_count);
	for (unsigned i = 0; i < settings->provider_count; i++)
		assert(!settings->providers[i].tls_ca);
	for (unsigned i = 0; i < settings->project_count; i++)
		for (unsigned k = 0; k < settings->projects[i].endpoint_count; k++)
			assert(!settings->projects[i].endpoints[k].input_schema &&
				!settings->projects[i].endpoints[k].output_schema);
	settings_free(settings);
}

static void check_facts(struct slice bytes)
{
	struct input_charge largest;
	struct replay_inputs inputs;

	inputs_load(&inputs, bytes);
	for (enum input_kind kind = 0; kind < INPUT_KINDS; kind++) {
		bool found = INPUTS_FIRST(&inputs, kind, &largest);

		assert(found == inputs_have(&inputs, kind));
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_posted(slice_of(data, size));
	check_facts(slice_of(data, size));
	return 0;
}
