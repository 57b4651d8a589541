/*
 * Reads the conversation of a request in normal form (client.h). Google's libraries keep each chunk of a stream as a
 * content of its own, so the model's consecutive contents are one message, and its consecutive texts one text.
 */
#include "proto/llm/gemini/client.h"

#include "core/arena_text.h"
#include "proto/llm/chat/media_type.h"
#include "proto/llm/chat/reading.h"
#include "proto/llm/gemini/gemini.h"

#define CONTENTS SLICE("contents")

/* A call of the model's last turn that has no result yet. */
struct open_call {
	struct open_call *next;
	const struct chat_part *part;
};

struct reading {
	struct chat_reading r;
	struct open_call *calls, **calls_end;
	unsigned call_count;
	struct chat_part *joined_part; /* the text that `joined` holds */
	struct text joined;
	bool turn_has_thoughts;
	bool has_shown_thoughts, has_packed_thoughts;
};

static int refuse(struct reading *c, struct slice message)
{
	return chat_read_refuse(&c->r, CHAT_INVALID, message, CONTENTS);
}

/* ---- texts and media ---- */

static int join_text(struct reading *c, struct chat_part *part, struct slice more)
{
	struct slice before = part == c->joined_part ? SLICE_NONE : chat_unescaped(part->text, part->escaped);

	if (part != c->joined_part)
		c->joined = text_over(NULL, 0);
	c->joined_part = part;
	if (!arena_text_reserve(c->r.chat->arena, &c->joined, before.size + more.size))
		return -ENOMEM;
	text_append(&c->joined, before, more);
	part->text = text_slice(&c->joined);
	part->escaped.view = NULL;
	return 0;
}

static int read_text(struct reading *c, struct chat_message *message, json_ref part, json_ref text)
{
	struct chat_part *last = message->parts.last;

	if (json_type(c->r.p, text) != JSON_STRING)
		return refuse(c, SLICE("The 'text' of a part has to be a string."));
	if (json_raw(c->r.p, text).size == strlen("\"\""))
		return 0;
	if (chat_is_true(c->r.p, json_member(c->r.p, part, SLICE("thought")))) {
		c->has_shown_thoughts = true;
		return 0;
	}
	if (message->role == CHAT_ASSISTANT && last && last->kind == CHAT_TEXT)
		return join_text(c, last, json_string(c->r.p, text));
	return chat_read_string(&c->r, &message->parts, CHAT_TEXT, text);
}

bool gemini_is_public_address(struct slice uri)
{
	const struct slice own = SLICE("generativelanguage.googleapis.com");
	struct slice rest = uri, scheme = slice_cut(&rest, ':'), authority, host;

	if ((!slice_equal_nocase(scheme, SLICE("https")) && !slice_equal_nocase(scheme, SLICE("http"))) ||
		!slice_starts_with(rest, SLICE("//")))
		return false;
	rest = slice_after(rest, strlen("//"));
	authority = slice_cut(&rest, '/');
	do { /* parsers differ in which side of an @ is the host */
		host = slice_cut(&authority, '@');
		if (host.size >= own.size && slice_equal_nocase(slice_of(host.data, own.size), own))
			return false;
	} while (authority.size);
	return host.size && !slice_contains(host, SLICE("%")); /* an escape could disguise it */
}

/* Only Google reads its own files and buckets, and video. */
static enum chat_need need_of_media(const struct chat_part *part)
{
	if ((part->url.data && !gemini_is_public_address(part->url)) ||
		slice_starts_with(part->media_type, SLICE("video/")))
		return CHAT_OWN_PARTS;
	if (part->kind == CHAT_IMAGE)
		return CHAT_VISION;
	return slice_starts_with(part->media_type, SLICE("audio/")) ? CHAT_AUDIO_INPUT : CHAT_FILES;
}

/* `media` is a part's inlineData or fileData. */
static int add_media(struct reading *c, struct chat_parts *parts, json_ref media)
{
	struct slice type = chat_member_text(c->r.p, media, SLICE("mimeType"));
	struct slice data = chat_member_text(c->r.p, media, SLICE("data"));
	struct slice url = data.size ? SLICE_NONE : chat_member_text(c->r.p, media, SLICE("fileUri"));
	struct chat_part *part;

	if (!url.size && !(type.size && data.size))
		return refuse(c, SLICE("'inlineData' needs 'mimeType' and 'data', and 'fileData' needs 'fileUri'."));
	if (!type.size)
		type = media_type_of_url(url);
	part = chat_add_part(c->r.chat, parts, slice_starts_with(type, SLICE("image/")) ? CHAT_IMAGE : CHAT_FILE);
	if (!part)
		return c->r.chat->err;
	part->media_type = type;
	part->data = url.size ? SLICE_NONE : data;
	part->url = url;
	chat_need(c->r.chat, need_of_media(part), CONTENTS);
	if (url.size && part->kind == CHAT_FILE)
		chat_need(c->r.chat, CHAT_FILE_URLS, CONTENTS);
	return 0;
}

static int read_media(struct reading *c, struct chat_message *message, json_ref part, json_ref media)
{
	int err = add_media(c, &message->parts, media);

	if (err || message->role != CHAT_ASSISTANT)
		return err;
	message->parts.last->generated = true;
	message->parts.last->name = SLICE("inlineData");
	message->parts.last->signature = chat_member_text(c->r.p, part, SLICE("thoughtSignature"));
	return 0;
}

/* ---- calls and their results ---- */

/* Google's calls need no id. A made-up one depends only on the calls before, so it is the same in every turn. */
static struct slice make_call_id(struct reading *c)
{
	struct text id = arena_text(c->r.chat->arena, sizeof("call_4294967295"));

	text_append(&id, "call_", c->call_count);
	return text_or(&id, SLICE_NONE);
}

static int read_call(struct reading *c, struct chat_message *message, json_ref value, json_ref call)
{
	struct chat_part *part = chat_add_part(c->r.chat, &message->parts, CHAT_TOOL_CALL);
	struct open_call *open = arena_alloc(c->r.chat->arena, sizeof(*open));

	if (!part || !open)
		return part ? -ENOMEM : c->r.chat->err;
	c->call_count++;
	part->id = chat_member_text(c->r.p, call, SLICE("id"));
	part->name = chat_member_text(c->r.p, call, SLICE("name"));
	part->arguments = chat_member_json(c->r.p, call, SLICE("args"));
	part->signature = chat_member_text(c->r.p, value, SLICE("thoughtSignature"));
	if (slice_equal(part->signature, SLICE(GEMINI_NO_SIGNATURE)))
		part->signature = SLICE_NONE;
	if (!part->arguments.data)
		part->arguments = SLICE("{}");
	if (message->role != CHAT_ASSISTANT || !part->name.size || part->arguments.data[0] != '{')
		return refuse(c, SLICE("A 'functionCall' needs the role model, a name, and an object as its 'args'."));
	if (!part->id.size)
		part->id = make_call_id(c);
	*open = (struct open_call){.part = part};
	*c->calls_end = open;
	c->calls_end = &open->next;
	return part->id.data ? 0 : -ENOMEM;
}

/*
 * Takes the call with that id, or else the first of that name. NULL: there is neither. The search is bounded, so that
 * a huge turn takes linear time.
 */
static const struct chat_part *take_call(struct reading *c, struct slice id, struct slice name)
{
	enum { SEARCHED_MAX = 256 };
	struct open_call **link = &c->calls, **found = NULL;
	const struct chat_part *call;

	for (unsigned i = 0; *link && i < SEARCHED_MAX; i++, link = &(*link)->next) {
		if (slice_equal((*link)->part->id, id)) {
			found = link;
			break;
		}
		if (!found && slice_equal((*link)->part->name, name))
			found = link;
	}
	if (!found)
		return NULL;
	call = (*found)->part;
	*found = (*found)->next;
	return call;
}

/* Clients wrap a tool's text in an object, since Google takes nothing else. Other models get the text itself. */
static int read_response(struct reading *c, struct chat_part *result, json_ref response)
{
	const struct json_parser *p = c->r.p;
	json_ref only = json_count(p, response) == 1 ? json_first(p, response) : JSON_NONE;
	struct slice name = only == JSON_NONE ? SLICE_NONE : json_key(p, only);

	result->is_error = slice_equal(name, SLICE("error")) && chat_given(p, only);
	if (json_is(p, only, JSON_STRING) && (slice_equal(name, SLICE("output")) || slice_equal(name, SLICE("result"))))
		return chat_read_string(&c->r, &result->content, CHAT_TEXT, only);
	return chat_read_plain(&c->r, &result->content, CHAT_TEXT, json_raw(p, response));
}

static json_ref media_of(const struct json_parser *p, json_ref part)
{
	json_ref media = json_member(p, part, SLICE("inlineData"));

	return media != JSON_NONE ? media : json_member(p, part, SLICE("fileData"));
}

static int read_result(struct reading *c, struct chat_message *message, json_ref, json_ref result)
{
	const struct json_parser *p = c->r.p;
	const struct chat_part *call =
		take_call(c, chat_member_text(p, result, SLICE("id")), chat_member_text(p, result, SLICE("name")));
	json_ref response = json_member(p, result, SLICE("response"));
	struct chat_part *part;
	int err;

	if (!call || message->role != CHAT_USER)
		return refuse(
			c, SLICE("A 'functionResponse' needs the role user, and has to answer a 'functionCall' of "
				 "the model's turn before it."));
	part = chat_add_part(c->r.chat, &message->parts, CHAT_TOOL_RESULT);
	if (!part)
		return c->r.chat->err;
	part->id = call->id;
	err = response == JSON_NONE ? 0 : read_response(c, part, response);
	for (json_ref v = chat_first(p, json_member(p, result, SLICE("parts"))); v != JSON_NONE && !err;
		v = json_next(p, v))
		err = add_media(c, &part->content, media_of(p, v));
	return err;
}

/* ---- parts and contents ---- */

/* A turn's first thoughts came before its text, though they return with its first call. */
static int read_thoughts(struct reading *c, struct chat_message *message, json_ref blocks)
{
	const struct json_parser *p = c->r.p;
	struct chat_parts first = {0}, *parts = c->turn_has_thoughts ? &message->parts : &first;

	for (json_ref block = json_first(p, blocks); block != JSON_NONE; block = json_next(p, block)) {
		struct slice data = chat_member_text(p, block, SLICE("data"));
		struct chat_part *part =
			chat_add_part(c->r.chat, parts, data.data ? CHAT_REDACTED_THINKING : CHAT_THINKING);

		if (!part)
			return c->r.chat->err;
		part->text = data.data ? data : chat_member_text(p, block, SLICE("thinking"));
		part->signature = chat_member_text(p, block, SLICE("signature"));
		part->name = SLICE("thoughtSignature");
	}
	c->turn_has_thoughts = c->has_packed_thoughts = true;
	if (!first.first)
		return 0;
	first.last->next = message->parts.first;
	message->parts = (struct chat_parts){first.first, message->parts.last ? message->parts.last : first.last};
	return 0;
}

static const struct {
	struct slice name;
	int (*read)(struct reading *c, struct chat_message *message, json_ref part, json_ref value);
} part_kinds[] = {
	{SLICE_INIT("text"), read_text},
	{SLICE_INIT("functionCall"), read_call},
	{SLICE_INIT("functionResponse"), read_result},
	{SLICE_INIT("inlineData"), read_media},
	{SLICE_INIT("fileData"), read_media},
};

static int read_part(struct reading *c, struct chat_message *message, json_ref part)
{
	const struct json_parser *p = c->r.p;
	json_ref blocks = json_member(p, part, SLICE("thinking_blocks"));
	int err = blocks != JSON_NONE && message->role == CHAT_ASSISTANT ? read_thoughts(c, message, blocks) : 0;
	bool is_signed = blocks != JSON_NONE || json_member(p, part, SLICE("thoughtSignature")) != JSON_NONE;

	if (err)
		return err;
	if (json_type(p, part) != JSON_OBJECT)
		return refuse(
			c, SLICE("Each of a content's 'parts' has to be an object, such as {\"text\":\"Hello\"}."));
	for (size_t i = 0; i < countof(part_kinds); i++) {
		json_ref value = json_member(p, part, part_kinds[i].name);

		if (value != JSON_NONE)
			return part_kinds[i].read(c, message, part, value);
	}
	if (json_count(p, part) > is_signed)
		chat_need(c->r.chat, CHAT_OWN_PARTS, CONTENTS);
	return 0;
}

static int read_content(struct reading *c, json_ref content, enum chat_role role)
{
	struct chat_message *message = c->r.chat->last_message;
	json_ref parts = json_member(c->r.p, content, SLICE("parts"));
	int err = 0;

	if (json_type(c->r.p, content) != JSON_OBJECT || (parts == JSON_NONE && role != CHAT_ASSISTANT))
		return refuse(c, SLICE("A content has to be an object with 'parts'."));
	if (role != CHAT_ASSISTANT || !message || message->role != role) {
		message = chat_add_message(c->r.chat, role);
		if (role == CHAT_ASSISTANT) {
			c->calls = NULL;
			c->calls_end = &c->calls;
			c->turn_has_thoughts = false;
		}
	}
	if (!message)
		return c->r.chat->err;
	for (json_ref part = chat_first(c->r.p, parts); part != JSON_NONE && !err; part = json_next(c->r.p, part))
		err = read_part(c, message, part);
	return err;
}

/* Older libraries send results under the role `function` or `tool`, and Google takes them. */
static int read_turn(struct reading *c, json_ref content)
{
	struct slice role = chat_member_text(c->r.p, content, SLICE("role"));

	if (slice_equal_nocase(role, SLICE("model")))
		return read_content(c, content, CHAT_ASSISTANT);
	if (!role.size || slice_equal_nocase(role, SLICE("user")) || slice_equal(role, SLICE("function")) ||
		slice_equal(role, SLICE("tool")))
		return read_content(c, content, CHAT_USER);
	return refuse(c, SLICE("A content's role has to be user or model."));
}

int gemini_read_contents(const struct json_parser *p, struct chat *chat, struct api_problem *problem)
{
	struct reading c = {.r = {.p = p, .chat = chat, .problem = problem}};
	json_ref system = json_member(p, 0, SLICE("systemInstruction"));
	int err = chat_given(p, system) ? read_content(&c, system, CHAT_SYSTEM) : 0;

	for (json_ref v = chat_first(p, json_member(p, 0, CONTENTS)); v != JSON_NONE && !err; v = json_next(p, v))
		err = read_turn(&c, v);
	if (!err && chat->last_message && chat->last_message->role == CHAT_ASSISTANT)
		chat_need(chat, CHAT_PREFILL, CONTENTS);
	if (c.has_shown_thoughts && !c.has_packed_thoughts)
		chat_drop(chat, SLICE("thought"));
	return err;
}
