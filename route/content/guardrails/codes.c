#include "route/content/guardrails/codes.h"

#include "proto/llm/chat/chat.h"
#include "tls/hmac.h"

#include <endian.h>
#include <wolfssl/wolfcrypt/siphash.h>

enum { CODE_LETTERS = 8 };
enum { BYTES_BEFORE_CODE_MAX = 48 }; /* so that the scanner still takes the whole name for a placeholder */

/*
 * With the session in the hash, a provider cannot follow a value from one session to the next. With the key in it, the
 * holder of another key cannot test guesses against a code.
 */
static const uint8_t *derive_key(struct guard *guard, struct slice session)
{
	const char *key_id = guard->key_id ? guard->key_id : "";
	const struct slice scope[] = {SLICE("placeholder codes\0"),
		slice_of(guard->workspace, strlen(guard->workspace) + 1), slice_of(key_id, strlen(key_id) + 1),
		session};
	uint8_t *key = guard_alloc(guard, WC_SHA256_DIGEST_SIZE);

	if (key && hmac_sha256(slice_of_string(guard->master_key), scope, countof(scope), key) != 0)
		guard_refuse(guard, api_error_no_memory());
	return key;
}

/* The session decides, and not the offer of a tool for subagents, because tools can change within a conversation. */
void codes_begin(struct guard *guard, const struct json_parser *request)
{
	const struct slice session =
		chat_member_text(request, json_member(request, 0, SLICE("client_metadata")), SLICE("session_id"));

	if (session.size)
		guard->code_key = derive_key(guard, session);
}

const uint8_t *codes_key_for_tools(struct guard *guard)
{
	if (!guard->tool_code_key)
		guard->tool_code_key = derive_key(guard, SLICE(""));
	return guard->tool_code_key;
}

/* A code has only consonants. A guardrail could take digits for a telephone number, and other letters for a word. */
void codes_add(struct guard *guard, const uint8_t *key, struct text *name, struct slice value)
{
	const struct slice letters = SLICE("BCDFGHJKLMNPQRSTVWXZ");
	uint64_t hash = 0;

	if (wc_SipHash(key, (const byte *)value.data, (word32)value.size, (byte *)&hash, sizeof(hash)) != 0)
		guard_refuse(guard, api_error_no_memory());
	hash = le64toh(hash);
	if (name->size > BYTES_BEFORE_CODE_MAX)
		name->size = BYTES_BEFORE_CODE_MAX;
	text_char(name, '_');
	for (unsigned i = 0; i < CODE_LETTERS; i++, hash /= letters.size)
		text_char(name, letters.data[hash % letters.size]);
}
