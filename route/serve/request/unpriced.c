/* See unpriced.h. The models that were warned of are a set of hashes, to which shards only ever add. */
#include "route/serve/request/unpriced.h"

#include <xxhash.h>

enum { PROBES_MAX = 64 };

enum lack { LACKS_PRICE, LACKS_PRICE_OF_WAY, LACKS_OWN_PRICE };

/* False also where the set is too full, so that no model is warned of at every call. */
static bool add_new(struct services *services, const char *id, enum lack lack)
{
	const uint64_t hash = XXH3_64bits_withSeed(id, strlen(id), lack);
	const uint32_t mark = (uint32_t)(hash >> 32) | 1; /* 0 is an empty slot */

	for (unsigned i = 0; i < PROBES_MAX; i++) {
		_Atomic uint32_t *slot = &services->unpriced_models[(hash + i) % SETTINGS_MODELS_MAX];
		uint32_t found = atomic_load_explicit(slot, memory_order_relaxed);

		if (found == 0 && atomic_compare_exchange_strong(slot, &found, mark))
			return true;
		if (found == mark)
			break;
	}
	return false;
}

static void warn_of_relative(const struct worker *worker, const struct model_settings *model)
{
	const struct log_field fields[] = {LOG_TEXT("model", slice_of_string(model->id)),
		LOG_TEXT("priced_like", slice_of_string(model->price.relative))};

	if (worker->log && add_new(worker->services, model->id, LACKS_OWN_PRICE))
		log_say(worker->log, LOG_WARN,
			"a model is newer than the catalog, so it is priced like an earlier version: run `tollgate "
			"catalog update`, or give it a `price` in the configuration",
			fields, countof(fields));
}

void unpriced_warn(const struct worker *worker, const struct model_settings *model)
{
	const struct log_field field = LOG_TEXT("model", slice_of_string(model->id));

	if (model->price.relative)
		warn_of_relative(worker, model);
	else if (worker->log && add_new(worker->services, model->id, LACKS_PRICE))
		log_say(worker->log, LOG_WARN,
			"a model has no price, so its calls count as 0 USD and budgets refuse them: run `tollgate "
			"catalog update`, "
			"or give it a `price` in the configuration",
			&field, 1);
}

void unpriced_warn_of_way(const struct worker *worker, const struct model_settings *model, const char *setting)
{
	const struct log_field fields[] = {
		LOG_TEXT("model", slice_of_string(model->id)), LOG_TEXT("setting", slice_of_string(setting))};

	if (worker->log && add_new(worker->services, model->id, LACKS_PRICE_OF_WAY))
		log_say(worker->log, LOG_WARN,
			"a provider served a call in a way that has no price, so such calls are booked at the standard "
			"rates: run `tollgate catalog update`, or give the model a `price` with this setting",
			fields, countof(fields));
}
