/* Reads the input of a request to the Responses API, a text or a list of items, into the messages of a chat. */
#include "proto/llm/responses/responses.h"

#include "proto/llm/openai/custom.h"
#include "core/arena_text.h"

#define INPUT SLICE("input")

static int refuse(struct chat_reading *r, struct slice message)
{
	return chat_refuse(r->problem, CHAT_INVALID, message, INPUT);
}

/* What follows an assistant's item is one turn of it: providers want a turn's text and calls as one message. */
static struct chat_message *assistant_message(struct chat *chat)
{
	struct chat_message *last = chat->last_message;

	return last && last->role == CHAT_ASSISTANT ? last : chat_add_message(chat, CHAT_ASSISTANT);
}

/* ---- parts -------------------------------------------------------------------------------------------------- */

static int add_string(struct chat_reading *r, struct chat_parts *parts, enum chat_part_kind kind, json_ref string)
{
	if (!json_is(r->p, string, JSON_STRING))
		return refuse(
			r, SLICE("A part of type input_text, output_text or refusal needs its text as a string."));
	return chat_read_string(r, parts, kind, string);
}

/* Files of the provider's own, by id, are told by its own dialect alone. */
static int need_own_part(struct chat_reading *r)
{
	chat_need(r->chat, CHAT_OWN_PARTS, INPUT);
	return 0;
}

static int read_image(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	struct slice url = chat_member_text(r->p, value, SLICE("image_url"));
	struct chat_part *part;

	if (!url.size)
		return need_own_part(r);
	part = chat_add_part(r->chat, parts, CHAT_IMAGE);
	if (!part)
		return r->chat->err;
	chat_openai_drop_detail(r, value);
	return chat_openai_set_image(r, part, url, INPUT);
}

static int read_file(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	struct slice data = chat_member_text(r->p, value, SLICE("file_data"));
	struct chat_part *part;

	if (!data.size && chat_is_web_url(chat_member_text(r->p, value, SLICE("file_url"))))
		data = chat_member_text(r->p, value, SLICE("file_url"));
	if (!data.size)
		return need_own_part(r);
	part = chat_add_part(r->chat, parts, CHAT_FILE);
	if (!part)
		return r->chat->err;
	part->name = chat_member_text(r->p, value, SLICE("filename"));
	return chat_openai_set_file(r, part, data, INPUT);
}

bool responses_is_plain(struct slice type, struct slice content)
{
	const struct slice fernet = SLICE("gAAAA"); /* how all begins that OpenAI encrypts */

	if (slice_equal(type, SLICE("encrypted_content")))
		return content.data && !slice_starts_with(content, fernet);
	return slice_equal(type, SLICE("compaction")) && slice_starts_with(content, RESPONSES_SUMMARY_MARK);
}

static int read_part(struct chat_reading *r, struct chat_parts *parts, json_ref value)
{
	struct slice type = chat_member_text(r->p, value, SLICE("type"));

	if (slice_equal(type, SLICE("input_text")) || slice_equal(type, SLICE("output_text")) ||
		slice_equal(type, SLICE("text")))
		return add_string(r, parts, CHAT_TEXT, json_member(r->p, value, SLICE("text")));
	if (slice_equal(type, SLICE("refusal")))
		return add_string(r, parts, CHAT_REFUSAL, json_member(r->p, value, SLICE("refusal")));
	if (slice_equal(type, SLICE("input_image")))
		return read_image(r, parts, value);
	if (slice_equal(type, SLICE("input_file")))
		return read_file(r, parts, value);
	if (responses_is_plain(type, chat_member_text(r->p, value, SLICE("encrypted_content"))))
		return add_string(r, parts, CHAT_TEXT, json_member(r->p, value, SLICE("encrypted_content")));
	if (slice_equal(type, SLICE("input_audio")))
		chat_need(r->chat, CHAT_AUDIO_INPUT, INPUT);
	else if (!type.data)
		return refuse(r, SLICE("Each part of an item's content needs a type, for instance input_text."));
	else
		return need_own_part(r);
	return 0;
}

/* A string, or parts. */
static int read_content(struct chat_reading *r, struct chat_parts *parts, json_ref content)
{
	int err = 0;

	if (!chat_given(r->p, content))
		return 0;
	if (json_type(r->p, content) == JSON_STRING)
		return add_string(r, parts, CHAT_TEXT, content);
	if (json_type(r->p, content) != JSON_ARRAY)
		return chat_refuse(r->problem, CHAT_MISTYPED,
			SLICE("An item's content has to be a string or an array of parts."), INPUT);
	for (json_ref v = json_first(r->p, content); v != JSON_NONE && !err; v = json_next(r->p, v)) {
		struct slice mark = chat_read_mark(r, v);

		err = read_part(r, parts, v);
		if (mark.data && parts->last)
			parts->last->cache_control = mark;
	}
	return err;
}

/* ---- items -------------------------------------------------------------------------------------------------- */

static int read_message(struct chat_reading *r, json_ref item)
{
	struct slice role = chat_member_text(r->p, item, SLICE("role"));
	struct chat_message *message;

	if (slice_equal(role, SLICE("assistant")))
		message = assistant_message(r->chat);
	else if (slice_equal(role, SLICE("user")))
		message = chat_add_message(r->chat, CHAT_USER);
	else if (slice_equal(role, SLICE("system")) || slice_equal(role, SLICE("developer")))
		message = chat_add_message(r->chat, CHAT_SYSTEM);
	else
		return refuse(r, SLICE("A message's role has to be user, assistant, system or developer."));
	if (!message)
		return r->chat->err;
	if (chat_member_json(r->p, item, SLICE("phase")).data)
		chat_drop(r->chat, SLICE("phase"));
	return read_content(r, &message->parts, json_member(r->p, item, SLICE("content")));
}

/* Its text says who sent it. */
static int read_agent_message(struct chat_reading *r, json_ref item)
{
	struct chat_message *message = chat_add_message(r->chat, CHAT_USER);

	return message ? read_content(r, &message->parts, json_member(r->p, item, SLICE("content"))) : r->chat->err;
}

/*
 * Codex changes the effort by an item, which keeps OpenAI's prompt cache. An update of tools or text cannot be
 * translated.
 */
static int read_configuration(struct chat_reading *r, json_ref item)
{
	struct slice effort = chat_member_text(r->p, json_member(r->p, item, SLICE("reasoning")), SLICE("effort"));

	if (effort.data)
		r->chat->effort = effort;
	if (chat_member_json(r->p, item, SLICE("tools")).data || chat_member_json(r->p, item, SLICE("text")).data)
		chat_need(r->chat, CHAT_OWN_OPTIONS, SLICE("input.configuration_update"));
	return 0;
}

bool responses_may_change_effort(const struct json_parser *p)
{
	for (json_ref item = chat_first(p, json_member(p, 0, SLICE("input"))); item != JSON_NONE;
		item = json_next(p, item)) {
		struct slice type = chat_member_text(p, item, SLICE("type"));

		if (slice_equal(type, SLICE("configuration_update")) || slice_equal(type, SLICE("item_reference")))
			return true;
	}
	return chat_given(p, json_member(p, 0, SLICE("previous_response_id"))) ||
	       chat_given(p, json_member(p, 0, SLICE("conversation")));
}

/* NULL: chat->err is set. */
static struct chat_part *add_call(struct chat_reading *r, json_ref item, struct slice name)
{
	struct chat_message *message = assistant_message(r->chat);
	struct chat_part *call = message ? chat_add_part(r->chat, &message->parts, CHAT_TOOL_CALL) : NULL;

	if (call) {
		call->id = chat_member_text(r->p, item, SLICE("call_id"));
		call->name = name;
	}
	return call;
}

static int read_call(struct chat_reading *r, json_ref item)
{
	bool custom = slice_equal(chat_member_text(r->p, item, SLICE("type")), SLICE("custom_tool_call"));
	struct chat_part *part = add_call(r, item, chat_member_text(r->p, item, SLICE("name")));
	struct slice group = chat_member_text(r->p, item, SLICE("namespace"));

	if (!part)
		return r->chat->err;
	part->arguments = chat_member_text(r->p, item, SLICE("arguments"));
	if (!part->id.size || !part->name.size)
		return refuse(r, SLICE("An item of type function_call needs a 'call_id' and a name."));
	if (responses_read_origin(r, custom ? CHAT_FORM_CUSTOM : CHAT_FORM_FUNCTION, group, &part->origin) < 0)
		return -ENOMEM;
	if (custom)
		return chat_read_custom_input(r, item, part);
	if (!chat_openai_settle_arguments(r, part))
		return refuse(r, SLICE("The arguments of a function_call have to be the JSON of an object."));
	return 0;
}

static int add_result(struct chat_reading *r, json_ref item, struct chat_part **result)
{
	struct chat_message *message = chat_results_message(r->chat);

	*result = message ? chat_add_part(r->chat, &message->parts, CHAT_TOOL_RESULT) : NULL;
	if (!*result)
		return r->chat->err;
	(*result)->id = chat_member_text(r->p, item, SLICE("call_id"));
	if (!(*result)->id.size)
		return refuse(r, SLICE("An item with a tool's output needs the 'call_id' that it answers."));
	return 0;
}

static int read_call_output(struct chat_reading *r, json_ref item)
{
	struct chat_part *result;
	int err = add_result(r, item, &result);

	return err ? err : read_content(r, &result->content, json_member(r->p, item, SLICE("output")));
}

/* The summary's texts as one; the usual single one is not copied. */
static int join_summary(struct chat_reading *r, json_ref summary, struct slice *text)
{
	json_ref first = chat_first(r->p, summary);

	if (first != JSON_NONE && json_next(r->p, first) == JSON_NONE) {
		*text = chat_member_text(r->p, first, SLICE("text"));
		return 0;
	}
	*text = chat_join_texts(r->p, summary, "", r->chat->arena);
	return text->data ? 0 : -ENOMEM;
}

/* Only seals that this gateway marked can go back to a provider. Some models want unsealed thoughts back as well. */
static int read_reasoning(struct chat_reading *r, json_ref item)
{
	struct slice sealed = chat_member_text(r->p, item, SLICE("encrypted_content"));
	bool redacted = slice_starts_with(sealed, RESPONSES_REDACTED_MARK);
	bool is_signed = slice_starts_with(sealed, RESPONSES_SIGNATURE_MARK);
	struct chat_message *message;
	struct chat_part *part;

	if (!redacted && !is_signed && (sealed.size || json_next(r->p, item) == JSON_NONE)) {
		chat_drop(r->chat, SLICE("reasoning_items"));
		return 0;
	}
	message = assistant_message(r->chat);
	part = message ? chat_add_part(r->chat, &message->parts, redacted ? CHAT_REDACTED_THINKING : CHAT_THINKING)
		       : NULL;
	if (!part)
		return r->chat->err;
	part->name = SLICE("reasoning_items");
	if (redacted) {
		part->text = slice_after(sealed, RESPONSES_REDACTED_MARK.size);
		return 0;
	}
	if (is_signed)
		part->signature = slice_after(sealed, RESPONSES_SIGNATURE_MARK.size);
	return join_summary(r, json_member(r->p, item, SLICE("summary")), &part->text);
}

/* What a tool found that OpenAI ran is in the answer that follows it. */
static int drop_hosted_call(struct chat_reading *r, json_ref item)
{
	chat_drop(r->chat, chat_member_text(r->p, item, SLICE("type")));
	return 0;
}

/* ---- tools that come with the conversation ------------------------------------------------------------------ */

static int read_additional_tools(struct chat_reading *r, json_ref item)
{
	json_ref tools = json_member(r->p, item, SLICE("tools"));

	if (tools == JSON_NONE)
		return refuse(r, SLICE("An item of type additional_tools or tool_search_output needs 'tools'."));
	r->chat->tools_unsettled = true;
	return responses_read_tools(r, tools);
}

static int read_search_call(struct chat_reading *r, json_ref item)
{
	struct slice arguments = chat_member_json(r->p, item, SLICE("arguments"));
	struct chat_part *call;

	if (!responses_runs_at_client(r->p, item))
		return drop_hosted_call(r, item);
	call = add_call(r, item, RESPONSES_SEARCH_TOOL);
	if (!call)
		return r->chat->err;
	call->arguments = slice_starts_with(arguments, SLICE("{")) ? arguments : SLICE("{}");
	return call->id.size ? 0 : refuse(r, SLICE("A client's tool_search_call needs a 'call_id'."));
}

/* The names, which are all that a model needs here: it finds the definitions among its tools. */
static struct slice list_found(struct chat_reading *r, const struct chat_tool *found)
{
	const struct slice lead = SLICE("These tools are available now:");
	size_t bytes = lead.size;
	struct text list;

	if (!found)
		return SLICE("No tools were found.");
	for (const struct chat_tool *tool = found; tool; tool = tool->next)
		bytes += sizeof("\n__") + tool->name.size + (tool->origin ? tool->origin->group.size : 0);
	list = arena_text(r->chat->arena, bytes);
	text_add(&list, lead);
	for (const struct chat_tool *tool = found; tool; tool = tool->next) {
		text_char(&list, '\n');
		if (tool->origin && tool->origin->group.size)
			text_append(&list, tool->origin->group, chat_group_joint(tool->origin->group));
		text_add(&list, tool->name);
	}
	return text_or(&list, SLICE_NONE);
}

static int read_search_output(struct chat_reading *r, json_ref item)
{
	struct chat_tool *before = r->chat->last_tool, *found;
	struct chat_part *result;
	struct slice list;
	int err = read_additional_tools(r, item);

	if (err)
		return err;
	found = before ? before->next : r->chat->tools;
	for (struct chat_tool *tool = found; tool; tool = tool->next)
		tool->offer = CHAT_TOOL_OFFERED;
	if (!responses_runs_at_client(r->p, item))
		return drop_hosted_call(r, item);
	list = list_found(r, found);
	err = list.data ? add_result(r, item, &result) : -ENOMEM;
	return err ? err : chat_read_plain(r, &result->content, CHAT_TEXT, list);
}

/* ---- compaction --------------------------------------------------------------------------------------------- */

static int add_user_text(struct chat_reading *r, struct slice text)
{
	struct chat_message *message = chat_add_message(r->chat, CHAT_USER);

	return message ? chat_read_plain(r, &message->parts, CHAT_TEXT, text) : r->chat->err;
}

int responses_add_summary_request(struct chat_reading *r)
{
	r->chat->compacts = true;
	return add_user_text(
		r, SLICE("Stop here, and write a summary of this conversation. It will replace the conversation, and "
			 "the work has to go on from it alone. Say what the user wants and has ruled out, what is "
			 "done and decided, and what remains. Keep the names, paths, values and errors that are still "
			 "needed, exactly as they are written. Call no tools, and answer with the summary only."));
}

static int read_compaction_trigger(struct chat_reading *r, json_ref item)
{
	if (json_next(r->p, item) != JSON_NONE)
		return refuse(r, SLICE("An item of type compaction_trigger has to be the last one."));
	return responses_add_summary_request(r);
}

struct slice responses_summary(const struct json_parser *p, json_ref item)
{
	struct slice content;

	if (!slice_equal(chat_member_text(p, item, SLICE("type")), SLICE("compaction")))
		return SLICE_NONE;
	content = chat_member_text(p, item, SLICE("encrypted_content"));
	return slice_starts_with(content, RESPONSES_SUMMARY_MARK) ? slice_after(content, RESPONSES_SUMMARY_MARK.size)
								  : SLICE_NONE;
}

/* A provider's own summary is encrypted. Without it another provider would go on as if nothing had been done. */
static int read_compaction(struct chat_reading *r, json_ref item)
{
	struct slice summary = responses_summary(r->p, item);
	int err;

	if (!summary.data) {
		chat_need(r->chat, CHAT_OWN_PARTS, SLICE("input.compaction"));
		return 0;
	}
	err = add_user_text(r, RESPONSES_SUMMARY_LEAD);
	return err ? err : chat_read_plain(r, &r->chat->last_message->parts, CHAT_TEXT, summary);
}

/* ---- all items ---------------------------------------------------------------------------------------------- */

static int read_generated_image(struct chat_reading *r, json_ref item)
{
	struct chat_message *message;
	struct chat_part image, *part;

	if (!responses_read_image(r->p, item, &image))
		return drop_hosted_call(r, item);
	message = assistant_message(r->chat);
	part = message ? chat_add_part(r->chat, &message->parts, CHAT_IMAGE) : NULL;
	if (!part)
		return r->chat->err;
	*part = image;
	part->generated = true;
	part->name = SLICE("image_generation_call");
	return 0;
}

static const struct {
	const char *type;
	int (*read)(struct chat_reading *r, json_ref item);
} items[] = {
	{"message", read_message},
	{"function_call", read_call},
	{"function_call_output", read_call_output},
	{"reasoning", read_reasoning},
	{"custom_tool_call", read_call},
	{"custom_tool_call_output", read_call_output},
	{"web_search_call", drop_hosted_call},
	{"file_search_call", drop_hosted_call},
	{"code_interpreter_call", drop_hosted_call},
	{"image_generation_call", read_generated_image},
	{"additional_tools", read_additional_tools},
	{"tool_search_call", read_search_call},
	{"tool_search_output", read_search_output},
	{"compaction_trigger", read_compaction_trigger},
	{"compaction", read_compaction},
	{"agent_message", read_agent_message},
	{"configuration_update", read_configuration},
};

static int read_item(struct chat_reading *r, json_ref item)
{
	struct slice type = chat_member_text(r->p, item, SLICE("type"));

	if (json_type(r->p, item) != JSON_OBJECT)
		return chat_refuse(
			r->problem, CHAT_MISTYPED, SLICE("Each item of 'input' has to be an object."), INPUT);
	if (!type.data)
		return read_message(r, item);
	for (size_t i = 0; i < sizeof(items) / sizeof(items[0]); i++)
		if (slice_equal(type, slice_of_string(items[i].type)))
			return items[i].read(r, item);
	return need_own_part(r);
}

int responses_read_input(struct chat_reading *r, json_ref value)
{
	int err = 0;

	if (json_type(r->p, value) == JSON_STRING)
		return add_user_text(r, json_string(r->p, value));
	for (json_ref v = chat_first(r->p, value); v != JSON_NONE && !err; v = json_next(r->p, v))
		err = read_item(r, v);
	if (!err && r->chat->last_message && r->chat->last_message->role == CHAT_ASSISTANT)
		chat_need(r->chat, CHAT_PREFILL, INPUT);
	return err;
}
