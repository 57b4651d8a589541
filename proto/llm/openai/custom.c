#include "proto/llm/openai/custom.h"

#include "core/arena_text.h"
#include "proto/llm/repair/nesting.h"

int chat_add_description(struct chat_reading *r, struct chat_tool *tool, struct slice heading, struct slice more)
{
	struct text description;

	if (!more.size)
		return 0;
	tool->description = chat_unescaped(tool->description, tool->escaped);
	tool->escaped.view = NULL;
	description = arena_text(r->chat->arena, tool->description.size + 2 + heading.size + more.size);
	text_append(&description, tool->description, description.size ? "\n\n" : "", heading, more);
	tool->description = text_slice(&description);
	return description.full ? -ENOMEM : 0;
}

int chat_make_custom(struct chat_reading *r, struct chat_tool *tool, json_ref grammar_holder)
{
	struct slice grammar = chat_member_text(r->p, grammar_holder, SLICE("definition"));

	tool->parameters = SLICE("{\"type\":\"object\",\"properties\":{\"input\":{\"type\":\"string\"}},"
				 "\"required\":[\"input\"],\"additionalProperties\":false}");
	tool->parameters_value = 0;
	if (grammar.size)
		chat_drop(r->chat, SLICE("tools.format"));
	return chat_add_description(r, tool, SLICE("The string `input` follows this grammar:\n"), grammar);
}

int chat_read_custom_input(struct chat_reading *r, json_ref item, struct chat_part *call)
{
	struct slice input = chat_member_json(r->p, item, SLICE("input"));
	struct text arguments = arena_text(r->chat->arena, input.size + sizeof("{\"input\":\"\"}"));

	text_literal(&arguments, "{\"input\":");
	text_add(&arguments, input.data ? input : SLICE("\"\""));
	text_char(&arguments, '}');
	call->arguments = text_slice(&arguments);
	return arguments.full ? -ENOMEM : 0;
}

/* The member `input` of an object that is valid JSON, with its quotes. NULL data: it is absent, or no string. */
static struct slice find_input(struct slice object)
{
	struct nesting nesting = {0};
	struct slice key = SLICE_NONE;
	size_t begin = 0;

	for (size_t i = 0; i < object.size; i++) {
		bool was_in_string = nesting.in_string;

		nesting_step(&nesting, object.data[i]);
		if (nesting.depth != 1)
			continue;
		if (!was_in_string) {
			begin = i;
			key = object.data[i] == ',' ? SLICE_NONE : key;
		} else if (!nesting.in_string) {
			if (slice_equal(key, SLICE("\"input\"")))
				return slice_of(object.data + begin, i + 1 - begin);
			key = slice_of(object.data + begin, i + 1 - begin);
		}
	}
	return SLICE_NONE;
}

void chat_write_custom_input(struct text *t, struct slice arguments)
{
	struct slice input = chat_is_object(arguments) ? find_input(arguments) : SLICE_NONE;

	if (input.data)
		text_add(t, input);
	else
		text_json(t, arguments);
}
