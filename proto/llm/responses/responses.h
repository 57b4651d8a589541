/*
 * OpenAI's Responses API: a dialect of clients, bridged over the form of a chat to providers that lack it, and edited
 * where the provider speaks it itself.
 *
 * A bridged answer is of the gateway's making: its id and those of its items are made from the request's own id.
 * Thinking goes out as the summary of a reasoning item; what its provider wants back with it (a signature, redacted
 * data) is the item's encrypted_content, behind a mark by which it is known when a client sends it back.
 */
#ifndef PROTO_LLM_RESPONSES_RESPONSES_H
#define PROTO_LLM_RESPONSES_RESPONSES_H

#include "proto/llm/chat/search.h"
#include "proto/llm/chat/usage_items.h"
#include "proto/llm/openai/chat.h"

/* Before a signature and before redacted data in `encrypted_content`. */
#define RESPONSES_SIGNATURE_MARK SLICE("tollgate1.signature.")
#define RESPONSES_REDACTED_MARK SLICE("tollgate1.redacted.")
#define RESPONSES_GEMINI_MARK SLICE("tollgate1.signature.tollgate1.gemini.") /* the first, then SIGNATURE_GEMINI_MARK */
/* The other way: a provider's own reasoning item as a signature is this mark, its id, "." and its encrypted_content. */
#define RESPONSES_OPENAI_MARK SLICE("tollgate1.openai.")

/*
 * Before the summary in a compaction item of the gateway's. That is plain text, so that guardrails can read it. The
 * space keeps the mark out of its first word.
 */
#define RESPONSES_SUMMARY_MARK SLICE("tollgate1.summary: ")
/* What a model is told before such a summary. */
#define RESPONSES_SUMMARY_LEAD                                                                                         \
	SLICE("The earlier part of this conversation was replaced by the summary that follows. "                       \
	      "Go on from there, and do not repeat work that is done. ")

/* The member for what a client of Google's Interactions API says, and this API cannot: proto/llm/interactions. */
#define RESPONSES_INTERACTIONS_MEMBER "x-interactions-options"

/* The function that stands for a client's tool search. */
#define RESPONSES_SEARCH_TOOL SLICE("tool_search")

/* The phase of a message that leads to a call, and of one that ends its turn. */
#define RESPONSES_COMMENTARY SLICE(",\"phase\":\"commentary\"")
#define RESPONSES_FINAL_ANSWER SLICE(",\"phase\":\"final_answer\"")

enum { RESPONSES_OUTPUT_TOKENS_MIN = 16 }; /* OpenAI refuses a lower limit */

/* The least output, as JSON, that a stream can repeat at its end. 128 Ki tokens are some 600 KiB. */
enum { RESPONSES_KEPT_BYTES = 4 * 1024 * 1024 };

/* As openai_read_request(). A stream always tells its usage. */
int responses_read_common(const struct json_parser *p, struct api_request *request, struct api_problem *problem);
void responses_edit_request(const struct json_parser *p, const struct api_request *request, struct slice model_json,
	char *memory, struct json_edits *edits);

/* What of a request its conversation depends on. Slices and refs as all others: until the view's next parse. */
struct responses_conversation {
	bool store;               /* the answer is kept, as it is unless the request says no */
	struct slice previous_id; /* NULL data: a new conversation */
	struct slice input;       /* JSON */
	struct slice conversation_id; /* NULL data: it names none */
	json_ref previous, conversation, store_value;
	json_ref background; /* JSON_NONE unless it is true */
};
/* 0; -EINVAL with *problem. */
int responses_read_conversation(
	const struct json_parser *p, struct responses_conversation *c, struct api_problem *problem);

/* What is kept of an answer, which is `object`, to an input. Takes RESPONSES_KEPT_FRAME_BYTES more than both. */
enum { RESPONSES_KEPT_FRAME_BYTES = 64 };
void responses_write_kept(struct slice input, struct slice object, struct text *document);
/* The same in two parts. */
void responses_begin_kept(struct slice input, struct text *document);
void responses_end_kept(struct slice object, struct text *document);
/* The view holds such a document: the items that continue its conversation, without brackets; no more bytes than it
 * has. 0; -EPROTO. */
int responses_read_kept(const struct json_parser *p, struct text *items);
/* Edits the request that the view holds, so that its input begins with these items and refers to nothing. `input`:
 * memory for the new one, RESPONSES_KEPT_FRAME_BYTES more than both, kept as long as the edits. */
void responses_continue(const struct json_parser *p, const struct responses_conversation *c, struct slice items,
	struct text *input, struct json_edits *edits);

/*
 * Items that a request's input has by the ids that this gateway gave them. The id of the response that the first of
 * them is of, without "resp_"; NULL data: there is none. *has_sealed: a sealed summary comes before that.
 */
struct slice responses_referred(const struct json_parser *p, bool *has_sealed);

struct responses_kept_item {
	struct slice id;   /* quoted, of the kept document */
	struct slice json; /* as one of input; empty: it has nothing to say there */
};
/* The view holds what is kept of that response: how many items it has, up to `count`. `json`: memory for them all. */
unsigned responses_read_items(
	const struct json_parser *p, struct responses_kept_item *items, unsigned count, struct text *json);
/* The request's input with these items in place of what refers to them; how many did. */
unsigned responses_write_referred(
	const struct json_parser *p, const struct responses_kept_item *items, unsigned count, struct text *input);

/* As openai_read_answer(); openai_edit_answer() does the edits. */
int responses_read_figures(const struct json_parser *p, struct api_answer *answer);

/* usage.c. `usage` has what the stream's earlier events have said. */
void responses_read_usage(const struct json_parser *p, json_ref response, struct usage *usage);
bool responses_is_drawing(const struct json_parser *p, json_ref item); /* a call of the image tool that is billed */
/* Takes what a response or an event says whose usage is `itemized`. `items` begins zeroed. 0; -ENOMEM. */
int responses_read_usage_items(const struct json_parser *p, struct arena *arena, struct usage_items *items);

/* The model's name in the events that carry the answer as a whole. */
void responses_edit_event(const struct json_parser *p, struct slice model_json, struct json_edits *edits);

/* The items of a request's input; read_request() has read all else. */
int responses_read_input(struct chat_reading *r, json_ref value);
/* Whether an item, here or in a history at the provider, may take the place of the request's `reasoning.effort`. */
bool responses_may_change_effort(const struct json_parser *p);

/* A list of tools, wherever it stands; and what is due when all lists are read. */
int responses_read_tools(struct chat_reading *r, json_ref value);
int responses_settle_tools(const struct chat_reading *r);
/* Of a tool or a choice: web_search, web_search_preview, or one of these with a date. */
static inline bool responses_names_web_search(const struct json_parser *p, json_ref object)
{
	return slice_starts_with(chat_member_text(p, object, SLICE("type")), SLICE("web_search"));
}
/* As chat_read_origin(), of a tool or a call in that namespace. */
int responses_read_origin(
	struct chat_reading *r, enum chat_tool_form form, struct slice group, const struct chat_tool_origin **origin);
/* Of a tool search, its call or its output. */
bool responses_runs_at_client(const struct json_parser *p, json_ref search);

/*
 * Whether the encrypted_content of an object of this type is text after all: a summary of the gateway's, or what one
 * agent tells another. Codex labels that as encrypted, which it is only if OpenAI's model wrote it.
 */
bool responses_is_plain(struct slice type, struct slice content);

/* The summary in a compaction item of the gateway's. NULL data: it is another item, or a provider's own. */
struct slice responses_summary(const struct json_parser *p, json_ref item);

/* Makes a chat that was read ask for a summary of itself, as a compaction_trigger does. As responses_read_request(). */
int responses_ask_for_summary(struct chat *chat, struct api_problem *problem);
int responses_add_summary_request(struct chat_reading *r);

int responses_read_request(const struct json_parser *p, struct chat *chat, struct api_problem *problem);
int responses_write_request(
	struct chat *chat, const struct chat_target *target, struct text *body, struct api_problem *problem);
int responses_read_answer(const struct json_parser *p, struct chat *chat, struct chat_answer *answer);
int responses_write_answer(const struct chat_answer *answer, const struct chat_frame *frame, struct text *body);
int responses_read_event(struct chat_reader *reader, const struct json_parser *p, struct chat_sink *sink);
void responses_write_event(
	struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame, struct text *out);
size_t responses_event_room(
	const struct chat_writer *writer, const struct chat_event *event, const struct chat_frame *frame);

/* What a response object says, beside its frame. */
struct responses_object {
	const char *status;
	struct slice id;           /* NULL data: made of the frame's */
	struct slice error;        /* JSON; NULL data: null */
	enum chat_finish finish;   /* of an incomplete one: why */
	const struct usage *usage; /* NULL: null */
};

/* From the opening brace into the array of the output's items, which are to follow; and the rest behind them. */
void responses_open_object(struct text *t, const struct chat_frame *frame, const struct responses_object *object);
void responses_close_object(struct text *t, const struct chat_frame *frame, const struct responses_object *object);

/* "completed" or "incomplete". */
const char *responses_status(enum chat_finish finish);

/* Quoted: a prefix like "msg_", the frame's id, and the item's place. */
void responses_write_item_id(struct text *t, const char *prefix, const struct chat_frame *frame, uint32_t place);

/* An item from its opening brace into what it holds: a message's parts, a reasoning's summary, a call's arguments. */
void responses_open_message(struct text *t, const struct chat_frame *frame, uint32_t place);
void responses_open_reasoning(struct text *t, const struct chat_frame *frame, uint32_t place);
void responses_open_call(struct text *t, const struct chat_frame *frame, uint32_t place, const struct chat_part *call);
void responses_open_compaction(struct text *t, const struct chat_frame *frame); /* into its encrypted_content */

void responses_open_web_search(struct text *t, const struct chat_frame *frame, uint32_t place); /* up to its status */

/* "fc_" and the like, for the ids of calls. */
const char *responses_call_prefix(enum chat_tool_form form);

/* The arguments of a tool search are an object, and no string. They come out in one line, or as {} if they are none. */
void responses_write_search_arguments(struct text *t, struct slice arguments);

/* An image from its opening brace to its status. The writer adds the `result`. */
void responses_open_image(
	struct text *t, const struct chat_frame *frame, uint32_t place, struct slice media_type, const char *status);
/* False: the item is no image, or has no result. */
bool responses_read_image(const struct json_parser *p, json_ref item, struct chat_part *image);

/* Whether the item is a search, and no other action of that tool. OpenAI bills each. */
bool responses_is_search(const struct json_parser *p, json_ref item);
struct chat_search_report responses_search_report(const struct json_parser *p, json_ref item);

/* Whether the API has a form for the citation, and that form. */
static inline bool responses_can_cite(const struct chat_citation *citation)
{
	return citation->source == CHAT_SOURCE_WEB || citation->source == CHAT_SOURCE_FILE;
}
void responses_write_annotation(struct text *t, const struct chat_citation *citation);

/* Whether an item's id is of the gateway's making, and so unknown to any provider. */
bool responses_made_id(struct slice id);


/* The signature that carries a reasoning item's encrypted_content; empty: it has none. NULL data: memory is out. */
struct slice responses_signature(const struct json_parser *p, json_ref item, struct arena *arena);

/* A stream's end as a failure: `error` is JSON of an object. Writes the opening events too when none came. */
void responses_write_failure(
	struct chat_writer *writer, const struct chat_frame *frame, struct slice error, struct text *out);

#endif
