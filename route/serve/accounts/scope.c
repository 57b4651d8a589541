/* The scopes that a server asks for in its challenges (RFC 6750, section 3): see account.h. Pure. */
#include "route/serve/accounts/account.h"

enum { WORDS_MAX = 256 }; /* a server chooses them, and each is compared with all that are there */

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

	for (unsigned count = 0; more.size && !scope->full; count++) {
		struct slice word = slice_cut(&more, ' '), rest = text_slice(scope);
		bool is_new = word.size;

		scope->full = count == WORDS_MAX;
		while (is_new && rest.size)
			is_new = !slice_equal(slice_cut(&rest, ' '), word);
		if (!is_new)
			continue;
		text_append(scope, scope->size ? " " : "", word);
		has_grown = true;
	}
	return has_grown;
}
