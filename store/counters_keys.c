/* The keys of totals, and which of them a receipt adds to. */
#include "store/counters_internal.h"

#include "core/pack.h"
#include "store/charges.h"

enum { SECONDS_PER_DAY = 86400, SECONDS_PER_QUARTER = 900, ACCOUNT_NAME_BYTES = 8 };

const char *counter_dimension_name(enum counter_dimension dimension)
{
	static const char *const names[COUNTER_DIMENSIONS] = {"?", "total", "day", "workspace", "team", "key",
		"provider", "model", "tag", "endpoint", "project", "hosted", "free", "user", "tag overlap",
		"error_code", "run", "account"};

	return dimension < COUNTER_DIMENSIONS ? names[dimension] : names[0];
}

bool counter_dimension_find(struct slice name, enum counter_dimension *dimension)
{
	const unsigned internal =
		1u << COUNTER_HOSTED | 1u << COUNTER_FREE | 1u << COUNTER_TAG_OVERLAP | 1u << COUNTER_ACCOUNT;

	for (unsigned d = COUNTER_DAY; d < COUNTER_DIMENSIONS; d++) {
		if (internal >> d & 1 || !slice_equal(name, slice_of_string(counter_dimension_name(d))))
			continue;
		*dimension = d;
		return true;
	}
	return false;
}

size_t counters_key(char key[static COUNTER_KEY_BYTES_MAX], enum counter_dimension dimension, struct slice first,
	struct slice second)
{
	struct packer p = packer_over(key, COUNTER_KEY_BYTES_MAX);

	pack_u8(&p, (uint8_t)dimension);
	pack_u8(&p, 0);
	pack_slice(&p, first);
	if (second.size) {
		pack_u8(&p, 0);
		pack_slice(&p, second);
	}
	return p.full ? 0 : (size_t)(p.at - key);
}

size_t counters_day_key(
	char key[static COUNTER_KEY_BYTES_MAX], enum counter_dimension dimension, uint32_t day, struct slice name)
{
	struct packer p = packer_over(key, COUNTER_KEY_BYTES_MAX);

	pack_u8(&p, (uint8_t)(dimension | COUNTER_OF_DAY));
	pack_u8(&p, 0);
	pack_be32(&p, day);
	pack_slice(&p, name);
	return p.full ? 0 : (size_t)(p.at - key);
}

/* Packs a name of up to three NUL-separated parts, after room for the day. A null part counts as empty. */
static struct slice print_name(
	char key[static COUNTER_KEY_BYTES_MAX], unsigned dimension, const struct slice *parts, unsigned part_count)
{
	struct packer p = packer_over(key + DAY_BYTES, COUNTER_KEY_BYTES_MAX - DAY_BYTES);

	pack_u8(&p, (uint8_t)dimension);
	pack_u8(&p, 0);
	for (unsigned i = 0; i < part_count; i++) {
		if (i)
			pack_u8(&p, 0);
		pack_bytes(&p, parts[i].data, parts[i].size);
	}
	if (p.full) /* No receipt decodes to texts that long. If one did, it would still count. */
		p.at = key + DAY_BYTES + 2;
	return packed(&p);
}

static uint32_t receipt_day(const struct receipt *receipt)
{
	return (uint32_t)(receipt->wall_ns / 1000000000 / SECONDS_PER_DAY);
}

size_t counters_run_key(char key[static COUNTER_KEY_BYTES_MAX], const struct receipt *receipt)
{
	char total[COUNTER_KEY_BYTES_MAX];
	struct slice name = print_name(total, COUNTER_RUN, (struct slice[]){receipt->key_id, receipt->run}, 2);

	return counters_day_key(key, COUNTER_RUN, receipt_day(receipt), slice_of(name.data + 2, name.size - 2));
}

static void add_total(struct counters *counters, unsigned dimension, const struct slice *parts, unsigned part_count,
	const struct addend *addend)
{
	char key[COUNTER_KEY_BYTES_MAX];

	counters_add_to(counters, print_name(key, dimension, parts, part_count), addend);
}

/* Adds the receipt to the all-time total and to the day's total. All-time totals stay in memory, so runs have none. */
static void add(struct counters *counters, unsigned dimension, const struct slice *parts, unsigned part_count,
	const struct addend *addend)
{
	uint32_t day = htobe32(receipt_day(addend->receipt));
	char key[COUNTER_KEY_BYTES_MAX];
	struct slice name = print_name(key, dimension, parts, part_count);

	if (!counter_has_days_alone(dimension))
		counters_add_to(counters, name, addend);
	key[0] = (char)(dimension | COUNTER_OF_DAY);
	key[1] = 0;
	memcpy(key + 2, &day, sizeof(day));
	counters_add_to(counters, slice_of(key, DAY_BYTES + name.size), addend);
}

/* Returns the part of "project/slug" before the slash. */
static struct slice project_of(struct slice endpoint)
{
	const char *slash = endpoint.size ? memchr(endpoint.data, '/', endpoint.size) : NULL;

	return slash ? slice_of(endpoint.data, (size_t)(slash - endpoint.data)) : slice_of(NULL, 0);
}

static void add_endpoint(struct counters *counters, const struct addend *addend)
{
	const struct receipt *receipt = addend->receipt;
	struct slice project = project_of(receipt->endpoint);

	if (receipt->endpoint.data)
		add(counters, COUNTER_ENDPOINT, &receipt->endpoint, 1, addend);
	if (project.data)
		add(counters, COUNTER_PROJECT, &project, 1, addend);
}

static void add_free(struct counters *counters, const struct receipt *receipt)
{
	const struct receipt tokens = {.wall_ns = receipt->wall_ns, .prompt_tokens = receipt->free_tokens};
	const struct slice name[2] = {receipt->workspace, receipt->model};

	add(counters, COUNTER_FREE, name, 2, &(struct addend){.receipt = &tokens, .is_request = true});
}

static void add_accounts(struct counters *counters, const struct addend *addend)
{
	uint8_t quarter = (uint8_t)(addend->receipt->wall_ns / 1000000000 % SECONDS_PER_DAY / SECONDS_PER_QUARTER);

	for (struct slice rest = addend->receipt->accounts; rest.size >= ACCOUNT_NAME_BYTES;
		rest = slice_after(rest, ACCOUNT_NAME_BYTES)) {
		const struct slice name[2] = {slice_of(rest.data, ACCOUNT_NAME_BYTES), slice_of(&quarter, 1)};

		add(counters, COUNTER_ACCOUNT, name, 1, addend);
		add(counters, COUNTER_ACCOUNT, name, 2, addend);
	}
}

static int add_attempt(void *counters, const struct receipt *receipt, bool is_last)
{
	uint32_t day = htobe32(receipt_day(receipt));
	const struct slice team[2] = {receipt->workspace, receipt->team};
	const struct savings savings = receipt_savings(receipt);
	const struct addend *addend =
		&(struct addend){receipt, is_last, receipt->cost_incomplete ? charges_unpriced_count(receipt) : 0,
			receipt_total_nusd(receipt), savings_has_parts(&savings, SAVINGS_CACHE) ? &savings : NULL};

	counters_note_day(counters, receipt_day(receipt));
	add_total(counters, COUNTER_TOTAL, NULL, 0, addend);
	add_total(counters, COUNTER_DAY, &(struct slice){(const char *)&day, sizeof(day)}, 1, addend);
	if (receipt->workspace.data)
		add(counters, COUNTER_WORKSPACE, &receipt->workspace, 1, addend);
	if (receipt->team.data)
		add(counters, COUNTER_TEAM, team, 2, addend);
	if (receipt->user.data)
		add(counters, COUNTER_USER, (struct slice[]){receipt->workspace, receipt->user}, 2, addend);
	if (receipt->key_id.data)
		add(counters, COUNTER_KEY, &receipt->key_id, 1, addend);
	if (receipt->run.data)
		add(counters, COUNTER_RUN, (struct slice[]){receipt->key_id, receipt->run}, 2, addend);
	if (receipt->provider.data)
		add(counters, COUNTER_PROVIDER, &receipt->provider, 1, addend);
	if (receipt->model.data)
		add(counters, COUNTER_MODEL, &receipt->model, 1, addend);
	if (receipt->error.code.data)
		add(counters, COUNTER_ERROR_CODE, &receipt->error.code, 1, addend);
	add_endpoint(counters, addend);
	if (receipt->hosted)
		add(counters, COUNTER_HOSTED, &receipt->workspace, 1, addend);
	if (receipt->accounts.size)
		add_accounts(counters, addend);
	if (receipt->free_tokens)
		add_free(counters, receipt);
	for (unsigned i = 0; i < receipt->tag_count; i++) {
		const struct slice tag[3] = {receipt->workspace, receipt->tags[i].name, receipt->tags[i].value};

		add(counters, COUNTER_TAG, tag, 3, addend);
		if (i > 0 && receipt->version >= 4) /* the stored totals of older records lack it */
			add(counters, COUNTER_TAG_OVERLAP, tag, 1, addend);
	}
	return 0;
}

void counters_add(struct counters *counters, const struct receipt *receipt)
{
	charges_each(receipt, add_attempt, counters);
}
