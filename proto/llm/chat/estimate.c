/* Estimating tokens: see estimate.h. */
#include "proto/llm/chat/estimate.h"

#include "core/hex.h"
#include "core/simd.h"
#include "proto/llm/chat/files.h"
#include "proto/llm/chat/signature.h"

#include <sys/param.h>

enum {
	MILLI = 1000,
	MESSAGE_TOKENS = 3,        /* around each message, and to begin the answer */
	MEDIA_BYTES_LEAST = 256,   /* a longer string that begins with so much of base64's letters alone is no text */
	TEXT_BYTES_MOST = 1 << 20, /* of a request; what is beyond is taken for four bytes a token */
	BYTES_PER_TOKEN = 4
};

/* Of a large request, only a sample is read after its first texts. */
enum { SAMPLED_REQUEST_BYTES = 256 * 1024, UNSAMPLED_BYTES = 32 * 1024, SAMPLE_BYTES = 512, SAMPLE_EVERY = 16 };

/* ---- runs of characters ------------------------------------------------------------------------------------- */

enum letters { NONE, LETTERS, DIGITS, PUNCTUATION, SPACES, LINES, ALPHABETS, SYMBOLS, IDEOGRAPHS, BEYOND };

struct runs {
	uint64_t milli; /* tokens, in thousandths, of the runs that ended */
	uint64_t length;
	enum letters kind;
	bool upper; /* the last letter was a capital */
};

static enum letters kind_of(uint32_t c)
{
	if (c >= '0' && c <= '9')
		return DIGITS;
	if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= 0x80 && c < 0x300))
		return LETTERS;
	if (c == ' ')
		return SPACES;
	if (c == '\n' || c == '\t' || c == '\r')
		return LINES;
	if (c < 0x80)
		return PUNCTUATION;
	if (c < 0x1100)
		return ALPHABETS; /* Greek, Cyrillic, Hebrew, Arabic ... */
	if (c < 0x2e80)
		return SYMBOLS;
	return c < 0x10000 ? IDEOGRAPHS : BEYOND;
}

static uint64_t at_least_one(uint64_t milli)
{
	return milli < MILLI ? MILLI : milli;
}

static uint64_t cost_of(enum letters kind, uint64_t length)
{
	switch (kind) {
	case LETTERS:
		return at_least_one(length * MILLI / 6);
	case DIGITS:
		return (length + 2) / 3 * MILLI;
	case PUNCTUATION:
		return length * MILLI * 5 / 9;
	case SPACES: /* one goes with the word behind it */
		return (length - 1 + 15) / 16 * MILLI;
	case LINES:
		return (length + 3) / 4 * MILLI;
	case ALPHABETS:
		return at_least_one(length * MILLI * 2 / 9);
	case SYMBOLS:
		return length * MILLI;
	case IDEOGRAPHS:
		return length * MILLI * 3 / 4;
	case BEYOND:
		return length * MILLI * 2;
	case NONE:
		break;
	}
	return 0;
}

static void end_run(struct runs *runs)
{
	runs->milli += cost_of(runs->kind, runs->length);
	runs->kind = NONE;
	runs->length = 0;
	runs->upper = false;
}

static bool is_upper(uint32_t c)
{
	return c >= 'A' && c <= 'Z';
}

static inline bool begins_run(const struct runs *runs, uint32_t c)
{
	return kind_of(c) != runs->kind || (is_upper(c) && !runs->upper); /* "oneTwo" is two words */
}

static inline void add(struct runs *runs, uint32_t c)
{
	if (begins_run(runs, c))
		end_run(runs);
	runs->kind = kind_of(c);
	runs->length++;
	runs->upper = is_upper(c);
}

/* Takes a character off; a byte that begins none is taken as it is. */
static uint32_t take_character(struct slice *text)
{
	static const unsigned char marks[] = {0, 0xc0, 0xe0, 0xf0};
	static const unsigned char masks[] = {0, 0x1f, 0x0f, 0x07};
	unsigned char lead = (unsigned char)text->data[0];
	unsigned more = lead >= 0xf0 ? 3 : lead >= 0xe0 ? 2 : lead >= 0xc0 ? 1 : 0;
	uint32_t c = more ? (uint32_t)(lead & masks[more]) : lead;

	if ((more && text->size <= more) || (lead >= 0x80 && !more) || lead < marks[more]) {
		*text = slice_after(*text, 1);
		return '?';
	}
	for (unsigned i = 1; i <= more; i++)
		c = c << 6 | ((unsigned char)text->data[i] & 0x3f);
	*text = slice_after(*text, more + 1);
	return c;
}

uint64_t estimate_text(struct slice text)
{
	struct runs runs = {0};

	while (text.size)
		add(&runs, take_character(&text));
	end_run(&runs);
	return (runs.milli + MILLI - 1) / MILLI;
}

/* ---- runs of ASCII, a block at a time ------------------------------------------------------------------------ */

#if SIMD_BUILT
/* In these masks a bit is a character, and a row of bits a run. */
static inline uint64_t firsts(uint64_t runs)
{
	return runs & ~(runs << 1);
}

static inline uint64_t without_first(uint64_t runs, unsigned count)
{
#pragma GCC unroll 5
	for (unsigned step = 1; count; count -= MIN(step, count), step *= 2)
		runs &= runs << MIN(step, count);
	return runs;
}

/* The sum of each run's length divided by `size`, rounded up. */
SIMD static inline uint64_t groups(uint64_t runs, unsigned size)
{
	uint64_t count = _mm_popcnt_u64(firsts(runs));

	while ((runs = without_first(runs, size)))
		count += _mm_popcnt_u64(firsts(runs));
	return count;
}

struct block_runs {
	uint64_t letters, digits, spaces, lines, punctuation, starts;
};

/*
 * The sum of cost_of() over the runs within `all`. Its roundings are kept: N sixths of 1000 are 167 N less a third of
 * N, and five ninths of 1000 N are 556 N less four ninths of N.
 */
SIMD static uint64_t cost_of_block(const struct block_runs *b, uint64_t all)
{
	uint64_t past_sixth = without_first(b->letters & ~b->starts & all, 5), punctuation = b->punctuation & all;
	uint64_t tokens = _mm_popcnt_u64(b->letters & b->starts & all) + groups(b->digits & all, 3) +
			  groups(b->spaces & ~b->starts & all, 16) + groups(b->lines & all, 4);
	uint64_t milli = tokens * MILLI + 167 * _mm_popcnt_u64(past_sixth) - groups(past_sixth, 3) +
			 556 * _mm_popcnt_u64(punctuation);

#pragma GCC unroll 4
	for (unsigned ninth = 0; ninth < 4; ninth++)
		milli -= groups(without_first(punctuation, 2 * ninth), 9);
	return milli;
}

/* `kept` has one byte of each character: of an escape, the byte behind the backslash. */
SIMD static struct block_runs find_runs(struct simd_block block, uint64_t escaped, uint64_t kept)
{
	uint64_t lines = escaped & (simd_equal(block, 'n') | simd_equal(block, 't') | simd_equal(block, 'r'));
	uint64_t upper = _pext_u64(simd_between(block, 'A', 'Z'), kept);
	struct block_runs b = {.letters = _pext_u64(simd_between(block, 'a', 'z') & ~lines, kept) | upper,
		.digits = _pext_u64(simd_between(block, '0', '9'), kept),
		.spaces = _pext_u64(simd_equal(block, ' '), kept),
		.lines = _pext_u64(lines, kept)};

	b.punctuation = _pext_u64(kept, kept) & ~(b.letters | b.digits | b.spaces | b.lines);
	b.starts = firsts(upper) | firsts(b.letters) | firsts(b.digits) | firsts(b.spaces) | firsts(b.lines) |
		   firsts(b.punctuation);
	return b;
}

/*
 * Adds the runs at the beginning of an escaped string that end within one block, and before any character that is not
 * printable ASCII or is written with \u. A whole block can be read there. Returns their bytes.
 */
SIMD static size_t add_block(struct runs *runs, struct slice string)
{
	enum { WORTHWHILE_BYTES = 4 };
	struct simd_block block = simd_load(string.data);
	uint64_t backslashes = simd_escapes(simd_equal(block, '\\')), escaped = backslashes << 1, kept;
	uint64_t stops = ~simd_above(block, ' ' - 1) | (escaped & simd_equal(block, 'u')) | ~simd_first(string.size);
	size_t size = _tzcnt_u64(stops | (stops & escaped) >> 1 | (backslashes & ~simd_first(SIMD_BYTES - 1)));
	struct block_runs found;
	unsigned ended; /* characters before the last run, which may go on */

	if (size < MIN(string.size, WORTHWHILE_BYTES))
		return 0;
	kept = simd_first(size) & ~backslashes;
	found = find_runs(block, escaped, kept);
	if (size == string.size) {
		runs->milli += cost_of_block(&found, UINT64_MAX);
		return size;
	}
	ended = SIMD_BYTES - 1 - (unsigned)__builtin_clzll(found.starts);
	if (!ended)
		return 0;
	runs->milli += cost_of_block(&found, simd_first(ended));
	return _tzcnt_u64(_pdep_u64(UINT64_C(1) << (ended - 1), kept)) + 1;
}

/* Moves over the blocks of a string that have no closing quote. Returns that quote, or else where the blocks end. */
SIMD static const char *skip_blocks(const char *at, const char *end)
{
	for (uint64_t carry = 0; end - at >= SIMD_BYTES; at += SIMD_BYTES) {
		struct simd_block block = simd_load(at);
		uint64_t backslashes = simd_escapes(simd_equal(block, '\\') & ~carry);
		uint64_t quotes = simd_equal(block, '"') & ~(backslashes << 1 | carry);

		if (quotes)
			return at + _tzcnt_u64(quotes);
		carry = backslashes >> (SIMD_BYTES - 1);
	}
	return at;
}
#endif

/* ---- requests ----------------------------------------------------------------------------------------------- */

struct walk {
	const char *at, *end;
	unsigned depth;
	bool counts;  /* what stands here is said to the model */
	bool schemas; /* and its names as well */
	bool samples;
	bool plain; /* without vector code */
	struct runs runs;
	struct slice key; /* the latest */
	struct files files;
	uint64_t tokens, bytes; /* of texts */
};

/* Members of a request's root that the model reads: those of the conversation, and those that describe tools. */
static void enter(struct walk *w, struct slice key)
{
	static const struct slice said[] = {
		{"messages", 8}, {"system", 6}, {"input", 5}, {"instructions", 12}, {"prompt", 6}, {"contents", 8}, {"systemInstruction", 17}};
	static const struct slice described[] = {
		{"tools", 5}, {"functions", 9}, {"response_format", 15}, {"text", 4}, {"output_config", 13}};

	w->counts = w->schemas = false;
	for (size_t i = 0; i < sizeof(said) / sizeof(said[0]); i++)
		w->counts |= slice_equal(key, said[i]);
	for (size_t i = 0; i < sizeof(described) / sizeof(described[0]); i++)
		w->schemas |= slice_equal(key, described[i]);
	w->counts |= w->schemas;
}

/* Words of the format, which the model is told otherwise or not at all. */
static bool is_frame(struct slice key)
{
	static const struct slice frames[] = {{"role", 4}, {"type", 4}, {"id", 2}, {"tool_call_id", 12},
		{"tool_use_id", 11}, {"call_id", 7}, {"media_type", 10}, {"mime_type", 9}, {"detail", 6},
		{"signature", 9}, {"format", 6}, {"thoughtSignature", 16}};

	return slices_contain(frames, sizeof(frames) / sizeof(frames[0]), key);
}

static bool names_media(struct slice string)
{
	return slice_starts_with(string, SLICE("data:")) || slice_starts_with(string, SLICE("http")) ||
	       slice_starts_with(string, SIGNATURE_MARK);
}

static bool is_media(struct slice key, struct slice string)
{
	static const struct slice texts[] = {
		{"text", 4}, {"content", 7}, {"system", 6}, {"instructions", 12}, {"description", 11}, {"output", 6}};

	if (names_media(string))
		return memchr(string.data, ' ', string.size) == NULL;
	if (string.size < MEDIA_BYTES_LEAST || slices_contain(texts, sizeof(texts) / sizeof(texts[0]), key))
		return false;
	for (size_t i = 0; i < MEDIA_BYTES_LEAST; i++) {
		char c = string.data[i];

		if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
			    (c && strchr("+/=-_", c))))
			return false;
	}
	return true;
}

/* An escape, behind its backslash. Half of a pair counts as half of a character beyond the first 2^16. */
static uint32_t take_escape(struct slice *string)
{
	char c = string->data[0];
	uint32_t unit;

	*string = slice_after(*string, 1);
	switch (c) {
	case 'n':
	case 't':
	case 'r':
		return '\n';
	case 'u':
		if (string->size < 4)
			return '?';
		unit = (uint32_t)hex_number(string->data, 4);
		*string = slice_after(*string, 4);
		return unit;
	default:
		return (unsigned char)c;
	}
}

/* Adds characters to the run that is under way, or to a new one, and ends it. Returns the rest of the string. */
static struct slice add_run(struct runs *runs, struct slice string)
{
	while (string.size) {
		struct slice rest = string;
		uint32_t c = take_character(&rest);

		if (c == '\\' && rest.size)
			c = take_escape(&rest);
		if (runs->length && begins_run(runs, c))
			break;
		add(runs, c);
		string = rest;
	}
	end_run(runs);
	return string;
}

static void add_string(const struct walk *w, struct runs *runs, struct slice string)
{
	while (string.size) {
		bool by_block = !w->plain && !runs->length && w->end - string.data >= SIMD_BYTES;
		size_t added = by_block ? SIMD_OR(add_block(runs, string), 0) : 0;

		string = added ? slice_after(string, added) : add_run(runs, string);
	}
	end_run(runs);
}

/* Samples lie evenly over all texts, of which `string` is the last. */
static void add_samples(struct walk *w, struct slice string)
{
	struct runs sampled = {0};

	while (string.size) {
		size_t at = w->bytes - string.size, size = MIN(string.size, SAMPLE_BYTES - at % SAMPLE_BYTES);

		if (at / SAMPLE_BYTES % SAMPLE_EVERY == 0)
			add_string(w, &sampled, slice_of(string.data, size));
		string = slice_after(string, size);
	}
	w->runs.milli += sampled.milli * SAMPLE_EVERY;
}

/* `string`: without its quotes, as it stands in the document. */
static void count_string(struct walk *w, struct slice string)
{
	w->bytes += string.size;
	if (w->bytes > TEXT_BYTES_MOST) {
		w->tokens += (string.size + BYTES_PER_TOKEN - 1) / BYTES_PER_TOKEN;
		return;
	}
	if (w->samples && w->bytes > UNSAMPLED_BYTES)
		add_samples(w, string);
	else
		add_string(w, &w->runs, string);
}

/* The string's opening quote ends the search. */
static bool is_escaped(const char *quote)
{
	const char *at = quote;

	while (at[-1] == '\\')
		at--;
	return (quote - at) % 2;
}

static struct slice take_string(struct walk *w)
{
	const char *begin = ++w->at, *quote;

	if (!w->plain)
		w->at = SIMD_OR(skip_blocks(begin, w->end), begin);
	do {
		quote = memchr(w->at, '"', (size_t)(w->end - w->at));
		w->at = quote ? quote + 1 : w->end;
	} while (quote && is_escaped(quote));
	return slice_of(begin, (size_t)((quote ? quote : w->end) - begin));
}

static bool is_key(const struct walk *w)
{
	const char *at = w->at;

	while (at < w->end && (*at == ' ' || *at == '\n' || *at == '\t' || *at == '\r'))
		at++;
	return at < w->end && *at == ':';
}

static void take_key(struct walk *w, struct slice key, bool *frame)
{
	if (w->depth == 1)
		enter(w, key);
	w->key = key;
	files_see_key(&w->files, w->depth, key);
	*frame = !w->schemas && is_frame(key);
	if (w->counts && slice_equal(key, SLICE("role")))
		w->tokens += MESSAGE_TOKENS;
	if (w->schemas)
		count_string(w, key);
}

static void take_value(struct walk *w, struct slice value, bool frame)
{
	const bool counts = w->counts && !frame, media = counts && is_media(w->key, value);

	if (w->depth == 1 || (w->counts && !w->schemas))
		files_see_string(&w->files, w->depth, w->key, value, media);
	if (!counts)
		return;
	if (media) /* bare letters may be text after all, which has no more tokens than bytes */
		w->tokens += names_media(value) ? FILES_IMAGE_TOKENS : MIN(value.size, FILES_IMAGE_TOKENS);
	else
		count_string(w, value);
}

/* A prompt may be given as a list of token ids. */
static bool begins_listed_number(const struct walk *w)
{
	const char *at = w->at;

	if (*at < '0' || *at > '9')
		return false;
	while (at[-1] == ' ' || at[-1] == '\n' || at[-1] == '\t' || at[-1] == '\r')
		at--;
	return at[-1] == '[' || at[-1] == ',';
}

static uint64_t estimate(struct slice json, struct walk w)
{
	bool frame = false;

	w.at = json.data;
	w.end = json.data + json.size;
	w.samples = json.size >= SAMPLED_REQUEST_BYTES;
	while (w.at < w.end) {
		char c = *w.at;

		if (c == '"') {
			struct slice string = take_string(&w);

			if (is_key(&w))
				take_key(&w, string, &frame);
			else
				take_value(&w, string, frame);
			continue;
		}
		if (c == '}')
			files_see_end(&w.files, w.depth);
		if (c == '{' || c == '[')
			w.depth++;
		else if (c == '}' || c == ']')
			w.depth -= w.depth > 0;
		else if (w.schemas && ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z')))
			add(&w.runs, (unsigned char)c); /* numbers, true, false, null */
		else if (w.counts)
			w.tokens += begins_listed_number(&w);
		w.at++;
	}
	end_run(&w.runs);
	return MESSAGE_TOKENS + w.tokens + files_tokens(&w.files) + (w.runs.milli + MILLI - 1) / MILLI;
}

uint64_t estimate_request(struct slice json)
{
	return estimate(json, (struct walk){0});
}

uint64_t estimate_messages(struct slice json)
{
	return estimate(json, (struct walk){.depth = 2, .counts = true});
}

uint64_t estimate_request_plain(struct slice json)
{
	return estimate(json, (struct walk){.plain = true});
}
