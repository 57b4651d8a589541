#include "proto/json/regex_syntax.h"

#include "core/hex.h"

#include <assert.h>
#include <ctype.h>

enum { GROUPS_MAX = 64, WIDTH_MAX = 1 << 20, CODE_POINT_MAX = 0x10ffff };

#define EVERYTHING "\\x00-\\x{10ffff}"
#define SPACES "\\t-\\r \\xa0\\x{1680}\\x{2000}-\\x{200a}\\x{2028}\\x{2029}\\x{202f}\\x{205f}\\x{3000}\\x{feff}"
#define NOT_SPACES                                                                                                     \
	"\\x00-\\x08\\x0e-\\x1f!-\\x9f\\xa1-\\x{167f}\\x{1681}-\\x{1fff}\\x{200b}-\\x{2027}\\x{202a}-\\x{202e}"        \
	"\\x{2030}-\\x{205e}\\x{2060}-\\x{2fff}\\x{3001}-\\x{fefe}\\x{ff00}-\\x{10ffff}"

struct rewriting {
	struct slice rest;
	struct text *out, *why;
	bool in_class;
	bool fixed; /* all so far matches in one way, from the start, so a repetition here is at one place at a time */
	unsigned depth;
	uint64_t widths[GROUPS_MAX + 1]; /* of the open groups, so far */
	uint64_t last_width;             /* of what a repetition would repeat */
};

static bool refuse(struct rewriting *r, const char *why)
{
	text_string(r->why, why);
	return false;
}

static bool take(struct rewriting *r, const char *prefix)
{
	bool found = slice_starts_with(r->rest, slice_of_string(prefix));

	if (found)
		r->rest = slice_after(r->rest, strlen(prefix));
	return found;
}

static unsigned char take_byte(struct rewriting *r)
{
	unsigned char byte = (unsigned char)r->rest.data[0];

	r->rest = slice_after(r->rest, 1);
	return byte;
}

/* What stands before `end`. Without one, the data is NULL and nothing is taken. */
static struct slice take_until(struct rewriting *r, char end)
{
	struct slice rest = r->rest, taken = slice_cut(&rest, end);

	if (!rest.data)
		return SLICE_NONE;
	r->rest = rest;
	return taken;
}

static void widen(struct rewriting *r, uint64_t width)
{
	uint64_t sum = r->widths[r->depth] + width;

	r->widths[r->depth] = sum < WIDTH_MAX ? sum : WIDTH_MAX;
	r->last_width = width;
}

/* ---- escapes ---- */

static bool write_code_point(struct rewriting *r, int point)
{
	const unsigned char bytes[] = {(unsigned char)(point >> 16), (unsigned char)(point >> 8), (unsigned char)point};

	if (point < 0 || point > CODE_POINT_MAX)
		return refuse(r, "an escape does not name a character");
	text_literal(r->out, "\\x{");
	text_hex(r->out, bytes, sizeof(bytes));
	text_char(r->out, '}');
	return true;
}

static int take_hex(struct rewriting *r, size_t digits)
{
	int value = r->rest.size >= digits ? hex_number(r->rest.data, digits) : -1;

	if (value >= 0)
		r->rest = slice_after(r->rest, digits);
	return value;
}

/* After \u. Two escaped surrogates are one character. */
static int take_unicode(struct rewriting *r)
{
	struct slice mark;
	int high, low;

	if (take(r, "{")) {
		mark = take_until(r, '}');
		return mark.size && mark.size <= 7 ? hex_number(mark.data, mark.size) : -1;
	}
	high = take_hex(r, 4);
	mark = r->rest;
	low = high >> 10 == 0xd800 >> 10 && take(r, "\\u") ? take_hex(r, 4) : -1;
	if (low >> 10 == 0xdc00 >> 10)
		return 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
	r->rest = mark;
	return high;
}

/* RE2 knows the scripts, and the general categories by their short names alone. */
static const char *const categories[][2] = {{"Letter", "L"}, {"Uppercase_Letter", "Lu"}, {"Lowercase_Letter", "Ll"},
	{"Titlecase_Letter", "Lt"}, {"Modifier_Letter", "Lm"}, {"Other_Letter", "Lo"}, {"Mark", "M"},
	{"Combining_Mark", "M"}, {"Nonspacing_Mark", "Mn"}, {"Spacing_Mark", "Mc"}, {"Enclosing_Mark", "Me"},
	{"Number", "N"}, {"Decimal_Number", "Nd"}, {"digit", "Nd"}, {"Letter_Number", "Nl"}, {"Other_Number", "No"},
	{"Punctuation", "P"}, {"punct", "P"}, {"Connector_Punctuation", "Pc"}, {"Dash_Punctuation", "Pd"},
	{"Open_Punctuation", "Ps"}, {"Close_Punctuation", "Pe"}, {"Initial_Punctuation", "Pi"},
	{"Final_Punctuation", "Pf"}, {"Other_Punctuation", "Po"}, {"Symbol", "S"}, {"Math_Symbol", "Sm"},
	{"Currency_Symbol", "Sc"}, {"Modifier_Symbol", "Sk"}, {"Other_Symbol", "So"}, {"Separator", "Z"},
	{"Space_Separator", "Zs"}, {"Line_Separator", "Zl"}, {"Paragraph_Separator", "Zp"}, {"Other", "C"},
	{"Control", "Cc"}, {"cntrl", "Cc"}, {"Format", "Cf"}, {"Private_Use", "Co"}};

static bool rewrite_property(struct rewriting *r, unsigned char letter)
{
	static const char *const kinds[] = {"General_Category=", "gc=", "Script=", "sc="};
	struct slice name;

	if (!take(r, "{"))
		return refuse(r, "\\p needs a name in braces");
	for (size_t i = 0; i < countof(kinds) && !take(r, kinds[i]); i++)
		continue;
	name = take_until(r, '}');
	for (size_t i = 0; i < countof(categories); i++)
		if (slice_equal(name, slice_of_string(categories[i][0])))
			name = slice_of_string(categories[i][1]);
	text_string(r->out, letter == 'p' ? "\\p{" : "\\P{");
	text_append(r->out, name, "}");
	return true;
}

static bool write_set(struct rewriting *r, const char *members)
{
	text_append(r->out, r->in_class ? "" : "[", members);
	/* A hyphen after a set is itself, and begins no range. */
	text_string(r->out, !r->in_class ? "]" : take(r, "-") ? "\\-" : "");
	return true;
}

/* After the backslash. */
static bool rewrite_escape(struct rewriting *r)
{
	unsigned char c;

	if (!r->rest.size)
		return refuse(r, "it ends with a backslash");
	if ((unsigned char)r->rest.data[0] >= 0x80)
		return true;
	c = take_byte(r);
	if (c == 's' || c == 'S')
		return write_set(r, c == 's' ? SPACES : NOT_SPACES);
	if (c == 'p' || c == 'P')
		return rewrite_property(r, c);
	if (c == 'u' || c == 'x')
		return write_code_point(r, c == 'u' ? take_unicode(r) : take_hex(r, 2));
	if (c == 'c')
		return write_code_point(
			r, r->rest.size && isalpha((unsigned char)*r->rest.data) ? take_byte(r) % 32 : -1);
	if (c == 'b' && r->in_class)
		return write_code_point(r, '\b');
	if (c == '0' && !(r->rest.size && isdigit((unsigned char)*r->rest.data)))
		return write_code_point(r, 0);
	if (isdigit(c) || c == 'k')
		return refuse(r, "backreferences are not supported");
	if (!isalpha(c))
		return write_code_point(r, c);
	text_char(r->out, '\\');
	text_char(r->out, (char)c);
	if (strchr("dDwWbBfnrtv", c))
		return true;
	text_char(r->why, '\\');
	text_char(r->why, (char)c);
	return refuse(r, " is not an escape of ECMA-262");
}

/* ---- classes, groups and repetitions ---- */

/* After the bracket. Unlike RE2, ECMA-262 has empty classes, and no [:alpha:]. */
static bool rewrite_class(struct rewriting *r)
{
	bool negated = take(r, "^");

	if (take(r, "]"))
		return write_set(r, negated ? EVERYTHING : "^" EVERYTHING);
	text_string(r->out, negated ? "[^" : "[");
	for (r->in_class = true; r->in_class && r->rest.size;) {
		if (take(r, "\\")) {
			if (!rewrite_escape(r))
				return false;
		} else if (take(r, "[")) {
			text_literal(r->out, "\\[");
		} else {
			r->in_class = *r->rest.data != ']';
			text_char(r->out, (char)take_byte(r));
		}
	}
	return true;
}

/* After the parenthesis. Pydantic's patterns also have (?P<name> and (?i), as Python and Rust do. */
static bool open_group(struct rewriting *r)
{
	if (take(r, "?=") || take(r, "?!"))
		return refuse(r, "lookahead is not supported");
	if (take(r, "?<=") || take(r, "?<!"))
		return refuse(r, "lookbehind is not supported");
	if (take(r, "?P="))
		return refuse(r, "backreferences are not supported");
	if (take(r, "?i)")) {
		text_literal(r->out, "(?i)");
		return true;
	}
	if (r->depth == GROUPS_MAX)
		return refuse(r, "groups nest deeper than 64");
	r->widths[++r->depth] = 0;
	text_string(r->out, take(r, "?i:") ? "(?i:" : "(?:");
	if (take(r, "?<") || take(r, "?P<"))
		return take_until(r, '>').size || refuse(r, "a group's name is missing");
	return take(r, "?:") || !take(r, "?") || refuse(r, "of the flags of a group, only i is supported");
}

static bool close_group(struct rewriting *r)
{
	if (!r->depth)
		return refuse(r, "a ) closes no group");
	widen(r, r->widths[r->depth--]);
	text_char(r->out, ')');
	return true;
}

/* After a brace, which is an ordinary character unless it begins {n}, {n,} or {n,m}. */
static void rewrite_brace(struct rewriting *r)
{
	struct slice mark = r->rest, counts = take_until(r, '}'), last = counts, first = slice_cut(&last, ',');
	uint64_t least, most = 0;

	if (!slice_decimal(first, 9, &least) || (last.size && !slice_decimal(last, 9, &most))) {
		r->rest = mark;
		text_literal(r->out, "\\{");
		widen(r, 1);
		return;
	}
	text_append(r->out, "{", least, last.data ? "," : "");
	if (last.size)
		text_u64(r->out, most);
	text_char(r->out, '}');
	widen(r, r->fixed ? 0 : r->last_width * (most > least ? most : least));
	r->fixed &= !last.data;
	r->last_width = 0;
}

static bool rewrite_next(struct rewriting *r)
{
	unsigned char c = take_byte(r);

	r->fixed &= !strchr("(|*+?", c);
	if (c == '(')
		return open_group(r);
	if (c == ')')
		return close_group(r);
	if (c == '{') {
		rewrite_brace(r);
		return true;
	}
	widen(r, 1);
	if (c == '\\')
		return rewrite_escape(r);
	if (c == '[')
		return rewrite_class(r);
	if (c == '.')
		return write_set(r, "^\\n\\r\\x{2028}\\x{2029}");
	text_char(r->out, (char)c);
	return true;
}

uint32_t regex_rewrite(struct slice pattern, struct text *out, struct text *why)
{
	struct rewriting r = {.rest = pattern,
		.out = out,
		.why = why,
		.fixed = slice_starts_with(pattern, SLICE("^")),
		.widths = {1}};

	while (r.rest.size)
		if (!rewrite_next(&r))
			return 0;
	assert(!out->full);
	return (uint32_t)r.widths[0];
}

/* ---- lookahead ---- */

/* Where the first `wanted` stands that is in no group or class and not escaped. text.size or more: nowhere. */
static size_t find_outside(struct slice text, char wanted)
{
	bool in_class = false;
	size_t depth = 0, i = 0;

	for (; i < text.size && (in_class || depth || text.data[i] != wanted); i++) {
		char c = text.data[i];

		if (c == '\\')
			i++;
		else if (in_class || c == '[')
			in_class = c != ']';
		else if (c == '(' || (c == ')' && depth))
			depth = c == '(' ? depth + 1 : depth - 1;
	}
	return i;
}

struct slice regex_take_lookahead(struct slice *rest, bool *negated)
{
	struct slice inner = slice_after(*rest, strlen("(?=")), after;

	*negated = slice_starts_with(*rest, SLICE("(?!"));
	if (!*negated && !slice_starts_with(*rest, SLICE("(?=")))
		return SLICE_NONE;
	after = slice_after(inner, find_outside(inner, ')'));
	if (!after.size || (after.size > 1 && strchr("*+?{", after.data[1])) || find_outside(*rest, '|') < rest->size)
		return SLICE_NONE;
	*rest = slice_after(after, 1);
	return slice_of(inner.data, inner.size - after.size);
}
