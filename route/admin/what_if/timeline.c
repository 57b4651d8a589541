#include "route/admin/what_if/timeline.h"

#include "core/array.h"

#include <stdlib.h>

static bool is_before(struct moment a, struct moment b)
{
	return a.at_ns != b.at_ns ? a.at_ns < b.at_ns : a.number < b.number;
}

bool timeline_add(struct timeline *timeline, uint64_t at_ns, void *item)
{
	const struct moment added = {at_ns, timeline->added++, item};
	size_t at;

	if (!ARRAY_RESERVE(timeline->moments, timeline->capacity, timeline->count + 1))
		return false;
	for (at = timeline->count++; at && is_before(added, timeline->moments[(at - 1) / 2]); at = (at - 1) / 2)
		timeline->moments[at] = timeline->moments[(at - 1) / 2];
	timeline->moments[at] = added;
	return true;
}

void *timeline_take(struct timeline *timeline, uint64_t until_ns)
{
	struct moment *moments = timeline->moments, last;
	size_t at = 0;
	void *first;

	if (!timeline->count || moments[0].at_ns > until_ns)
		return NULL;
	first = moments[0].item;
	last = moments[--timeline->count];
	for (size_t child = 1; child < timeline->count; child = 2 * at + 1) {
		child += child + 1 < timeline->count && is_before(moments[child + 1], moments[child]);
		if (is_before(last, moments[child]))
			break;
		moments[at] = moments[child];
		at = child;
	}
	moments[at] = last;
	return first;
}

void timeline_fini(struct timeline *timeline, void (*release)(void *item))
{
	for (size_t i = 0; i < timeline->count; i++)
		release(timeline->moments[i].item);
	free(timeline->moments);
}
