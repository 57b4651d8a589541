/* The deciders for e-mail, IP and MAC addresses, and for placeholders. */
#include "proto/pii/internal.h"

#include <arpa/inet.h>

enum { LOCAL_BYTES_MAX = 64, DOMAIN_BYTES_MAX = 253 }; /* RFC 5321 */
enum { LABEL_BYTES_MAX = 72, NUMBER_DIGITS_MAX = 7 };  /* of a placeholder */

/* Skips letters, digits, `others`, and the accented Latin letters U+00C0 to U+017F. */
static inline size_t skip_name(struct probe *probe, size_t at, size_t last, const char *others)
{
	while (at < last) {
		int c = peek(probe, at);

		if (is_alnum(c) || is_any(c, others))
			at++;
		else if (c >= 0xc3 && c <= 0xc5 && peek(probe, at + 1))
			at += 2;
		else
			break;
	}
	return at;
}

/* The list is in lower case. */
static bool is_one_of(struct slice word, const char *const *list)
{
	const int first = word.size ? to_lower(word.data[0]) : 0;

	while (*list && (**list != first || !slice_equal_nocase(word, slice_of_string(*list))))
		list++;
	return *list;
}

/* Recognizes the extensions of files such as logo@2x.png, and of systemd units. */
static bool is_file_ending(struct slice label)
{
	static const char *const endings[] = {"png", "jpg", "jpeg", "gif", "svg", "webp", "js", "css", "json", "tgz",
		"pdf", "txt", "csv", "docx", "wav", "ogg", "flac", "webm", "mpeg", "mpga", "service", "socket", "timer",
		NULL};

	return is_one_of(label, endings);
}

/* Returns the end of the last label that can be a top-level domain, or 0 if there is none. */
static size_t domain_end(struct probe *probe, size_t at)
{
	size_t last = at + DOMAIN_BYTES_MAX, end = 0, dot;

	while ((dot = skip_name(probe, at, last, "-")) > at && peek(probe, dot) == '.') {
		size_t letters_end = skip(probe, dot + 1, is_letter, LOCAL_BYTES_MAX);

		at = dot + 1;
		if (end && is_digit(peek(probe, letters_end))) /* as in ann@example.org.mp3 */
			continue;
		if (letters_end >= at + 2 && !is_file_ending(slice_of(probe->bytes + at, letters_end - at)))
			end = peek_word(probe, at, "xn--") ? skip_name(probe, at, last, "-") : letters_end;
	}
	return end;
}

/* Recognizes versions, as in widget@2.0.0-rc.next and mod@v1.2.3-beta.one. */
static bool is_version(struct probe *probe, size_t domain)
{
	size_t major = domain + (probe->bytes[domain] == 'v'), dot = skip(probe, major, is_digit, LOCAL_BYTES_MAX);

	return dot > major && peek(probe, dot) == '.' &&
	       (is_digit(peek(probe, dot + 1)) || peek_word(probe, dot, ".x-"));
}

static bool has_capital(struct slice word)
{
	for (size_t i = 0; i < word.size; i++)
		if (is_upper(word.data[i]))
			return true;
	return false;
}

/* Recognizes Kotlin's this@Outer.size and Python's x@self.weight. A common top-level domain rules code out. */
static bool is_code(struct probe *probe, struct slice local, struct slice domain)
{
	static const char *const usual[] = {"com", "org", "net", "edu", "gov", "info", "biz", "dev", "example", NULL};
	static const char *const keywords[] = {"this", "super", "return", "break", "continue", NULL};
	static const char *const objects[] = {"self", "this", "np", "jnp", "torch", NULL};
	const char *dot = memrchr(domain.data, '.', domain.size);
	struct slice top = slice_after(domain, (size_t)(dot - domain.data) + 1), first = domain;
	size_t end = (size_t)(domain.data + domain.size - (const char *)probe->bytes);

	first = slice_cut(&first, '.');
	if (is_one_of(top, usual) || is_one_of(slice_of(top.data, top.size < 3 ? top.size : 3), usual))
		return false;
	if (is_one_of(first, objects) || (is_one_of(local, keywords) && (top.size > 2 || has_capital(first))))
		return true;
	return top.size > 2 && (peek(probe, end) == '(' || (!is_upper(top.data[0]) && has_capital(top)));
}

/* Recognizes user@host logins. In smtp://ann@example.org:secret@host the user is still an e-mail address. */
static bool is_login(struct probe *probe, size_t begin, size_t end)
{
	bool has_colon = peek(probe, end) == ':';

	if (pii_is_in_authority(probe, begin))
		return !has_colon || is_digit(peek(probe, end + 1));
	return pii_is_argument_of_login(probe, begin, has_colon);
}

bool pii_decide_email(struct probe *probe, size_t begin)
{
	size_t at, end;

	if (is_any(probe->bytes[begin], "+-"))
		return false;
	at = skip_name(probe, begin, begin + LOCAL_BYTES_MAX, "._%+-'");
	if (at == begin || peek(probe, at) != '@' || peek_word(probe, begin, "git@"))
		return false;
	end = domain_end(probe, at + 1);
	if (!end || is_version(probe, at + 1) || is_login(probe, begin, end))
		return false;
	return !is_code(probe, slice_of(probe->bytes + begin, at - begin),
		       slice_of(probe->bytes + at + 1, end - at - 1)) &&
	       pii_accept(probe, PII_KIND_EMAIL, begin, end, SCORE_CERTAIN);
}

static bool is_in_ipv4(int c)
{
	return is_digit(c) || c == '.';
}

static bool is_in_ipv6(int c)
{
	return is_hex(c) || c == ':' || c == '.';
}

/* Returns the end of the address, or 0 if there is none. */
static size_t read_ip(struct probe *probe, size_t begin, int family, uint8_t address[static 16])
{
	char text[INET6_ADDRSTRLEN];
	size_t end = skip(probe, begin, family == AF_INET ? is_in_ipv4 : is_in_ipv6, sizeof(text) - 1);

	while (end > begin && is_any(probe->bytes[end - 1], ".:"))
		end--;
	if (end - begin < strlen("1.1.1.1") || is_alnum(peek(probe, end)))
		return 0;
	memcpy(text, probe->bytes + begin, end - begin);
	text[end - begin] = '\0';
	return inet_pton(family, text, address) == 1 ? end : 0;
}

/* Loopback, multicast and masks identify nobody. IPv6 counts in 2000::/3 and from fc00:: to feff::. */
bool pii_decide_ip(struct probe *probe, size_t begin)
{
	uint8_t address[16];
	size_t end;

	if (peek_back(probe, begin, 1) == '.' && is_digit(peek_back(probe, begin, 2)))
		return false;
	end = read_ip(probe, begin, AF_INET, address);
	if (end)
		return address[0] && address[0] != 127 && address[0] < 224 &&
		       pii_accept(probe, PII_KIND_IP, begin, end, SCORE_LIKELY);
	end = read_ip(probe, begin, AF_INET6, address);
	return end && (address[0] >> 5 == 1 || (address[0] >= 0xfc && address[0] < 0xff)) &&
	       pii_accept(probe, PII_KIND_IP, begin, end, SCORE_CERTAIN);
}

/* Accepts exactly six pairs, unless they are part of a longer sequence such as a fingerprint. */
bool pii_decide_mac(struct probe *probe, size_t begin)
{
	size_t end = skip(probe, begin, is_hex, 2), pairs = 1;
	int separator = peek(probe, end);

	if (end != begin + 2 || !is_any(separator, ":-"))
		return false;
	if (peek_back(probe, begin, 1) == separator && peek_back(probe, begin, 4) == separator)
		return false;
	for (; pairs < 7 && peek(probe, end) == separator && skip(probe, end + 1, is_hex, 2) == end + 3; end += 3)
		pairs++;
	return pairs == 6 && !is_alnum(peek(probe, end)) && pii_accept(probe, PII_KIND_MAC, begin, end, SCORE_CERTAIN);
}

static bool is_in_placeholder(int c)
{
	return is_upper(c) || is_digit(c) || c == '_' || c == '\\';
}

static bool decide_sealed(struct probe *probe, size_t begin)
{
	const size_t end = skip(probe, begin + strlen(PII_SEALED_MARK), is_base64, SIZE_MAX);

	return peek(probe, end) == '>' && pii_accept(probe, PII_KIND_PLACEHOLDER, begin, end + 1, SCORE_CERTAIN);
}

/* Also accepts the forms that models write in HTML and Markdown: &lt;EMAIL_1&gt; and <EMAIL\_1>. */
bool pii_decide_placeholder(struct probe *probe, size_t begin)
{
	bool in_html = probe->bytes[begin] == '&';
	const char *opening = in_html ? "&lt;" : "<", *closing = in_html ? "&gt;" : ">";
	size_t end, digits = 0;

	if (peek_word(probe, begin, PII_SEALED_MARK))
		return decide_sealed(probe, begin);
	if (!peek_word(probe, begin, opening))
		return false;
	end = skip(probe, begin + strlen(opening), is_in_placeholder, LABEL_BYTES_MAX);
	while (is_digit(probe->bytes[end - 1 - digits]))
		digits++;
	return digits && peek_word(probe, end, closing) && digits <= NUMBER_DIGITS_MAX &&
	       probe->bytes[end - 1 - digits] == '_' &&
	       pii_accept(probe, PII_KIND_PLACEHOLDER, begin, end + strlen(closing), SCORE_CERTAIN);
}
