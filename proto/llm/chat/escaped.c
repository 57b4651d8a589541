/* Texts that stay escaped: see escaped.h. */
#include "proto/llm/chat/escaped.h"

#include "proto/llm/chat/chat.h"

struct slice chat_keep_escaped(struct chat_escaped *escaped, const struct json_parser *p, json_ref value)
{
	struct slice quoted;

	if (!json_is(p, value, JSON_STRING))
		return SLICE_NONE;
	*escaped = (struct chat_escaped){p, value};
	quoted = json_raw(p, value);
	return slice_of(quoted.data + 1, quoted.size - 2);
}

struct slice chat_unescaped(struct slice text, struct chat_escaped escaped)
{
	return escaped.view ? json_string(escaped.view, escaped.string) : text;
}

/* The text is unescaped only if a \u stands before its first visible character. */
bool chat_says_nothing(struct slice text, struct chat_escaped escaped)
{
	if (!escaped.view)
		return chat_is_blank(text);
	for (size_t i = 0; i < text.size; i++) {
		if (text.data[i] == ' ')
			continue;
		if (text.data[i++] != '\\')
			return false;
		if (text.data[i] != 'n' && text.data[i] != 'r' && text.data[i] != 't')
			return text.data[i] == 'u' && chat_is_blank(chat_unescaped(text, escaped));
	}
	return true;
}

void chat_write_string(struct text *t, struct slice text, struct chat_escaped escaped)
{
	if (escaped.view)
		text_add(t, json_raw(escaped.view, escaped.string));
	else
		text_json(t, text);
}

void chat_write_description(struct text *t, struct slice text, struct chat_escaped escaped)
{
	if (!text.data)
		return;
	text_literal(t, ",\"description\":");
	chat_write_string(t, text, escaped);
}
