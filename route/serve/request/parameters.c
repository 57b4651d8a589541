/* Paths and queries: see parameters.h. */
#include "route/serve/request/parameters.h"

#include "core/clock.h"
#include "route/settings/text.h"

#include <stdckdint.h>

/* Ids hold "/", which some clients send as %2F. A bad escape stays as it is, and names nothing. */
struct slice request_unescape(struct request *request, struct slice path)
{
	char *memory = arena_alloc(&request->arena, path.size + 1);

	return memory ? slice_of(memory, text_percent_decode(path, memory)) : path;
}

bool request_next_parameter(struct request *request, struct slice *rest, struct slice *name, struct slice *value)
{
	while (rest->size) {
		struct slice parameter = slice_cut(rest, '&');

		*name = slice_cut(&parameter, '=');
		if (name->size == 0)
			continue;
		*value = request_unescape(request, parameter);
		return true;
	}
	return false;
}

bool parameter_u64(struct slice s, uint64_t *number)
{
	uint64_t value;

	if (!slice_decimal(s, 19, &value))
		return false;
	*number = value;
	return true;
}

static bool read_fractional_seconds(struct slice s, uint64_t *wall_ns)
{
	enum { DIGITS = 9 };
	uint64_t seconds, fraction;

	if (!parameter_u64(slice_cut(&s, '.'), &seconds) || s.size > DIGITS || !parameter_u64(s, &fraction))
		return false;
	for (size_t i = s.size; i < DIGITS; i++)
		fraction *= 10;
	*wall_ns = seconds * NS_PER_S + fraction;
	return seconds < UINT64_MAX / NS_PER_S;
}

bool parameter_time(struct slice s, uint64_t *wall_ns)
{
	uint64_t number;

	if (s.size && memchr(s.data, ' ', s.size)) /* RFC 3339's grammar has "T"; the space is for YAML */
		return false;
	if (!parameter_u64(s, &number))
		return read_time(s, wall_ns) || read_fractional_seconds(s, wall_ns);
	if (s.size == 8 && number >= 19700000 && number < 30000000) /* a day; as seconds it would be in 1970 */
		return read_time(s, wall_ns);
	return !ckd_mul(wall_ns, number, NS_PER_S);
}
