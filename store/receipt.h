/*
 * The receipt of one request as a binary record and as JSON; receipt_fields.h has its fields. A receipt borrows its
 * slices: from the caller while it is encoded, from the record once it is decoded.
 */
#ifndef STORE_RECEIPT_H
#define STORE_RECEIPT_H

#include "core/clock.h"
#include "core/pack.h"
#include "core/text.h"
#include "store/receipt_fields.h"

/* Encodes into `record`; bytes written, or -ENOSPC. At most RECEIPT_BYTES_MAX: longer texts are cut at encoding. */
int receipt_encode(const struct receipt *receipt, char *record, size_t capacity);

/* 0, or -EBADMSG for bytes that no version of this program wrote; never reads past the record. */
int receipt_decode(struct slice record, struct receipt *receipt);

/* These code receipt.earlier_charges. False: no valid one is left. */
void receipt_pack_charge(struct packer *p, const struct receipt_charge *charge);
bool receipt_unpack_charge(struct unpacker *u, struct receipt_charge *charge);

/* A sum of amounts that stays at the end of the range it would pass: a record may hold any two. */
static inline int64_t add_nusd(int64_t a, int64_t b)
{
	int64_t sum;

	if (__builtin_add_overflow(a, b, &sum))
		return a < 0 ? INT64_MIN : INT64_MAX;
	return sum;
}

/* What the caller pays. */
static inline int64_t receipt_total_nusd(const struct receipt *receipt)
{
	return add_nusd(receipt->provider_cost_nusd, receipt->platform_fee_nusd);
}

/* A start as receipts have it: the milliseconds since the request's head, plus one, so that 0 is none. */
static inline uint32_t receipt_start(uint64_t received_ns, uint64_t started_ns)
{
	return started_ns < received_ns ? 0 : (uint32_t)((started_ns - received_ns) / NS_PER_MS + 1);
}

/* receipt_print() writes the JSON of docs/reference/receipts.md; other printers write less or more. */
typedef void receipt_printer(const struct receipt *receipt, struct text *json);
receipt_printer receipt_print;
receipt_printer receipt_print_for_holder; /* without the client's address */
receipt_printer receipt_print_flat; /* for a table: `cost.total_usd` is the member `cost_total_usd` */

/* Its member `error`: an object, or null. */
void receipt_print_error(const struct receipt_error *error, struct text *json);

void receipt_print_address(struct slice address, struct text *text); /* nothing unless it has 4 or 16 bytes */

/* A Markdown table of every field of that JSON: path, type, meaning. */
void receipt_print_reference(struct text *markdown);

/* A fallback model served, or something was tried after an attempt that failed; the list may not name the last one. */
bool receipt_fallback_used(const struct receipt *receipt);

struct slice receipt_api_name(enum api api);
struct slice receipt_verdict_name(enum receipt_verdict verdict);
struct slice receipt_payer_name(bool paid_by_caller);
struct slice receipt_cost_source_name(enum cost_source source); /* NULL data: none, as for the next two */
struct slice receipt_cause_name(enum receipt_cause cause);
struct slice receipt_miss_name(enum receipt_miss miss);

#endif
