/*
 * Keys in several parts, such as ID:SECRET. After a key's name, the value runs to its closing quote or to white space,
 * and all of it is hidden if a part looks random. It ends early at another value, which is found by itself.
 */

#include "proto/pii/internal.h"

/* How far the first random part may be from the name, and the next one or the value's end from a random part. */
enum { LEAD_BYTES_MAX = 64, GAP_BYTES_MAX = 128 };
enum { MEMBER_BYTES_MAX = 32, NUMBER_DIGITS_MIN = 7, UUID_BYTES = 36 };

/* The bytes of a value up to its next random part, or else up to its end. */
struct gap {
	size_t begin, end;
	bool before_random;
};

static size_t without_punctuation(const struct probe *probe, size_t begin, size_t end)
{
	while (end > begin && !is_alnum(probe->bytes[end - 1]))
		end--;
	return end;
}

/* Recognizes a URL, the name of a resource, a digest or a public key, whose random parts are no secrets. */
static bool begins_reference(struct probe *probe, size_t at)
{
	static const char *const prefixes[] = {"arn:", "urn:", "sha1:", "sha256:", "SHA256:", "sha512:", "md5:", "ssh-",
		"ecdsa-", "sk-ssh-", "sk-ecdsa-"};

	for (size_t i = 0; i < countof(prefixes); i++)
		if (peek_word(probe, at, prefixes[i]))
			return true;
	return peek_word(probe, skip(probe, at, is_in_secret, MEMBER_BYTES_MAX), "://");
}

/* Recognizes the next member of a query, a connection string or a line of a log. */
static bool begins_member(struct probe *probe, size_t at)
{
	int before = peek_back(probe, at, 1);

	return is_any(before, ";&,|") &&
	       is_any(peek(probe, skip(probe, at, is_in_secret, MEMBER_BYTES_MAX)), before == '|' ? "=" : "=:");
}

static bool ends_value(struct probe *probe, size_t at, bool quoted)
{
	int c = peek(probe, at);

	if (is_alnum(c))
		return false;
	if (c < ' ' || c >= 0x7f || is_any(c, QUOTES))
		return true;
	return !quoted && (is_any(c, " <>()[]{}\\") || peek_word(probe, at, "&amp;"));
}

/* A value whose end is not in sight has an empty gap, or one up to its first space if it is quoted. */
static struct gap read_gap(struct probe *probe, size_t begin, bool quoted, size_t most_bytes)
{
	size_t space = SIZE_MAX, at;

	for (at = begin; !ends_value(probe, at, quoted); at++) {
		if (at - begin > most_bytes)
			return (struct gap){
				begin, without_punctuation(probe, begin, space < at ? space : begin), false};
		if (at < space && probe->bytes[at] == ' ')
			space = at;
		if (!is_in_secret(probe->bytes[at]) || (at > begin && is_in_secret(probe->bytes[at - 1])))
			continue;
		if (begins_reference(probe, at))
			break;
		if (pii_begins_secret(probe, at))
			return (struct gap){begin, at, true};
		if (!quoted && begins_member(probe, at))
			break;
	}
	if (quoted && is_any(peek(probe, at), QUOTES))
		return (struct gap){begin, at, false};
	return (struct gap){begin, without_punctuation(probe, begin, space < at ? space : at), false};
}

/* ---- other values within a key ---- */

static bool is_in_padded(int c)
{
	return is_in_secret(c) || c == '=';
}

static bool is_in_one_word(int c)
{
	return is_in_padded(c) || c == '@';
}

static bool is_one_word(struct probe *probe, struct pii_match match)
{
	return skip(probe, match.begin, is_in_one_word, match.end - match.begin) == match.end;
}

/*
 * Returns where the key has to end because of another value, or SIZE_MAX. A word between two parts stays in the key,
 * as an id does that passes for a card. pii_next_key_part() keeps such a number known.
 */
static size_t find_other_value(struct probe *ahead, struct gap gap)
{
	size_t last = gap.before_random ? skip(ahead, gap.end, is_in_padded, GAP_BYTES_MAX) : gap.end, first = SIZE_MAX;

	for (size_t at = gap.begin; at < last; at++) {
		const struct pii_match *other = &ahead->match;
		bool is_key, is_word;

		if (!pii_decide(ahead, at))
			continue;
		is_key = other->kind == PII_KIND_API_KEY;
		is_word = is_one_word(ahead, *other);
		if (at > gap.end && other->end > last)
			return at;
		if (at <= gap.end && !(is_word && ((is_key && at == gap.end) ||
							  pii_is_known(ahead, PII_KIND_API_KEY, at, other->end)))) {
			first = at < first ? at : first;
			if (!gap.before_random || !is_word || is_key || other->end > gap.end)
				return first;
		}
		at = other->end - 1;
	}
	return SIZE_MAX;
}

/* The deciders run on a copy, since the search may come to the same offsets again. */
static struct probe look_ahead(struct probe *probe, size_t from)
{
	struct probe ahead;

	pii_table_catch_up(probe, from);
	ahead = *probe;
	ahead.is_ahead = true;
	return ahead;
}

static struct gap cut_at_other_value(struct probe *probe, struct gap gap)
{
	struct probe ahead;
	size_t other;

	if (gap.end == gap.begin && !gap.before_random)
		return gap;
	ahead = look_ahead(probe, gap.begin);
	other = find_other_value(&ahead, gap);
	probe->hit_end = ahead.hit_end;
	return other == SIZE_MAX ? gap : (struct gap){gap.begin, without_punctuation(probe, gap.begin, other), false};
}

/* ---- before the first random part ---- */

static bool is_uuid(struct probe *probe, size_t at)
{
	for (size_t i = 0; i < UUID_BYTES; i++)
		if (i >= 8 && i <= 23 && i % 5 == 3 ? peek(probe, at + i) != '-' : !is_hex(peek(probe, at + i)))
			return false;
	return true;
}

bool pii_decide_key_in_parts(struct probe *probe, size_t begin, struct assignment assignment)
{
	struct gap lead;
	size_t random;

	if (probe->is_ahead || !is_alnum(probe->bytes[begin]))
		return false;
	lead = read_gap(probe, begin, assignment.quote, LEAD_BYTES_MAX);
	random = lead.end;
	if (!lead.before_random || random == begin || pii_is_expression(probe, random, assignment))
		return false;
	if (assignment.is_any_key && is_uuid(probe, random)) /* lock_key=order:UUID */
		return false;
	lead = cut_at_other_value(probe, lead);
	if (lead.end < random || !pii_accept(probe, PII_KIND_API_KEY, begin, lead.end, SCORE_LIKELY))
		return false;
	probe->tail = lead.before_random ? PII_TAIL_SECRET : PII_TAIL_NONE;
	return true;
}

/* ---- after a random part ---- */

/* In https://x-access-token:SECRET@host the name is a user's, and the host is no part of the key. */
enum pii_tail pii_tail_of_match(const struct probe *probe)
{
	struct assignment assignment;

	if (probe->match.kind != PII_KIND_API_KEY || probe->tail == PII_TAIL_BASE64)
		return probe->tail;
	assignment = pii_read_assignment(probe, probe->match.begin);
	if (assignment.name != NAME_KEY || pii_user_of_url(probe, probe->match.begin).data)
		return probe->tail;
	return probe->tail | (assignment.quote ? PII_TAIL_IN_QUOTES : PII_TAIL_IN_WORD);
}

size_t pii_follow_parts(struct probe *probe, size_t end, enum pii_tail *tail)
{
	struct gap gap = cut_at_other_value(probe, read_gap(probe, end, *tail & PII_TAIL_IN_QUOTES, GAP_BYTES_MAX));

	*tail = gap.before_random ? *tail | PII_TAIL_SECRET : PII_TAIL_NONE;
	return gap.end;
}

/* ---- keys that a request repeats ---- */

/* A known key may end with the first bytes of another value, whose rest would then be missed. */
static size_t end_before_other_value(struct probe *probe, size_t begin, size_t end)
{
	struct probe ahead = look_ahead(probe, begin);

	for (size_t at = begin + 1; at < end; at++)
		if (pii_decide(&ahead, at) && ahead.match.end > end)
			return without_punctuation(probe, begin, at);
	return end;
}

bool pii_decide_known_key(struct probe *probe, size_t begin, bool found)
{
	const struct pii_match by_form = probe->match;
	const enum pii_tail tail = probe->tail;
	bool is_known = pii_decide_known_password(probe, begin);

	if (!is_known && !found)
		return false;
	if (found && probe->match.end <= by_form.end) {
		probe->match = by_form;
		probe->tail = tail;
		if (by_form.kind != PII_KIND_API_KEY || pii_read_assignment(probe, begin).name >= NAME_KEY)
			return true; /* It ends as it did before it was known. */
	}
	if (!probe->tail && !probe->is_ahead)
		probe->match.end = (uint32_t)end_before_other_value(probe, begin, probe->match.end);
	return probe->match.end > begin;
}

struct slice pii_next_key_part(struct slice *rest)
{
	struct probe probe = {.bytes = (const unsigned char *)rest->data, .size = rest->size};

	for (size_t at = 0, end; at < probe.size; at = end + (end == at)) {
		unsigned digits = 0;

		end = probe.bytes[at] == '.' ? at : pii_follow_tail(&probe, at, &(enum pii_tail){PII_TAIL_SECRET});
		for (size_t i = at; i < end; i++)
			digits += is_digit(probe.bytes[i]);
		if (digits >= NUMBER_DIGITS_MIN || (digits && pii_begins_secret(&probe, at))) {
			*rest = slice_after(*rest, end);
			return slice_of(probe.bytes + at, end - at);
		}
	}
	return SLICE_NONE;
}
