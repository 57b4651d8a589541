/*
 * From a configuration tree to structs, driven by tables. A table (struct schema) lists the fields of one map: name,
 * type, where the value goes, range, default. The walk fills in every field, told or not; it complains of unknown names
 * (with the nearest known one), wrong types and values, and what is missing, and goes on. After complaints the structs
 * hold defaults in those places and are still safe to look at.
 */
#ifndef CORE_SCHEMA_H
#define CORE_SCHEMA_H

#include "core/config_tree.h"
#include "core/config_values.h"
#include "core/kconfig.h"

struct schema;

enum schema_type {
	SCHEMA_STRING,  /* char *; `names` or `check` restrict it */
	SCHEMA_BOOL,    /* an integer of any size, 0 or 1 */
	SCHEMA_INTEGER, /* an integer of any size; min..max as written, times `unit` as stored */
	SCHEMA_DECIMAL, /* int64_t or uint32_t: the exact decimal times 10^digits; min..max are scaled as well */
	SCHEMA_ENUM,    /* an integer of any size: the index in `names` */
	SCHEMA_ROW,     /* a pointer to the one of `rows` that has this name */
	SCHEMA_PARSED,  /* whatever `parse` writes */
	SCHEMA_FLAGS,   /* uint32_t: a list of names, bit i for names[i] */
	SCHEMA_STRINGS, /* struct strings: a list; `names` or `check` restrict each */
	SCHEMA_PAIRS,   /* struct named_value *, and a count: a map with free names to strings */
	SCHEMA_OBJECT,  /* a map with a table of its own, whose offsets count from this field's */
	SCHEMA_LIST,    /* a pointer to items, and a count: a list of maps */
	SCHEMA_NAMED,   /* the same from a map with free names; an item begins with `char *` for its name */
	SCHEMA_ANY,     /* char *: any map, list or text, as JSON */
};

/* Appends what `field` holds as JSON. */
struct text;
typedef void schema_print(const void *field, struct text *json);

/* In a row: a build without this option of Kconfig refuses the field, unless it is false or has its default. */
#define SCHEMA_NEEDS(OPTION) .missing_option = (CONFIG(OPTION) ? NULL : "CONFIG_" #OPTION)

/* Refuses a text: false. */
typedef bool schema_check(struct slice text);

/* Reads a text into `field`: false when it is not as it should be; then nothing has changed. */
typedef bool schema_parse(struct slice text, void *field, struct config_memory *memory);

/* Derives what follows from a map that was given and read, and complains of what no single field shows. */
struct schema_walk;
typedef void schema_finish(struct schema_walk *walk, const struct config_node *node, void *target);

/*
 * For a stored text that input may no longer have, because a rule became stricter or the machine changed. `keep` reads
 * it so that it does no harm, lifts no restriction, and is printed as it was. It refuses what no release took.
 */
struct schema_outdated {
	schema_parse *keep;
	const char *effect; /* for the warning, which never quotes the value */
};

#define SCHEMA_HIDDEN_VARIABLE "${…}" /* is printed in place of its value */
#define SCHEMA_HIDDEN_SECRET "…"      /* is printed in place of each value of secret PAIRS */

/*
 * As the `fallback` of a BOOL, INTEGER or DECIMAL: this word may also be written, and leaves the choice to the gateway.
 * The member then holds `absent`, which lies below `min`. It is printed as null.
 */
#define SCHEMA_AUTO "auto"

struct schema_field {
	const char *name;
	const char *meaning; /* for the reference page: one line of Markdown */
	enum schema_type type;
	bool required;
	bool secret;    /* its value never stands in a message */
	bool restricts; /* without it more is allowed, so a blank variable is refused in it and below it */
	bool in_head;   /* of HTTP, as every secret is: final line ends are cut, other control characters refused */
	bool file_only; /* it is refused in JSON and never printed, so it reaches neither the admin API nor the store */
	bool one_or_list; /* STRINGS: a single text counts as a list of one */
	/*
	 * Only earlier releases had the field, so it has no member, and the manual lacks it. Stored documents may have it,
	 * and so may input unless there is a `refusal`. It is `file_only`, but schema_print_stored() calls its `print`.
	 */
	bool former;
	const char *missing_option;
	const char *refusal; /* Unless the field is `former`, a map that has it gets this complaint and no other. */
	uint8_t digits;                  /* DECIMAL */
	uint16_t offset, size;           /* of the member */
	uint16_t count_offset;           /* LIST, NAMED, PAIRS: an unsigned */
	uint16_t present_at;             /* 1 + offset of a bool that tells whether the field was given; 0: none */
	uint16_t variable_at; /* likewise, whether a variable is in this STRING or STRINGS, which is then not shown */
	uint16_t item_size, item_offset; /* LIST, NAMED: an item; where its table's offsets count from */
	const char *fallback;            /* the default, as YAML text; lists: words; NULL: `absent` */
	int64_t absent;                  /* the default of integers without `fallback` */
	int64_t min, max;                /* STRING: bytes, when max is set; LIST: items, likewise */
	int64_t unit;                    /* 0: 1 */
	const char *const *names;        /* NULL-terminated */
	const void *rows;                /* ROW: of item_size each, with the name first; a NULL name ends them */
	const char *expected;            /* what `check` or `parse` wants, for messages */
	schema_check *check;
	schema_parse *parse;
	const struct schema_outdated *outdated; /* STRING, PARSED: whoever makes their rule stricter sets this */
	const void *(*compile)(const struct strings *strings, struct config_memory *memory); /* STRINGS */
	schema_print *print;                                                                 /* PARSED, OBJECT: as JSON */
	const struct schema *object;
	schema_finish *finish; /* OBJECT, and each item of a LIST */
};

struct schema {
	const struct schema_field *fields;
	unsigned count;
};

/* Returns the field of that name, or NULL. */
const struct schema_field *schema_find(const struct schema *schema, struct slice name);

bool schema_has_auto(const struct schema_field *field);
bool schema_says_auto(const struct schema_field *field, const struct config_node *node);

#define SCHEMA(table)                                                                                                  \
	{                                                                                                              \
		(table), sizeof(table) / sizeof((table)[0])                                                            \
	}

struct schema_walk {
	struct config_memory *memory;
	struct config_report *errors, *warnings;
	bool restricts; /* the current field does, or one above it */
	bool quiet;     /* what is missing was told above */
	bool typed;     /* the document tells texts from numbers, as JSON does: a text has to be one */
	bool stored;    /* the document was printed from structs, so it gives their defaults too */
	unsigned stored_after_line; /* Later lines of a text are a stored configuration. 0: there are none. */
	/* Whether this outdated value is a stored one, and so may stay. NULL: all is new input. */
	bool (*may_keep)(void *context, const struct schema_field *field, const struct config_node *node);
	void *context;
};

/* Whether `node`, which may be NULL, comes from what a release has stored, and is no new input. */
bool schema_is_stored(const struct schema_walk *walk, const struct config_node *node);

/*
 * Reads `node` (NULL: nothing was given, all defaults) into `target`, which is zeroed. `owner` is where to point at
 * when a required field is missing.
 */
void schema_read(struct schema_walk *walk, const struct schema *schema, const struct config_node *node,
	const struct config_node *owner, void *target);

/* Appends the fields that `base` holds as JSON members, `"name":value` with commas between; a table without PARSED rows
 * that lack `print`, and without NAMED. */
void schema_print_members(const struct schema *schema, const void *base, struct text *json);
/* The same for a row of the store. */
void schema_print_stored(const struct schema *schema, const void *base, struct text *json);

#endif
