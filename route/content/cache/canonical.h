/*
 * The canonical form of a request, written straight into its hash. It is a row of tokens: a tag, a text in UTF-8, and
 * the byte 0xff, which UTF-8 never holds. Objects are read by canonical_split() alone, which writes every member that
 * its caller does not ask for, with the dialect. So a field that nobody here knows can cause a miss, never a false hit.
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
	bool verbatim;         /* the answer may hold what only its own dialect and form can say */
	struct slice question; /* a user text that is written only once something follows it */
	wc_Sha256 hash;
	size_t size;
	uint8_t pending[512];
};

void canonical_begin(struct canonical *form, const struct json_parser *json, enum api api);
bool canonical_end(struct canonical *form, struct cache_key *key); /* false: it is uncached */

void canonical_bytes(struct canonical *form, struct slice bytes);
void canonical_open(struct canonical *form, enum canonical_tag tag);
void canonical_close(struct canonical *form);
void canonical_token(struct canonical *form, enum canonical_tag tag, struct slice text);

/* Free of white space, escapes and the spelling of numbers. Members keep their order: models follow a schema's. */
void canonical_value(struct canonical *form, json_ref value);
void canonical_field(struct canonical *form, struct slice name, json_ref value); /* nothing for JSON_NONE */
void canonical_dialect(struct canonical *form);
void canonical_foreign(struct canonical *form, json_ref value); /* what has no neutral form */

struct canonical_member {
	struct slice name;
	json_ref *value; /* becomes JSON_NONE where it is absent or null; NULL: it cannot change an answer */
	uint32_t apis;   /* 1 << enum api, of those that have it; 0: all */
};

/* `object` may be anything, or JSON_NONE. */
void canonical_split(struct canonical *form, json_ref object, const struct canonical_member *members, size_t count);

#define IN_CHAT (1u << API_CHAT_COMPLETIONS)
#define IN_MESSAGES (1u << API_MESSAGES)
#define IN_RESPONSES (1u << API_RESPONSES)
#define TAKE_IN(apis, name, value)                                                                                     \
	{                                                                                                              \
		SLICE_INIT(name), value, apis                                                                          \
	}
#define TAKE(name, value) TAKE_IN(0, name, value)
#define IGNORE(name) TAKE(name, NULL)
#define SPLIT(form, object, members) canonical_split(form, object, members, sizeof(members) / sizeof((members)[0]))

static inline bool canonical_is(const struct canonical *form, json_ref value, enum json_type type)
{
	return value != JSON_NONE && json_type(form->json, value) == type;
}

static inline bool canonical_says(const struct canonical *form, json_ref value, struct slice word)
{
	return value != JSON_NONE && slice_equal(json_string(form->json, value), word);
}

/* key_messages.c: either may be JSON_NONE. */
void canonical_conversation(struct canonical *form, json_ref system, json_ref messages);

#endif
