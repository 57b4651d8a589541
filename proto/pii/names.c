/* The name that a value is assigned to, as code, shells, YAML, JSON, XML and connection strings write it. */
#include "proto/pii/internal.h"

#include <endian.h>

/* Reads backwards from a value, no further than a stream keeps its context. */
struct reader {
	const unsigned char *bytes;
	size_t first, at;
};

static struct reader reader_before(const struct probe *probe, size_t begin)
{
	return (struct reader){probe->bytes, begin > CONTEXT_BYTES ? begin - CONTEXT_BYTES : 0, begin};
}

static int last(const struct reader *reader)
{
	return reader->at > reader->first ? reader->bytes[reader->at - 1] : 0;
}

/* Takes one character of `set` and returns it, or returns 0. */
static inline int take_one(struct reader *reader, const char *set)
{
	return is_any(last(reader), set) ? reader->bytes[--reader->at] : 0;
}

static inline bool take_all(struct reader *reader, const char *set)
{
	size_t from = reader->at;

	while (is_any(last(reader), set))
		reader->at--;
	return reader->at < from;
}

/* Ignores case. In `words`, a space matches an optional separator, and ^ the start of a word, as in botToken. */
static inline bool take_words(struct reader *reader, const char *words)
{
	struct reader ahead = *reader;

	for (size_t left = strlen(words); left--;) {
		int c = last(&ahead);

		if (words[left] == ' ') {
			take_one(&ahead, "_-. ");
		} else if (words[left] == '^') {
			if (is_letter(c) && (is_upper(c) || !is_upper(ahead.bytes[ahead.at])))
				return false;
		} else if (to_lower(c) == words[left]) {
			ahead.at--;
		} else {
			return false;
		}
	}
	*reader = ahead;
	return true;
}

static bool take_any(struct reader *reader, const char *const *list)
{
	while (*list && !take_words(reader, *list))
		list++;
	return *list;
}

static bool ends_with_any(struct reader reader, const char *const *list)
{
	return take_any(&reader, list);
}

static bool is_in_name(int c)
{
	return is_alnum(c) || is_any(c, "_-.");
}

/* Returns a reader for the text before the name. */
static struct reader before_name(struct reader reader)
{
	while (is_in_name(last(&reader)))
		reader.at--;
	return reader;
}

static bool is_in_capitals(struct reader reader)
{
	size_t end = reader.at;

	while (is_upper(last(&reader)) || is_digit(last(&reader)) || last(&reader) == '_')
		reader.at--;
	return reader.at < end && !is_letter(last(&reader));
}

static bool names_a_secret(struct reader name)
{
	static const char *const certain[] = {"api key", "access key", "secret key", "private key", "account key",
		"subscription key", "api token", "auth token", "access token", "refresh token", "session token",
		"secret", "bearer", "key base", "^auth", "credential", "credentials", NULL};

	return ends_with_any(name, certain);
}

/* Whether the name suggests a secret. Map keys and page tokens are not secrets. */
static bool names_a_key(struct reader name)
{
	static const char *const harmless[] = {"public", "public key", "^pub", "publishable", "^site", "^host", "cache",
		"idempotency", "primary", "foreign", "partition", "^sort", "^row", "object", "routing", "^gpg",
		"websocket", "^page", "^next", "continuation", "pagination", "cursor", "sync", "resume", "cancellation",
		NULL};
	struct reader rest = name;

	if (names_a_secret(name))
		return true;
	if (take_words(&rest, "^key")) {
		if (!is_in_name(last(&rest)) && !is_in_capitals(name))
			return false;
	} else if (!take_words(&rest, "^token")) {
		return false;
	}
	take_one(&rest, "_-. ");
	return !ends_with_any(rest, harmless);
}

/* Recognizes --name VALUE, and a Dockerfile's ENV NAME VALUE. */
static bool takes_argument(struct reader name)
{
	struct reader before = before_name(name);

	return name.bytes[before.at] == '-' || (take_one(&before, " ") && take_words(&before, "^env"));
}

/* A fast filter on the last three letters, because a stream runs this check at every word of prose. */
static bool may_name_a_secret(const struct reader *name)
{
	static const char endings[][4] = {
		"ord", "swd", "ass", "pwd", "ase", "key", "ken", "ret", "rer", "uth", "ial", "als"};
	const unsigned char *end = name->bytes + name->at;
	bool found = false;
	uint32_t ending;

	if (name->at - name->first < 3)
		return false;
	ending = htole32((uint32_t)(end[-3] | end[-2] << 8 | end[-1] << 16) | 0x202020); /* in lower case */
	for (size_t i = 0; i < countof(endings); i++)
		found |= memcmp(&ending, endings[i], sizeof(ending)) == 0;
	return found;
}

static enum value_name classify_secret(struct reader name, bool has_operator)
{
	static const char *const passwords[] = {"password", "passwd", NULL};
	static const char *const short_ones[] = {"^pass", "^pwd", NULL};

	if (ends_with_any(name, (const char *const[]){"pass phrase", NULL}))
		return NAME_PASSPHRASE;
	if (ends_with_any(name, passwords) ||
		(ends_with_any(name, short_ones) && (has_operator || takes_argument(name))))
		return NAME_PASSWORD;
	return names_a_key(name) ? NAME_KEY : NAME_OTHER;
}

static bool names_a_phone(struct reader name)
{
	static const char *const phones[] = {
		"^phone", "telephone", "cellphone", "^tel", "^mobile", "^fax", "msisdn", "whatsapp", "telefon", NULL};
	static const char *const endings[] = {" number", " no", " nr", NULL};

	take_any(&name, endings);
	return ends_with_any(name, phones);
}

static enum value_name classify(struct reader name, bool has_operator)
{
	const enum value_name secret = may_name_a_secret(&name) ? classify_secret(name, has_operator) : NAME_OTHER;

	return secret == NAME_OTHER && has_operator && names_a_phone(name) ? NAME_PHONE : secret;
}

/* Takes one of = : := => ==, the end of a tag, or the comma in define('NAME', 'value'). */
static bool take_operator(struct reader *reader, bool quoted)
{
	struct reader name = *reader;
	int c = take_one(&name, "=:>,");
	struct reader before;

	if (c == '=' || (c == '>' && last(&name) == '=')) {
		take_all(&name, "=:");
	} else if (c == '>') {
		before = before_name(name);
		if (last(&before) != '<')
			return false;
	} else if (c == ',') {
		if (!quoted || !take_one(&name, QUOTES))
			return false;
		before = before_name(name);
		if (!take_one(&before, QUOTES) || last(&before) != '(')
			return false;
	}
	*reader = name;
	return c;
}

/* Skips back to the name in `name: X, value: …` and `X: str = …`. */
static void take_link(struct reader *reader)
{
	struct reader name = *reader;

	if (take_words(&name, "^value") && take_all(&name, " \t\r\n,\"'")) {
		*reader = name;
		return;
	}
	name = *reader;
	if (take_any(&name, (const char *const[]){"^str", "^string", NULL}) && take_one(&name, " ") &&
		take_one(&name, ":"))
		*reader = name;
}

/* Takes one quote, or three of a kind. Two quotes are an empty string. */
static int take_opening_quote(struct reader *reader)
{
	int quote = take_one(reader, QUOTES);

	if (quote && last(reader) == quote && reader->at - reader->first >= 2 && reader->bytes[reader->at - 2] == quote)
		reader->at -= 2;
	return quote;
}

struct assignment pii_read_assignment(const struct probe *probe, size_t begin)
{
	struct reader reader = reader_before(probe, begin);
	struct assignment assignment = {.quote = take_opening_quote(&reader)};
	bool spaced = take_all(&reader, " \t"), has_operator = take_operator(&reader, assignment.quote);

	if (!spaced && !has_operator)
		return (struct assignment){0};
	assignment.of_shell = !spaced && probe->bytes[reader.at] == '=' && is_in_capitals(reader);
	take_all(&reader, " \t");
	if (has_operator) {
		take_one(&reader, "]");
		take_one(&reader, QUOTES);
		take_link(&reader);
	} else if (assignment.quote) {
		take_one(&reader, QUOTES); /* set "NAME" "value" */
	}
	if (take_words(&reader, "^is"))
		take_one(&reader, " ");
	if (is_letter(last(&reader))) /* as every name that means something does */
		assignment.name = classify(reader, has_operator);
	assignment.is_any_key =
		assignment.name == NAME_KEY && to_lower(last(&reader)) == 'y' && !names_a_secret(reader);
	return assignment;
}

/* ---- logins ---- */

static bool is_in_user(int c)
{
	return is_alnum(c) || is_any(c, "._-%+~@${}");
}

struct slice pii_user_of_url(const struct probe *probe, size_t begin)
{
	struct reader reader = reader_before(probe, begin);
	size_t user;

	if (!take_one(&reader, ":"))
		return SLICE_NONE;
	while (is_in_user(last(&reader)))
		reader.at--;
	user = reader.at;
	return take_words(&reader, "://") ? slice_of(probe->bytes + user, begin - 1 - user) : SLICE_NONE;
}

bool pii_is_in_authority(const struct probe *probe, size_t begin)
{
	struct reader reader = reader_before(probe, begin);

	while (is_in_user(last(&reader)) || last(&reader) == ':')
		reader.at--;
	return take_words(&reader, "://");
}

static bool is_in_argument(int c)
{
	return c > ' ' && !is_any(c, "\"'`(;|&");
}

/* Takes the previous word on the same line. */
static struct slice take_argument(struct reader *reader)
{
	size_t end;

	take_all(reader, " ");
	for (end = reader->at; is_in_argument(last(reader));)
		reader->at--;
	return slice_of(reader->bytes + reader->at, end - reader->at);
}

/* Only options, with at most one value each, precede ssh's host. scp's host has a path and may be anywhere. */
bool pii_is_argument_of_login(const struct probe *probe, size_t begin, bool has_path)
{
	static const struct {
		struct slice name;
		bool copies;
	} commands[] = {{SLICE_INIT("ssh"), false}, {SLICE_INIT("sftp"), false}, {SLICE_INIT("mosh"), false},
		{SLICE_INIT("ssh-copy-id"), false}, {SLICE_INIT("scp"), true}, {SLICE_INIT("rsync"), true},
		{SLICE_INIT("sshfs"), true}};
	struct reader reader = reader_before(probe, begin);
	bool wants_option = false, only_options = true;

	while (is_in_argument(last(&reader)))
		reader.at--;
	for (struct slice word; (word = take_argument(&reader)).size;) {
		for (size_t i = 0; i < countof(commands); i++)
			if (slice_equal(word, commands[i].name))
				return commands[i].copies ? has_path : only_options && !wants_option;
		only_options = only_options && (!wants_option || word.data[0] == '-');
		wants_option = word.data[0] != '-';
	}
	return false;
}
