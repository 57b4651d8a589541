#include "route/metering/limits/bound_spend.h"

#include "route/metering/limits/bind.h"
#include "route/settings/model_index.h"
#include "store/search/model_sums.h"

#include <errno.h>

constexpr uint32_t SUMMED_DAYS = 39; /* the longest window, which a change of its time zone makes */
constexpr uint64_t SUMS_IDLE_NS = 60 * NS_PER_S;

void bound_sums_init(struct bound_sums *sums)
{
	pthread_mutex_init(&sums->lock, nullptr);
}

void bound_sums_fini(struct bound_sums *sums)
{
	trie_fini(&sums->by_scope);
	pthread_mutex_destroy(&sums->lock);
}

static void forget(struct bound_sums *sums)
{
	trie_fini(&sums->by_scope);
	sums->by_scope = (struct trie){0};
}

void bound_sums_free_if_idle(struct bound_sums *sums, uint64_t now_ns)
{
	if (pthread_mutex_trylock(&sums->lock) != 0)
		return;
	if (now_ns > sums->asked_ns + SUMS_IDLE_NS) {
		forget(sums);
		sums->asked_ns = 0;
	}
	pthread_mutex_unlock(&sums->lock);
}

static void close_sums(void *sums)
{
	model_sums_close(sums);
}

/* NULL: out of memory. */
static struct model_sums *sums_for(struct bound_sums *all, const struct bound_name *bound, uint32_t day)
{
	static const enum dimension dimensions[] = {[BUDGET_KEY] = DIMENSION_KEY,
		[BUDGET_TEAM] = DIMENSION_TEAM,
		[BUDGET_WORKSPACE] = DIMENSION_WORKSPACE,
		[BUDGET_USER] = DIMENSION_USER};
	LOCAL_TEXT(name, NAME_BYTES_MAX);
	struct model_sums *sums;

	if (all->day != day)
		forget(all);
	all->day = day;
	text_append(&name, (uint64_t)bound->place, " ", bound->workspace);
	sums = trie_get(&all->by_scope, text_slice(&name));
	if (sums)
		return sums;
	sums = model_sums_open(
		slice_of_string(bound->workspace), dimensions[bound->place], day - MIN(day, SUMMED_DAYS));
	return sums && trie_put(&all->by_scope, text_slice(&name), sums, close_sums) ? sums : nullptr;
}

struct entry_in_index {
	const struct model_index *index;
	const char *match;
};

static bool covers(const void *context, struct slice model, struct slice provider, struct slice upstream_model)
{
	const struct entry_in_index *entry = context;

	return model_entry_covers_call(entry->index, entry->match, model, provider, upstream_model);
}

/* What could be read of damaged receipts still counts. */
static int64_t covered_nusd(const struct limit_binding *b, const struct bound_name *bound, uint32_t start, uint32_t day)
{
	const struct entry_in_index entry = {b->settings->model_index, bound->match};
	struct bound_sums *all = &b->book->bound_sums;
	struct model_sums *sums;
	int64_t nusd = 0;

	pthread_mutex_lock(&all->lock);
	sums = sums_for(all, bound, day);
	if (sums) {
		int rc = model_sums_update(sums, b->store);

		nusd = model_sums_nusd(sums, bound->scope, start * (NS_PER_DAY / BUDGET_QUARTERS_A_DAY),
			(day + 1) * NS_PER_DAY, covers, &entry);
		if (rc == -EIO || rc == -ENOMEM) /* which may pass */
			forget(all);
	}
	all->asked_ns = clock_monotonic_ns();
	pthread_mutex_unlock(&all->lock);
	return nusd;
}

static int64_t scope_nusd(const struct limit_binding *b, const struct bound_name *bound, uint32_t start, uint32_t day)
{
	const bool has_workspace = bound->place == BUDGET_TEAM || bound->place == BUDGET_USER;

	return store_spend_nusd(b->store, scope_kinds[bound->place].counter,
		has_workspace ? slice_of_string(bound->workspace) : bound->scope,
		has_workspace ? bound->scope : SLICE(""), start / BUDGET_QUARTERS_A_DAY, day);
}

static int64_t account_nusd(const struct limit_binding *b, const struct bound_name *bound, uint32_t start, uint32_t day)
{
	return limit_marked_nusd(b, bound->account, start, day);
}

/* Adds a sum up over all of a user's ids. Any other scope has one name. */
static int64_t sum_nusd(typeof(scope_nusd) *nusd_of, const struct limit_binding *b, const struct bound_name *bound,
	uint32_t start, uint32_t day)
{
	char user[NAME_BYTES_MAX];
	struct user_id_walk walk = {b, bound->workspace, .user = user};
	struct bound_name one = *bound;
	int64_t nusd = 0;

	if (bound->place != BUDGET_USER)
		return nusd_of(b, bound, start, day);
	*(char *)mempcpy(user, bound->scope.data, bound->scope.size) = '\0';
	for (const char *id; (id = user_id_next(&walk));) {
		one.scope = slice_of_string(id);
		if (walk.first_day <= day && user_account(bound->workspace, id, bound->match, &one.account))
			nusd += nusd_of(b, &one, MAX(start, walk.first_day * BUDGET_QUARTERS_A_DAY), day);
	}
	return nusd;
}

int64_t limit_bound_spend_nusd(
	const struct limit_binding *b, const struct bound_name *bound, uint32_t start, uint32_t day)
{
	const int64_t all_nusd = sum_nusd(scope_nusd, b, bound, start, day);
	const int64_t marked_nusd = sum_nusd(account_nusd, b, bound, start, day);
	int64_t nusd;

	if (all_nusd <= marked_nusd)
		return marked_nusd;
	nusd = sum_nusd(covered_nusd, b, bound, start, day);
	return MAX(nusd, marked_nusd); /* Only the account has the calls whose advisor was of these models. */
}
