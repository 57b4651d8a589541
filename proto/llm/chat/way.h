/*
 * The way in which a provider serves a call, as far as its price depends on it: a service tier, a speed and a place.
 * Providers add names at will, so each name becomes a number, which requests, usages and prices compare. Pure.
 */
#ifndef PROTO_LLM_CHAT_WAY_H
#define PROTO_LLM_CHAT_WAY_H

#include "core/slice.h"

/* Receipts store these numbers, so they never change. Any other name is a hash from WAY_FIRST_HASH on. */
enum way_tier { WAY_TIER_PRIORITY = 1, WAY_TIER_FLEX, WAY_TIER_BATCH, WAY_TIER_PREPAID };
enum { WAY_FIRST_HASH = 16 };

struct way { /* 0 in each: the standard */
	uint16_t tier, speed, place;
};

/* Case does not matter, and an empty name is the standard. */
uint16_t way_tier_of(struct slice name);
uint16_t way_speed_of(struct slice name);
uint16_t way_place_of(struct slice name);

/* Flex and batches are discounts, and capacity that was bought in advance is on no call's bill. */
bool way_tier_may_cost_more(uint16_t tier);

static inline uint64_t way_pack(struct way way)
{
	return way.tier | (uint64_t)way.speed << 16 | (uint64_t)way.place << 32;
}

static inline struct way way_unpack(uint64_t packed)
{
	return (struct way){(uint16_t)packed, (uint16_t)(packed >> 16), (uint16_t)(packed >> 32)};
}

/* Whether `way` has all that `named` names. */
static inline bool way_is_part_of(struct way named, struct way way)
{
	return (!named.tier || named.tier == way.tier) && (!named.speed || named.speed == way.speed) &&
	       (!named.place || named.place == way.place);
}

/* `way`, with the members of `other` where it has the standard. */
static inline struct way way_or(struct way way, struct way other)
{
	return (struct way){way.tier ? way.tier : other.tier, way.speed ? way.speed : other.speed,
		way.place ? way.place : other.place};
}

#endif
