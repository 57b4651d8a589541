/* Paths and queries: see parameters.h. */
#include "route/serve/request/parameters.h"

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
