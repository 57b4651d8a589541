/* Keys that nobody uses, and keys that may use far more models than they do. */
#include "route/admin/recommendations/rules.h"

enum { IDLE_DAYS = 14, WIDE_REQUESTS_MIN = 100, WIDE_DAYS_MIN = 3, WIDE_RETENTION_DAYS_MIN = 14 };

bool review_key_is_active(const struct review *review, const struct key_settings *key)
{
	return key && strcmp(tenant_key_status(key, review->coverage.until_ns), "active") == 0;
}

static const struct key_settings *key_of(const struct review *review, const struct recommendation *applied)
{
	return key_find_by_id(review->traffic.snapshot->keys, recommendation_word(applied, 0));
}

static bool count_call(const struct review *, struct recommendation *applied, const struct receipt *receipt)
{
	return slice_equal(receipt->key_id, recommendation_word(applied, 0));
}

/* ---- idle ---- */

/* Uses the totals, since receipts expire. A key from the file has no date, so only earlier calls show its age. */
static void judge_idle(struct review *review, const struct tenant *tenant)
{
	const struct key_settings *key = &tenant->item.key;
	const struct scan_counter name = {COUNTER_KEY, slice_of_string(key->id), SLICE("")};
	uint64_t now_ns = review->coverage.until_ns, earlier;
	uint32_t today = (uint32_t)(now_ns / LIMIT_DAY_NS);
	const struct key_traffic *used = trie_get(&review->traffic.keys, name.first);
	struct recommendation draft;
	struct text evidence;

	if (!review_key_is_active(review, key) || (used && used->last_ns + IDLE_DAYS * LIMIT_DAY_NS > now_ns))
		return;
	if (!(key->scopes & ~(SCOPE_MODELS | SCOPE_RECEIPTS))) /* Calls with these scopes leave no receipt. */
		return;
	if (MAX(tenant->meta.created_ns, tenant->meta.updated_ns) + IDLE_DAYS * LIMIT_DAY_NS > now_ns)
		return;
	earlier = review->total(review, name, 0, 0).receipts;
	if (earlier ? review->total(review, name, today - IDLE_DAYS, today + 1).receipts > 0 : tenant->declared)
		return;
	recommendation_begin(&draft, RECOMMEND_IDLE_KEY, name.first);
	WRITE(draft.title, "Disable the idle key %s", key->name);
	WRITE(draft.description, "It has made no call for %d days. A disabled key can be enabled again.", IDLE_DAYS);
	evidence = TEXT_OF(draft.evidence);
	json_put_string(&evidence, "workspace", key->workspace);
	json_put_u64(&evidence, "idle_days", IDLE_DAYS);
	json_put_u64(&evidence, "earlier_requests", earlier);
	draft.estimate = 1;
	recommendation_target(&draft, TARGET_KEY, key->id);
	recommendation_set(&draft, "disabled", "true");
	review_offer(review, &draft);
}

/* Keys must not look idle just because the gateway was off. */
static void find_idle(struct review *review)
{
	if (review->traffic.last_ns + IDLE_DAYS * LIMIT_DAY_NS <= review->coverage.until_ns)
		return;
	for (const struct trie_entry *at = NULL;
		row_next(&review->traffic.snapshot->keys->by_id[TENANT_KEY], &at) && review_goes_on(review);)
		if (!((const struct tenant *)at->value)->item.key.people) /* which cannot be disabled */
			judge_idle(review, at->value);
}

static int64_t keys_closed(struct review *review, const struct recommendation *applied)
{
	return !review_key_is_active(review, key_of(review, applied));
}

const struct recommendation_rule rule_idle_key = {"idle_key", "usage", "keys_closed", text_i64, .needs_all_nodes = true,
	find_idle, count_call, keys_closed, .type = RECOMMENDATION_USAGE};

/* ---- too wide ---- */

static unsigned count_allowed(const struct snapshot *snapshot, const struct key_settings *key)
{
	const struct settings *settings = snapshot->settings;
	unsigned count = 0;

	for (unsigned i = 0; key && i < settings->model_count; i++)
		count += key_allows_model(snapshot->model_index, key, &settings->models[i]);
	return count;
}

static void need(const struct traffic *traffic, bool *needed, char *const *names, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		const struct model_settings *model = traffic_model(traffic, slice_of_string(names[i]));

		if (model)
			needed[model - traffic->snapshot->settings->models] = true;
	}
}

/* Lists the models that the key used, and those that a fallback or a rule may send it to. Returns their count. */
static unsigned list_needed(const struct traffic *traffic, const struct key_settings *key,
	const struct key_traffic *used, struct text *json)
{
	const struct settings *settings = traffic->snapshot->settings;
	const struct workspace_settings *workspace = traffic_workspace(traffic, key);
	const struct strings *chain = routing_defaults(settings, workspace, key).fallback_chain;
	bool needed[SETTINGS_MODELS_MAX] = {false};
	unsigned count = 0;

	need(traffic, needed, chain->list, chain->count);
	for (unsigned i = 0; i < settings->routing.more.rule_count; i++)
		need(traffic, needed, &settings->routing.more.rules[i].use_model, 1);
	for (unsigned i = 0; i < used->model_count; i++) {
		need(traffic, needed, &used->models[i]->id, 1);
		need(traffic, needed, used->models[i]->fallback.list, used->models[i]->fallback.count);
	}
	for (unsigned i = 0; i < settings->model_count; i++) {
		if (!needed[i] || !key_allows_model(traffic->snapshot->model_index, key, &settings->models[i]))
			continue;
		json_put_string(json, NULL, settings->models[i].id);
		count++;
	}
	return count;
}

static void judge_wide(struct review *review, const struct key_settings *key, const struct key_traffic *used)
{
	const struct snapshot *snapshot = review->traffic.snapshot;
	unsigned allowed = count_allowed(snapshot, key), needed;
	struct recommendation draft;
	char memory[sizeof(draft.description) - 256] = "";
	struct text list = TEXT_OF(memory), evidence;

	needed = list_needed(&review->traffic, key, used, &list);
	if (!needed || 2 * needed > allowed || list.full)
		return;
	recommendation_begin(&draft, RECOMMEND_WIDE_KEY, slice_of_string(key->id));
	WRITE(draft.title, "Narrow the key %s to the models that it uses", key->name);
	WRITE(draft.description, "It may use %u models, and needs %u with their fallbacks.", allowed, needed);
	evidence = TEXT_OF(draft.evidence);
	json_put_u64(&evidence, "requests", used->served);
	json_put_u64(&evidence, "days_of_use", (unsigned)__builtin_popcount(used->days));
	json_put_time(&evidence, "first_request_at", used->first_ns);
	json_put_u64(&evidence, "models_allowed", allowed);
	json_put_u64(&evidence, "models_needed", needed);
	draft.estimate = allowed - needed;
	draft.before[0] = allowed;
	recommendation_target(&draft, TARGET_KEY, key->id);
	recommendation_set(&draft, "models", "[%s]", memory);
	review_offer(review, &draft);
}

static bool keeps_receipts(const struct review *review, const struct key_settings *key)
{
	const struct workspace_settings *workspace = traffic_workspace(&review->traffic, key);

	return workspace && workspace->receipts_days >= WIDE_RETENTION_DAYS_MIN;
}

/* A young key may not have shown all that it is for. */
static bool is_well_known(const struct review *review, const struct key_traffic *used)
{
	return used->served >= WIDE_REQUESTS_MIN && __builtin_popcount(used->days) >= WIDE_DAYS_MIN &&
	       used->first_ns + WIDE_DAYS_MIN * LIMIT_DAY_NS <= review->coverage.until_ns;
}

/* Receipts that were not read, or have expired, may name other models. */
static void find_wide(struct review *review)
{
	for (const struct trie_entry *at = NULL; row_next(&review->traffic.keys, &at);) {
		const struct key_settings *key = key_find_by_id(review->traffic.snapshot->keys, at->name);
		const struct key_traffic *used = at->value;

		if (review->reading.cut_short || !review_goes_on(review))
			return;
		if (is_well_known(review, used) && !used->roams && review_key_is_active(review, key) && !key->people &&
			keeps_receipts(review, key))
			judge_wide(review, key, used);
	}
}

static int64_t models_closed(struct review *review, const struct recommendation *applied)
{
	return applied->before[0] - count_allowed(review->traffic.snapshot, key_of(review, applied));
}

const struct recommendation_rule rule_wide_key = {"wide_key", "usage", "models_closed", text_i64,
	.needs_all_nodes = true, find_wide, count_call, models_closed, .type = RECOMMENDATION_USAGE};
