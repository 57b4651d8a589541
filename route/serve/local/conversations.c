/*
 * The routes of /v1/conversations. A request reads its body, then the conversation's row, and then answers, or replaces
 * the row first. The reading and writing of JSON runs on the shard or, if there is much, on the offload thread.
 */
#include "route/serve/local/conversations.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/json/arena.h"
#include "route/content/stored/conversation_object.h"
#include "route/serve/local/pages.h"
#include "route/serve/request/offload.h"

#include <errno.h>

enum { ITEMS_BYTES_MAX = 8 << 20, METADATA_BYTES_MAX = 128 << 10, LIMIT_DEFAULT = 20, LIMIT_MAX = 100 };
enum verb { CREATE, SHOW, UPDATE, REMOVE, ADD_ITEMS, LIST_ITEMS, SHOW_ITEM, REMOVE_ITEM };

struct page {
	struct stored_content stored;
	struct request *request;
	enum verb verb;
	struct slice id, item_id; /* for a list, item_id is `after`; NULL data: none */
	uint64_t limit;
	bool ascending;
	struct slice metadata;
	struct responses_items added;
	unsigned tries;
	/* The result of the latest work. */
	struct slice row; /* NULL data: nothing changes */
	struct slice answer;
	struct api_error error; /* status 0: none */
};

struct item {
	json_ref id, value;
};

static void fail(struct page *page, int err)
{
	if (err && !page->error.status)
		page->error = conversation_object_error(err);
}

static void set_answer(struct page *page, const struct text *json)
{
	page->answer = text_slice(json);
	fail(page, json->full ? -ENOMEM : 0);
}

/* ---- the body ---- */

static void read_items(struct page *page, struct json_parser *json)
{
	struct request *request = page->request;
	struct slice request_id = slice_of(request->id_text + REQUEST_ID_BYTES - ULID_TEXT_BYTES, ULID_TEXT_BYTES);

	if (!conversations_guard_items(request, json, &page->error))
		return;
	if (conversation_object_open_list(
		    &request->arena, request_id, json_document(json).size, json_count(json, 0), &page->added))
		responses_list_input(json, json_first(json, 0), &page->added);
	else
		fail(page, -ENOMEM);
}

static int check_body(const struct page *page, const struct json_parser *json, struct api_problem *problem)
{
	json_ref items = json_member(json, 0, SLICE("items")), metadata = json_member(json, 0, SLICE("metadata"));

	if (page->verb == ADD_ITEMS && !chat_given(json, items))
		return chat_refuse(problem, SLICE("missing_required_parameter"), SLICE("Send the items in 'items'."),
			SLICE("items"));
	if (page->verb == UPDATE && metadata == JSON_NONE)
		return chat_refuse(problem, SLICE("missing_required_parameter"), SLICE("Send the new 'metadata'."),
			SLICE("metadata"));
	return responses_check_items(json, items, problem) ? -EINVAL
							   : responses_check_metadata(json, metadata, problem);
}

/* Readers disagree about a name that is there twice, so guardrails could miss what a provider reads. */
static int parse_body(struct page *page, struct json_parser *json, struct api_problem *problem)
{
	struct request *request = page->request;
	struct json_error error;
	int err = request->http->body.size ? json_parse_bounded(json, request->http->body,
						     request->settings->http.max_json_values, &error)
					   : json_parse_copy(json, &request->arena, SLICE("{}"));

	if (!err)
		err = json_type(json, 0) == JSON_OBJECT ? json_find_repeats(json) : -EINVAL;
	if (!err || err == -ENOMEM)
		return err;
	return chat_refuse(problem, SLICE("invalid_json"),
		SLICE("The body has to be a JSON object that repeats no name and keeps to 'http.max_json_values'."),
		SLICE_NONE);
}

static void read_body(void *user)
{
	struct page *page = user;
	struct json_parser *json = page->stored.scope.json;
	struct api_problem problem;
	int err = parse_body(page, json, &problem);

	if (!err)
		err = check_body(page, json, &problem);
	if (err) {
		page->error = err == -ENOMEM ? api_error_no_memory() : api_error_invalid(&problem);
		return;
	}
	page->metadata = chat_member_json(json, 0, SLICE("metadata"));
	page->metadata = page->metadata.data ? arena_copy(&page->request->arena, page->metadata) : SLICE("{}");
	if (!page->metadata.data)
		fail(page, -ENOMEM);
	else if (page->verb != UPDATE && chat_given(json, json_member(json, 0, SLICE("items"))))
		read_items(page, json);
}

/* ---- the row ---- */

static void change(struct page *page, const struct responses_stored *stored)
{
	struct request *request = page->request;

	fail(page, conversation_object_write(
			   &request->arena, stored, &page->added, request->settings->http.max_body_bytes, &page->row));
}

static void change_object(struct page *page, struct responses_stored *stored, uint64_t created_s)
{
	struct text json = arena_text(&page->request->arena, page->metadata.size + RESPONSES_ITEM_FRAME_BYTES);

	text_append(&json, "{\"id\":", QUOTED(page->id), ",\"object\":\"conversation\",\"created_at\":", created_s);
	chat_write_json(&json, SLICE("metadata"), page->metadata);
	text_char(&json, '}');
	set_answer(page, &json);
	stored->object = page->answer;
	change(page, stored);
}

static void create(void *user)
{
	struct page *page = user;

	read_body(page);
	if (!page->error.status)
		change_object(page, &(struct responses_stored){.object = SLICE_NONE},
			page->request->received_wall_ns / NS_PER_S);
}

static void update(struct page *page, struct responses_stored *stored)
{
	const struct json_parser *json = page->stored.scope.json;
	json_ref created = json_member(json, json_member(json, 0, SLICE("conversation")), SLICE("created_at"));
	int64_t created_s = 0;

	if (created == JSON_NONE || !json_integer(json, created, &created_s))
		fail(page, -EPROTO);
	else
		change_object(page, stored, (uint64_t)created_s);
}

/* The items of the row in the view, in the page's order. NULL: out of memory. */
static struct item *index_items(struct page *page, uint32_t *count)
{
	const struct json_parser *json = page->stored.scope.json;
	json_ref ids = json_member(json, 0, SLICE("ids")), id = json_first(json, ids);
	json_ref value = json_first(json, json_member(json, 0, SLICE("items")));
	struct item *items;

	*count = json_count(json, ids);
	items = arena_alloc(&page->request->arena, (*count + 1) * sizeof(*items));
	for (uint32_t i = 0; items && i < *count; i++, id = json_next(json, id), value = json_next(json, value))
		items[page->ascending ? i : *count - 1 - i] = (struct item){id, value};
	fail(page, items ? 0 : -ENOMEM);
	return items;
}

/* A provider may repeat an id. The last item that has it counts, so that paging ends. NULL: page->error is set. */
static const struct item *find_item(struct page *page, const struct item *items, uint32_t count)
{
	while (count--)
		if (slice_equal(json_string(page->stored.scope.json, items[count].id), page->item_id))
			return &items[count];
	page->error = api_error_of(404, SLICE("item_not_found"), SLICE("This conversation has no item with this id."),
		page->verb == LIST_ITEMS ? SLICE("after") : SLICE_NONE);
	return NULL;
}

static struct text room_for(struct page *page, const struct item *first, const struct item *end)
{
	const struct json_parser *json = page->stored.scope.json;
	size_t bytes = RESPONSES_ITEM_FRAME_BYTES;

	for (; first < end; first++)
		bytes += 3 * json_raw(json, first->id).size + json_raw(json, first->value).size +
			 RESPONSES_ITEM_FRAME_BYTES;
	return arena_text(&page->request->arena, bytes);
}

static void show_list(struct page *page, const struct item *first, const struct item *end, bool has_more)
{
	const struct json_parser *json = page->stored.scope.json;
	struct text list = room_for(page, first, end);

	text_literal(&list, "{\"object\":\"list\",\"data\":[");
	for (const struct item *item = first; item < end; item++)
		responses_show_item(json, item->value, json_raw(json, item->id), json_put(&list, NULL));
	text_char(&list, ']');
	chat_write_json(&list, SLICE("first_id"), first < end ? json_raw(json, first->id) : SLICE("null"));
	chat_write_json(&list, SLICE("last_id"), first < end ? json_raw(json, end[-1].id) : SLICE("null"));
	text_string(&list, has_more ? ",\"has_more\":true}" : ",\"has_more\":false}");
	set_answer(page, &list);
}

static void list_items(struct page *page)
{
	uint32_t count;
	const struct item *items = index_items(page, &count), *first = items;
	size_t left;

	if (items && page->item_id.data)
		first = find_item(page, items, count);
	if (!first)
		return;
	first += page->item_id.data != NULL;
	left = (size_t)(items + count - first);
	show_list(page, first, first + (left < page->limit ? left : page->limit), left > page->limit);
}

/* The answer is the list of a conversation that has only the new items. */
static void add_items(struct page *page, const struct responses_stored *stored)
{
	struct arena *arena = &page->request->arena;
	struct slice own;
	int err = conversation_object_write(
		arena, &(struct responses_stored){.object = SLICE("{}")}, &page->added, SIZE_MAX, &own);

	fail(page, err ? err : json_parse_copy(page->stored.scope.json, arena, own));
	if (page->error.status)
		return;
	list_items(page);
	change(page, stored);
}

static void remove_item(struct page *page, struct responses_stored *stored, const struct item *items, uint32_t count,
	const struct item *removed)
{
	const struct json_parser *json = page->stored.scope.json;
	struct text ids = arena_text(&page->request->arena, stored->ids.size);
	struct text values = arena_text(&page->request->arena, stored->items.size);

	for (const struct item *item = items; item < items + count; item++) {
		if (item == removed)
			continue;
		text_add(json_put(&values, NULL), json_raw(json, item->value));
		text_add(json_put(&ids, NULL), json_raw(json, item->id));
	}
	fail(page, ids.full || values.full ? -ENOMEM : 0);
	stored->ids = text_slice(&ids);
	stored->items = text_slice(&values);
	change(page, stored);
}

static void use_item(struct page *page, struct responses_stored *stored)
{
	const struct json_parser *json = page->stored.scope.json;
	uint32_t count;
	const struct item *items = index_items(page, &count), *item = items ? find_item(page, items, count) : NULL;
	struct text shown;

	if (item && page->verb == REMOVE_ITEM) {
		remove_item(page, stored, items, count, item);
	} else if (item) {
		shown = room_for(page, item, item + 1);
		responses_show_item(json, item->value, json_raw(json, item->id), &shown);
		set_answer(page, &shown);
	}
}

static void use_row(void *user)
{
	struct page *page = user;
	struct responses_stored stored;

	fail(page, conversation_object_read(&page->stored, &stored));
	if (page->error.status)
		return;
	page->answer = stored.object;
	if (page->verb == UPDATE)
		update(page, &stored);
	else if (page->verb == ADD_ITEMS)
		add_items(page, &stored);
	else if (page->verb == LIST_ITEMS)
		list_items(page);
	else if (page->verb != SHOW)
		use_item(page, &stored);
}

/* ---- the order of the work ---- */

static void run(struct page *page, size_t bytes, request_work *work, request_work *then)
{
	struct request *request = page->request;
	struct json_parser *own = bytes >= OFFLOAD_BYTES ? request_open_parser(request) : NULL;

	page->stored.scope.json = own ? own : request->worker->json;
	if (own) {
		request_offload(request, work, then, page);
	} else {
		work(page);
		then(page);
	}
}

static void finish(struct page *page)
{
	if (page->stored.scope.json != page->request->worker->json) /* the client may read slowly */
		request_close_parser(page->request);
	if (page->error.status)
		request_refuse(page->request, &page->error);
	else
		request_answer(page->request, 200, MEDIA_JSON, page->answer);
}

static request_work read_row;

static void on_stored(struct stored_content *stored)
{
	struct page *page = container_of(stored, struct page, stored);

	if (stored->result == -ESTALE && page->tries < CONVERSATION_CHANGE_TRIES_MAX) {
		read_row(page);
		return;
	}
	fail(page, stored->result);
	finish(page);
}

static void store_row(void *user)
{
	struct page *page = user;
	uint32_t ttl_s = stored_responses_ttl_s(page->request->workspace);

	if (page->error.status || !page->row.data)
		finish(page);
	else if (page->verb == CREATE)
		stored_put(&page->stored, page->row, ttl_s, on_stored);
	else
		stored_replace(&page->stored, page->row, ttl_s, on_stored);
}

static void on_found(struct stored_content *stored)
{
	struct page *page = container_of(stored, struct page, stored);

	if (!page->request->gone)
		run(page, stored->found.size + page->added.items.size, use_row, store_row);
}

static void read_row(void *user)
{
	struct page *page = user;

	page->tries++;
	if (page->error.status)
		finish(page);
	else
		stored_get(&page->stored, on_found);
}

static void remove_row(struct page *page)
{
	struct text json = arena_text(&page->request->arena, RESPONSES_ITEM_FRAME_BYTES);

	text_append(&json, "{\"id\":", QUOTED(page->id), ",\"object\":\"conversation.deleted\",\"deleted\":true}");
	set_answer(page, &json);
	stored_remove(&page->stored, on_stored);
}

/* ---- the path and the query ---- */

static void refuse_query(struct page *page, struct slice name)
{
	page->error = api_error_of(400, SLICE("invalid_query"),
		SLICE("'limit' has to be a number from 1 to 100, and 'order' has to be asc or desc."), name);
}

static void read_query(struct page *page)
{
	struct slice rest = page->request->http->head.query, name, value;

	page->ascending = false;
	while (request_next_parameter(page->request, &rest, &name, &value)) {
		if (slice_equal(name, SLICE("after"))) {
			page->item_id = value;
		} else if (slice_equal(name, SLICE("limit"))) {
			if (!parameter_u64(value, &page->limit) || !page->limit || page->limit > LIMIT_MAX)
				refuse_query(page, name);
		} else if (slice_equal(name, SLICE("order"))) {
			page->ascending = slice_equal(value, SLICE("asc"));
			if (!page->ascending && !slice_equal(value, SLICE("desc")))
				refuse_query(page, name);
		}
	}
}

/* The route's argument is "ID" or "ID/items/ITEM". */
static void read_path(struct page *page)
{
	const struct slice items = SLICE("items/");
	struct slice rest = request_unescape(page->request, page->request->argument);

	page->id = slice_cut(&rest, '/');
	if (!conversation_object_is_own(page->id) || (rest.data && !slice_starts_with(rest, items))) {
		fail(page, -ENOENT);
	} else if (rest.data) {
		page->item_id = slice_after(rest, items.size);
		page->verb = page->verb == SHOW ? SHOW_ITEM : REMOVE_ITEM;
	}
}

static void make_id(struct page *page)
{
	struct text id = arena_text(&page->request->arena, strlen(CONVERSATION_ID_PREFIX) + ULID_TEXT_BYTES);

	text_literal(&id, CONVERSATION_ID_PREFIX);
	text_add(&id, slice_after(request_id(page->request), REQUEST_ID_BYTES - ULID_TEXT_BYTES));
	page->id = text_slice(&id);
	fail(page, id.full ? -ENOMEM : 0);
}

static void read_head(struct page *page)
{
	if (page->verb == CREATE)
		make_id(page);
	else
		read_path(page);
	if (page->verb == LIST_ITEMS)
		read_query(page);
	if (page->verb != REMOVE && !stored_allows_conversations(page->request->workspace))
		page->error = conversation_error_not_stored(SLICE_NONE);
	if (!page->error.status && !conversation_object_name(&page->stored, page->id))
		fail(page, -ENOMEM);
}

static void handle(struct request *request)
{
	struct page *page = page_alloc(request, sizeof(*page));

	if (!page)
		return;
	*page = (struct page){.stored.scope = request_stored_scope(request),
		.request = request,
		.verb = request->route->verb,
		.limit = LIMIT_DEFAULT,
		.ascending = true};
	read_head(page);
	if (page->error.status)
		finish(page);
	else if (page->verb == CREATE)
		run(page, request->http->body.size, create, store_row);
	else if (page->verb == UPDATE || page->verb == ADD_ITEMS)
		run(page, request->http->body.size, read_body, read_row);
	else if (page->verb == REMOVE)
		remove_row(page);
	else
		read_row(page);
}

#define ROUTE(method, path, body_bytes_max, what)                                                                      \
	{method, SLICE_INIT("/v1/conversations" path), ACCESS_KEY, SCOPE_RESPONSES, body_bytes_max, .verb = (what),    \
		.handle = handle}

const struct route page_conversations_routes[] = {
	ROUTE(HTTP_POST, "", ITEMS_BYTES_MAX, CREATE),
	ROUTE(HTTP_POST, "/*/items", ITEMS_BYTES_MAX, ADD_ITEMS),
	ROUTE(HTTP_GET, "/*/items", 0, LIST_ITEMS),
	ROUTE(HTTP_POST, "/*", METADATA_BYTES_MAX, UPDATE),
	ROUTE(HTTP_GET, "/**", 0, SHOW),
	ROUTE(HTTP_DELETE, "/**", 0, REMOVE),
	{0},
};
