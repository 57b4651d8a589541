#include "store/search/model_sums.h"

#include "core/array.h"
#include "core/clock.h"
#include "store/charges.h"
#include "store/search/search.h"
#include "store/search/summaries.h"
#include "store/store_internal.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdlib.h>

constexpr uint64_t SUMMED_NS = 900 * NS_PER_S;
constexpr uint32_t SUMS_MAX = 1 << 22;
constexpr unsigned LOOKED_BACK = 8; /* Receipts come nearly in order, so a name's sum is among its latest. */

struct model_sum {
	uint32_t earlier; /* the number of the name's previous sum; 0: none */
	uint32_t model, quarter;
	int64_t nusd;
};

enum verdict : uint8_t { NOT_ASKED, NOT_COVERED, COVERED };

struct model_sums {
	enum dimension by;
	uint32_t first_day;
	int error;
	bool has_summaries;
	uint64_t last_block;        /* that is summed */
	struct names names, models; /* a model is its id, NUL, a provider, NUL and the hash of its upstream name */
	struct names upstreams;
	uint32_t *latest; /* by a name's number minus one: the number of its latest sum */
	struct summed_model {
		uint32_t upstream;    /* its number */
		enum verdict verdict; /* during model_sums_nusd() */
	} *known;                     /* by a model's number minus one */
	struct model_sum *sums;       /* by their number minus one */
	size_t latest_capacity, known_capacity, sum_capacity;
	uint32_t sum_count;
	struct store_query query;
	char workspace[];
};

struct model_sums *model_sums_open(struct slice workspace, enum dimension by, uint32_t first_day)
{
	struct model_sums *sums = calloc(1, sizeof(*sums) + workspace.size);

	if (!sums)
		return nullptr;
	sums->by = by;
	sums->first_day = first_day;
	sums->query.filter = (struct receipt_filter){.since_ns = first_day * NS_PER_DAY, .min_cost_nusd = 1};
	sums->query.filter.equals[DIMENSION_WORKSPACE] =
		slice_of(memcpy(sums->workspace, workspace.data, workspace.size), workspace.size);
	return sums;
}

void model_sums_close(struct model_sums *sums)
{
	names_clear(&sums->names);
	names_clear(&sums->models);
	free(sums->latest);
	names_clear(&sums->upstreams);
	free(sums->known);
	free(sums->sums);
	free(sums);
}

static int64_t sum_of(int64_t a, int64_t b)
{
	int64_t sum;

	return ckd_add(&sum, a, b) ? INT64_MAX : sum;
}

static int add_sum(struct model_sums *sums, uint32_t *latest, struct model_sum more)
{
	for (uint32_t at = *latest, i = 0; at && i < LOOKED_BACK; at = sums->sums[at - 1].earlier, i++) {
		struct model_sum *sum = &sums->sums[at - 1];

		if (sum->model == more.model && sum->quarter == more.quarter) {
			sum->nusd = sum_of(sum->nusd, more.nusd);
			return 0;
		}
	}
	if (sums->sum_count == SUMS_MAX)
		return -E2BIG;
	if (!ARRAY_RESERVE(sums->sums, sums->sum_capacity, sums->sum_count + 1))
		return -ENOMEM;
	more.earlier = *latest;
	sums->sums[sums->sum_count] = more;
	*latest = ++sums->sum_count;
	return 0;
}

struct spend {
	struct slice name, model, provider;
	uint64_t wall_ns;
	int64_t nusd;
	struct kv *kv;  /* null: it has no receipt */
	uint64_t place; /* of its receipt */
	uint16_t upstream_hash;
};

struct upstream_search {
	struct names *upstreams;
	uint16_t hash;
};

static int add_upstream(void *context, const struct receipt *part, bool)
{
	const struct upstream_search *search = context;

	return segment_hash_upstream(part->upstream_model) == search->hash
		       ? names_add(search->upstreams, part->upstream_model)
		       : 0;
}

/* Returns the number of the upstream name, 0 if the receipt has just expired, or -errno. */
static int read_upstream(struct model_sums *sums, const struct spend *spend)
{
	const uint16_t index = (uint16_t)spend->place;
	struct block_view view;
	struct receipt receipt;
	struct kv_row row;
	int rc = spend->kv ? block_get(spend->kv, spend->place >> PLACE_INDEX_BITS, &row) : -ENOENT;

	if (rc < 0)
		return rc == -ENOENT ? 0 : rc;
	if (block_view_open(&view, row.value) == 0 && index < view.count && block_read_receipt(&view, index, &receipt))
		rc = charges_each(
			&receipt, add_upstream, &(struct upstream_search){&sums->upstreams, spend->upstream_hash});
	kv_row_fini(&row);
	return rc;
}

/* Returns its number, or -errno. A model's upstream name may have changed, so its first receipt is read for that. */
static int add_model(struct model_sums *sums, const struct spend *spend)
{
	LOCAL_TEXT(key, 3 * DIMENSION_VALUE_BYTES);
	uint32_t number;
	int upstream;

	text_append(&key, spend->model, SLICE("\0"), spend->provider, SLICE("\0"),
		slice_of(&spend->upstream_hash, sizeof(spend->upstream_hash)));
	number = names_find(&sums->models, text_slice(&key));
	if (number)
		return (int)number;
	upstream = read_upstream(sums, spend);
	if (upstream < 0)
		return upstream;
	if (!ARRAY_RESERVE(sums->known, sums->known_capacity, sums->models.count + 1))
		return -ENOMEM;
	sums->known[sums->models.count].upstream = (uint32_t)upstream;
	return names_add(&sums->models, text_slice(&key));
}

static int add(struct model_sums *sums, struct spend spend)
{
	const uint32_t name_count = sums->names.count;
	int name, model;

	if (!spend.name.size || !spend.model.size)
		return 0;
	if (!ARRAY_RESERVE(sums->latest, sums->latest_capacity, name_count + 1))
		return -ENOMEM;
	sums->latest[name_count] = 0;
	name = names_add(&sums->names, spend.name);
	model = name < 0 ? name : add_model(sums, &spend);
	if (model < 0)
		return model;
	return add_sum(sums, &sums->latest[name - 1],
		(struct model_sum){0, (uint32_t)model, (uint32_t)(spend.wall_ns / SUMMED_NS), spend.nusd});
}

/* Expired calls count from the first of their day's, so that none counts in a window that began after it. */
static int add_summary(void *context, const struct summary *summary)
{
	struct model_sums *sums = context;
	const struct slice *values = summary->values;

	if (!slice_equal(values[DIMENSION_WORKSPACE], sums->query.filter.equals[DIMENSION_WORKSPACE]))
		return 0;
	return add(sums, (struct spend){values[sums->by], values[DIMENSION_MODEL], values[DIMENSION_PROVIDER],
				 summary->first_ns, summary->sum.counter.spend_nusd, nullptr, 0, 0});
}

/* The summaries come first, so that a receipt which expires meanwhile does not count twice. */
static int begin(struct search *search)
{
	struct model_sums *sums = container_of(search->query, struct model_sums, query);
	const uint32_t today = (uint32_t)(clock_wall_ns() / NS_PER_DAY);
	struct kv_walk *walk;
	int rc = 0;

	for (uint32_t day = sums->first_day; !sums->has_summaries && rc == 0 && day <= today; day++)
		rc = summaries_each(search->kv, day, add_summary, sums);
	sums->has_summaries = true;
	walk = kv_walk_open(search->kv, KV_RECEIPTS);
	if (!walk)
		return -EIO;
	block_seek_back(walk, UINT64_MAX);
	search->floor = sums->last_block;
	if (kv_walk_valid(walk))
		sums->last_block = block_of_key(kv_walk_key(walk));
	search->block = sums->last_block;
	return kv_walk_finish(walk, rc);
}

static struct slice name_in(const struct column *column, size_t row)
{
	return column->values[row] <= column->name_count ? column->names[column->values[row]] : SLICE_NONE;
}

static int take(struct search *search)
{
	struct model_sums *sums = container_of(search->query, struct model_sums, query);
	const struct column *name = search_column(search, sums->by), *model = search_column(search, DIMENSION_MODEL),
			    *provider = search_column(search, DIMENSION_PROVIDER),
			    *wall = search_column(search, COLUMN_WALL_NS), *place = search_column(search, COLUMN_PLACE),
			    *cost = search_column(search, COLUMN_COST_NUSD),
			    *upstream = search_column(search, COLUMN_UPSTREAM_MODEL);
	int rc = search->error;

	for (size_t row = 0; rc == 0 && row < search->segment.rows; row++)
		if (search->matches[row] && place->values[row] >> PLACE_INDEX_BITS > search->floor)
			rc = add(sums, (struct spend){name_in(name, row), name_in(model, row), name_in(provider, row),
					       wall->values[row], (int64_t)cost->values[row], search->kv,
					       place->values[row], (uint16_t)upstream->values[row]});
	return rc;
}

static int print_nothing(struct search *)
{
	return 0;
}

int model_sums_read(struct model_sums *sums, struct kv *kv)
{
	static const struct collector collector = {
		.state_bytes = 1, .begin = begin, .take = take, .print = print_nothing};
	int rc = sums->error ? sums->error : -EAGAIN;

	for (sums->query.slice_count = 0; rc == -EAGAIN; sums->query.slice_count++)
		rc = search_run(kv, &sums->query, &collector);
	return sums->error = rc;
}

int model_sums_update(struct model_sums *sums, const struct store *store)
{
	return model_sums_read(sums, store->kv);
}

int64_t model_sums_nusd(struct model_sums *sums, struct slice name, uint64_t since_ns, uint64_t until_ns,
	model_sums_covers *covers, const void *context)
{
	const uint32_t number = names_find(&sums->names, name);
	int64_t nusd = 0;

	if (!number)
		return 0;
	for (uint32_t i = 0; i < sums->models.count; i++)
		sums->known[i].verdict = NOT_ASKED;
	for (uint32_t at = sums->latest[number - 1]; at; at = sums->sums[at - 1].earlier) {
		const struct model_sum *sum = &sums->sums[at - 1];
		struct summed_model *known = &sums->known[sum->model - 1];

		if (sum->quarter < since_ns / SUMMED_NS || sum->quarter >= until_ns / SUMMED_NS)
			continue;
		if (known->verdict == NOT_ASKED) {
			struct slice key = names_at(&sums->models, sum->model);
			const struct slice model = slice_cut(&key, '\0'), provider = slice_cut(&key, '\0');

			known->verdict = covers(context, model, provider, names_at(&sums->upstreams, known->upstream))
						 ? COVERED
						 : NOT_COVERED;
		}
		if (known->verdict == COVERED)
			nusd = sum_of(nusd, sum->nusd);
	}
	return nusd;
}
