/* See secrets.h. Text and secret are compared character by character, after each was unescaped. */
#include "route/routing/deployments/secrets.h"

#include "core/hex.h"

#include <ctype.h>

/* Local servers take placeholders such as "x" or "none". The shortest are ignored, and short ones match whole words. */
enum { SECRET_BYTES_MIN = 4, SHORT_SECRET_BYTES = 8, GROWTH_MAX = 3 };

#define REDACTED "[redacted]"

_Static_assert(sizeof(REDACTED) - 1 <= (size_t)SECRET_BYTES_MIN * GROWTH_MAX, "a redacted text fits its copy");

/* -1: `text` does not begin with that many hexadecimal digits. */
static int take_hex(struct slice *text, size_t digits)
{
	int value = text->size < digits ? -1 : hex_number(text->data, digits);

	if (value >= 0)
		*text = slice_after(*text, digits);
	return value;
}

/* Any number of backslashes count as one, since proxies put JSON into JSON strings. `text` is not empty. */
static int take_character(struct slice *text)
{
	size_t backslashes = 0;
	int character, coded = -1;

	while (backslashes + 1 < text->size && text->data[backslashes] == '\\')
		backslashes++;
	character = (unsigned char)text->data[backslashes];
	*text = slice_after(*text, backslashes + 1);
	if (character == '%')
		coded = take_hex(text, 2);
	else if (character == 'u' && backslashes)
		coded = take_hex(text, 4);
	return coded < 0 ? character : coded;
}

/* The bytes that `secret` takes at the start of `text`; 0: it is not there. */
static size_t match(struct slice text, struct slice secret, bool in_word)
{
	bool whole_word = secret.size < SHORT_SECRET_BYTES;
	struct slice rest = text;

	while (secret.size)
		if (!rest.size || take_character(&rest) != take_character(&secret))
			return 0;
	if (whole_word && (in_word || (rest.size && isalnum((unsigned char)rest.data[0]))))
		return 0;
	return text.size - rest.size;
}

static void mark_secret(struct slice text, struct slice secret, bool *hidden)
{
	struct slice rest = text;
	bool in_word = false;

	while (secret.size >= SECRET_BYTES_MIN && rest.size) {
		size_t bytes = match(rest, secret, in_word);

		memset(hidden + (text.size - rest.size), true, bytes);
		in_word = isalnum((unsigned char)rest.data[0]);
		take_character(&rest);
	}
}

static void mark_credential(struct slice text, const struct credential_settings *credential, bool *hidden)
{
	mark_secret(text, slice_of_string(credential->api_key), hidden);
	mark_secret(text, slice_of_string(credential->access_key_id), hidden);
	mark_secret(text, slice_of_string(credential->secret_access_key), hidden);
	mark_secret(text, slice_of_string(credential->session_token), hidden);
}

/* In each line, the secret is the last word. */
static void mark_lines(struct slice text, struct slice lines, bool *hidden)
{
	while (lines.size) {
		struct slice line = slice_cut(&lines, '\r');
		const char *space = memrchr(line.data, ' ', line.size);

		if (space)
			mark_secret(text, slice_after(line, (size_t)(space + 1 - line.data)), hidden);
	}
}

/* All secrets are marked before any is replaced, since one may be a part of another. */
static void add_redacted(const struct secrets *secrets, struct slice text, bool *hidden, struct text *out)
{
	const struct provider_settings *provider = secrets->provider;

	memset(hidden, false, text.size);
	mark_lines(text, secrets->own_lines, hidden);
	if (secrets->used)
		mark_credential(text, secrets->used, hidden);
	for (unsigned i = 0; i < provider->credential_count; i++)
		if (!provider->credentials[i].workspace && &provider->credentials[i] != secrets->used)
			mark_credential(text, &provider->credentials[i], hidden);
	for (unsigned i = 0; i < provider->header_count; i++) {
		const char *value = provider->headers[i].value, *after_scheme = strrchr(value, ' ');

		mark_secret(text, slice_of_string(after_scheme ? after_scheme + 1 : value), hidden);
	}
	for (size_t i = 0; i < text.size; i++) {
		if (!hidden[i])
			text_char(out, text.data[i]);
		else if (i == 0 || !hidden[i - 1])
			text_literal(out, REDACTED);
	}
}

struct slice secrets_remove(const struct secrets *secrets, struct slice text, struct arena *arena)
{
	struct text out = arena_text(arena, GROWTH_MAX * text.size + 1);
	bool *hidden = arena_alloc(arena, text.size + 1);

	if (!text.data || !hidden)
		return SLICE_NONE;
	add_redacted(secrets, text, hidden, &out);
	return text_or(&out, SLICE_NONE);
}

/* Up to the closing quote. */
static struct slice string_content(struct slice rest)
{
	size_t size = 0;

	while (size + 1 < rest.size && rest.data[size] != '"')
		size += rest.data[size] == '\\' ? 2 : 1;
	return slice_of(rest.data, size);
}

struct slice secrets_remove_from_json(const struct secrets *secrets, struct slice json, struct arena *arena)
{
	struct text out = arena_text(arena, GROWTH_MAX * json.size + 1);
	bool *hidden = arena_alloc(arena, json.size + 1);

	if (!json.data || !hidden)
		return SLICE_NONE;
	for (size_t at = 0; at < json.size; at++) {
		struct slice content;

		if (json.data[at] != '\n' && json.data[at] != '\r') /* an error event has one line of data */
			text_char(&out, json.data[at]);
		if (json.data[at] != '"')
			continue;
		content = string_content(slice_after(json, at + 1));
		add_redacted(secrets, content, hidden, &out);
		text_char(&out, '"');
		at += content.size + 1;
	}
	return text_or(&out, SLICE_NONE);
}
