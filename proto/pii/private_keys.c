/*
 * Private keys (RFC 7468, OpenSSH, OpenPGP). Each line of base64 is a value of its own. What stands between two lines
 * is not the key's: a tool's line numbers, a patch's signs, or the quotes of source code. A model has to see that, to
 * write the key in another form than it has read.
 */
#include "proto/pii/internal.h"

#define DASHES "-----"

enum { DASH_COUNT = sizeof(DASHES) - 1, TITLE_BYTES_MAX = 46, SHORT_WORDS_MAX = 16, SIGHT_BYTES = 512 };
enum { LONG_WORD_BYTES = 16, SURE_LINE_BYTES = 32, LINE_BYTES_MAX = 128 };

static bool is_in_title(int c)
{
	return is_upper(c) || is_digit(c) || c == ' ';
}

static bool is_lower(int c)
{
	return is_letter(c) && !is_upper(c);
}

/* ---- where a key is: this reads nothing ahead ---- */

static bool follows_dashes(const struct probe *probe, size_t at)
{
	return at >= DASH_COUNT && memcmp(probe->bytes + at - DASH_COUNT, DASHES, DASH_COUNT) == 0;
}

/* Whether a line such as -----BEGIN RSA PRIVATE KEY----- has its last dashes at `end`. */
static bool follows_first_title(const struct probe *probe, size_t end)
{
	size_t begin = end;
	struct slice title;

	while (end - begin < TITLE_BYTES_MAX && is_in_title(peek_back(probe, begin, 1)))
		begin--;
	title = slice_of(probe->bytes + begin, end - begin);
	return follows_dashes(probe, begin) && slice_starts_with(title, SLICE("BEGIN ")) &&
	       memmem(title.data, title.size, "PRIVATE KEY", strlen("PRIVATE KEY"));
}

/* Source code that only mentions a BEGIN line goes on with names. Those are shorter than a first line, or end
 * otherwise. */
static bool is_long_line(const struct pii_private_key *key, size_t bytes, int next)
{
	return bytes >= SURE_LINE_BYTES || (bytes >= LONG_WORD_BYTES && (key->has_line || !is_any(next, "()[.,:;")));
}

static void end_word(struct pii_private_key *key, int next)
{
	if (is_long_line(key, key->word_bytes, next))
		*key = (struct pii_private_key){.words_left = SHORT_WORDS_MAX, .has_line = true};
	else if (key->word_bytes)
		key->words_left--;
	key->word_bytes = 0;
}

/* A key ends at the next five dashes. Without an END line, it ends where too many short words follow each other. */
void pii_private_key_advance(struct pii_private_key *key, const struct probe *probe, size_t from, size_t to)
{
	if (!key->words_left && !memchr(probe->bytes + from, '-', to - from))
		return;
	for (size_t at = from; at < to; at++) {
		const int c = probe->bytes[at];

		if (c == '-' && follows_dashes(probe, at + 1) && peek_back(probe, at, DASH_COUNT) != '-')
			*key = (struct pii_private_key){
				.words_left = follows_first_title(probe, at + 1 - DASH_COUNT) ? SHORT_WORDS_MAX : 0};
		else if (key->words_left && !is_base64(c))
			end_word(key, c);
		else if (key->words_left && key->word_bytes < SURE_LINE_BYTES)
			key->word_bytes++;
	}
}

/* ---- its lines ---- */

/* A line of base64 has an even length, so one more + before it is a patch's. OpenPGP's checksum begins with =. */
static bool is_sign_of_patch(struct probe *probe, size_t at)
{
	return probe->bytes[at] == '+' &&
	       (peek(probe, at + 1) == '=' || (skip(probe, at, is_base64, LINE_BYTES_MAX + 1) - at) % 2);
}

/* Line numbers, the names of files and the code around a string do not end as a line of a key does. */
static bool ends_as_line(struct probe *probe, size_t begin, size_t end)
{
	const size_t size = end - begin;

	if (!is_any(peek(probe, end), " \t$&%,;|"))
		return is_any(peek(probe, end), "\r\n\\<" QUOTES) || peek_word(probe, end, DASHES "END");
	return skip(probe, begin, is_digit, size) < end &&
	       (skip(probe, begin, is_lower, size) < end || peek_word(probe, end, " " DASHES "END"));
}

/* Whether a long line or the END line is in sight. */
static bool key_goes_on(struct probe *probe, size_t at)
{
	const size_t last = at + SIGHT_BYTES;

	for (unsigned words = 0; words < SHORT_WORDS_MAX && at < last && peek(probe, at);) {
		const size_t word_bytes = skip(probe, at, is_base64, LONG_WORD_BYTES) - at;

		if (word_bytes == LONG_WORD_BYTES || peek_word(probe, at, DASHES "END "))
			return true;
		words += word_bytes > 0;
		at += word_bytes ? word_bytes : 1;
	}
	return false;
}

/* The last line, OpenPGP's checksum, or a piece of a line that an editor has wrapped. Headers precede the first line.
 */
static bool is_short_line(struct probe *probe, size_t begin, size_t end)
{
	const struct pii_private_key *key = &probe->private_key;
	const bool begins_word = !key->word_bytes || (key->word_bytes == 1 && peek_back(probe, begin, 1) == '+');
	size_t letters = 0;

	for (size_t at = begin; at < end; at++)
		letters += is_alnum(probe->bytes[at]);
	return key->has_line && begins_word && letters && end - begin > 1 && ends_as_line(probe, begin, end) &&
	       key_goes_on(probe, end);
}

/* A line is known only by the BEGIN line above it, so its score is that of a value which depends on words. */
bool pii_decide_private_key_line(struct probe *probe, size_t begin)
{
	const struct pii_private_key *key = &probe->private_key;
	const size_t earlier_bytes = key->word_bytes;
	size_t end;
	int next;

	if (!is_base64(probe->bytes[begin]) || (!earlier_bytes && is_sign_of_patch(probe, begin)))
		return false;
	end = skip(probe, begin, is_base64, key->has_line ? LONG_WORD_BYTES : SURE_LINE_BYTES);
	next = end < probe->size ? probe->bytes[end] : 0; /* If this byte matters, skip() has asked for it. */
	if (!is_long_line(key, earlier_bytes + end - begin, next) && !is_short_line(probe, begin, end))
		return false;
	pii_accept(probe, PII_KIND_API_KEY, begin, end, SCORE_LIKELY);
	probe->tail = PII_TAIL_BASE64;
	return true;
}
