/*
 * What a call was billed for: quantities and their rates. The amounts follow from those, so they are not stored, and
 * only a reader pays for the divisions. Pure.
 */
#ifndef STORE_COST_ITEMS_H
#define STORE_COST_ITEMS_H

#include <stdint.h>

/* Receipts store these numbers, so a new kind goes at the end. */
enum cost_kind {
	COST_INPUT,
	COST_CACHE_READ,
	COST_CACHE_WRITE,
	COST_CACHE_WRITE_1H,
	COST_CACHE_WRITE_12H,
	COST_OUTPUT,
	COST_REASONING,
	COST_AUDIO_INPUT, /* A medium's three kinds stay in this order. */
	COST_AUDIO_CACHE_READ,
	COST_AUDIO_OUTPUT,
	COST_IMAGE_INPUT,
	COST_IMAGE_CACHE_READ,
	COST_IMAGE_OUTPUT,
	COST_CHARACTERS,
	COST_IMAGES,
	COST_WEB_SEARCHES,
	COST_SEARCHES,
	COST_CALLS,
	COST_AUDIO_MINUTES, /* counted in milliseconds */
	COST_GPU_HOURS,     /* counted in nanoseconds */
	COST_REPORTED,
	COST_RESERVED,
	COST_FREE_TOKENS,
	COST_CAPPED,
	COST_OTHER,
	COST_KINDS
};

struct cost_terms {
	uint64_t per;  /* the quantity that the rate is for; 0: the kind has an amount in place of a rate */
	bool in_parts; /* Readers get the quantity divided by `per`. */
	bool lowers;   /* The amount is taken off. */
};

extern const struct cost_terms cost_terms[COST_KINDS];

enum { COST_ITEMS_MAX = 16 };

struct cost_item {
	uint64_t quantity, rate_nusd; /* or the amount, if the kind has no rate */
	uint8_t kind;
};

struct cost_items { /* zeroed: none */
	uint8_t count;
	uint8_t kept_count; /* The later items may still be taken back, so nothing is added to these. */
	struct cost_item list[COST_ITEMS_MAX];
};

/* `items` may be NULL. Adds to an item of that kind and rate if there is one. What finds no room is COST_OTHER. */
void cost_items_add(struct cost_items *items, enum cost_kind kind, uint64_t quantity, uint64_t rate_nusd);

void cost_items_keep(struct cost_items *items); /* keeps all, and joins those of one kind and rate */

static inline void cost_items_take_back(struct cost_items *items)
{
	items->count = items->kept_count;
}

struct cost_line {
	struct cost_item item;
	int64_t nusd;
};

/* Fills in amounts that add up to `total_nusd`, and returns the number of lines. The largest takes the rounding. */
unsigned cost_items_lines(
	const struct cost_items *items, int64_t total_nusd, struct cost_line lines[static COST_ITEMS_MAX + 1]);

#endif
