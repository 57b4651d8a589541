/* What is still out in a book of limits, for tests that expect nothing to be. No shard may run meanwhile. */
#ifndef ROUTE_METERING_LIMITS_TESTS_AUDIT_H
#define ROUTE_METERING_LIMITS_TESTS_AUDIT_H

#include "route/metering/limits/address.h"
#include "route/metering/limits/bind.h"
#include "route/metering/money/budget_report.h"

static inline uint64_t limit_addresses_in_flight(const struct limit_addresses *a)
{
	uint64_t in_flight = 0;

	for (unsigned set = 0; set < LIMIT_ADDRESS_SETS; set++)
		for (unsigned way = 0; way <= LIMIT_ADDRESS_WAYS; way++)
			if (way == LIMIT_ADDRESS_WAYS ? a->sets[set].shares : a->sets[set].addresses[way] != 0)
				in_flight += a->meters[set][way].concurrency;
	return in_flight;
}

/* Counts the requests in all meters, and the tokens that are reserved of allowances. */
static inline uint64_t limit_book_in_flight(const struct limit_book *book)
{
	uint64_t in_flight = 0;

	trie_for_each (at, &book->entries) {
		const struct limit_entry *entry = at->value;

		in_flight += entry->meter.concurrency;
		for (unsigned i = 0; entry->allowance && i < 2; i++)
			in_flight += entry->allowance->accounts[i].reserved_tokens;
	}
	for (unsigned i = 0; book->addresses && i < book->shard_count; i++)
		in_flight += limit_addresses_in_flight(&book->addresses[i]);
	return in_flight;
}

static inline int64_t limit_book_reserved_nusd(const struct limit_book *book)
{
	int64_t reserved_nusd = 0;

	trie_for_each (at, &book->entries) {
		const struct limit_entry *entry = at->value;

		reserved_nusd += (entry->budget ? budget_meter_reserved(entry->budget) : 0) +
				 (entry->balance ? entry->balance->reserved_nusd : 0);
	}
	return reserved_nusd;
}

#endif
