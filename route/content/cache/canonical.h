/*
 * The canonical form of a request, written straight into its hash. The form is a sequence of tokens: a tag, UTF-8 text,
 * and the byte 0xff, which never occurs in UTF-8. Only canonical_split() reads objects, and it hashes every member that
 * its caller does not ask for, together with the dialect. So an unknown field can cause a miss, but never a false hit.
 */
#ifndef ROUTE_CONTENT_CACHE_CANONICAL_H
#define ROUTE_CONTENT_CACHE_CANONICAL_H

#include "route/content/cache/key.h"

#include <wolfssl/options.h>

#include <wolfssl/wolfcrypt/sha256.h>

/* Stored keys depend on these numbers. */
enum canonical_tag {
	TAG_END,
	TAG_LITERAL,
	TAG_NUMBER,
	TAG_STRING,
	TAG_ARRAY,
	TAG_OBJECT,
	TAG_NAME,
	TAG_DIALECT,
	TAG_TURN,
	TAG_TEXT,
	TAG_USER_TEXT,
	TAG_HELD_TEXT,
	TAG_IMAGE,
	TAG_CALL,
	TAG_RESULT,
	TAG_TOOL,
};

struct canonical {
	const struct json_parser *json;
	enum api api;
	bool uncached, wants_json;
	bool verbatim;     /* The response may not survive conversion to another dialect, or to or from a stream. */
	json_ref question; /* the latest user text, hashed only if something follows it; JSON_NONE: there is none */
	struct memo_name memo;
	size_t left_bytes; /* that may still be hashed; 0: there were more, and the form is `uncached` */
	wc_Sha256 hash;
	size_t size;
	uint8_t pending[512];
};

void canonical_begin(struct canonical *form, const struct json_parser *json, enum api api);
bool canonical_end(struct canonical *form, struct cache_key *key); /* false: the request is not cacheable */

bool canonical_may_hash(struct canonical *form, size_t bytes); /* false: the form is `uncached`, now or from before */
void canonical_bytes(struct canonical *form, struct slice bytes);
void canonical_open(struct canonical *form, enum canonical_tag tag);
void canonical_close(struct canonical *form);
void canonical_token(struct canonical *form, enum canonical_tag tag, struct slice text);

/* Hashes a value, ignoring white space, escapes and number format. Member order counts: models follow a schema's. */
void canonical_value(struct canonical *form, json_ref value);
void canonical_field(struct canonical *form, struct slice name, json_ref value); /* nothing for JSON_NONE */
void canonical_dialect(struct canonical *form);
void canonical_foreign(struct canonical *form, json_ref value); /* for a value that has no neutral form */

/*
 * These call write() for a value, or for each element of an array. Either may be JSON_NONE. The memo holds the hash's
 * state after each large run of values, so runs that come again from the same state are skipped. write() may depend
 * only on the value and the form. `kind` names it.
 */
typedef void canonical_writer(struct canonical *form, json_ref value);
void canonical_write_one(struct canonical *form, json_ref value, struct slice kind, canonical_writer *write);
void canonical_write_each(struct canonical *form, json_ref array, struct slice kind, canonical_writer *write);

struct canonical_member {
	struct slice name;
	json_ref *value; /* set to JSON_NONE if absent or null; NULL: the member cannot affect the response */
	uint32_t apis;   /* 1 << enum api, for each API that has the member; 0: all */
};

/* Extracts `members` and hashes all others. `object` may be any value, or JSON_NONE. */
void canonical_split(struct canonical *form, json_ref object, const struct canonical_member *members, size_t count);

#define IN_CHAT (1u << API_CHAT_COMPLETIONS)
#define IN_MESSAGES (1u << API_MESSAGES)
#define IN_RESPONSES (1u << API_RESPONSES)
#define TAKE_IN(apis, name, value) {SLICE_INIT(name), value, apis}
#define TAKE(name, value) TAKE_IN(0, name, value)
#define IGNORE(name) TAKE(name, NULL)
#define SPLIT(form, object, members) canonical_split(form, object, members, countof(members))

static inline bool canonical_is(const struct canonical *form, json_ref value, enum json_type type)
{
	return value != JSON_NONE && json_type(form->json, value) == type;
}

static inline bool canonical_says(const struct canonical *form, json_ref value, struct slice word)
{
	return value != JSON_NONE && slice_equal(json_string(form->json, value), word);
}

/* key_messages.c. Either argument may be JSON_NONE. */
void canonical_conversation(struct canonical *form, json_ref system, json_ref messages);
void canonical_gemini_contents(struct canonical *form, json_ref contents);

#endif
