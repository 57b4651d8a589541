/* Paths and queries: see parameters.h. */
#include "route/request/parameters.h"

#include "core/civil.h"

static int hex_digit(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c = (char)(c | 0x20);
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Ids hold "/", which some clients send as %2F. A bad escape stays as it is, and names nothing. */
struct slice request_unescape(struct request *request, struct slice path)
{
	char *memory = arena_alloc(&request->arena, path.size + 1);
	size_t size = 0;

	if (!memory)
		return path;
	for (size_t i = 0; i < path.size; i++) {
		int high = path.data[i] == '%' && i + 2 < path.size ? hex_digit(path.data[i + 1]) : -1;
		int low = high >= 0 ? hex_digit(path.data[i + 2]) : -1;

		if (low >= 0) {
			memory[size++] = (char)(high * 16 + low);
			i += 2;
		} else {
			memory[size++] = path.data[i];
		}
	}
	return slice_of(memory, size);
}

bool request_next_parameter(struct request *request, struct slice *rest, struct slice *name, struct slice *value)
{
	while (rest->size) {
		*value = slice_cut(rest, '&');
		*name = slice_cut(value, '=');
		if (name->size == 0)
			continue;
		*value = request_unescape(request, *value);
		return true;
	}
	return false;
}

bool parameter_u64(struct slice s, uint64_t *number)
{
	uint64_t value = 0;

	if (s.size == 0 || s.size > 19)
		return false;
	for (size_t i = 0; i < s.size; i++) {
		if (s.data[i] < '0' || s.data[i] > '9')
			return false;
		value = value * 10 + (uint64_t)(s.data[i] - '0');
	}
	*number = value;
	return true;
}

bool parameter_time(struct slice s, uint64_t *wall_ns)
{
	static const char form[] = "0000-00-00T00:00:00";
	uint64_t seconds, part[6] = {0};
	unsigned at = 0;

	if (parameter_u64(s, &seconds)) {
		if (seconds > UINT64_MAX / 1000000000u)
			return false;
		*wall_ns = seconds * 1000000000u;
		return true;
	}
	if (s.size < 10)
		return false;
	for (size_t i = 0; i < s.size && i < sizeof(form) - 1; i++) {
		if (form[i] != '0') {
			if (s.data[i] != form[i])
				return false;
			at++;
		} else if (s.data[i] < '0' || s.data[i] > '9') {
			return false;
		} else {
			part[at] = part[at] * 10 + (uint64_t)(s.data[i] - '0');
		}
	}
	if (s.size != 10 && (s.size < 20 || s.data[s.size - 1] != 'Z'))
		return false;
	if (part[0] < 1970 || part[1] < 1 || part[1] > 12 || part[2] < 1 || part[2] > 31 || part[3] > 23 ||
		part[4] > 59 || part[5] > 60)
		return false;
	seconds = (uint64_t)civil_days((int64_t)part[0], (int64_t)part[1], (int64_t)part[2]) * 86400 + part[3] * 3600 +
		  part[4] * 60 + part[5];
	*wall_ns = seconds * 1000000000u;
	return true;
}
