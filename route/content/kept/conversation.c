#include "route/content/kept/conversation.h"

#include "proto/json/arena.h"
#include "proto/llm/responses/responses.h"

#include <errno.h>

enum { LOOKUPS_MAX = 64, ITEMS_MAX = 256, TTL_DEFAULT_S = 86400 };

static enum kept_progress want(struct conversation *conversation, struct slice id, struct api_error *refusal)
{
	if (!id.data || !kept_name(&conversation->kept, SEALED_RESPONSE, id))
		return kept_refuse(refusal, api_error_no_memory());
	conversation->wants_row = true;
	return KEPT_READY;
}

void conversation_ask(struct conversation *conversation, kept_done *done)
{
	conversation->wants_row = false;
	if (conversation->lookups)
		kept_get(&conversation->kept, done);
	else
		kept_get_chain(&conversation->kept, done);
}

static enum kept_progress want_previous(struct conversation *conversation, struct slice id, struct api_error *refusal)
{
	const struct kept_scope *scope = &conversation->kept.scope;

	if (!kept_allows_conversations(scope->workspace))
		return kept_refuse(
			refusal, api_error_of(400, SLICE("conversation_store"),
					 SLICE("This workspace stores no conversations ('retention.conversation_store' "
					       "is false). Send all of it in 'input'."),
					 SLICE("previous_response_id")));
	conversation->previous_id = arena_copy(scope->arena, id);
	conversation->previous_json = arena_quote(scope->arena, id);
	if (!conversation->previous_json.data)
		return kept_refuse(refusal, api_error_no_memory());
	return want(conversation, conversation->previous_id, refusal);
}

/* A reference that is not looked up here stays in the request, for the provider or the translation to handle. */
static enum kept_progress want_items(struct conversation *conversation, struct api_error *refusal)
{
	const struct kept_scope *scope = &conversation->kept.scope;
	struct slice prefix = SLICE("resp_"), referred = responses_referred(scope->json);
	struct text id;

	if (!referred.data || !kept_allows_conversations(scope->workspace) || conversation->lookups == LOOKUPS_MAX)
		return KEPT_READY;
	conversation->lookups++;
	id = arena_text(scope->arena, prefix.size + referred.size);
	text_add(&id, prefix);
	text_add(&id, referred);
	return want(conversation, text_or(&id, SLICE_NONE), refusal);
}

enum kept_progress conversation_read(struct conversation *conversation, struct api_error *refusal)
{
	const struct kept_scope *scope = &conversation->kept.scope;
	struct responses_conversation asked;
	struct api_problem problem;

	if (responses_read_conversation(scope->json, &asked, &problem))
		return kept_refuse(refusal, api_error_invalid(&problem));
	conversation->store = asked.store && kept_allows_conversations(scope->workspace);
	conversation->input = asked.input;
	if (conversation->store && !store_keeps_content(scope->store))
		return kept_refuse(refusal, api_error_overloaded(SLICE("store_not_writable"),
						    SLICE("The gateway cannot store conversations at the moment. Set "
							  "'store' to false to skip that.")));
	if (asked.previous_id.data)
		return want_previous(conversation, asked.previous_id, refusal);
	return want_items(conversation, refusal);
}

static struct slice without_brackets(struct slice list)
{
	return slice_of(list.data + 1, list.size - 2);
}

/* Reads the items of the row in the view, and sets the link by which the next row inherits its input. */
static int read_history(struct conversation *conversation, struct text *items)
{
	const struct kept *kept = &conversation->kept;
	const struct json_parser *json = kept->scope.json;
	json_ref list = json_member(json, 0, SLICE("input"));
	struct slice input;
	int err = responses_read_kept(json, items);

	if (err || items->full)
		return err;
	input = without_brackets(json_raw(json, list));
	if (json_count(json, list) == 0)
		return 0;
	conversation->link = (struct vault_link){conversation->previous_id, kept->serial,
		(uint32_t)(input.data - kept->found.data), (uint32_t)input.size};
	conversation->link_owner = kept->owner;
	return 0;
}

/* Returns the edited body with the inherited items at the start of `input`. They are the bulk, and are copied once. */
static struct slice join_history(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice input)
{
	const struct kept *kept = &conversation->kept;
	struct iovec pieces[JSON_PIECES_MAX + 2];
	size_t size;
	unsigned count = json_edited(edits, body, pieces, &size), at = 0;
	struct slice joined;

	while (pieces[at].iov_base != input.data)
		at++;
	memmove(pieces + at + 2, pieces + at, (count - at) * sizeof(pieces[0]));
	pieces[at].iov_len = strlen("[");
	pieces[at + 1] = iovec_of(kept->inherited);
	pieces[at + 2] = iovec_of(slice_after(input, strlen("[")));
	joined = arena_join_padded(kept->scope.arena, pieces, count + 2);
	if (joined.data)
		conversation->history = slice_of(
			joined.data + iovec_bytes(pieces, at + 1), kept->inherited.size + conversation->link.size);
	return joined;
}

/* Puts the earlier turns in front of the request's input. The view holds the row. */
static int merge_previous(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice *merged)
{
	const struct kept *kept = &conversation->kept;
	struct json_parser *json = kept->scope.json;
	struct text items = arena_text(kept->scope.arena, kept->found.size + RESPONSES_KEPT_FRAME_BYTES), input;
	struct responses_conversation asked;
	struct api_problem problem;
	struct json_error error;
	int err = items.full ? -ENOMEM : read_history(conversation, &items);

	if (!err)
		err = json_parse(json, body, &error);
	if (!err)
		err = responses_read_conversation(json, &asked, &problem);
	if (err)
		return err;
	input = arena_text(kept->scope.arena, items.size + asked.input.size + RESPONSES_KEPT_FRAME_BYTES);
	if (input.full)
		return -ENOMEM;
	responses_continue(json, &asked, text_slice(&items), &input, edits);
	if (items.full || input.full)
		return -ENOMEM;
	*merged = join_history(conversation, body, edits, text_slice(&input));
	return 0;
}

/* Replaces the references to a response's items with the items. The view holds the row. */
static int merge_items(const struct kept *kept, struct slice body, struct json_edits *edits, struct slice *merged)
{
	struct json_parser *json = kept->scope.json;
	struct responses_kept_item *items = arena_alloc(kept->scope.arena, ITEMS_MAX * sizeof(*items));
	struct text texts = arena_text(kept->scope.arena, kept->found.size), input;
	struct json_error error;
	unsigned count;
	int err;

	if (!items || texts.full)
		return -ENOMEM;
	count = responses_read_items(json, items, ITEMS_MAX, &texts);
	err = json_parse(json, body, &error);
	if (err)
		return err;
	input = arena_text(kept->scope.arena, body.size + texts.size); /* assumes one reference per item */
	if (input.full || texts.full)
		return -ENOMEM;
	if (!responses_write_referred(json, items, count, &input))
		return -ENOENT;
	json_replace(edits, json, json_member(json, 0, SLICE("input")), text_slice(&input));
	if (input.full)
		return -ENOMEM;
	*merged = json_edited_copy(edits, body, kept->scope.arena);
	return 0;
}

static struct api_error error_of(const struct conversation *conversation, int err)
{
	if (err == -ENOMEM)
		return api_error_no_memory();
	if (err != -ENOENT)
		return api_error_overloaded(SLICE("store_failed"),
			SLICE("The conversation could not be read. Send the whole of it in 'input'."));
	if (conversation->lookups)
		return api_error_of(404, SLICE("item_not_found"),
			SLICE("The item of an 'item_reference' is unknown or has expired. Send the item itself."),
			SLICE("input"));
	return api_error_of(404, SLICE("previous_response_not_found"),
		SLICE("There is no response with this id, or it has expired. Send the whole conversation in 'input'."),
		SLICE("previous_response_id"));
}

enum kept_progress conversation_merge(struct conversation *conversation, struct slice *body, struct api_error *refusal)
{
	const struct kept *kept = &conversation->kept;
	struct json_edits edits;
	struct json_error error;
	struct slice merged = SLICE_NONE;
	int err = kept->result;

	json_edits_init(&edits);
	if (!err)
		err = json_parse(kept->scope.json, kept->found, &error);
	if (!err)
		err = conversation->lookups ? merge_items(kept, *body, &edits, &merged)
					    : merge_previous(conversation, *body, &edits, &merged);
	if (err)
		return kept_refuse(refusal, error_of(conversation, err));
	if (!merged.data)
		return kept_refuse(refusal, api_error_no_memory());
	*body = merged;
	return KEPT_READY;
}

void conversation_edit_answer(const struct conversation *conversation, json_ref response, struct json_edits *edits)
{
	const struct json_parser *json = conversation->kept.scope.json;
	json_ref value;

	if (!conversation->previous_json.data || response == JSON_NONE)
		return;
	value = json_member(json, response, SLICE("previous_response_id"));
	if (value != JSON_NONE)
		json_replace(edits, json, value, conversation->previous_json);
}

/* Returns the input after the history, as a list. NULL data: the input does not begin with exactly that history. */
static struct slice new_input(const struct conversation *conversation)
{
	struct slice items, rest;
	struct text list;

	if (!conversation->link.parent_serial)
		return SLICE_NONE;
	items = slice_after(conversation->input, 1);
	rest = slice_after(items, conversation->history.size);
	if (items.data != conversation->history.data && !slice_starts_with(items, conversation->history))
		return SLICE_NONE;
	if (!slice_starts_with(rest, SLICE(",")))
		return SLICE_NONE;
	list = arena_text(conversation->kept.scope.arena, rest.size);
	text_char(&list, '[');
	text_add(&list, slice_after(rest, 1));
	return text_or(&list, SLICE_NONE);
}

static int write_row(struct conversation *conversation, struct slice input)
{
	struct text row = arena_text(
		conversation->kept.scope.arena, input.size + conversation->answer.size + RESPONSES_KEPT_FRAME_BYTES);

	if (!row.full)
		responses_write_kept(input, conversation->answer, &row);
	conversation->row = text_slice(&row);
	return row.full ? -ENOMEM : 0;
}

int conversation_write_whole(struct conversation *conversation)
{
	conversation->link = (struct vault_link){.parent_serial = 0};
	return write_row(conversation, conversation->input);
}

/* The previous turn may be gone by now, or the chain exceeds a quota that one row without its responses may fit. */
bool conversation_needs_whole(const struct conversation *conversation)
{
	int result = conversation->kept.result;

	return conversation->link.parent_serial && (result == -ESTALE || result == -EDQUOT);
}

void conversation_keep(struct conversation *conversation, kept_done *done)
{
	const struct workspace_settings *workspace = conversation->kept.scope.workspace;

	conversation->kept.owner = conversation->link_owner;
	kept_put_linked(&conversation->kept, conversation->row, workspace ? workspace->responses_ttl_s : TTL_DEFAULT_S,
		conversation->link, done);
}

static int write_turn(struct conversation *conversation, json_ref response)
{
	const struct json_parser *json = conversation->kept.scope.json;
	struct slice id = response == JSON_NONE ? SLICE_NONE : chat_member_text(json, response, SLICE("id"));
	struct slice input = new_input(conversation);

	if (!id.size)
		return -EPROTO;
	if (!kept_name(&conversation->kept, SEALED_RESPONSE, id))
		return -ENOMEM;
	conversation->answer = json_raw(json, response);
	return input.data ? write_row(conversation, input) : conversation_write_whole(conversation);
}

int conversation_write_answer(struct conversation *conversation, const struct iovec *pieces, unsigned count)
{
	const struct kept_scope *scope = &conversation->kept.scope;
	int err = json_parse_pieces(scope->json, scope->arena, pieces, count);

	return err ? err : write_turn(conversation, 0);
}

int conversation_write_event(struct conversation *conversation, struct slice event)
{
	const struct kept_scope *scope = &conversation->kept.scope;
	const struct slice lead = SLICE("\ndata: ");
	const char *at = memmem(event.data, event.size, lead.data, lead.size);
	int err;

	if (!at)
		return -EPROTO;
	err = json_parse_copy(scope->json, scope->arena, slice_after(event, (size_t)(at - event.data) + lead.size));
	return err ? err : write_turn(conversation, json_member(scope->json, 0, SLICE("response")));
}
