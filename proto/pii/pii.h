/*
 * Finds personal data and secrets in UTF-8 text. Hyperscan proposes offsets, and the deciders check them in plain C.
 * JSON escapes are read as the characters that they stand for, in any text. A text is "open" if more of it follows. The
 * search then stops where a value may have begun. stream.h builds on that.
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
	PII_KIND_PLACEHOLDER, /* such as <EMAIL_1>, or PII_SEALED_MARK with base64 and a > */
	PII_KIND_CUSTOM
};

enum { PII_BUILT_IN = (1 << PII_KIND_PLACEHOLDER) - 1, PII_CUSTOM_SETS_MAX = 5, PII_VALUE_BYTES_MAX = 16384 };
enum { PII_CONTEXT_BYTES_MAX = 72 };

#define PII_SEALED_MARK "<tollgate1.masked."

extern const char *const pii_kind_names[]; /* names of the built-in kinds; ends with NULL */

struct pii_rules {
	uint32_t kinds; /* 1 << enum pii_kind */
	unsigned custom_count, allowed_count;
	const struct patterns *custom[PII_CUSTOM_SETS_MAX];
	const struct strings *allowed[PII_CUSTOM_SETS_MAX]; /* globs of whole values that are left alone */
	/* Optional. Accepts a value that lacks only the words around it. If set, the deciders run at every offset. */
	bool (*is_known)(const void *context, enum pii_kind kind, struct slice value);
	const void *context;
};

/* A long key is recognized by its first bytes. Its tail is the rest, which may continue in the next search. */
enum pii_tail {
	PII_TAIL_NONE,
	PII_TAIL_TOKEN,
	PII_TAIL_DOTTED,
	PII_TAIL_SECRET,
	PII_TAIL_PADDING,
	PII_TAIL_BASE64,
	/* One of these bits is added if the key has a name, so that more parts may follow that tail. */
	PII_TAIL_IN_WORD = 8,
	PII_TAIL_IN_QUOTES = 16,
	PII_TAIL_PARTS = PII_TAIL_IN_WORD | PII_TAIL_IN_QUOTES
};

enum { PII_TABLE_SEPARATORS = 4 };

/* A text's position in a table: see table.c. Starts zeroed. */
struct pii_table {
	uint64_t phones, headings;             /* a bit per phone column: in the table, and named in this line */
	uint8_t separator, heading_separator;  /* the separators that those two are counted by */
	uint8_t columns[PII_TABLE_SEPARATORS]; /* how often each separator occurred in this line */
	uint8_t last_separator, cell_bytes;
	bool quoted, cell_has_word, is_code, has_number;
};

/* A text's position in a private key: see private_keys.c. Starts zeroed. */
struct pii_private_key {
	uint8_t words_left; /* how many short words may still precede its next long line; 0: outside any key */
	uint8_t word_bytes; /* of the current word so far, until it is long */
	bool has_line;
};

struct pii_text {
	struct slice bytes;
	size_t from; /* Earlier bytes are the context that the previous search has left. */
	bool open;
	enum pii_tail tail;                 /* from the previous search */
	struct pii_table table;             /* from the previous search */
	struct pii_private_key private_key; /* likewise */
};

struct pii_match {
	uint32_t begin, end;
	uint8_t kind;
	uint8_t set, pattern; /* for PII_KIND_CUSTOM */
	bool by_words;        /* The match depends on the words around it. */
	bool continues;       /* The match continues a key from an earlier search. */
};

struct pii_found {
	const struct pii_match *matches; /* in order, without overlaps; valid until the scanner's next use */
	size_t count;
	size_t decided;         /* where the next search resumes; the text's size if it is not open */
	struct slice context;   /* for the next search, without escapes; valid as the matches and the text are */
	enum pii_tail tail;     /* the tail of a key that reaches `decided` */
	struct pii_table table; /* the state at `decided`, if the text is open */
	struct pii_private_key private_key; /* likewise */
};

/* The working memory of one thread, which grows as needed. It begins zeroed. */
struct pii_scanner {
	struct pattern_scratch scratch;
	struct pii_match *matches;
	size_t match_count, match_capacity;
	char *plain; /* a text without its escapes */
	size_t plain_capacity;
	size_t decided_bytes,
		decided_bytes_max; /* the work of all searches, in bytes given to the deciders; a max of 0: no limit */
};

static inline bool pii_scanner_is_exhausted(const struct pii_scanner *scanner)
{
	return scanner->decided_bytes_max && scanner->decided_bytes > scanner->decided_bytes_max;
}

void pii_scanner_fini(struct pii_scanner *scanner);

/* Compiles the proposals, once per process. Call it before any search for a built-in kind. False on failure. */
bool pii_prepare(void);

/* Returns 0; -ENOMEM; -EDQUOT if the scanner is exhausted; -E2BIG if custom patterns match out of all proportion. */
int pii_find(struct pii_scanner *scanner, const struct pii_rules *rules, struct pii_text text, struct pii_found *found);

/* Cuts from a key, such as ID:SECRET, the next part that is worth hiding by itself. NULL data: there is none. */
struct slice pii_next_key_part(struct slice *rest);

/* Returns the number, from 1, of a pattern that occurs in the text, as written or unescaped; 0; -ENOMEM; -EDQUOT. */
int pii_contains(struct pii_scanner *scanner, const struct patterns *patterns, struct slice text);

/* `plain` must have room for the text. Returns the unescaped size. */
size_t pii_unescape(struct slice text, char *plain);
size_t pii_unescape_once(struct slice text, char *plain); /* JSON inside the text keeps its own escapes */

/* Cuts `rest` at the next of `signs`, which may be escaped. Returns what precedes it; `sign` gets it as it is written.
 */
struct slice pii_cut_at_sign(struct slice *rest, const char *signs, struct slice *sign);

#endif
