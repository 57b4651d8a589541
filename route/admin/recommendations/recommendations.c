/* See recommendations.h. */
#include "route/admin/recommendations/rules.h"

#include "route/admin/recommendations/shelf.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <xxhash.h>

enum { RECEIPTS_MAX = 2000000, OPEN_MAX = 100 /* of a kind */, MONTH_DAYS = 30 };

static void fail(struct review *review, int err)
{
	if (!review->err)
		review->err = err;
}

static struct recommendation *keep(struct review *review, const struct recommendation *recommendation)
{
	struct recommendation *kept = row_of(&review->all, slice_of_string(recommendation->id), sizeof(*kept));

	if (kept)
		*kept = *recommendation;
	else
		fail(review, -ENOMEM);
	return kept;
}

/* ---- for rules ---- */

/* A change that cannot be written as a PATCH, or could not be undone, leaves the recommendation as advice. */
static void place_change(struct review *review, struct recommendation *open)
{
	const struct snapshot *snapshot = review->traffic.snapshot;
	struct text patch = TEXT_OF(open->patch);
	struct change *change = &open->change;
	int err = open->change_too_large ? -E2BIG : 0;

	change->in_file = change_needs_file(change, snapshot);
	if (!err && !change->in_file)
		err = change_write_patch(change, snapshot, &patch);
	change->undo[0] = '\0';
	if (err == -ENOMEM)
		fail(review, err);
	if (err)
		change->settings[0] = open->patch[0] = '\0';
}

void review_offer(struct review *review, const struct recommendation *draft)
{
	struct slice id = slice_of_string(draft->id);
	struct recommendation *kept;

	if (trie_find(&review->all, id) || (review->wanted.data && !slice_equal(id, review->wanted)))
		return;
	if (review->open_count++ >= OPEN_MAX) {
		review->has_more = true;
		return;
	}
	review->open_counts[recommendation_rules[draft->kind]->type]++;
	kept = keep(review, draft);
	if (kept && kept->change.settings[0])
		place_change(review, kept);
}

void review_lacks(struct review *review, const char *format, ...)
{
	char *missing = review->missing[review->rule->type], sentence[sizeof(review->missing[0])];
	size_t used = strlen(missing);
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(sentence, sizeof(sentence), format, arguments);
	va_end(arguments);
	if (!strstr(missing, sentence) && used + 1 + strlen(sentence) < sizeof(sentence))
		snprintf(missing + used, sizeof(sentence) - used, "%s%s", used ? " " : "", sentence);
}

bool review_goes_on(struct review *review)
{
	if (review->cancelled && *review->cancelled)
		fail(review, -ECANCELED);
	return !review->err && review->open_count <= (review->wanted.data ? 0 : OPEN_MAX);
}

/* If the receipts were cut short, a span below a day is still typical traffic, so it is scaled as it is. */
int64_t review_monthly(const struct review *review, double amount, uint64_t since_ns)
{
	const struct coverage *coverage = &review->coverage;
	double span_ns = (double)coverage->until_ns - (double)MAX(since_ns, coverage->since_ns);

	return llround(amount * MONTH_DAYS * LIMIT_DAY_NS /
		       fmax(span_ns, review->reading.cut_short ? NS_PER_S : LIMIT_DAY_NS));
}

/* ---- the parts of a review ---- */

void review_add_decided(struct review *review, struct slice record)
{
	struct recommendation decided, *kept;
	char memory[ROW_NAME_BYTES];
	struct slice word;

	if (!recommendation_decode(record, &decided)) {
		fail(review, -EBADMSG);
		return;
	}
	if (decided.unconfirmed && !change_holds(&decided.change, review->traffic.snapshot))
		return;
	word = recommendation_rules[decided.kind]->counts_all ? SLICE("*") : recommendation_word(&decided, 0);
	kept = keep(review, &decided);
	if (!kept || kept->status != RECOMMENDATION_APPLIED)
		return;
	review->applied_hash = XXH3_64bits_withSeed(record.data, record.size, review->applied_hash);
	if (!trie_put(&review->applied, row_name(memory, word, slice_of_string(kept->id)), kept, NULL))
		fail(review, -ENOMEM);
}

static void count_for(const struct review *review, struct slice word, const struct receipt *receipt)
{
	char memory[ROW_NAME_BYTES];
	struct slice prefix = row_name(memory, word, SLICE(""));
	const struct trie_entry *at = trie_after(&review->applied, prefix);

	for (; at && slice_starts_with(at->name, prefix); at = trie_after(&review->applied, at->name)) {
		struct recommendation *applied = at->value;

		if (receipt->wall_ns >= applied->decided_ns)
			applied->requests += recommendation_rules[applied->kind]->count(review, applied, receipt);
	}
}

void review_add_receipt(struct review *review, const struct receipt *receipt)
{
	const struct slice words[] = {receipt->key_id, receipt->team, receipt->workspace, receipt->provider,
		receipt->model, receipt->requested_model, SLICE("*")};

	if (!traffic_add(&review->traffic, receipt))
		fail(review, -ENOMEM);
	for (size_t i = 0; review->applied.count && i < countof(words); i++) {
		bool is_new = words[i].size > 0;

		for (size_t k = 0; k < i; k++)
			is_new &= !slice_equal(words[k], words[i]);
		if (is_new)
			count_for(review, words[i], receipt);
	}
}

void review_conclude(struct review *review)
{
	review->coverage.receipts = review->traffic.receipts;
	if (review->reading.cut_short)
		review->coverage.since_ns = review->traffic.first_ns;
	for (unsigned kind = 0; kind < RECOMMENDATION_KINDS; kind++) {
		review->rule = recommendation_rules[kind];
		review->open_count = 0;
		if (!review->traffic.receipts)
			review_lacks(review, "There are no receipts from the last %d days.", TRAFFIC_DAYS);
		else if (review->coverage.whole || !review->rule->needs_all_nodes)
			review->rule->find(review);
	}
	for (const struct trie_entry *at = NULL; row_next(&review->applied, &at);) {
		struct recommendation *applied = at->value;

		applied->outcome = recommendation_rules[applied->kind]->outcome(review, applied);
	}
}

static void print_missing(const struct review *review, struct text *json)
{
	json_put_array(json, "missing");
	for (unsigned type = 0; type < RECOMMENDATION_TYPES; type++) {
		const char *missing = review->missing[type];

		if (review->open_counts[type])
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "type", recommendation_types[type]);
		json_put_string(json, "message", *missing ? missing : "The receipts show nothing more to improve.");
		text_char(json, '}');
	}
	text_char(json, ']');
}

int review_print(const struct review *review, enum recommendation_status status, struct text *json)
{
	size_t bytes = (review->all.count + 1) * RECOMMENDATION_BYTES_MAX;

	*json = text_over(malloc(bytes), bytes);
	if (!json->data)
		return -ENOMEM;
	text_literal(json, "{\"object\":\"list\"");
	coverage_print(json, &review->coverage);
	json_put_array(json, "data");
	for (unsigned kind = 0; kind < RECOMMENDATION_KINDS; kind++) {
		for (const struct trie_entry *at = NULL; row_next(&review->all, &at);) {
			const struct recommendation *one = at->value;

			if (one->kind != kind || (status != RECOMMENDATION_STATUSES && one->status != status))
				continue;
			recommendation_print(one, true, json_put(json, NULL));
		}
	}
	text_char(json, ']');
	print_missing(review, json);
	json_put_bool(json, "has_more",
		review->has_more && (status == RECOMMENDATION_OPEN || status == RECOMMENDATION_STATUSES));
	text_literal(json, "}\n");
	return json->full ? -ENOMEM : 0;
}

void review_fini(struct review *review)
{
	traffic_fini(&review->traffic);
	trie_fini(&review->applied);
	trie_fini(&review->all);
}

/* ---- from the store ---- */

static struct counter read_total(struct review *review, struct scan_counter name, uint32_t first_day, uint32_t end_day)
{
	struct counter sum;

	fail(review, end_day ? scan_days(review->store, name, first_day, end_day, &sum)
			     : scan_total(review->store, name, &sum));
	return sum;
}

static bool read_decided(void *context, struct slice id, struct slice record)
{
	if (slice_starts_with(id, SLICE(RECOMMENDATION_ID_PREFIX)))
		review_add_decided(context, record);
	return review_goes_on(context);
}

static int read_receipt(void *context, uint64_t, struct slice, const struct receipt *receipt)
{
	struct review *review = context;

	if (receipt->wall_ns >= review->reading.since_ns)
		review_add_receipt(review, receipt);
	return review_goes_on(review) ? 0 : review->err;
}

static int read_receipt_up_to_max(void *context, uint64_t block, struct slice record, const struct receipt *receipt)
{
	struct review *review = context;
	int err = read_receipt(review, block, record, receipt);

	review->reading.block_count = review->reading.end_block - block;
	review->reading.cut_short = review->traffic.receipts == RECEIPTS_MAX;
	return err ? err : review->reading.cut_short;
}

static int read_receipts(struct review *review)
{
	struct review_reading *reading = &review->reading;
	struct scan scan;
	int err;

	if (review->shelf && shelf_take(review->shelf, review, &scan)) {
		reading->end_block = scan.end_block;
		return scan_run(&scan, false, read_receipt, review);
	}
	err = scan_open(&scan, review->store, reading->since_ns, UINT64_MAX);
	if (err)
		return err;
	reading->first_block = scan.first_block;
	reading->end_block = scan.end_block;
	err = scan_run(&scan, true, read_receipt_up_to_max, review);
	return MIN(err, 0);
}

int review_run(struct review *review)
{
	review->total = read_total;
	review->reading.since_ns = review->coverage.until_ns - TRAFFIC_DAYS * LIMIT_DAY_NS;
	fail(review, records_read(review->store, RECORDS_RECOMMENDATIONS, SLICE_NONE, false, read_decided, review));
	if (review->err || (review->wanted.data && trie_find(&review->all, review->wanted)))
		return review->err;
	fail(review, read_receipts(review));
	if (review->err)
		return review->err;
	review->coverage.since_ns = review->reading.since_ns;
	review_conclude(review);
	if (review->shelf && !review->err)
		shelf_put(review->shelf, review);
	return review->err;
}
