/* Lists of files and batches. They come from all nodes' rows of objects: a provider's own list has everybody's. */
#include "route/serve/batches/call.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "route/serve/request/parameters.h"

#include <sys/param.h>

enum { LIMIT_USUAL = 20, LIMIT_MAX = 1000, FRAME_BYTES = 128 + 3 * OBJECT_ID_BYTES_MAX };

/* The host and scheme of `results_url` come from the request's Host and X-Forwarded-Proto. */
void add_object(const struct object_call *call, struct slice id, struct slice object, struct text *json)
{
	struct json_parser *parser = call->base.request->worker->json;
	json_ref url = JSON_NONE;
	struct slice theirs;

	if (call->kind == OBJECT_ANTHROPIC_BATCH && json_try_parse(parser, object) == 0)
		url = json_member(parser, 0, SLICE("results_url"));
	if (!json_is(parser, url, JSON_STRING)) {
		text_add(json, object);
		return;
	}
	theirs = json_raw(parser, url);
	text_add(json, slice_of(object.data, (size_t)(theirs.data - object.data)));
	text_append(json, "\"", call->origin, "/v1/messages/batches/", id, "/results\"");
	text_add(json, slice_after(object, (size_t)(theirs.data - object.data) + theirs.size));
}

/* ---- the query ---- */

static bool is(struct slice name, const char *word)
{
	return slice_equal(name, slice_of_string(word));
}

static bool add_id(struct object_call *call, struct slice id)
{
	struct provider_object_page *page = &call->page;

	if (!page->ids)
		page->ids = arena_alloc(&call->base.request->arena, OBJECT_PAGE_IDS_MAX * sizeof(*page->ids));
	if (!page->ids || page->id_count == OBJECT_PAGE_IDS_MAX)
		return false;
	page->ids[page->id_count++] = id;
	page->limit = OBJECT_PAGE_IDS_MAX;
	return true;
}

static bool take_parameter(struct object_call *call, struct slice name, struct slice value)
{
	struct provider_object_page *page = &call->page;

	if (is(name, "limit"))
		return parameter_u64(value, &page->limit) && page->limit;
	if (is(name, "ids") || is(name, "ids[]"))
		return add_id(call, value);
	if (is(name, "order")) {
		page->oldest_first = is(value, "asc");
		return page->oldest_first || is(value, "desc");
	}
	if (is(name, "before_id"))
		page->oldest_first = call->page_is_reversed = true;
	if (is(name, "after") || is(name, "after_id") || is(name, "before_id") || is(name, "page"))
		call->id = value;
	else if (is(name, "purpose"))
		page->purpose = value;
	else
		return is(name, "beta") || is(name, "api-version");
	return true;
}

static enum call_step take_page(struct object_call *call)
{
	return call->query.result < 0 ? call_fail(&call->base, object_query_error(&call->query)) : CALL_NEXT;
}

static enum call_step read_page(struct object_call *call)
{
	return object_await_query(call, object_query_page(object_new_query(call), &call->page), take_page);
}

static enum call_step take_cursor(struct object_call *call)
{
	const struct object_sighting *cursor = call->query.sightings;

	if (take_page(call) != CALL_NEXT)
		return CALL_FAIL;
	if (cursor->standing < OBJECT_DELETED || cursor->kind != call->kind)
		return object_refuse(call, SLICE("invalid_value"),
			SLICE("The list cannot go on from this id, since it is not in the list."), SLICE_NONE);
	call->page.after = slice_of(&cursor->place, sizeof(cursor->place));
	return read_page(call);
}

enum call_step list_begin(struct object_call *call)
{
	struct request *request = call->base.request;
	struct slice rest = request->http->head.query, name, value;

	call->page = (struct provider_object_page){.owner = call->status.object.owner,
		.kind = call->kind,
		.limit = call->kind == OBJECT_OPENAI_FILE ? LIMIT_MAX : LIMIT_USUAL,
		.now_s = request->received_wall_ns / NS_PER_S};
	while (request_next_parameter(request, &rest, &name, &value))
		if (!take_parameter(call, request_unescape(request, name), value))
			return object_refuse(call, SLICE("invalid_value"),
				SLICE("A list takes 'limit' (1 or more), 'order' (asc or desc), 'purpose', up to 100 "
				      "'ids', and an id in 'after', 'after_id', 'before_id' or 'page'."),
				arena_copy(&request->arena, name));
	call->page.limit = MIN(call->page.limit, LIMIT_MAX);
	if (!call->id.size)
		return read_page(call);
	return object_await_query(
		call, object_query_ids(object_new_query(call), &call->page.owner, &call->id, 1), take_cursor);
}

/* ---- the response ---- */

enum call_step list_finish(struct object_call *call)
{
	const struct provider_object_page *page = &call->page;
	struct arena *arena = &call->base.request->arena;
	struct unpacker u = unpacker_over(slice_of(page->bytes, page->size));
	struct provider_object *items = arena_zalloc(arena, (page->count + 1) * sizeof(*items));
	struct text json =
		arena_text(arena, FRAME_BYTES + page->size + page->count * (call->origin.size + OBJECT_SLACK_BYTES));
	struct slice last_id;

	if (!items)
		return object_fail_memory(call);
	for (unsigned i = 0; i < page->count; i++)
		provider_object_next(&u, &items[call->page_is_reversed ? page->count - 1 - i : i]);
	last_id = items[page->count ? page->count - 1 : 0].id;
	text_string(&json, call->kind < OBJECT_ANTHROPIC_FILE ? "{\"object\":\"list\",\"data\":[" : "{\"data\":[");
	for (unsigned i = 0; i < page->count; i++) {
		text_string(&json, i ? "," : "");
		add_object(call, items[i].id, items[i].object, &json);
	}
	text_char(&json, ']');
	json_put_bool(&json, "has_more", page->has_more);
	json_put_text_or_null(&json, "first_id", items[0].id);
	json_put_text_or_null(&json, "last_id", last_id);
	if (call->kind == OBJECT_ANTHROPIC_FILE)
		json_put_text_or_null(
			&json, "next_page", page->has_more && !call->page_is_reversed ? last_id : SLICE_NONE);
	text_char(&json, '}');
	return object_serve_json(call, &json);
}
