/* Lists of files and batches. They come from the rows of objects: a provider's own list has everybody's. */
#include "route/serve/batches/call.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/pack.h"
#include "route/serve/request/parameters.h"

#include <errno.h>
#include <sys/param.h>

enum { LIMIT_USUAL = 20, LIMIT_MAX = 1000, IDS_MAX = 100, FRAME_BYTES = 128 + 3 * OBJECT_ID_BYTES_MAX };

void add_object(const struct object_call *call, struct slice id, struct slice object, struct text *json)
{
	struct json_parser *parser = call->base.request->worker->json;
	struct json_error error;
	json_ref url = JSON_NONE;
	struct slice theirs;

	if (call->kind == OBJECT_ANTHROPIC_BATCH && json_parse(parser, object, &error) == 0)
		url = json_member(parser, 0, SLICE("results_url"));
	if (!json_is(parser, url, JSON_STRING)) {
		text_add(json, object);
		return;
	}
	theirs = json_raw(parser, url);
	text_add(json, slice_of(object.data, (size_t)(theirs.data - object.data)));
	text_char(json, '"');
	text_add(json, call->origin);
	text_literal(json, "/v1/messages/batches/");
	text_add(json, id);
	text_literal(json, "/results\"");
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
		page->ids = arena_alloc(&call->base.request->arena, IDS_MAX * sizeof(*page->ids));
	if (!page->ids || page->id_count == IDS_MAX)
		return false;
	page->ids[page->id_count++] = id;
	page->limit = IDS_MAX;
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
		page->after = value;
	else if (is(name, "purpose"))
		page->purpose = value;
	else
		return is(name, "beta") || is(name, "api-version");
	return true;
}

static int read_page(struct records_work *work)
{
	return provider_object_list(work->store, &object_call_of_work(work)->page);
}

static enum call_step take_page(struct object_call *call)
{
	if (call->work.result == -ENOENT)
		return object_refuse(call, SLICE("invalid_value"),
			SLICE("The list cannot go on from this id, since it is not in the list."), SLICE_NONE);
	return call->work.result < 0 ? object_fail_store(call) : CALL_NEXT;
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
	return object_store(call, read_page, take_page);
}

/* ---- the response ---- */

struct item {
	struct slice id, object;
};

enum call_step list_finish(struct object_call *call)
{
	const struct provider_object_page *page = &call->page;
	struct arena *arena = &call->base.request->arena;
	struct unpacker u = unpacker_over(slice_of(page->bytes, page->size));
	struct item *items = arena_zalloc(arena, (page->count + 1) * sizeof(*items));
	struct text json =
		arena_text(arena, FRAME_BYTES + page->size + page->count * (call->origin.size + OBJECT_SLACK_BYTES));
	struct slice last_id;

	if (!items)
		return object_fail_memory(call);
	for (unsigned i = 0; i < page->count; i++) {
		struct item *item = &items[call->page_is_reversed ? page->count - 1 - i : i];

		item->id = unpack_string(&u);
		item->object = unpack_string(&u);
	}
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
