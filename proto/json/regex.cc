/* RE2 behind regex.h. */
#include <re2/re2.h>

#include <memory>
#include <new>
#include <string>
#include <vector>

extern "C" {
#include "proto/json/regex.h"
#include "proto/json/regex_syntax.h"
}

/* Nearly every expression fits the first bound. A counted class of Unicode, such as \p{L}{1,100}, needs the second. */
static const int64_t bounds_bytes[] = {128 << 10, 4 << 20};

/* The table of a Unicode property takes time to build and stays, outside the bound. */
enum { PROPERTY_BYTES = 32 << 10 };

enum { LOOKAHEADS_MAX = 8 };

/* Each lookahead at the start is an expression of its own, and what follows them is the last. */
struct regex {
	struct part {
		std::unique_ptr<RE2> re2;
		bool negated;
	};
	std::vector<part> parts;
	uint32_t width;
};

static size_t count_properties(const std::string &rewritten)
{
	size_t count = 0;

	for (size_t i = 1; i < rewritten.size(); i++)
		count += rewritten[i - 1] == '\\' && (rewritten[i] == 'p' || rewritten[i] == 'P');
	return count;
}

static std::unique_ptr<RE2> compile(struct slice rewritten)
{
	std::unique_ptr<RE2> re2;
	RE2::Options options;

	options.set_log_errors(false);
	options.set_never_capture(true);
	for (int64_t bound_bytes : bounds_bytes) {
		options.set_max_mem(bound_bytes);
		re2 = std::make_unique<RE2>(re2::StringPiece(rewritten.data, rewritten.size), options);
		if (re2->error_code() != RE2::ErrorPatternTooLarge)
			break;
	}
	return re2;
}

/* RE2's own message would quote the rewritten expression, which its author has never seen. */
static void explain(const RE2 &re2, struct text *why)
{
	const std::string &error = re2.error();

	if (re2.error_code() == RE2::ErrorRepeatSize)
		text_string(why, "a repetition must count upwards, and to at most 1000 with those around it");
	else
		text_string(why, error.substr(0, error.find(':')).c_str());
}

/* It only appends: inserting into a string calls a function that the C++ runtime of Debian 12 lacks. */
static bool add_part(
	struct regex *regex, const char *before, struct slice inner, const char *after, bool negated, struct text *why)
{
	const std::string pattern = std::string(before).append(inner.data, inner.size).append(after);
	std::string memory(REGEX_GROWTH_MAX * pattern.size(), '\0');
	struct text rewritten = text_over(memory.data(), memory.size());
	uint32_t width = regex_rewrite(slice_of(pattern.data(), pattern.size()), &rewritten, why);

	if (!width)
		return false;
	regex->width += width;
	regex->parts.push_back({compile(text_slice(&rewritten)), negated});
	if (!regex->parts.back().re2->ok())
		explain(*regex->parts.back().re2, why);
	return regex->parts.back().re2->ok();
}

extern "C" {

struct regex *regex_compile(struct slice pattern, struct text *why)
try {
	const bool is_anchored = pattern.size && pattern.data[0] == '^';
	struct slice rest = slice_after(pattern, is_anchored), inner;
	auto made = std::make_unique<struct regex>();
	bool negated;

	while (is_anchored && made->parts.size() < LOOKAHEADS_MAX &&
		(inner = regex_take_lookahead(&rest, &negated)).data)
		if (!add_part(made.get(), "^(?:", inner, ")", negated, why))
			return nullptr;
	return add_part(made.get(), is_anchored ? "^" : "", rest, "", false, why) ? made.release() : nullptr;
} catch (const std::bad_alloc &) {
	text_string(why, "out of memory");
	return nullptr;
}

void regex_free(struct regex *regex)
{
	delete regex;
}

bool regex_search(const struct regex *regex, struct slice text, bool *failed)
try {
	const re2::StringPiece piece(text.data, text.size);

	for (const auto &part : regex->parts)
		if (part.re2->Match(piece, 0, text.size, RE2::UNANCHORED, nullptr, 0) == part.negated)
			return false;
	return true;
} catch (const std::bad_alloc &) {
	*failed = true;
	return false;
}

size_t regex_bytes(const struct regex *regex)
{
	size_t bytes = 0;

	for (const auto &part : regex->parts)
		bytes += (size_t)part.re2->options().max_mem() + count_properties(part.re2->pattern()) * PROPERTY_BYTES;
	return bytes;
}

uint32_t regex_width(const struct regex *regex)
{
	return regex->width;
}
}
