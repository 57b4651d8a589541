/*
 * The deciders. Each decides whether a value of its kinds begins at an offset. It reads at most CONTEXT_BYTES before
 * that offset, and a bounded distance ahead through peek(). So a search takes linear time, and knows when a decision
 * depended on bytes that have not arrived yet.
 */
#ifndef PROTO_PII_INTERNAL_H
#define PROTO_PII_INTERNAL_H

#include "core/text.h"
#include "proto/pii/escapes.h"
#include "proto/pii/pii.h"

#define QUOTES "\"'`"

enum { CONTEXT_BYTES = 64, NAMED_KEY_BYTES_MIN = 16 };

struct probe {
	const unsigned char *bytes;
	size_t size;
	const struct pii_rules *rules;
	bool hit_end;
	bool is_ahead;          /* It looks for other values within a key: see parts.c. */
	struct pii_match match; /* set by the decider that accepts */
	enum pii_tail tail;     /* the tail of `match` */
	struct pii_table table; /* the state at table_at, advanced only when a number needs it */
	size_t table_at;
	struct pii_private_key private_key; /* the state at the offset that is being decided */
};

static inline int peek(struct probe *probe, size_t at)
{
	if (at < probe->size)
		return probe->bytes[at];
	probe->hit_end = true;
	return 0;
}

static inline int peek_back(const struct probe *probe, size_t at, size_t distance)
{
	return at >= distance ? probe->bytes[at - distance] : 0;
}

static inline bool peek_word(struct probe *probe, size_t at, const char *word)
{
	while (*word)
		if (peek(probe, at++) != (unsigned char)*word++)
			return false;
	return true;
}

static inline bool is_digit(int c)
{
	return (unsigned)(c - '0') < 10;
}

static inline bool is_upper(int c)
{
	return (unsigned)(c - 'A') < 26;
}

static inline bool is_letter(int c)
{
	return is_upper(c & ~0x20);
}

static inline int to_lower(int c)
{
	return is_upper(c) ? c | 0x20 : c;
}

static inline bool is_alnum(int c)
{
	return is_letter(c) || is_digit(c);
}

static inline bool is_hex(int c)
{
	return is_digit(c) || (unsigned)((c | 0x20) - 'a') < 6;
}

static inline bool is_base64(int c)
{
	return is_alnum(c) || c == '+' || c == '/' || c == '=';
}

static inline bool is_any(int c, const char *set)
{
	for (; *set; set++)
		if (c == *set)
			return true;
	return false;
}

static inline bool is_in_secret(int c)
{
	return is_alnum(c) || c == '-' || c == '_' || c == '.' || c == '+' || c == '/' || c == '~';
}

/* Skips at most `most` characters of a class, and returns the offset after them. */
static inline size_t skip(struct probe *probe, size_t at, bool (*belongs)(int c), size_t most)
{
	for (; most && belongs(peek(probe, at)); most--)
		at++;
	return at;
}

static inline bool is_wanted(const struct probe *probe, enum pii_kind kind)
{
	return probe->rules->kinds >> kind & 1;
}

/* The score of a value's form alone. Nearby words add or subtract one, and SCORE_LIKELY is accepted. */
enum pii_score { SCORE_POSSIBLE, SCORE_LIKELY, SCORE_CERTAIN };

/* cues.c. If pii_accept() returns true, the value is in probe->match. */
bool pii_accept(struct probe *probe, enum pii_kind kind, size_t begin, size_t end, enum pii_score score);
bool pii_is_known(const struct probe *probe, enum pii_kind kind, size_t begin, size_t end);
bool pii_is_phone_heading(const struct probe *probe, size_t begin, size_t end);
bool pii_has_any(struct slice text, const char *const *parts); /* ignores case; the list ends with NULL */

/* names.c: the text before a value. */
struct assignment {
	enum value_name { NAME_OTHER, NAME_PHONE, NAME_KEY, NAME_PASSWORD, NAME_PASSPHRASE } name;
	int quote;       /* the quote that opens the value, or 0 */
	bool of_shell;   /* NAME=value */
	bool is_any_key; /* The name ends in "key", and does not say that the key is secret. */
};
struct assignment pii_read_assignment(const struct probe *probe, size_t begin);
struct slice pii_user_of_url(const struct probe *probe, size_t begin); /* NULL data unless after ://user: */
bool pii_is_in_authority(const struct probe *probe, size_t begin);     /* of a URL */
bool pii_is_argument_of_login(const struct probe *probe, size_t begin, bool has_path);

/* table.c */
void pii_table_advance(struct pii_table *table, const struct probe *probe, size_t from, size_t to);
/* `begin` must not decrease between calls of these two. */
void pii_table_catch_up(struct probe *probe, size_t begin);
bool pii_is_in_phone_column(struct probe *probe, size_t begin);

typedef bool decider(struct probe *probe, size_t begin);
decider pii_decide_email, pii_decide_ip, pii_decide_mac, pii_decide_placeholder; /* addresses.c */
decider pii_decide_number, pii_decide_iban;                                      /* numbers.c */
decider pii_decide_key;                                                          /* secrets.c */
decider pii_decide_password, pii_decide_known_password;                          /* passwords.c */
decider pii_decide;                                                              /* find.c: all of them */

/* private_keys.c. The decider is only for offsets within a key. */
void pii_private_key_advance(struct pii_private_key *key, const struct probe *probe, size_t from, size_t to);
decider pii_decide_private_key_line;

/* secrets.c: true if the text has entropy, and mixes digits, capitals and lowercase more than names do. */
bool pii_looks_random(const struct probe *probe, size_t begin, size_t end, unsigned least_changes);

/* secrets.c: whether the word at `begin` looks like a key without a prefix, and whether it is rather code. */
bool pii_begins_secret(struct probe *probe, size_t begin);
bool pii_is_expression(struct probe *probe, size_t begin, struct assignment assignment);

void pii_print_key_prefixes(struct text *expression); /* secrets.c: as alternatives */

/* secrets.c: returns how far a key that reaches `end` certainly extends. Can resume from there with more text. */
size_t pii_follow_tail(struct probe *probe, size_t end, enum pii_tail *tail);

/* parts.c. The decider finds a key whose first part does not look random. */
bool pii_decide_key_in_parts(struct probe *probe, size_t begin, struct assignment assignment);
enum pii_tail pii_tail_of_match(const struct probe *probe); /* probe->tail, and whether more parts may follow */

/* Returns the key's end and clears `tail`, or returns the start of its next random part and adds that part's tail. */
size_t pii_follow_parts(struct probe *probe, size_t end, enum pii_tail *tail);

/* Decides between a known key or password and, if `found`, the value in probe->match. The longer one wins. */
bool pii_decide_known_key(struct probe *probe, size_t begin, bool found);

#endif
