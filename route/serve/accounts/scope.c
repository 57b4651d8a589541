/* The scopes that a server asks for in its challenges (RFC 6750, section 3): see account.h. */
#include "route/serve/accounts/account.h"

struct slice account_challenge(const struct http_head *head, struct slice start)
{
	for (unsigned i = 0; i < head->header_count; i++) {
		struct slice rest = head->headers[i].value;
		bool is_quoted = false;

		if (!slice_equal_nocase(head->headers[i].name, SLICE("www-authenticate")))
			continue;
		for (char last = '\0'; rest.size; last = rest.data[0], rest = slice_after(rest, 1)) {
			is_quoted ^= last == '"';
			if (is_quoted || (last != ' ' && last != ',') || !slice_starts_with(rest, start))
				continue;
			rest = slice_after(rest, start.size);
			is_quoted = slice_starts_with(rest, SLICE("\""));
			rest = is_quoted ? slice_after(rest, 1) : slice_cut(&rest, ',');
			return slice_cut(&rest, is_quoted ? '"' : ' ');
		}
	}
	return SLICE("");
}

bool account_add_scope(struct text *scope, struct slice more)
{
	bool has_grown = false;

	while (more.size && !scope->full) {
		struct slice word = slice_cut(&more, ' '), rest = text_slice(scope);
		bool is_new = word.size;

		while (is_new && rest.size)
			is_new = !slice_equal(slice_cut(&rest, ' '), word);
		if (!is_new)
			continue;
		text_string(scope, scope->size ? " " : "");
		text_add(scope, word);
		has_grown = true;
	}
	return has_grown;
}

/* If the row cannot be written, the server's next refusal brings the scope again. */
bool account_note_scope(struct accounts *accounts, const struct account_id *id, const struct http_head *head)
{
	char words[ACCOUNT_VALUE_BYTES_MAX + 1] = "";
	struct text scope = text_over(words, ACCOUNT_VALUE_BYTES_MAX);
	struct account_id own = *id;
	struct account_value account, missed;
	struct config_memory memory;

	if (!slice_equal(account_challenge(head, SLICE("error=")), SLICE("insufficient_scope")))
		return false;
	own.part = PART_SCOPE;
	config_memory_init(&memory, SIZE_MAX);
	account_copy(accounts, id, &memory, &account);
	account_copy(accounts, &own, &memory, &missed);
	if (missed.since_ns == account.since_ns)
		text_string(&scope, missed.fields[FIELD_SCOPE] ? missed.fields[FIELD_SCOPE] : "");
	missed = (struct account_value){
		.since_ns = account.since_ns, .renewals = missed.renewals + 1, .fields[FIELD_SCOPE] = words};
	for (unsigned i = FIELD_SERVER; i <= FIELD_KEY_ID; i++)
		missed.fields[i] = account.fields[i];
	if (account_add_scope(&scope, account_challenge(head, SLICE("scope="))) && !scope.full)
		account_write(accounts, &own, &missed);
	config_memory_fini(&memory);
	return true;
}
