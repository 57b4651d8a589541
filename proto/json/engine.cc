/* simdjson's first stage: see engine.h. Its second is not used: it writes out every string and reads every number.
 */
#include <simdjson.h>

#include <cerrno>
#include <cfloat>
#include <charconv>
#include <cmath>
#include <new>

extern "C" {
#include "core/buffer.h"
#include "proto/json/engine.h"
#include "proto/json/json.h"
}

using namespace simdjson;

static_assert(SIMDJSON_PADDING <= BUFFER_PADDING_BYTES, "simdjson reads this far behind a document");

struct json_engine {
	std::unique_ptr<internal::dom_parser_implementation> parser;
};

/* About the power of ten of a number that is not zero. */
static double magnitude(std::string_view number)
{
	std::string_view digits = number.substr(0, number.find_first_of("eE"));
	std::string_view exponent = number.substr(std::min(number.find_first_not_of("eE+", digits.size()), number.size()));
	double shift = double(std::min(digits.find('.'), digits.size())) - double(digits.find_first_of("123456789"));

	return shift + json_engine_double(slice_of(exponent.data(), exponent.size()));
}

/* Returns the number's end. */
static inline const char *read_double(const char *begin, const char *end, double &value)
{
	std::from_chars_result read = std::from_chars(begin, end, value);

	if (read.ec == std::errc::result_out_of_range)
		value = std::copysign(
			magnitude({begin, size_t(read.ptr - begin)}) > 0 ? DBL_MAX : 0.0, *begin == '-' ? -1.0 : 1.0);
	return read.ptr;
}

extern "C" {

const int json_engine_version[3] = {SIMDJSON_VERSION_MAJOR, SIMDJSON_VERSION_MINOR, SIMDJSON_VERSION_REVISION};

struct json_engine *json_engine_open(size_t capacity_bytes)
{
	struct json_engine *e = new (std::nothrow) json_engine();

	if (e && get_active_implementation()->create_dom_parser_implementation(
			 capacity_bytes, JSON_DEPTH_MAX, e->parser)) {
		delete e;
		return nullptr;
	}
	return e;
}

void json_engine_close(struct json_engine *e)
{
	delete e;
}

int json_engine_resize(struct json_engine *e, size_t capacity_bytes)
{
	return e->parser->allocate(capacity_bytes, JSON_DEPTH_MAX) ? -ENOMEM : 0;
}

int json_engine_index(struct json_engine *e, struct slice document, uint32_t **tokens, uint32_t *count)
{
	if (e->parser->stage1(reinterpret_cast<const uint8_t *>(document.data), document.size, stage1_mode::regular))
		return -EINVAL;
	*tokens = e->parser->structural_indexes.get();
	*count = e->parser->n_structural_indexes;
	return 0;
}

double json_engine_double(struct slice number)
{
	double value = 0;

	read_double(number.data, number.data + number.size, value);
	return value;
}

/* White space and the comma are the only bytes of a list that come before the minus. */
size_t json_engine_doubles(struct slice *list, double *values, size_t most)
{
	const char *at = list->data, *end = at + list->size;
	size_t count = 0;

	while (at < end && count < most)
		at = *at < '-' ? at + 1 : read_double(at, end, values[count++]);
	*list = slice_of(at, size_t(end - at));
	return count;
}
}
