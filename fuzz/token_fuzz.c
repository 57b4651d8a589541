/*
 * Fuzzes what reads a caller's token and its issuer's documents. The input's parts end at NULs: a header and claims as
 * JSON, the signature as it is sent, and a document that is read as a key set and as discovery. The input as a whole is
 * tried as a token too. Whoever comes out has names that a receipt and a log can hold.
 */
#include "fuzz/input.h"
#include "route/oidc/discovery.h"
#include "route/oidc/key_set.h"
#include "route/oidc/person.h"
#include "route/settings/text.h"

#include <stdlib.h>

#define ISSUER "https://id.example"
#define NOW_NS UINT64_C(1800000000000000000)

static void encode(struct text *text, struct slice bytes)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

	for (size_t bit = 0; bit < 8 * bytes.size; bit += 6) {
		unsigned next = bit / 8 + 1 < bytes.size ? (unsigned char)bytes.data[bit / 8 + 1] : 0;

		text_char(text, digits[((unsigned char)bytes.data[bit / 8] << 8 | next) >> (10 - bit % 8) & 63]);
	}
}

static void try_claims(const struct json_parser *json)
{
	struct claim_rule rules[] = {
		{"groups", "a", .key_id = "one", .role = ROLE_ADMIN},
		{"realm.roles", "true", .key_id = "two", .role = ROLE_OWNER},
		{"scope", "b", .key_id = "three"},
	};
	char *audiences[] = {"https://gateway.example/mcp/tools", "tollgate"};
	struct issuer_settings issuers[] = {
		{.url = ISSUER,
			.audiences = {.count = 2, .list = audiences},
			.key_count = 3,
			.keys = rules,
			.user_claim = "sub",
			.name_claim = "realm.name",
			.user_prefix = ""},
		{.url = ISSUER "/b",
			.audiences = {.count = 2, .list = audiences},
			.role_count = 3,
			.roles = rules,
			.user_claim = "sub",
			.user_prefix = "b#"},
	};
	const struct caller_settings callers = {.issuer_count = 2, .issuers = issuers};
	char memory[PERSON_AUDIENCES_BYTES];
	struct text shown = text_over(memory, sizeof(memory));
	struct person person;

	person_print_audiences(json, &shown);
	assert(!shown.full && !memchr(memory, '\n', shown.size));
	if (person_read(&callers, json, NOW_NS, &person) != TOKEN_GOOD)
		return;
	assert(check_label(slice_of_string(person.user)) && check_label(slice_of_string(person.name)));
	assert(person.expires_at_ns > NOW_NS);
	assert(person.issuer == &issuers[1] || strncmp(person.user, "b#", 2) != 0);
	assert(person_may_ask(&person, SLICE("/mcp/tools")));
	assert(person_may_ask(&person, SLICE("/admin/keys")) == !person.projects);
}

static void try_token(struct json_parser *json, struct slice token, const struct key_set *keys)
{
	char *memory = malloc(jwt_memory_bytes(token)), *again = malloc(2 * token.size + 1);
	struct text signature = text_over(again, 2 * token.size);
	struct jwt jwt;

	assert(memory && again);
	if (jwt_read(token, json, memory, &jwt) == TOKEN_GOOD) {
		encode(&signature, jwt.signature); /* a signature has one spelling */
		assert(slice_equal(text_slice(&signature), slice_after(token, jwt.signed_part.size + 1)));
		try_claims(json);
		key_set_verify(keys, &jwt);
	}
	free(memory);
	free(again);
}

static struct key_set *read_document(struct json_parser *json, struct slice document)
{
	char *padded = calloc(1, document.size + BUFFER_PADDING_BYTES);
	struct text copy = text_over(padded, document.size);
	struct key_set *keys = NULL;
	struct discovery discovery;
	struct json_error error;
	const char *why;

	assert(padded);
	text_add(&copy, document);
	if (json_parse(json, text_slice(&copy), &error) == 0) {
		keys = key_set_read(json, &why);
		if (!discovery_read(ISSUER, json, &discovery))
			assert(strncmp(discovery.keys, "https://", 8) == 0 &&
				check_url(slice_of_string(discovery.keys)));
	}
	free(padded);
	return keys;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of(data, size), header = slice_cut(&rest, '\0'), claims = slice_cut(&rest, '\0');
	struct slice signature = slice_cut(&rest, '\0');
	struct json_parser *json = json_parser_open(JWT_BYTES_MAX);
	struct text token = text_over(malloc(2 * size + 8), 2 * size + 8);
	struct key_set *keys;

	assert(json && token.data);
	keys = read_document(json, rest);
	encode(&token, header);
	text_char(&token, '.');
	encode(&token, claims);
	text_char(&token, '.');
	text_add(&token, signature);
	try_token(json, text_slice(&token), keys);
	try_token(json, slice_of(data, size), keys);
	key_set_free(keys);
	free(token.data);
	json_parser_close(json);
	return 0;
}
