#include "route/settings/networks.h"

#include "core/resolve.h"

#include <arpa/inet.h>
#include <stdlib.h>

/* An address as the bits that prefixes compare; IPv4 mapped into IPv6 counts as IPv4. */
struct address_bits {
	unsigned bit_count; /* 32, 128; 0: no such address */
	uint8_t bytes[16];
};

static struct address_bits bits_of_v6(const uint8_t bytes[static 16])
{
	static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
	struct address_bits bits = {.bit_count = 128};

	if (memcmp(bytes, mapped, sizeof(mapped)) == 0) {
		bits.bit_count = 32;
		memcpy(bits.bytes, bytes + sizeof(mapped), 4);
	} else {
		memcpy(bits.bytes, bytes, 16);
	}
	return bits;
}

static struct address_bits bits_of(const struct sockaddr_storage *address)
{
	struct address_bits bits = {0};

	if (address->ss_family == AF_INET) {
		bits.bit_count = 32;
		memcpy(bits.bytes, &((const struct sockaddr_in *)address)->sin_addr, 4);
	} else if (address->ss_family == AF_INET6) {
		bits = bits_of_v6(((const struct sockaddr_in6 *)address)->sin6_addr.s6_addr);
	}
	return bits;
}

/* Parses "10.0.0.0/8", "2001:db8::/32", or a plain address. Returns false for anything else. */
static bool parse_range(const char *range, struct address_bits *bits, unsigned *prefix_bits)
{
	struct sockaddr_storage address;
	size_t size = strcspn(range, "/");
	unsigned long prefix = 0;
	char *end;
	bool plain = !range[size];

	if (range[0] == '[' || !resolve_literal(slice_of(range, size), 0, &address))
		return false;
	if (!plain) {
		prefix = strtoul(range + size + 1, &end, 10);
		if (range[size + 1] < '0' || range[size + 1] > '9' || *end)
			return false;
	}
	*bits = bits_of(&address);
	if (!plain && address.ss_family == AF_INET6 && bits->bit_count == 32) { /* ::ffff:10.0.0.0/104 */
		if (prefix < 96)
			return false;
		prefix -= 96;
	}
	*prefix_bits = plain ? bits->bit_count : (unsigned)prefix;
	return plain || prefix <= bits->bit_count;
}

struct range {
	struct address_bits first, last;
};

struct ranges {
	unsigned count;
	struct range list[]; /* sorted and disjoint */
};

static bool read_range(const char *text, struct range *range)
{
	unsigned prefix_bits;

	if (!text || !parse_range(text, &range->first, &prefix_bits))
		return false;
	range->last = range->first;
	for (unsigned bit = prefix_bits; bit < range->first.bit_count; bit++) {
		uint8_t mask = (uint8_t)(0x80 >> bit % 8);

		range->first.bytes[bit / 8] &= (uint8_t)~mask;
		range->last.bytes[bit / 8] |= mask;
	}
	return true;
}

static int compare_addresses(const struct address_bits *a, const struct address_bits *b)
{
	if (a->bit_count != b->bit_count)
		return a->bit_count < b->bit_count ? -1 : 1;
	return memcmp(a->bytes, b->bytes, sizeof(a->bytes));
}

static int compare_ranges(const void *a, const void *b)
{
	return compare_addresses(&((const struct range *)a)->first, &((const struct range *)b)->first);
}

static int compare_to_range(const void *address, const void *element)
{
	const struct range *range = element;

	if (compare_addresses(address, &range->first) < 0)
		return -1;
	return compare_addresses(address, &range->last) > 0;
}

const void *networks_compile(const struct strings *networks, struct config_memory *memory)
{
	struct ranges *ranges = config_alloc(memory, 1, sizeof(*ranges) + networks->count * sizeof(struct range));
	struct range *last = NULL;
	unsigned count = 0;

	if (!ranges)
		return NULL;
	for (unsigned i = 0; i < networks->count; i++)
		count += read_range(networks->list[i], &ranges->list[count]);
	qsort(ranges->list, count, sizeof(struct range), compare_ranges);
	for (unsigned i = 0; i < count; i++) {
		struct range next = ranges->list[i];

		if (!last || compare_addresses(&next.first, &last->last) > 0) {
			last = &ranges->list[ranges->count++];
			*last = next;
		} else if (compare_addresses(&next.last, &last->last) > 0) {
			last->last = next.last;
		}
	}
	return ranges;
}

bool networks_contain(const struct strings *networks, const struct sockaddr_storage *address)
{
	const struct ranges *ranges = networks->compiled;
	struct address_bits bits = bits_of(address);
	struct range range;

	if (ranges)
		return bsearch(&bits, ranges->list, ranges->count, sizeof(range), compare_to_range) != NULL;
	for (unsigned i = 0; i < networks->count; i++)
		if (read_range(networks->list[i], &range) && compare_to_range(&bits, &range) == 0)
			return true;
	return false;
}
