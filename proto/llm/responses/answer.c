/* Whole answers of the Responses API, read into the form of a chat and written from it. */
#include "proto/llm/responses/responses.h"

#include "proto/llm/openai/custom.h"
#include "core/arena_text.h"
#include "proto/llm/chat/media_type.h"
#include "proto/llm/chat/signature.h"

/* ---- reading ------------------------------------------------------------------------------------------------ */

static int read_message(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref item)
{
	json_ref content = json_member(p, item, SLICE("content"));
	struct chat_adding adding = {chat, answer};
	int err = 0;

	for (json_ref v = chat_first(p, content); v != JSON_NONE && !err; v = json_next(p, v)) {
		struct slice text = chat_member_text(p, v, SLICE("text"));
		json_ref annotations = json_member(p, v, SLICE("annotations"));

		if (text.size)
			err = chat_add_text(chat, answer, CHAT_TEXT, text);
		else
			err = chat_add_text(chat, answer, CHAT_REFUSAL, chat_member_text(p, v, SLICE("refusal")));
		if (!err)
			err = chat_openai_each_annotation(p, annotations, chat_openai_add_citation, &adding);
	}
	return err;
}

static int read_call(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref item)
{
	const struct chat_part call = {.kind = CHAT_TOOL_CALL,
		.id = chat_member_text(p, item, SLICE("call_id")),
		.name = chat_member_text(p, item, SLICE("name")),
		.arguments = chat_openai_arguments(p, item)};

	return chat_add_output(chat, answer, &call);
}

struct slice responses_signature(const struct json_parser *p, json_ref item, struct arena *arena)
{
	struct slice sealed = chat_member_text(p, item, SLICE("encrypted_content"));
	const struct iovec pieces[] = {iovec_of(RESPONSES_OPENAI_MARK),
		iovec_of(chat_member_text(p, item, SLICE("id"))), iovec_of(SLICE(".")), iovec_of(sealed)};

	if (slice_starts_with(sealed, RESPONSES_SIGNATURE_MARK))
		return slice_after(sealed, RESPONSES_SIGNATURE_MARK.size);
	return sealed.size ? arena_join_padded(arena, pieces, sizeof(pieces) / sizeof(pieces[0])) : SLICE("");
}

static int read_reasoning(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref item)
{
	struct slice sealed = chat_member_text(p, item, SLICE("encrypted_content"));
	json_ref paragraphs = json_member(p, item, SLICE("summary"));
	struct chat_part part = {.kind = CHAT_THINKING};

	if (slice_starts_with(sealed, RESPONSES_REDACTED_MARK)) {
		part.kind = CHAT_REDACTED_THINKING;
		part.text = slice_after(sealed, RESPONSES_REDACTED_MARK.size);
		return chat_add_output(chat, answer, &part);
	}
	if (chat_first(p, paragraphs) == JSON_NONE)
		paragraphs = json_member(p, item, SLICE("content"));
	part.text = chat_join_texts(p, paragraphs, "\n\n", chat->arena);
	part.signature = responses_signature(p, item, chat->arena);
	if (!part.text.data || !part.signature.data)
		return -ENOMEM;
	return part.text.size || part.signature.size ? chat_add_output(chat, answer, &part) : 0;
}

bool responses_read_image(const struct json_parser *p, json_ref item, struct chat_part *image)
{
	if (!slice_equal(chat_member_text(p, item, SLICE("type")), SLICE("image_generation_call")))
		return false;
	*image = (struct chat_part){.kind = CHAT_IMAGE, .data = chat_member_text(p, item, SLICE("result"))};
	image->media_type = media_type_of_image(image->data);
	return image->data.size;
}

bool responses_is_search(const struct json_parser *p, json_ref item)
{
	json_ref action = json_member(p, item, SLICE("action"));

	return chat_is_type(p, item, "web_search_call") &&
	       (chat_is_type(p, action, "search") || !chat_member_text(p, action, SLICE("type")).size);
}

struct chat_search_report responses_search_report(const struct json_parser *p, json_ref item)
{
	json_ref action = json_member(p, item, SLICE("action")), queries = json_member(p, action, SLICE("queries"));

	return (struct chat_search_report){.id = chat_member_text(p, item, SLICE("id")),
		.queries = chat_first(p, queries) == JSON_NONE ? json_member(p, action, SLICE("query")) : queries,
		.sources = json_member(p, action, SLICE("sources")),
		.failed = slice_equal(chat_member_text(p, item, SLICE("status")), SLICE("failed"))};
}

static int read_item(const struct json_parser *p, struct chat *chat, struct chat_answer *answer, json_ref item)
{
	struct slice type = chat_member_text(p, item, SLICE("type"));
	struct chat_part image;

	if (slice_equal(type, SLICE("message")))
		return read_message(p, chat, answer, item);
	if (slice_equal(type, SLICE("function_call")))
		return read_call(p, chat, answer, item);
	if (slice_equal(type, SLICE("reasoning")))
		return read_reasoning(p, chat, answer, item);
	if (responses_is_search(p, item))
		return chat_add_search(p, chat, answer, responses_search_report(p, item));
	return responses_read_image(p, item, &image) ? chat_add_image(chat, answer, &image) : 0;
}

int responses_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer)
{
	struct api_answer figures;
	int err = responses_read_figures(p, &figures);

	*answer = (struct chat_answer){.usage = figures.usage};
	if (err)
		return err;
	answer->id = chat_member_text(p, 0, SLICE("id"));
	answer->finish = chat_finish_of(figures.finish_reason);
	for (json_ref v = json_first(p, json_member(p, 0, SLICE("output"))); v != JSON_NONE && !err;
		v = json_next(p, v))
		err = read_item(p, chat, answer, v);
	return err;
}

/* ---- the object --------------------------------------------------------------------------------------------- */

const char *responses_status(enum chat_finish finish)
{
	return finish == CHAT_FINISH_LENGTH || finish == CHAT_FINISH_FILTER ? "incomplete" : "completed";
}

void responses_write_item_id(struct text *t, const char *prefix, const struct chat_frame *frame, uint32_t place)
{
	text_append(t, "\"", prefix, frame->id, "_", place, "\"");
}

static void write_reason(struct text *t, const struct responses_object *object)
{
	if (strcmp(object->status, "incomplete") != 0)
		text_literal(t, "null");
	else if (object->finish == CHAT_FINISH_FILTER)
		text_literal(t, "{\"reason\":\"content_filter\"}");
	else
		text_literal(t, "{\"reason\":\"max_output_tokens\"}");
}

void responses_open_object(struct text *t, const struct chat_frame *frame, const struct responses_object *object)
{
	text_literal(t, "{\"id\":");
	if (object->id.data)
		text_json(t, object->id);
	else
		text_append(t, "\"resp_", frame->id, "\"");
	text_append(t, ",\"object\":\"response\",\"created_at\":", frame->created_s, ",\"status\":\"", object->status);
	text_string(t, frame->background ? "\",\"background\":true,\"error\":" : "\",\"background\":false,\"error\":");
	text_add(t, object->error.data ? object->error : SLICE("null"));
	text_literal(t, ",\"incomplete_details\":");
	write_reason(t, object);
	text_append(t, ",\"model\":", frame->model_json, ",\"previous_response_id\":");
	text_json_or_null(t, frame->previous_id);
	text_string(t, frame->kept ? ",\"store\":true" : ",\"store\":false");
	text_append(t, frame->echo, ",\"output\":[");
}

static void write_usage(struct text *t, const struct usage *usage)
{
	text_append(t, "{\"input_tokens\":", usage->prompt_tokens);
	text_append(t, ",\"input_tokens_details\":{\"cached_tokens\":", usage->cached_tokens);
	text_append(t, ",\"cache_write_tokens\":", usage->cache_write_tokens);
	text_append(t, "},\"output_tokens\":", usage->completion_tokens);
	text_append(t, ",\"output_tokens_details\":{\"reasoning_tokens\":", usage->reasoning_tokens);
	text_append(t, "},\"total_tokens\":", usage->prompt_tokens + usage->completion_tokens, "}");
}

void responses_close_object(struct text *t, const struct chat_frame *frame, const struct responses_object *object)
{
	text_literal(t, "],\"usage\":");
	if (object->usage)
		write_usage(t, object->usage);
	else
		text_literal(t, "null");
	chat_write_frame_members(frame, t);
	text_char(t, '}');
}

/* ---- items -------------------------------------------------------------------------------------------------- */

void responses_open_message(struct text *t, const struct chat_frame *frame, uint32_t place)
{
	text_literal(t, "{\"type\":\"message\",\"id\":");
	responses_write_item_id(t, "msg_", frame, place);
	text_literal(t, ",\"role\":\"assistant\",\"content\":[");
}

void responses_open_image(
	struct text *t, const struct chat_frame *frame, uint32_t place, struct slice media_type, const char *status)
{
	static const char *const formats[] = {"png", "jpeg", "webp"};

	text_literal(t, "{\"type\":\"image_generation_call\",\"id\":");
	responses_write_item_id(t, "ig_", frame, place);
	for (size_t i = 0; i < sizeof(formats) / sizeof(formats[0]); i++)
		if (slice_ends_with(media_type, slice_of_string(formats[i])))
			chat_write_text(t, SLICE("output_format"), slice_of_string(formats[i]));
	chat_write_text(t, SLICE("status"), slice_of_string(status));
}

void responses_write_annotation(struct text *t, const struct chat_citation *citation)
{
	if (citation->source == CHAT_SOURCE_WEB) {
		text_literal(t, "{\"type\":\"url_citation\",");
		chat_openai_write_page(t, citation);
	} else {
		text_literal(t, "{\"type\":\"file_citation\"");
		chat_write_text(t, SLICE("file_id"), citation->address);
		chat_write_text(t, SLICE("filename"), citation->title.data ? citation->title : SLICE(""));
		text_append(t, ",\"index\":", citation->number);
	}
	text_char(t, '}');
}

void responses_open_reasoning(struct text *t, const struct chat_frame *frame, uint32_t place)
{
	text_literal(t, "{\"type\":\"reasoning\",\"id\":");
	responses_write_item_id(t, "rs_", frame, place);
	text_literal(t, ",\"summary\":[");
}

void responses_open_web_search(struct text *t, const struct chat_frame *frame, uint32_t place)
{
	text_literal(t, "{\"type\":\"web_search_call\",\"id\":");
	responses_write_item_id(t, "ws_", frame, place);
	text_char(t, ',');
}

void responses_open_compaction(struct text *t, const struct chat_frame *frame)
{
	text_literal(t, "{\"type\":\"compaction\",\"id\":");
	responses_write_item_id(t, "cmp_", frame, 0);
	text_append(t, ",\"encrypted_content\":\"", RESPONSES_SUMMARY_MARK);
}

static const struct {
	const char *type, *id_prefix, *key;
	void (*write)(struct text *t, struct slice arguments); /* the value of `key` */
} call_forms[] = {
	[CHAT_FORM_FUNCTION] = {"function_call", "fc_", "arguments", text_json},
	[CHAT_FORM_CUSTOM] = {"custom_tool_call", "ctc_", "input", chat_write_custom_input},
	[CHAT_FORM_SEARCH] = {"tool_search_call", "tsc_", "arguments", responses_write_search_arguments},
};

static enum chat_tool_form form_of(const struct chat_part *call)
{
	return call->origin ? call->origin->form : CHAT_FORM_FUNCTION;
}

const char *responses_call_prefix(enum chat_tool_form form)
{
	return call_forms[form].id_prefix;
}

void responses_open_call(struct text *t, const struct chat_frame *frame, uint32_t place, const struct chat_part *call)
{
	enum chat_tool_form form = form_of(call);

	text_append(t, "{\"type\":\"", call_forms[form].type, "\",\"id\":");
	responses_write_item_id(t, call_forms[form].id_prefix, frame, place);
	text_append(t, ",\"call_id\":", QUOTED(call->id));
	if (call->origin)
		chat_write_text(t, SLICE("namespace"), call->origin->group);
	text_string(t, form == CHAT_FORM_SEARCH ? ",\"execution\":" : ",\"name\":");
	text_json(t, form == CHAT_FORM_SEARCH ? SLICE("client") : call->name);
	text_append(t, ",\"", call_forms[form].key, "\":");
}

void responses_write_search_arguments(struct text *t, struct slice arguments)
{
	size_t begin = t->size;

	text_add(t, chat_is_object(arguments) ? arguments : SLICE("{}"));
	for (size_t i = begin; i < t->size; i++)
		if (t->data[i] == '\n' || t->data[i] == '\r')
			t->data[i] = ' '; /* valid strings hold none of these */
}

static void close_item(struct text *t, const char *status)
{
	text_append(t, ",\"status\":\"", status, "\"}");
}

/* `mark` and `sealed` are its encrypted_content, if there is any. */
static void write_reasoning(struct text *t, const struct chat_frame *frame, uint32_t place, struct slice summary,
	struct slice mark, struct slice sealed)
{
	responses_open_reasoning(t, frame, place);
	if (summary.size)
		text_append(t, "{\"type\":\"summary_text\",\"text\":", QUOTED(summary), "}");
	text_char(t, ']');
	if (sealed.size) {
		text_literal(t, ",\"encrypted_content\":");
		signature_write(t, mark, sealed);
	}
	text_char(t, '}');
}

static void write_thought(struct text *t, const struct chat_frame *frame, uint32_t place, const struct chat_part *part)
{
	if (part->kind == CHAT_REDACTED_THINKING)
		write_reasoning(t, frame, place, SLICE_NONE, RESPONSES_REDACTED_MARK, part->text);
	else if (signature_is_carried_by(part))
		write_reasoning(t, frame, place, part->text, RESPONSES_GEMINI_MARK, part->next->signature);
	else
		write_reasoning(t, frame, place, part->text, RESPONSES_SIGNATURE_MARK, part->signature);
}

static void write_image(struct text *t, const struct chat_frame *frame, uint32_t place, const struct chat_part *part)
{
	responses_open_image(t, frame, place, part->media_type, "completed");
	chat_write_text(t, SLICE("result"), part->data);
	text_char(t, '}');
}

static void write_annotations(struct text *t, const struct chat_citation *citation)
{
	const char *separator = "";

	for (; citation; citation = citation->next) {
		if (!responses_can_cite(citation))
			continue;
		text_string(t, separator);
		separator = ",";
		responses_write_annotation(t, citation);
	}
}

static bool is_said(const struct chat_part *part)
{
	return part && (part->kind == CHAT_TEXT || part->kind == CHAT_REFUSAL);
}

static void write_said(struct text *t, const struct chat_part *part)
{
	if (part->kind == CHAT_REFUSAL) {
		text_append(t, "{\"type\":\"refusal\",\"refusal\":", QUOTED(part->text), "}");
		return;
	}
	text_append(t, "{\"type\":\"output_text\",\"text\":", QUOTED(part->text), ",\"annotations\":[");
	write_annotations(t, part->citations);
	text_literal(t, "],\"logprobs\":[]}");
}

/* Texts that follow one another are the parts of one message. Returns the part behind it. */
static const struct chat_part *write_message(struct text *t, const struct chat_frame *frame, uint32_t place,
	const struct chat_part *part, enum chat_finish finish)
{
	bool first = true;

	responses_open_message(t, frame, place);
	for (; is_said(part); part = part->next) {
		if (!first)
			text_char(t, ',');
		first = false;
		write_said(t, part);
	}
	text_char(t, ']');
	if (part && (part->kind == CHAT_TOOL_CALL || part->kind == CHAT_TOOL_RESULT))
		text_add(t, RESPONSES_COMMENTARY);
	else if (!part && finish == CHAT_FINISH_STOP)
		text_add(t, RESPONSES_FINAL_ANSWER);
	close_item(t, part ? "completed" : responses_status(finish));
	return part;
}

static void write_items(const struct chat_answer *answer, const struct chat_frame *frame, struct text *t)
{
	const struct chat_part *part = answer->parts.first;
	bool seal_written = false; /* that of this part, by the thought before it */

	for (uint32_t place = 0; part; place++) {
		if (place)
			text_char(t, ',');
		if (is_said(part)) {
			part = write_message(t, frame, place, part, answer->finish);
			continue;
		}
		if (signature_is_on_output(part) && !seal_written) {
			write_reasoning(t, frame, place++, SLICE_NONE, RESPONSES_GEMINI_MARK, part->signature);
			text_char(t, ',');
		}
		seal_written = signature_is_carried_by(part);
		if (part->kind == CHAT_IMAGE) {
			write_image(t, frame, place, part);
		} else if (part->kind == CHAT_TOOL_RESULT) {
			responses_open_web_search(t, frame, place);
			text_append(t, part->text, "}");
		} else if (part->kind == CHAT_TOOL_CALL) {
			responses_open_call(t, frame, place, part);
			call_forms[form_of(part)].write(t, part->arguments);
			close_item(t, part->next ? "completed" : responses_status(answer->finish));
		} else {
			write_thought(t, frame, place, part);
		}
		part = part->next;
	}
}

/* Thoughts and calls are no part of a summary. False: the model wrote none. */
static bool write_compaction(const struct chat_answer *answer, const struct chat_frame *frame, struct text *t)
{
	bool said = false;

	responses_open_compaction(t, frame);
	for (const struct chat_part *part = answer->parts.first; part; part = part->next) {
		if (part->kind != CHAT_TEXT)
			continue;
		text_json_unquoted(t, part->text);
		said |= !chat_is_blank(part->text);
	}
	text_literal(t, "\"}");
	return said;
}

int responses_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body)
{
	struct responses_object object = {
		.status = responses_status(answer->finish), .finish = answer->finish, .usage = &frame->usage};

	responses_open_object(body, frame, &object);
	if (!frame->compacts)
		write_items(answer, frame, body);
	else if (!write_compaction(answer, frame, body))
		return -EPROTO;
	responses_close_object(body, frame, &object);
	return 0;
}
