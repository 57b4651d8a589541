/*
 * The binary record of a receipt: a version byte, then the rows of receipt_fields.h that this version has. Each coding
 * is a pair of functions. The table expands to a plain sequence of their calls, since every call of a model is encoded
 * and decoded once.
 */
#include "store/receipt.h"

#include <assert.h>
#include <errno.h>

#include "core/pack.h"
#include "store/receipt_time.h"

enum {
	TEXT_BYTES_MAX = 140, /* longer texts are cut */
	LONG_TEXT_BYTES_MAX = 256,
	MESSAGE_BYTES_MAX = 512,
	TIER_BYTES_MAX = 64,
	CHOICE_BITS = 2, /* a priority or a bucket */
	CHOICE_MAX = 2,
	PLACE_BITS = 5,
	MISS_BITS = 7,
};

struct encoder {
	struct packer out;
	unsigned bits, bit_count; /* of a byte that is not full yet */
};

struct decoder {
	struct unpacker in;
	unsigned bits, bit_count; /* what is left of the last byte */
	unsigned version;
};

/* A byte is filled from its lowest bit on. */
static void write_bits(struct encoder *e, unsigned value, unsigned count)
{
	assert(value >> count == 0 && e->bit_count + count <= 8);
	e->bits |= value << e->bit_count;
	e->bit_count += count;
	if (e->bit_count < 8)
		return;
	pack_u8(&e->out, (uint8_t)e->bits);
	e->bits = e->bit_count = 0;
}

static uint8_t read_bits(struct decoder *d, unsigned count)
{
	unsigned value;

	if (d->bit_count == 0) {
		d->bits = unpack_u8(&d->in);
		d->bit_count = 8;
	}
	value = d->bits & ((1u << count) - 1);
	d->bits >>= count;
	d->bit_count -= count;
	return (uint8_t)value;
}

/* A larger value spoils the record and reads as 0, so that it is safe as a count. */
static uint64_t at_most(struct decoder *d, uint64_t value, uint64_t max)
{
	if (value <= max)
		return value;
	d->in.bad = true;
	return 0;
}

static void write_byte(struct encoder *e, unsigned value, uint8_t max)
{
	assert(value <= max);
	pack_u8(&e->out, (uint8_t)value);
}

static uint8_t read_byte(struct decoder *d, uint8_t max)
{
	return (uint8_t)at_most(d, unpack_u8(&d->in), max);
}

static void write_flag(struct encoder *e, const bool *value)
{
	write_bits(e, *value, 1);
}

static void read_flag(struct decoder *d, bool *value)
{
	*value = read_bits(d, 1);
}

static void write_choice(struct encoder *e, const uint8_t *value)
{
	assert(*value <= CHOICE_MAX);
	write_bits(e, *value, CHOICE_BITS);
}

static void read_choice(struct decoder *d, uint8_t *value)
{
	*value = (uint8_t)at_most(d, read_bits(d, CHOICE_BITS), CHOICE_MAX);
}

static void write_place(struct encoder *e, const uint8_t *value)
{
	write_bits(e, *value, PLACE_BITS);
}

static void read_place(struct decoder *d, uint8_t *value)
{
	*value = read_bits(d, PLACE_BITS);
}

static void write_spare_bits(struct encoder *e, const void *unused)
{
	(void)unused;
	if (e->bit_count)
		write_bits(e, 0, 8 - e->bit_count);
}

static void read_spare_bits(struct decoder *d, void *unused)
{
	(void)unused;
	d->in.bad |= d->bits != 0;
	d->bit_count = 0;
}

/* Defines the coding of an enum as one byte. */
#define DEFINE_ENUM_CODING(name, type, count)                                                                          \
	static void write_##name(struct encoder *e, const type *value)                                                 \
	{                                                                                                              \
		write_byte(e, *value, (count)-1);                                                                      \
	}                                                                                                              \
	static void read_##name(struct decoder *d, type *value)                                                        \
	{                                                                                                              \
		*value = (type)read_byte(d, (count)-1);                                                                \
	}

DEFINE_ENUM_CODING(api, enum api, API_COUNT)
DEFINE_ENUM_CODING(verdict, enum receipt_verdict, VERDICT_COUNT)
DEFINE_ENUM_CODING(cost_source, uint8_t, COST_SOURCES)
DEFINE_ENUM_CODING(cause, uint8_t, CAUSE_COUNT)

static void write_id(struct encoder *e, const struct ulid *id)
{
	pack_bytes(&e->out, id->bytes, sizeof(id->bytes));
}

static void read_id(struct decoder *d, struct ulid *id)
{
	const char *bytes = unpack_bytes(&d->in, sizeof(id->bytes));

	if (bytes)
		memcpy(id->bytes, bytes, sizeof(id->bytes));
}

static void write_time(struct encoder *e, const uint64_t *wall_ns)
{
	pack_u64(&e->out, *wall_ns);
}

static void read_time(struct decoder *d, uint64_t *wall_ns)
{
	*wall_ns = unpack_u64(&d->in);
}

#define DEFINE_VARINT_CODING(name, type, max)                                                                          \
	static void write_##name(struct encoder *e, const type *value)                                                 \
	{                                                                                                              \
		pack_varint(&e->out, *value);                                                                          \
	}                                                                                                              \
	static void read_##name(struct decoder *d, type *value)                                                        \
	{                                                                                                              \
		*value = (type)at_most(d, unpack_varint(&d->in), max);                                                 \
	}

DEFINE_VARINT_CODING(u16, uint16_t, UINT16_MAX)
DEFINE_VARINT_CODING(u32, uint32_t, UINT32_MAX)
DEFINE_VARINT_CODING(u64, uint64_t, UINT64_MAX)

static void write_i64(struct encoder *e, const int64_t *value)
{
	pack_signed(&e->out, *value);
}

static void read_i64(struct decoder *d, int64_t *value)
{
	*value = unpack_signed(&d->in);
}

/* The size of `s` cut to `max`, not within a UTF-8 character. */
static size_t cut(struct slice s, size_t max)
{
	size_t size = max;

	if (s.size <= max)
		return s.size;
	while (size > max - 4 && ((unsigned char)s.data[size] & 0xc0) == 0x80)
		size--;
	return size;
}

/* A text is a varint of its size + 1, then its bytes; 0 is null. */
static void write_cut(struct encoder *e, struct slice s, size_t max)
{
	if (!s.data) {
		pack_u8(&e->out, 0);
		return;
	}
	s.size = cut(s, max);
	pack_varint(&e->out, s.size + 1);
	pack_bytes(&e->out, s.data, s.size);
}

static void write_text(struct encoder *e, const struct slice *text)
{
	write_cut(e, *text, TEXT_BYTES_MAX);
}

static void read_text(struct decoder *d, struct slice *text)
{
	uint64_t size = at_most(d, unpack_varint(&d->in), RECEIPT_BYTES_MAX + 1);

	*text = size ? unpack_slice(&d->in, size - 1) : slice_of(NULL, 0);
}

static void write_long_text(struct encoder *e, const struct slice *text)
{
	write_cut(e, *text, LONG_TEXT_BYTES_MAX);
}

static void write_message(struct encoder *e, const struct slice *text)
{
	write_cut(e, *text, MESSAGE_BYTES_MAX);
}

static void write_facts(struct encoder *e, const struct slice *facts)
{
	write_cut(e, *facts, RECEIPT_FACTS_BYTES_MAX);
}

static void write_checks(struct encoder *e, const struct slice *checks)
{
	write_cut(e, *checks, HOOK_REPORTS_BYTES_MAX);
}

static void write_agent(struct encoder *e, const struct slice *agent)
{
	write_cut(e, *agent, RECEIPT_AGENT_BYTES_MAX);
}

static void write_address(struct encoder *e, const struct slice *address)
{
	write_cut(e, *address, RECEIPT_ADDRESS_BYTES_MAX);
}

/* These differ from a text only in where they are cut. */
#define read_long_text read_text
#define read_message read_text
#define read_facts read_text
#define read_checks read_text
#define read_agent read_text
#define read_address read_text

/* A spare bit says whether the text follows, so that a receipt without it is no longer than before version 14. */
static void write_presence(struct encoder *e, const struct slice *text)
{
	write_bits(e, text->data != nullptr, 1);
}

static void read_presence(struct decoder *d, struct slice *text)
{
	*text = read_bits(d, 1) ? SLICE("") : SLICE_NONE;
}

static void write_external_id(struct encoder *e, const struct slice *id)
{
	if (id->data)
		write_cut(e, *id, RECEIPT_EXTERNAL_ID_BYTES_MAX);
}

static void read_external_id(struct decoder *d, struct slice *id)
{
	if (!id->data)
		return;
	read_text(d, id);
	d->in.bad |= !id->data;
}

static void write_charges(struct encoder *e, const struct slice *charges)
{
	if (charges->data)
		write_cut(e, *charges, RECEIPT_CHARGES_BYTES_MAX);
}

#define read_charges read_external_id

/* The usual tier is stored as the empty text. */
static void write_tier(struct encoder *e, const struct slice *tier)
{
	write_cut(e, slice_equal(*tier, SLICE("standard")) ? SLICE("") : *tier, TIER_BYTES_MAX);
}

static void read_tier(struct decoder *d, struct slice *tier)
{
	read_text(d, tier);
	if (tier->data && !tier->size)
		*tier = SLICE("standard");
}

/*
 * From version 12 on, the usual reason and the empty one are each stored as the other. That saves most records as many
 * bytes as that version added, and so a block of their hash. The text is a part of the format.
 */
static struct slice swap_usual_reason(struct slice reason)
{
	const struct slice usual = SLICE("the request named the model");

	if (reason.data && !reason.size)
		return usual;
	return slice_equal(reason, usual) ? SLICE("") : reason;
}

static void write_reason(struct encoder *e, const struct slice *reason)
{
	write_cut(e, swap_usual_reason(*reason), LONG_TEXT_BYTES_MAX);
}

static void read_reason(struct decoder *d, struct slice *reason)
{
	read_text(d, reason);
	if (d->version >= 12)
		*reason = swap_usual_reason(*reason);
}

#define WRITE(since, coding, member, ...)                                                                              \
	static_assert((since) <= RECEIPT_VERSION, "a new field raises RECEIPT_VERSION");                               \
	write_##coding(e, &(member));
#define READ(since, coding, member, ...)                                                                               \
	if ((since) == 1 || d->version >= (since))                                                                     \
		read_##coding(d, &(member));
#define SKIP(...)

/* Defines write_NAME_fields() and read_NAME_fields(). */
#define DEFINE_CODING(name, type, FIELDS)                                                                              \
	static void write_##name##_fields(struct encoder *e, const type *r)                                            \
	{                                                                                                              \
		FIELDS(WRITE, WRITE, SKIP) assert(e->bit_count == 0);                                                  \
	}                                                                                                              \
	static void read_##name##_fields(struct decoder *d, type *r)                                                   \
	{                                                                                                              \
		FIELDS(READ, READ, SKIP)                                                                               \
	}

DEFINE_CODING(candidate, struct receipt_candidate, RECEIPT_CANDIDATE_FIELDS)
DEFINE_CODING(attempt, struct receipt_attempt, RECEIPT_ATTEMPT_FIELDS)
DEFINE_CODING(charge, struct receipt_charge, RECEIPT_CHARGE_FIELDS)
DEFINE_CODING(error, struct receipt_error, RECEIPT_ERROR_FIELDS)
DEFINE_CODING(wait, struct receipt_wait, RECEIPT_WAIT_FIELDS)
DEFINE_CODING(tag, struct receipt_tag, RECEIPT_TAG_FIELDS)
DEFINE_CODING(decision, struct receipt_decision, RECEIPT_DECISION_FIELDS)
DEFINE_CODING(figures, struct receipt_figures, RECEIPT_FIGURES_FIELDS)

static void write_candidates(struct encoder *e, const struct receipt *r)
{
	write_byte(e, r->candidate_count, RECEIPT_CANDIDATES_MAX);
	for (unsigned i = 0; i < r->candidate_count; i++)
		write_candidate_fields(e, &r->candidates[i]);
}

static void read_candidates(struct decoder *d, struct receipt *r)
{
	r->candidate_count = read_byte(d, RECEIPT_CANDIDATES_MAX);
	for (unsigned i = 0; i < r->candidate_count; i++)
		read_candidate_fields(d, &r->candidates[i]);
}

static void write_attempts(struct encoder *e, const struct receipt *r)
{
	write_byte(e, r->attempt_count, RECEIPT_ATTEMPTS_MAX);
	for (unsigned i = 0; i < r->attempt_count; i++)
		write_attempt_fields(e, &r->attempts[i]);
}

static void read_attempts(struct decoder *d, struct receipt *r)
{
	r->attempt_count = read_byte(d, RECEIPT_ATTEMPTS_MAX);
	for (unsigned i = 0; i < r->attempt_count; i++)
		read_attempt_fields(d, &r->attempts[i]);
}

static void write_tags(struct encoder *e, const struct receipt *r)
{
	write_byte(e, r->tag_count, RECEIPT_TAGS_MAX);
	for (unsigned i = 0; i < r->tag_count; i++)
		write_tag_fields(e, &r->tags[i]);
}

static void read_tags(struct decoder *d, struct receipt *r)
{
	r->tag_count = read_byte(d, RECEIPT_TAGS_MAX);
	for (unsigned i = 0; i < r->tag_count; i++)
		read_tag_fields(d, &r->tags[i]);
}

/* A zero byte stands for figures that are not known, and for a decision that was not made. */
static bool read_absent(struct decoder *d)
{
	if (d->in.at == d->in.end || *d->in.at != 0)
		return false;
	d->in.at++;
	return true;
}

static void write_figures(struct encoder *e, const struct receipt_figures *figures)
{
	if (figures->known)
		write_figures_fields(e, figures);
	else
		pack_u8(&e->out, 0);
}

static void read_figures(struct decoder *d, struct receipt_figures *figures)
{
	*figures = (struct receipt_figures){.known = false};
	if (read_absent(d))
		return;
	read_figures_fields(d, figures);
	d->in.bad |= !figures->known;
}

static void write_decision(struct encoder *e, const struct receipt *r)
{
	if (!r->decision.made) {
		pack_u8(&e->out, 0);
		return;
	}
	write_decision_fields(e, &r->decision);
	for (unsigned i = 0; i < r->candidate_count; i++)
		write_figures(e, &r->figures[i]);
}

static void read_decision(struct decoder *d, struct receipt *r)
{
	r->decision = (struct receipt_decision){.made = false};
	if (read_absent(d))
		return;
	read_decision_fields(d, &r->decision);
	d->in.bad |= !r->decision.made;
	for (unsigned i = 0; i < r->candidate_count; i++)
		read_figures(d, &r->figures[i]);
}

/* One bit, the last of its byte, says whether the fields follow. */
static void write_error(struct encoder *e, const struct receipt_error *error)
{
	write_bits(e, error->code.data != NULL, 1);
	write_spare_bits(e, NULL);
	if (error->code.data)
		write_error_fields(e, error);
}

static void read_error(struct decoder *d, struct receipt_error *error)
{
	bool failed = read_bits(d, 1);

	read_spare_bits(d, NULL);
	*error = (struct receipt_error){0};
	if (!failed)
		return;
	read_error_fields(d, error);
	d->in.bad |= !error->code.data;
}

static void write_wait(struct encoder *e, const struct receipt_wait *wait)
{
	write_byte(e, wait->scope.data != NULL, 1);
	if (wait->scope.data)
		write_wait_fields(e, wait);
}

static void read_wait(struct decoder *d, struct receipt_wait *wait)
{
	*wait = (struct receipt_wait){0};
	if (!read_byte(d, 1))
		return;
	read_wait_fields(d, wait);
	d->in.bad |= !wait->scope.data;
}

/* The name usually ends the model's id, and then its size is enough. After a size of 0 it follows in full. */
static void write_upstream_model(struct encoder *e, const struct receipt *r)
{
	struct slice name = slice_of(r->upstream_model.data, cut(r->upstream_model, TEXT_BYTES_MAX));
	bool ends_id = name.size && slice_ends_with(slice_of(r->model.data, cut(r->model, TEXT_BYTES_MAX)), name);

	write_byte(e, ends_id ? (unsigned)name.size : 0, TEXT_BYTES_MAX);
	if (!ends_id)
		write_text(e, &name);
}

static void read_upstream_model(struct decoder *d, struct receipt *r)
{
	size_t size = at_most(d, read_byte(d, TEXT_BYTES_MAX), r->model.size);

	if (size)
		r->upstream_model = slice_after(r->model, r->model.size - size);
	else
		read_text(d, &r->upstream_model);
}

/* The list price follows only if the caller paid. */
static void write_payer(struct encoder *e, const struct receipt *r)
{
	write_byte(e, r->paid_by_caller, 1);
	if (r->paid_by_caller)
		write_i64(e, &r->list_nusd);
}

static void read_payer(struct decoder *d, struct receipt *r)
{
	r->paid_by_caller = read_byte(d, 1);
	r->list_nusd = r->paid_by_caller ? unpack_signed(&d->in) : 0;
}

/* The reason fills up a byte. The amount follows only after a miss. */
static void write_miss(struct encoder *e, const struct receipt *r)
{
	write_bits(e, r->miss, MISS_BITS);
	if (r->miss)
		write_i64(e, &r->miss_nusd);
}

static void read_miss(struct decoder *d, struct receipt *r)
{
	r->miss = (uint8_t)at_most(d, read_bits(d, MISS_BITS), MISS_COUNT - 1);
	r->miss_nusd = r->miss ? unpack_signed(&d->in) : 0;
}

static void write_items(struct encoder *e, const struct cost_items *items)
{
	write_byte(e, items->count, COST_ITEMS_MAX);
	for (const struct cost_item *item = items->list; item < items->list + items->count; item++) {
		write_byte(e, item->kind, COST_KINDS - 1);
		write_u64(e, &item->quantity);
		write_u64(e, &item->rate_nusd);
	}
}

static void read_items(struct decoder *d, struct cost_items *items)
{
	items->count = items->kept_count = read_byte(d, COST_ITEMS_MAX);
	for (struct cost_item *item = items->list; item < items->list + items->count; item++) {
		item->kind = read_byte(d, COST_KINDS - 1);
		read_u64(d, &item->quantity);
		read_u64(d, &item->rate_nusd);
	}
}

DEFINE_CODING(receipt, struct receipt, RECEIPT_FIELDS)

#define ADD_BYTES(since, coding, ...) +BYTES_##coding
#define BYTES_OF(FIELDS) (0 FIELDS(ADD_BYTES, ADD_BYTES, SKIP))

/* The most that each coding takes; bits count as a byte. */
enum {
	BYTES_flag = 1,
	BYTES_presence = 1,
	BYTES_choice = 1,
	BYTES_place = 1,
	BYTES_spare_bits = 0,
	BYTES_api = 1,
	BYTES_verdict = 1,
	BYTES_cost_source = 1,
	BYTES_cause = 1,
	BYTES_id = 16,
	BYTES_time = 8,
	BYTES_u16 = 3,
	BYTES_u32 = 5,
	BYTES_u64 = 10,
	BYTES_i64 = 10,
	BYTES_payer = 1 + BYTES_i64,
	BYTES_miss = 1 + BYTES_i64,
	BYTES_items = 1 + COST_ITEMS_MAX * (1 + 2 * BYTES_u64),
	BYTES_tier = 1 + TIER_BYTES_MAX,
	BYTES_address = 1 + RECEIPT_ADDRESS_BYTES_MAX,
	BYTES_agent = 1 + RECEIPT_AGENT_BYTES_MAX,
	BYTES_external_id = 2 + RECEIPT_EXTERNAL_ID_BYTES_MAX,
	BYTES_text = 2 + TEXT_BYTES_MAX,
	BYTES_upstream_model = 1 + BYTES_text,
	BYTES_long_text = 2 + LONG_TEXT_BYTES_MAX,
	BYTES_reason = BYTES_long_text,
	BYTES_message = 2 + MESSAGE_BYTES_MAX,
	BYTES_wait = 1 + BYTES_OF(RECEIPT_WAIT_FIELDS),
	BYTES_error = 1 + BYTES_OF(RECEIPT_ERROR_FIELDS),
	BYTES_facts = 2 + RECEIPT_FACTS_BYTES_MAX,
	BYTES_charges = 2 + RECEIPT_CHARGES_BYTES_MAX,
	BYTES_checks = 2 + HOOK_REPORTS_BYTES_MAX,
	BYTES_candidates = 1 + RECEIPT_CANDIDATES_MAX * BYTES_OF(RECEIPT_CANDIDATE_FIELDS),
	BYTES_attempts = 1 + RECEIPT_ATTEMPTS_MAX * BYTES_OF(RECEIPT_ATTEMPT_FIELDS),
	BYTES_tags = 1 + RECEIPT_TAGS_MAX * BYTES_OF(RECEIPT_TAG_FIELDS),
	BYTES_decision = BYTES_OF(RECEIPT_DECISION_FIELDS) + RECEIPT_CANDIDATES_MAX * BYTES_OF(RECEIPT_FIGURES_FIELDS),
};

static_assert(1 + BYTES_OF(RECEIPT_FIELDS) <= RECEIPT_BYTES_MAX, "the longest receipt fits");

/* Both are flattened, so that their state stays in registers and the bits are counted at compile time. */
__attribute__((flatten)) int receipt_encode(const struct receipt *receipt, char *record, size_t capacity)
{
	struct encoder e = {.out = packer_over(record, capacity)};

	pack_u8(&e.out, RECEIPT_VERSION);
	write_receipt_fields(&e, receipt);
	return e.out.full ? -ENOSPC : (int)(e.out.at - record);
}

__attribute__((flatten)) int receipt_decode(struct slice record, struct receipt *receipt)
{
	struct decoder d = {.in = unpacker_over(record)};

	d.version = read_byte(&d, RECEIPT_VERSION);
	if (d.version < RECEIPT_VERSION)
		memset(receipt, 0, sizeof(*receipt));
	if (d.version == 0)
		return -EBADMSG;
	receipt->version = (uint8_t)d.version;
	receipt->predates_items = d.version < 12;
	read_receipt_fields(&d, receipt);
	return d.in.bad || d.in.at != d.in.end ? -EBADMSG : 0;
}

void receipt_pack_charge(struct packer *p, const struct receipt_charge *charge)
{
	struct encoder e = {.out = *p};

	write_charge_fields(&e, charge);
	*p = e.out;
}

bool receipt_unpack_charge(struct unpacker *u, struct receipt_charge *charge)
{
	struct decoder d = {.in = *u, .version = RECEIPT_VERSION};

	*charge = (struct receipt_charge){0};
	read_charge_fields(&d, charge);
	*u = d.in;
	return !u->bad;
}

/* Every version begins with its number, the id and the time. */
uint64_t receipt_wall_ns(struct slice record)
{
	struct unpacker in = unpacker_over(record);

	unpack_bytes(&in, 1 + BYTES_id);
	return unpack_u64(&in);
}
