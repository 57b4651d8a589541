/* The order of models: see rank.h. */
#include "route/routing/auto/rank.h"

static enum receipt_verdict judge(const struct rank_model *m, const struct rank_rules *rules)
{
	if (m->verdict != VERDICT_CHOSEN)
		return m->verdict;
	if (m->model->context_window && rules->tokens > m->model->context_window)
		return VERDICT_TOO_SMALL_CONTEXT;
	if (m->model->quality_milli < rules->quality_milli)
		return VERDICT_BELOW_QUALITY;
	if (rules->latency_ns && m->latency_ns > rules->latency_ns)
		return VERDICT_SLOWER;
	return VERDICT_CHOSEN;
}

static unsigned count_verdict(const struct rank_model *models, unsigned count, enum receipt_verdict verdict)
{
	unsigned found = 0;

	for (unsigned i = 0; i < count; i++)
		found += models[i].verdict == verdict;
	return found;
}

/* Of those with `verdict`, the one that misses least, by quality or by latency, is in after all. */
static void relent(struct rank_model *models, unsigned count, enum receipt_verdict verdict)
{
	struct rank_model *best = NULL;

	for (unsigned i = 0; i < count; i++) {
		struct rank_model *m = &models[i];

		if (m->verdict != verdict)
			continue;
		if (!best || (verdict == VERDICT_SLOWER ? m->latency_ns < best->latency_ns
							: m->model->quality_milli > best->model->quality_milli))
			best = m;
	}
	if (best)
		best->verdict = VERDICT_CHOSEN;
}

static int compare(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

/* A price that is not known is dearer than any. */
static int by_cost(const struct rank_model *a, const struct rank_model *b)
{
	return compare(rank_is_priced(a) ? (uint64_t)a->cost_nusd : UINT64_MAX,
		rank_is_priced(b) ? (uint64_t)b->cost_nusd : UINT64_MAX);
}

/* One that was never tried is tried. */
static int by_latency(const struct rank_model *a, const struct rank_model *b)
{
	return compare(a->latency_ns, b->latency_ns);
}

static int by_quality(const struct rank_model *a, const struct rank_model *b)
{
	return compare(b->model->quality_milli, a->model->quality_milli);
}

typedef int (*order)(const struct rank_model *a, const struct rank_model *b);

static const order orders[][3] = {
	[PRIORITY_COST] = {by_cost, by_quality, by_latency},
	[PRIORITY_LATENCY] = {by_latency, by_cost, by_quality},
	[PRIORITY_QUALITY] = {by_quality, by_cost, by_latency},
};

bool rank_is_better(const struct rank_model *a, const struct rank_model *b, enum route_priority priority)
{
	for (unsigned i = 0; i < 3; i++) {
		int difference = orders[priority][i](a, b);

		if (difference)
			return difference < 0;
	}
	return a->model < b->model; /* as declared */
}

static bool goes_before(const struct rank_model *a, const struct rank_model *b, enum route_priority priority)
{
	return a->preference == b->preference ? rank_is_better(a, b, priority) : a->preference < b->preference;
}

static void swap(struct rank_model *a, struct rank_model *b)
{
	struct rank_model held = *a;

	*a = *b;
	*b = held;
}

static void sift_down(struct ranking *ranking, unsigned at)
{
	struct rank_model *models = ranking->models;

	for (unsigned child = 2 * at + 1; child < ranking->count; at = child, child = 2 * at + 1) {
		if (child + 1 < ranking->count && goes_before(&models[child + 1], &models[child], ranking->priority))
			child++;
		if (!goes_before(&models[child], &models[at], ranking->priority))
			return;
		swap(&models[child], &models[at]);
	}
}

struct ranking ranking_open(struct rank_model *models, unsigned count, enum route_priority priority)
{
	struct ranking ranking = {models, count, priority};

	for (unsigned i = count / 2; i > 0; i--)
		sift_down(&ranking, i - 1);
	return ranking;
}

const struct rank_model *ranking_take(struct ranking *ranking)
{
	if (!ranking->count)
		return NULL;
	swap(&ranking->models[0], &ranking->models[--ranking->count]);
	sift_down(ranking, 0);
	return &ranking->models[ranking->count];
}

unsigned rank_judge(struct rank_model *models, unsigned count, const struct rank_rules *rules)
{
	unsigned fit = 0;

	for (unsigned i = 0; i < count; i++)
		models[i].verdict = judge(&models[i], rules);
	if (count_verdict(models, count, VERDICT_CHOSEN) == 0)
		relent(models, count, VERDICT_SLOWER);
	if (count_verdict(models, count, VERDICT_CHOSEN) == 0 && !rules->quality_asked)
		relent(models, count, VERDICT_BELOW_QUALITY);
	for (unsigned i = 0; i < count; i++)
		if (models[i].verdict == VERDICT_CHOSEN)
			swap(&models[i], &models[fit++]);
	return fit;
}

static void sort(struct rank_model *models, unsigned count, enum route_priority priority)
{
	struct ranking ranking = ranking_open(models, count, priority);

	while (ranking.count)
		ranking_take(&ranking);
	for (unsigned i = 0; i < count / 2; i++)
		swap(&models[i], &models[count - 1 - i]);
}

unsigned rank_models(struct rank_model *models, unsigned count, const struct rank_rules *rules)
{
	unsigned fit = rank_judge(models, count, rules);

	sort(models, fit, rules->priority);
	if (fit < count)
		sort(models + fit, count - fit, rules->priority);
	return fit;
}

enum receipt_verdict rank_behind(enum route_priority priority)
{
	static const enum receipt_verdict verdicts[] = {
		[PRIORITY_COST] = VERDICT_DEARER,
		[PRIORITY_LATENCY] = VERDICT_SLOWER,
		[PRIORITY_QUALITY] = VERDICT_BELOW_QUALITY,
	};

	return verdicts[priority];
}

uint32_t rank_quality_milli(enum route_bucket bucket, uint32_t threshold_milli)
{
	static const uint32_t percent[] = {[BUCKET_SIMPLE] = 60, [BUCKET_STANDARD] = 80, [BUCKET_COMPLEX] = 100};

	return (uint32_t)((uint64_t)threshold_milli * percent[bucket] / 100);
}
