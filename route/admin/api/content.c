/* Serves a call's stored request and response. The receipt names the workspace; the encrypted store has the rest. */
#include "route/admin/api/admin.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "proto/json/arena.h"
#include "route/content/stored/content.h"
#include "route/serve/request/offload.h"

#include <errno.h>

enum { FRAME_BYTES = 512, JSON_BYTES_A_BYTE = 6 };

struct page {
	struct request *request;
	const struct sealed_name *name;
	struct content content;
	struct json_parser *parser;
	struct slice body; /* NULL data if out of memory */
};

/* Complete JSON is embedded unchanged; anything else becomes a string. */
static void print_text(const struct page *page, struct slice text, bool whole, struct text *json)
{
	if (text.size && whole && json_parse_copy(page->parser, &page->request->arena, text) == 0)
		text_add(json, text);
	else
		text_json_or_null(json, text);
}

static size_t content_bytes(const struct content *content)
{
	return content->request.size + content->answer.size + content->tool_calls.size + content->provider_message.size;
}

/* Runs on the shard or on an offload thread. */
static void write_page(void *user)
{
	struct page *page = user;
	const struct sealed_name *name = page->name;
	const struct content *content = &page->content;
	size_t bytes = name->owner.size + content_bytes(content);
	struct text json = arena_text(&page->request->arena, FRAME_BYTES + JSON_BYTES_A_BYTE * bytes);

	text_char(&json, '{');
	json_put_text(&json, "request_id", name->id);
	json_put_text(&json, "workspace", name->owner);
	print_text(page, content->request, !content->request_cut, json_put(&json, "request"));
	json_put_bool(&json, "request_truncated", content->request_cut);
	print_text(page, content->answer, !content->answer_cut && !content->streamed, json_put(&json, "response"));
	json_put_bool(&json, "response_truncated", content->answer_cut);
	print_text(page, content->tool_calls, true, json_put(&json, "tool_calls"));
	json_put_text_or_null(&json, "provider_message", content->provider_message);
	text_literal(&json, "}\n");
	page->body = text_or(&json, SLICE_NONE);
}

/* Nothing is shown before the access is in the audit log. */
static void send_page(void *user)
{
	const struct page *page = user;
	struct request *request = page->request;
	struct slice workspace = arena_copy_padded(&request->arena, page->name->owner);
	const struct tenancy_note note = {
		.kind = "content", .verb = "read", .object = page->name->id, .workspace = workspace.data};

	if (request->gone)
		return;
	if (!page->body.data || !workspace.data)
		request_refuse_memory(request);
	else
		admin_note(request, &note, page->body);
}

static void answer_content(struct request *request, const struct sealed_name *name, const struct content *content)
{
	struct page *page = arena_alloc(&request->arena, sizeof(*page));
	bool large = content_bytes(content) >= OFFLOAD_BYTES;
	struct json_parser *parser = large ? request_open_parser(request) : request->worker->json;

	if (!page || !parser) {
		request_refuse_memory(request);
		return;
	}
	*page = (struct page){.request = request, .name = name, .content = *content, .parser = parser};
	if (large) {
		request_offload(request, write_page, send_page, page);
	} else {
		write_page(page);
		send_page(page);
	}
}

/* A lowered `content_days` hides content at once, although only a sweep erases it. */
static bool has_ended(const struct request *request, const struct sealed_name *name)
{
	const struct workspace_settings *workspace =
		tenant_index_item(request->snapshot->keys, TENANT_WORKSPACE, name->owner);
	struct ulid id;

	return workspace && workspace->content_days && request_id_parse(name->id, &id) &&
	       ulid_wall_ns(&id) + workspace->content_days * NS_PER_DAY <= request->received_wall_ns;
}

static void content_found(struct stored_content *stored)
{
	struct request *request = stored->scope.user;
	struct content content;

	if (request->gone)
		return;
	if (stored->result == -ENOENT || has_ended(request, &stored->name))
		page_refuse(request, 404, SLICE("content_not_kept"),
			SLICE("This request's content is not stored. A workspace, a team or a key stores it with "
			      "'retention.store_prompts' and 'retention.store_responses', for 'retention.content_days'."),
			SLICE_NONE);
	else if (stored->result < 0)
		request_refuse_overloaded(request, SLICE("store_failed"),
			SLICE("The content could not be read. Was it encrypted with another TOLLGATE_KEK?"));
	else if (content_read(stored->found, &content) < 0)
		request_refuse_overloaded(request, SLICE("store_failed"),
			SLICE("The content could not be read: it was altered in the store."));
	else
		answer_content(request, &stored->name, &content);
}

/* The id is printed again, since the path may spell it in another case. */
static bool name_content(struct stored_content *stored, const struct store_query *receipt)
{
	const struct stored_scope *scope = &stored->scope;
	char id[REQUEST_ID_BYTES];

	if (json_parse_copy(scope->json, scope->arena, slice_of(receipt->json, receipt->json_size)))
		return false;
	request_id_print(&receipt->request_id, id);
	return stored_name_in_workspace(
		stored, SEALED_CONTENT, chat_member_text(scope->json, 0, SLICE("workspace")), slice_of(id, sizeof(id)));
}

static void receipt_found(struct request *request, const struct store_query *receipt)
{
	struct stored_content *stored = request_new_stored(request);

	if (stored && name_content(stored, receipt))
		stored_get(stored, content_found);
	else
		request_refuse_memory(request);
}

static void admin_content(struct request *request)
{
	page_ask_receipt(request, (struct store_query){.print = receipt_print}, receipt_found);
}

const struct route admin_content_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/receipts/*/content", ACTION_VIEW_CONTENT, admin_content),
		.bounds = BOUNDS_CALLS},
	{0},
};
