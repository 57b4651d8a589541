#include "route/content/stored/conversation.h"

#include "proto/json/arena.h"
#include "route/content/stored/background.h"
#include "route/content/stored/compaction.h"
#include "route/content/stored/refusals.h"

#include <errno.h>

enum { LOOKUPS_MAX = 64, ITEMS_MAX = 256 };

static enum stored_progress want(struct conversation *conversation, struct slice id, struct api_error *refusal)
{
	if (!id.data || !stored_name(&conversation->stored, SEALED_RESPONSE, id))
		return stored_refuse(refusal, api_error_no_memory());
	conversation->wants_row = true;
	return STORED_READY;
}

void conversation_ask(struct conversation *conversation, stored_done *done)
{
	conversation->wants_row = false;
	if (conversation->wanted != WANTS_PREVIOUS)
		stored_get(&conversation->stored, done);
	else
		stored_get_chain(&conversation->stored, done);
}

static enum stored_progress want_previous(struct conversation *conversation, struct slice id, struct api_error *refusal)
{
	const struct stored_scope *scope = &conversation->stored.scope;

	if (!stored_allows_conversations(scope->workspace))
		return stored_refuse(refusal, conversation_error_not_stored(SLICE("previous_response_id")));
	if (slice_contains(id, SLICE(" "))) /* the rows that are no responses have such names */
		return stored_refuse(refusal, stored_error_previous_not_found(scope));
	conversation->wanted = WANTS_PREVIOUS;
	conversation->previous_id = arena_copy(scope->arena, id);
	conversation->previous_json = arena_quote(scope->arena, id);
	if (!conversation->previous_json.data)
		return stored_refuse(refusal, api_error_no_memory());
	return want(conversation, conversation->previous_id, refusal);
}

static struct slice join(struct arena *arena, struct slice before, struct slice middle, struct slice after)
{
	return arena_join_padded(arena, (const struct iovec[]){iovec_of(before), iovec_of(middle), iovec_of(after)}, 3);
}

static enum stored_progress want_items(
	struct conversation *conversation, struct slice referred, struct api_error *refusal)
{
	struct slice id = join(conversation->stored.scope.arena, SLICE("resp_"), referred, SLICE(""));

	conversation->wanted = WANTS_ITEMS;
	conversation->lookups++;
	return want(conversation, id, refusal);
}

static enum stored_progress want_object(struct conversation *conversation, struct slice id, struct api_error *refusal)
{
	struct arena *arena = conversation->stored.scope.arena;
	struct named_conversation *named = arena_alloc(arena, sizeof(*named));

	if (!stored_allows_conversations(conversation->stored.scope.workspace))
		return stored_refuse(refusal, conversation_error_not_stored(SLICE("conversation")));
	if (!named)
		return stored_refuse(refusal, api_error_no_memory());
	*named = (struct named_conversation){.id = arena_copy(arena, id),
		.echo = join(arena, SLICE(",\"conversation\":{\"id\":\""), id, SLICE("\"}"))};
	if (!named->id.data || !named->echo.data || !conversation_object_name(&conversation->stored, id))
		return stored_refuse(refusal, api_error_no_memory());
	conversation->named = conversation->api == API_RESPONSES ? named : NULL;
	conversation->wanted = WANTS_OBJECT;
	conversation->wants_row = true;
	return STORED_READY;
}

static void set_member(const struct json_parser *json, json_ref object, struct slice name, struct slice member,
	struct json_edits *edits)
{
	json_ref old = json_member(json, object, name);

	if (old != JSON_NONE)
		json_remove(edits, json, object, old);
	json_insert(edits, json, object, member);
}

static enum stored_progress rewrite(
	struct conversation *conversation, struct json_edits *edits, struct api_error *refusal)
{
	const struct stored_scope *scope = &conversation->stored.scope;

	conversation->rewritten = json_edited_copy(edits, json_document(scope->json), scope->arena);
	return conversation->rewritten.data ? STORED_READY : stored_refuse(refusal, api_error_no_memory());
}

static enum stored_progress refuse_background(struct api_error *refusal, struct slice message)
{
	return stored_refuse(refusal, api_error_of(400, SLICE("unsupported_feature"), message, SLICE("background")));
}

/* The provider gets a stream, since hanging up stops that. Its own background mode would bill past the gateway. */
static enum stored_progress take_background(
	struct conversation *conversation, json_ref member, struct api_error *refusal)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	json_ref options = json_member(scope->json, 0, SLICE("background_options"));
	struct slice window = chat_member_text(scope->json, options, SLICE("completion_window"));
	struct json_edits edits;

	if (window.data && !slice_equal(window, SLICE("soonest")))
		return refuse_background(refusal,
			SLICE("The gateway runs a background response itself, at once and at the standard price, so "
			      "'background_options.completion_window' can only be 'soonest'. A batch is discounted."));
	if (conversation->api != API_RESPONSES || !conversation->may_detach)
		return refuse_background(
			refusal, SLICE("Only POST /v1/responses runs in the background. Leave it out."));
	if (!conversation->store)
		return refuse_background(
			refusal, SLICE("A response in the background has to be stored, but 'store' or the "
				       "workspace's 'retention.conversation_store' is false."));
	conversation->background = true;
	conversation->client_streams = chat_is_true(scope->json, json_member(scope->json, 0, SLICE("stream")));
	conversation->background_id = join(scope->arena, SLICE("\"resp_"), conversation->request_id, SLICE("\""));
	if (!conversation->background_id.data)
		return stored_refuse(refusal, api_error_no_memory());
	json_edits_init(&edits);
	json_remove(&edits, scope->json, 0, member);
	/* The provider runs nothing in the background, so `background_options` is dropped too. */
	if (options != JSON_NONE)
		json_remove(&edits, scope->json, 0, options);
	set_member(scope->json, 0, SLICE("stream"), SLICE("\"stream\":true"), &edits);
	return rewrite(conversation, &edits, refusal);
}

static enum stored_progress add_empty_input(struct conversation *conversation, struct api_error *refusal)
{
	struct json_edits edits;

	json_edits_init(&edits);
	set_member(conversation->stored.scope.json, 0, SLICE("input"), SLICE("\"input\":[]"), &edits);
	return rewrite(conversation, &edits, refusal);
}

static enum stored_progress open_summaries(struct conversation *conversation, struct api_error *refusal)
{
	struct slice body = json_document(conversation->stored.scope.json);
	int err = compaction_open(conversation, &body);

	if (err)
		return stored_refuse(refusal, compaction_error(err));
	conversation->rewritten = body;
	return STORED_READY;
}

/* This is the last step, and `input` stays as it was before it. So a stored turn keeps the table for the next one. */
static enum stored_progress take_table(struct conversation *conversation, struct slice table, struct api_error *refusal)
{
	conversation->summary_table = arena_copy(conversation->stored.scope.arena, table);
	if (!conversation->summary_table.data)
		return stored_refuse(refusal, api_error_no_memory());
	return open_summaries(conversation, refusal);
}

/*
 * A reference that is not looked up here stays in the request, for the provider or the translation to handle. A
 * conversation comes last, so that the items that it adds stay the first of the input.
 */
static enum stored_progress find_next(
	struct conversation *conversation, const struct responses_conversation *asked, struct api_error *refusal)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	bool names_object = asked->conversation_id.data && conversation_object_is_own(asked->conversation_id),
	     has_sealed;
	struct slice referred, table;

	if (asked->background != JSON_NONE)
		return take_background(conversation, asked->background, refusal);
	if (!asked->input.data && (asked->previous_id.data || names_object))
		return add_empty_input(conversation, refusal);
	if (asked->previous_id.data)
		return want_previous(conversation, asked->previous_id, refusal);
	referred = responses_referred(scope->json, &has_sealed);
	table = has_sealed ? compaction_last_table(scope->json) : SLICE_NONE;
	if (has_sealed && !table.data)
		return open_summaries(conversation, refusal);
	if (referred.data && stored_allows_conversations(scope->workspace) && conversation->lookups < LOOKUPS_MAX)
		return want_items(conversation, referred, refusal);
	if (names_object)
		return want_object(conversation, asked->conversation_id, refusal);
	return table.data ? take_table(conversation, table, refusal) : STORED_READY;
}

/* Any other response is sent even if it cannot be stored, and says so. */
static bool depends_on_storing(const struct responses_conversation *asked)
{
	return asked->background != JSON_NONE ||
	       (asked->conversation_id.data && conversation_object_is_own(asked->conversation_id));
}

enum stored_progress conversation_read(struct conversation *conversation, struct api_error *refusal)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	struct responses_conversation asked;
	struct api_problem problem;

	if (responses_read_conversation(scope->json, &asked, &problem))
		return stored_refuse(refusal, api_error_invalid(&problem));
	conversation->rewritten = SLICE_NONE;
	if (conversation->summary_table.data)
		return STORED_READY;
	conversation->store =
		asked.store && conversation->api == API_RESPONSES && stored_allows_conversations(scope->workspace);
	conversation->input = asked.input;
	if (conversation->store && !store_keeps_content(scope->store) && depends_on_storing(&asked))
		return stored_refuse(refusal, stored_error_no_room(scope, "a conversation", "Try again later."));
	return find_next(conversation, &asked, refusal);
}

static struct slice without_brackets(struct slice list)
{
	return slice_of(list.data + 1, list.size - 2);
}

/* Reads the items of the row in the view, and sets the link by which the next row inherits its input. */
static int read_history(struct conversation *conversation, struct text *items)
{
	const struct stored_content *stored = &conversation->stored;
	const struct json_parser *json = stored->scope.json;
	json_ref list = json_member(json, 0, SLICE("input"));
	struct slice input;
	int err = responses_read_kept(json, items);

	if (err || items->full)
		return err;
	input = without_brackets(json_raw(json, list));
	if (json_count(json, list) == 0)
		return 0;
	conversation->link = (struct vault_link){conversation->previous_id, stored->serial,
		(uint32_t)(input.data - stored->found.data), (uint32_t)input.size};
	conversation->link_owner = stored->owner;
	return 0;
}

/* Returns the edited body with the inherited items at the start of `input`. They are the bulk, and are copied once. */
static struct slice join_history(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice input)
{
	const struct stored_content *stored = &conversation->stored;
	struct iovec pieces[JSON_PIECES_MAX + 2];
	size_t size;
	unsigned count = json_edited(edits, body, pieces, &size), at = 0;
	struct slice joined;

	while (pieces[at].iov_base != input.data)
		at++;
	memmove(pieces + at + 2, pieces + at, (count - at) * sizeof(pieces[0]));
	pieces[at].iov_len = strlen("[");
	pieces[at + 1] = iovec_of(stored->inherited);
	pieces[at + 2] = iovec_of(slice_after(input, strlen("[")));
	joined = arena_join_padded(stored->scope.arena, pieces, count + 2);
	if (joined.data)
		conversation->history = slice_of(
			joined.data + iovec_bytes(pieces, at + 1), stored->inherited.size + conversation->link.size);
	return joined;
}

/* Puts the earlier turns in front of the request's input. The view holds the row. */
static int merge_previous(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice *merged)
{
	const struct stored_content *stored = &conversation->stored;
	struct json_parser *json = stored->scope.json;
	struct text items = arena_text(stored->scope.arena, stored->found.size + RESPONSES_KEPT_FRAME_BYTES), input;
	struct responses_conversation asked;
	struct api_problem problem;
	int err = items.full ? -ENOMEM : read_history(conversation, &items);

	if (!err)
		err = json_try_parse(json, body);
	if (!err)
		err = responses_read_conversation(json, &asked, &problem);
	if (err)
		return err;
	input = arena_text(stored->scope.arena, items.size + asked.input.size + RESPONSES_KEPT_FRAME_BYTES);
	if (input.full)
		return -ENOMEM;
	responses_continue(json, &asked, text_slice(&items), &input, edits);
	if (items.full || input.full)
		return -ENOMEM;
	*merged = join_history(conversation, body, edits, text_slice(&input));
	return 0;
}

/* Replaces the references to a response's items with the items. The view holds the row. */
static int merge_items(
	const struct stored_content *stored, struct slice body, struct json_edits *edits, struct slice *merged)
{
	struct json_parser *json = stored->scope.json;
	struct responses_kept_item *items = arena_alloc(stored->scope.arena, ITEMS_MAX * sizeof(*items));
	struct text texts = arena_text(stored->scope.arena, stored->found.size), input;
	unsigned count;
	int err;

	if (!items || texts.full)
		return -ENOMEM;
	count = responses_read_items(json, items, ITEMS_MAX, &texts);
	err = json_try_parse(json, body);
	if (err)
		return err;
	input = arena_text(stored->scope.arena, body.size + texts.size); /* assumes one reference per item */
	if (input.full || texts.full)
		return -ENOMEM;
	if (!responses_write_referred(json, items, count, &input))
		return -ENOENT;
	json_replace(edits, json, json_member(json, 0, SLICE("input")), text_slice(&input));
	if (input.full)
		return -ENOMEM;
	*merged = json_edited_copy(edits, body, stored->scope.arena);
	return 0;
}

/* Puts a conversation's items in front of the request's input. The view holds the row. */
static int merge_object(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice *merged)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	struct responses_conversation asked;
	struct responses_stored stored;
	struct api_problem problem;
	struct text input;
	int err = responses_read_stored(scope->json, &stored);

	if (!err && conversation->named)
		conversation->named->known_count = json_count(scope->json, json_member(scope->json, 0, SLICE("items")));
	if (!err)
		err = json_try_parse(scope->json, body);
	if (!err)
		err = responses_read_conversation(scope->json, &asked, &problem);
	if (err)
		return err;
	input = arena_text(scope->arena, stored.items.size + asked.input.size + RESPONSES_KEPT_FRAME_BYTES);
	if (input.full)
		return -ENOMEM;
	responses_continue(scope->json, &asked, stored.items, &input, edits);
	*merged = input.full ? SLICE_NONE : json_edited_copy(edits, body, scope->arena);
	return 0;
}

static int merge_row(
	struct conversation *conversation, struct slice body, struct json_edits *edits, struct slice *merged)
{
	if (conversation->wanted == WANTS_OBJECT)
		return merge_object(conversation, body, edits, merged);
	if (conversation->wanted == WANTS_ITEMS)
		return merge_items(&conversation->stored, body, edits, merged);
	if (background_state_of(conversation->stored.found) != BACKGROUND_COMPLETE)
		return -EINPROGRESS;
	return merge_previous(conversation, body, edits, merged);
}

static struct api_error error_of(const struct conversation *conversation, int err)
{
	if (err == -ENOMEM || conversation->wanted == WANTS_OBJECT)
		return conversation_object_error(err);
	if (err == -EINPROGRESS)
		return api_error_of(400, SLICE("response_not_completed"),
			SLICE("This response still runs in the background, or has failed, was cancelled or was too large to store."),
			SLICE("previous_response_id"));
	if (err != -ENOENT)
		return api_error_overloaded(SLICE("store_failed"),
			SLICE("The conversation could not be read. Send the whole of it in 'input'."));
	if (conversation->wanted == WANTS_ITEMS)
		return api_error_of(404, SLICE("item_not_found"),
			SLICE("The item of an 'item_reference' is unknown, or has expired by "
			      "'retention.responses_ttl_seconds'. Send the item itself."),
			SLICE("input"));
	return stored_error_previous_not_found(&conversation->stored.scope);
}

enum stored_progress conversation_merge(
	struct conversation *conversation, struct slice *body, struct api_error *refusal)
{
	const struct stored_content *stored = &conversation->stored;
	struct json_edits edits;
	struct slice merged = SLICE_NONE;
	int err = stored->result;

	json_edits_init(&edits);
	if (!err)
		err = json_try_parse(stored->scope.json, stored->found);
	if (!err)
		err = merge_row(conversation, *body, &edits, &merged);
	if (err)
		return stored_refuse(refusal, error_of(conversation, err));
	if (!merged.data)
		return stored_refuse(refusal, api_error_no_memory());
	*body = merged;
	return STORED_READY;
}

static void replace_member(const struct json_parser *json, json_ref object, struct slice name, struct slice value,
	struct json_edits *edits)
{
	json_ref old = json_member(json, object, name);

	if (old != JSON_NONE)
		json_replace(edits, json, old, value);
}

void conversation_edit_answer(const struct conversation *conversation, json_ref response, struct json_edits *edits)
{
	const struct json_parser *json = conversation->stored.scope.json;

	if (!json_is(json, response, JSON_OBJECT))
		return;
	if (conversation->previous_json.data)
		replace_member(json, response, SLICE("previous_response_id"), conversation->previous_json, edits);
	if (conversation->named)
		set_member(json, response, SLICE("conversation"), slice_after(conversation->named->echo, 1), edits);
	if (conversation->background) {
		replace_member(json, response, SLICE("id"), conversation->background_id, edits);
		replace_member(json, response, SLICE("background"), SLICE("true"), edits);
	}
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
	list = arena_text(conversation->stored.scope.arena, rest.size);
	text_append(&list, "[", slice_after(rest, 1));
	return text_or(&list, SLICE_NONE);
}

static int write_row(struct conversation *conversation, struct slice input)
{
	struct text row = arena_text(
		conversation->stored.scope.arena, input.size + conversation->answer.size + RESPONSES_KEPT_FRAME_BYTES);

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
	int result = conversation->stored.result;

	return conversation->link.parent_serial && (result == -ESTALE || result == -EDQUOT);
}

void conversation_keep(struct conversation *conversation, stored_done *done)
{
	const struct workspace_settings *workspace = conversation->stored.scope.workspace;

	conversation->stored.owner = conversation->link_owner;
	stored_put_linked(
		&conversation->stored, conversation->row, stored_responses_ttl_s(workspace), conversation->link, done);
}

static int write_turn(struct conversation *conversation, json_ref response)
{
	const struct json_parser *json = conversation->stored.scope.json;
	struct slice id = response == JSON_NONE ? SLICE_NONE : chat_member_text(json, response, SLICE("id"));
	struct slice input = new_input(conversation);

	if (!id.size)
		return -EPROTO;
	if (!stored_name(&conversation->stored, SEALED_RESPONSE, id))
		return -ENOMEM;
	conversation->answer = json_raw(json, response);
	return input.data ? write_row(conversation, input) : conversation_write_whole(conversation);
}

int conversation_write_answer(struct conversation *conversation, const struct iovec *pieces, unsigned count)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	int err = json_parse_pieces(scope->json, scope->arena, pieces, count);

	return err ? err : write_turn(conversation, 0);
}

static int parse_event(const struct stored_scope *scope, struct slice event)
{
	const struct slice lead = SLICE("\ndata: ");
	const char *at = memmem(event.data, event.size, lead.data, lead.size);

	if (!at)
		return -EPROTO;
	return json_parse_copy(scope->json, scope->arena, slice_after(event, (size_t)(at - event.data) + lead.size));
}

int conversation_write_event(struct conversation *conversation, struct slice event)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	int err = parse_event(scope, event);

	return err ? err : write_turn(conversation, json_member(scope->json, 0, SLICE("response")));
}

struct slice conversation_deny_storing(
	const struct conversation *conversation, const struct iovec *pieces, unsigned count, bool is_event)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	struct slice whole = is_event ? slice_of(pieces->iov_base, pieces->iov_len) : SLICE_NONE, value;
	json_ref store;
	size_t at;

	if (is_event ? parse_event(scope, whole) : json_parse_pieces(scope->json, scope->arena, pieces, count))
		return SLICE_NONE;
	store = json_member(scope->json, is_event ? json_member(scope->json, 0, SLICE("response")) : 0, SLICE("store"));
	if (!chat_is_true(scope->json, store))
		return SLICE_NONE;
	if (!is_event)
		whole = json_document(scope->json);
	value = json_raw(scope->json, store);
	at = whole.size - json_document(scope->json).size + (size_t)(value.data - json_document(scope->json).data);
	return join(scope->arena, slice_of(whole.data, at), SLICE("false"), slice_after(whole, at + value.size));
}

int conversation_view_input(const struct conversation *conversation)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	size_t capacity = conversation->input.size + RESPONSES_KEPT_FRAME_BYTES;
	struct text list = text_over(arena_zalloc(scope->arena, capacity + BUFFER_PADDING_BYTES), capacity);

	if (!list.data)
		return -ENOMEM;
	responses_write_input(conversation->input, &list);
	return json_try_parse(scope->json, text_slice(&list));
}

/* Makes room for the whole turn, and lists the input that is new. */
static int list_input(struct conversation *conversation, size_t response_bytes)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	struct named_conversation *named = conversation->named;
	int err = conversation_view_input(conversation);
	size_t bytes = response_bytes, count = 0;
	json_ref first;

	if (err)
		return err;
	first = json_first(scope->json, 0);
	for (uint32_t i = 0; i < named->known_count && first != JSON_NONE; i++)
		first = json_next(scope->json, first);
	for (json_ref v = first; v != JSON_NONE; v = json_next(scope->json, v), count++)
		bytes += json_raw(scope->json, v).size;
	if (!conversation_object_open_list(scope->arena, conversation->request_id, bytes, count, &named->added))
		return -ENOMEM;
	responses_list_input(scope->json, first, &named->added);
	return 0;
}

int conversation_list_turn(struct conversation *conversation, const struct iovec *pieces, unsigned count, bool is_event)
{
	const struct stored_scope *scope = &conversation->stored.scope;
	int err = list_input(conversation, iovec_bytes(pieces, count));

	if (!err)
		err = is_event ? parse_event(scope, slice_of(pieces->iov_base, pieces->iov_len))
			       : json_parse_pieces(scope->json, scope->arena, pieces, count);
	if (!err)
		responses_list_output(scope->json, is_event ? json_member(scope->json, 0, SLICE("response")) : 0,
			&conversation->named->added);
	return err;
}
