/*
 * Names that an object has more than once. RFC 8259 leaves their meaning open: json_member() finds the first, and most
 * other readers keep the last. The search takes time in proportion to the document, whatever the names are.
 */
#include "proto/json/view.h"

#include "core/seeded_hash.h"

#include <errno.h>
#include <stdlib.h>

enum { FEW_MEMBERS = 32, SLOTS_ON_STACK = 1024 };

static int mark(struct json_parser *p, json_ref member)
{
	if (!p->repeat_count) {
		free(p->repeated);
		p->repeated = calloc(p->node_count, sizeof(*p->repeated));
	}
	if (!p->repeated)
		return -ENOMEM;
	p->repeated[member] = true;
	p->repeat_count++;
	return 0;
}

/* Whether their sizes prove that all names differ, as they do in most objects of a request. */
static bool differ_at_a_glance(const struct json_parser *p, json_ref object)
{
	uint64_t seen = 0;

	for (json_ref m = object + 1; m < p->nodes[object].after; m = p->nodes[m].after) {
		uint64_t bit = 1ull << p->nodes[m].key_size % 64;

		if (seen & bit || p->nodes[m].key_size == JSON_KEY_UNUSUAL)
			return false;
		seen |= bit;
	}
	return true;
}

static int search_few(struct json_parser *p, json_ref object)
{
	struct slice names[FEW_MEMBERS];
	unsigned count = 0;
	int err = 0;

	for (json_ref m = object + 1; !err && m < p->nodes[object].after; m = p->nodes[m].after) {
		struct slice name = json_key(p, m);
		unsigned i = 0;

		while (i < count && !slice_equal(names[i], name))
			i++;
		if (i < count)
			err = mark(p, m);
		else
			names[count++] = name;
	}
	return err;
}

/* The seed is the parser's address, which the kernel chose at random. An empty slot holds 0, which is no member. */
static int search_many(struct json_parser *p, json_ref object)
{
	size_t size = 2 * (size_t)p->nodes[object].count;
	json_ref on_stack[SLOTS_ON_STACK] = {0};
	json_ref *slots = size <= SLOTS_ON_STACK ? on_stack : calloc(size, sizeof(*slots));
	int err = slots ? 0 : -ENOMEM;

	for (json_ref m = object + 1; !err && m < p->nodes[object].after; m = p->nodes[m].after) {
		struct slice name = json_key(p, m);
		size_t at = seeded_hash((uintptr_t)p, name) % size;

		while (slots[at] && !slice_equal(json_key(p, slots[at]), name))
			at = (at + 1) % size;
		if (slots[at])
			err = mark(p, m);
		else
			slots[at] = m;
	}
	if (slots != on_stack)
		free(slots);
	return err;
}

int json_find_repeats(struct json_parser *p)
{
	if (p->repeats_known)
		return p->repeat_count;
	p->repeat_count = 0;
	for (json_ref value = 0; value < p->node_count; value++) {
		const struct json_node *node = &p->nodes[value];

		if (node->count < 2 || node->type != JSON_OBJECT || differ_at_a_glance(p, value))
			continue;
		if ((node->count <= FEW_MEMBERS ? search_few(p, value) : search_many(p, value)) < 0)
			return -ENOMEM;
	}
	p->repeats_known = true;
	return p->repeat_count;
}

bool json_is_repeat(const struct json_parser *p, json_ref value)
{
	return p->repeats_known && p->repeat_count && p->repeated[value];
}

/* A repeat is never its object's first member, so three tokens precede its value: a comma, the name, a colon. */
size_t json_copy_without_repeats(const struct json_parser *p, char *copy)
{
	size_t from = 0, size = 0;

	for (json_ref value = 0; value < p->node_count;) {
		const struct json_node *node = &p->nodes[value];
		size_t kept;

		if (!json_is_repeat(p, value++))
			continue;
		kept = p->tokens[node->token - 3] - from;
		memcpy(copy + size, p->document.data + from, kept);
		size += kept;
		from = node->end;
		value = node->after;
	}
	memcpy(copy + size, p->document.data + from, p->document.size - from);
	return size + p->document.size - from;
}
