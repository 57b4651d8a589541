/*
 * Finds personal data and secrets in UTF-8 text. Hyperscan proposes places, and plain C decides there. JSON escapes
 * are read as the characters that they stand for, in any text.
 *
 * A text may be open: more of it follows. The search then stops where a value may have begun. stream.h builds on that.
 */
#ifndef PROTO_PII_PII_H
#define PROTO_PII_PII_H

#include "core/config_values.h"
#include "proto/pii/patterns.h"

enum pii_kind {
	PII_KIND_EMAIL,
	PII_KIND_PHONE,
	PII_KIND_SSN,
	PII_KIND_CARD,
	PII_KIND_API_KEY,
	PII_KIND_IBAN,
	PII_KIND_IP,
	PII_KIND_MAC,
	PII_KIND_PLACEHOLDER, /* such as <EMAIL_1> */
	PII_KIND_CUSTOM
};

enum { PII_BUILT_IN = (1 << PII_KIND_PLACEHOLDER) - 1, PII_CUSTOM_SETS_MAX = 4, PII_VALUE_BYTES_MAX = 16384 };

extern const char *const pii_kind_names[]; /* of the built-in kinds; ends with NULL */

struct pii_rules {
	uint32_t kinds; /* 1 << enum pii_kind */
	unsigned custom_count, allowed_count;
	const struct patterns *custom[PII_CUSTOM_SETS_MAX];
	const struct strings *allowed[PII_CUSTOM_SETS_MAX]; /* globs of whole values that are left alone */
	/* Accepts a value that lacks only the words around it. With it, C looks at every place. May be NULL. */
	bool (*is_known)(const void *context, enum pii_kind kind, struct slice value);
	const void *context;
};

/* A long key is decided on its first bytes. Its tail is the rest, which may go on in the next search. */
enum pii_tail { PII_TAIL_NONE, PII_TAIL_TOKEN, PII_TAIL_DOTTED, PII_TAIL_SECRET, PII_TAIL_PADDING, PII_TAIL_PEM };

enum { PII_TABLE_SEPARATORS = 4 };

/* Where a text is in a table: see table.c. It begins zeroed. */
struct pii_table {
	uint64_t phones, headings; /* a bit for each column of phones: in the table, and named in this line */
	uint8_t separator, heading_separator;  /* of those */
	uint8_t columns[PII_TABLE_SEPARATORS]; /* how often this line has had each */
	uint8_t last_separator, cell_bytes;
	bool quoted, cell_has_word, is_code, has_number;
};

struct pii_text {
	struct slice bytes;
	size_t from; /* what lies before was searched earlier, and is context */
	bool open;
	enum pii_tail tail;     /* as the search before found it */
	struct pii_table table; /* the same */
};

struct pii_match {
	uint32_t begin, end;
	uint8_t kind;
	uint8_t set, pattern; /* of PII_KIND_CUSTOM */
	bool by_words;        /* it would not be found among other words */
	bool continues;       /* more of the key that an earlier search matched */
};

struct pii_found {
	const struct pii_match *matches; /* in order, without overlaps; valid until the scanner's next use */
	size_t count;
	size_t decided;         /* the search goes on from here; the size of a text that is not open */
	size_t context;         /* the next search needs the bytes from here on */
	enum pii_tail tail;     /* of a key that reaches to `decided` */
	struct pii_table table; /* at `decided`, of an open text */
};

/* The working memory of one thread, which grows as needed. It begins zeroed. */
struct pii_scanner {
	struct pattern_scratch scratch;
	struct pii_match *matches;
	size_t match_count, match_capacity;
	char *plain; /* a text without its escapes */
	size_t plain_capacity;
	size_t decided_bytes, decided_bytes_max; /* where C was asked, over all searches; 0: no bound */
};

static inline bool pii_scanner_is_exhausted(const struct pii_scanner *scanner)
{
	return scanner->decided_bytes_max && scanner->decided_bytes > scanner->decided_bytes_max;
}

void pii_scanner_fini(struct pii_scanner *scanner);

/* Compiles the proposals, once in a process. It comes before any search for a built-in kind. False: it failed. */
bool pii_prepare(void);

/* 0; -ENOMEM; -EDQUOT: the scanner is exhausted. */
int pii_find(struct pii_scanner *scanner, const struct pii_rules *rules, struct pii_text text, struct pii_found *found);

/* 1: a pattern occurs in the text, as written or without its escapes. 0; -ENOMEM. */
int pii_contains(struct pii_scanner *scanner, const struct patterns *patterns, struct slice text);

/* `plain` has room for the text. Returns its size. */
size_t pii_unescape(struct slice text, char *plain);
size_t pii_unescape_once(struct slice text, char *plain); /* JSON inside the text keeps its own escapes */

#endif
