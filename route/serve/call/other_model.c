#include "route/serve/call/other_model.h"

#include "route/routing/deployments/allowed.h"
#include "route/serve/call/shared.h"

#include <sys/param.h>
#include <xxhash.h>

/* ---- one that still works ---- */

static size_t common_bytes(const char *a, const char *b)
{
	size_t bytes = 0;

	while (a[bytes] && a[bytes] == b[bytes])
		bytes++;
	return bytes;
}

/* Names that begin alike are of one maker. Of equally good models, the later name is mostly the newer one. */
static bool is_better(
	const struct model_settings *model, const struct model_settings *best, const struct model_settings *refused)
{
	size_t bytes = common_bytes(model->id, refused->id), best_bytes = common_bytes(best->id, refused->id);

	if (bytes != best_bytes)
		return bytes > best_bytes;
	if (model->quality_milli != best->quality_milli)
		return model->quality_milli > best->quality_milli;
	return strcmp(model->id, best->id) > 0;
}

/* A model that writes stands in only for one that does, and none for a cheaper one. */
static bool is_like(const struct price_settings *price, const struct price_settings *refused)
{
	return price->known && (price->output_pusd > 0) == (refused->output_pusd > 0) &&
	       price->output_pusd <= refused->output_pusd && price->input_pusd <= refused->input_pusd;
}

static bool may_use(const struct request *request, const struct model_settings *model)
{
	const struct settings *settings = request->settings;
	const struct routing_features *routing = &settings->routing.more;

	if (!lists_allow_model(request->snapshot->model_index, routing, request->workspace, request->key, model))
		return false;
	for (unsigned i = 0; i < model->deployment_count; i++)
		if (provider_verdict(routing, request->workspace, request->key,
			    &settings->providers[model->deployments[i].provider]) == VERDICT_CHOSEN)
			return true;
	return false;
}

static int64_t scaled_nusd(int64_t nusd, int64_t pusd, int64_t of_pusd)
{
	return of_pusd > 0 ? (int64_t)((__int128)nusd * pusd / of_pusd) : 0;
}

/* `subject` has no bounds by model yet. */
static bool has_money(const struct call *call, const struct limit_request *limit, const struct limit_subject *subject,
	const struct model_settings *model)
{
	const struct price_settings *price = &model->price, *refused = &call->limits.first_model->price;
	int64_t nusd = MAX(scaled_nusd(limit->ask.nusd, price->input_pusd, refused->input_pusd),
		scaled_nusd(limit->ask.nusd, price->output_pusd, refused->output_pusd));
	struct limit_subject bound;

	return call_bound_subject(call, subject, model, &bound) &&
	       budget_room_of(
		       bound.budgets, bound.budget_count + (model->hosted && bound.has_balance), limit->ask.moment)
			       .unspent_nusd >= MAX(nusd, 1);
}

const struct model_settings *other_model_find(struct call *call, const struct limit_request *limit)
{
	const struct settings *settings = call->request->settings;
	const struct model_settings *refused = call->limits.first_model, *best = NULL;
	const struct limit_subject *subject = refused && !call->endpoint ? limits_subject(call) : NULL;

	for (unsigned i = 0; subject && i < settings->model_count; i++) {
		const struct model_settings *model = &settings->models[i];

		if (model != refused && !model->unlisted && is_like(&model->price, &refused->price) &&
			(!best || is_better(model, best, refused)) && has_money(call, limit, subject, model) &&
			may_use(call->request, model))
			best = model;
	}
	return best;
}

/* ---- one that has served ---- */

/* A meter outlives the settings, so it has only a hash of the model's id. */
static uint64_t name_of(const struct model_settings *model)
{
	return XXH3_64bits(model->id, strlen(model->id)) | 1;
}

void other_model_note_fallback(const struct call *call, const struct model_settings *served)
{
	const struct limit_ask *ask = &call->limits.key.ask;
	const struct limit_subject *subject = ask->price_count ? ask->prices[0].subject : NULL;

	for (unsigned i = 0; subject && served != call->limits.first_model && i < subject->budget_count; i++) {
		const struct budget_scope *scope = &subject->budgets[i];
		int64_t unspent_nusd = budget_room_of(scope, 1, ask->moment).unspent_nusd;

		if (!scope->meter->match || unspent_nusd >= ask->prices[0].nusd)
			continue;
		scope->meter->fallback_unspent_nusd = unspent_nusd;
		scope->meter->fallback_name = name_of(served);
	}
}

const struct model_settings *other_model_fallback(const struct request *request, const struct budget_scope *scope)
{
	const struct settings *settings = request->settings;
	uint64_t name = scope->meter ? scope->meter->fallback_name : 0;

	if (!name || budget_room_of(scope, 1, budget_moment(request->received_wall_ns)).unspent_nusd >
			     scope->meter->fallback_unspent_nusd)
		return NULL;
	for (unsigned i = 0; i < settings->model_count; i++)
		if (name_of(&settings->models[i]) == name)
			return &settings->models[i];
	return NULL;
}
