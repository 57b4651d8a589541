/*
 * A key that may use the server's resources can read a marked URI, subscribe to it, or pass it to that server as an
 * argument. Guardrails check the marked URI, and deny patterns check both forms.
 */
#include "route/serve/mcp_servers/links.h"

#include "core/buffer.h"
#include "proto/json/arena.h"

enum { LOOK_UPS_MAX = 512 }; /* for one document; later URIs are marked unseen */

/* Returns how many bytes at the end of `text` are that server's mark. */
static size_t mark_bytes(struct slice text, const struct mcp_server_settings *server)
{
	struct slice name = slice_of_string(server->upstream.name);
	size_t bytes = 1 + MCP_LINK_MARK.size + name.size;
	struct slice mark = slice_after(text, text.size > bytes ? text.size - bytes : text.size);

	return mark.size && memchr("#&", mark.data[0], 2) && slice_starts_with(slice_after(mark, 1), MCP_LINK_MARK) &&
			       slice_ends_with(mark, name)
		       ? bytes
		       : 0;
}

struct mcp_link mcp_link_read(const struct project_settings *project, struct slice uri)
{
	for (unsigned i = 0; i < project->server_count; i++) {
		size_t bytes = mark_bytes(uri, &project->servers[i]);

		if (bytes)
			return (struct mcp_link){slice_of(uri.data, uri.size - bytes), i};
	}
	return (struct mcp_link){uri, MCP_NO_SERVER};
}

void mcp_link_print_mark(struct text *text, struct slice uri, const struct mcp_server_settings *server)
{
	text_char(text, slice_contains(uri, SLICE("#")) ? '&' : '#');
	text_append(text, MCP_LINK_MARK, server->upstream.name);
}

bool mcp_unmark_links(struct arena *arena, const struct mcp_server_settings *server, struct slice *members)
{
	struct text json = arena_text(arena, members->size);

	for (struct slice rest = *members; rest.data && !json.full;) {
		struct slice piece = slice_cut(&rest, '"');

		text_add(&json, slice_of(piece.data, piece.size - mark_bytes(piece, server)));
		if (rest.data)
			text_char(&json, '"');
	}
	*members = text_slice(&json);
	return !json.full;
}

/* ---- marking: `out` has the view's document up to `copied`, with the marks ---- */

struct marker {
	struct mcp_view view;
	struct arena *arena;
	const struct json_parser *json;
	unsigned server, look_up_count;
	struct text out;
	const char *copied;
};

static bool needs_mark(struct marker *marker, struct slice uri)
{
	const struct mcp_server *server = mcp_view_server(&marker->view, marker->server);
	struct mcp_found found;

	if (!server || !(server->shared->offers & MCP_OFFERS_RESOURCES))
		return false;
	return ++marker->look_up_count > LOOK_UPS_MAX || mcp_view_find(&marker->view, MCP_RESOURCES, uri, &found) ||
	       found.server != marker->server || found.name.size != uri.size;
}

static void copy_up_to(struct marker *marker, const char *end)
{
	struct slice bytes = slice_of(marker->copied, (size_t)(end - marker->copied));

	if (!arena_text_reserve(
		    marker->arena, &marker->out, bytes.size + MCP_LINK_MARK_BYTES_MAX + BUFFER_PADDING_BYTES))
		marker->out.full = true;
	text_add(&marker->out, bytes);
	marker->copied = end;
}

/* Within `_meta`, only a view's URI is known to be a link. What a schema describes is never changed. */
static void visit(struct marker *marker, json_ref value, bool is_in_meta)
{
	const struct json_parser *json = marker->json;
	struct slice key = json_key(json, value), uri = json_string(json, value), raw = json_raw(json, value);
	bool is_link = is_in_meta ? slice_starts_with(uri, SLICE("ui://")) : slice_equal(key, SLICE("uri"));

	if (uri.size && is_link && needs_mark(marker, uri)) {
		copy_up_to(marker, raw.data + raw.size - 1);
		mcp_link_print_mark(&marker->out, uri, &marker->view.project->servers[marker->server]);
	} else if (!uri.data && !slice_equal(key, SLICE("structuredContent")) &&
		   !slice_ends_with(key, SLICE("Schema"))) {
		for (json_ref inner = json_first(json, value); inner != JSON_NONE; inner = json_next(json, inner))
			visit(marker, inner, is_in_meta || slice_equal(key, SLICE("_meta")));
	}
}

static struct marker marker_of(struct request *request, const struct project_settings *project, unsigned server)
{
	const struct json_parser *json = request->worker->json;

	return (struct marker){.view = mcp_view_of(request, project),
		.arena = &request->arena,
		.json = json,
		.server = server,
		.copied = json_document(json).data};
}

static struct slice finish(struct marker *marker)
{
	struct slice document = json_document(marker->json);

	if (marker->copied == document.data)
		return document;
	copy_up_to(marker, document.data + document.size);
	if (!marker->out.full)
		memset(marker->out.data + marker->out.size, 0, BUFFER_PADDING_BYTES);
	return text_or(&marker->out, SLICE_NONE);
}

struct slice mcp_mark_links(
	struct request *request, const struct project_settings *project, unsigned server, struct slice response)
{
	struct marker marker;

	if (!slice_contains(response, SLICE("\"uri\"")))
		return response;
	if (json_try_parse(request->worker->json, response))
		return SLICE_NONE;
	marker = marker_of(request, project, server);
	visit(&marker, json_member(marker.json, 0, SLICE("result")), false);
	return finish(&marker);
}

struct slice mcp_mark_views(struct request *request, const struct project_settings *project, struct slice members)
{
	const struct iovec pieces[] = {iovec_of(SLICE("{")), iovec_of(members), iovec_of(SLICE("}"))};
	struct json_parser *json = request->worker->json;
	struct marker marker;
	struct mcp_found found;

	if (project->server_count == 1 || !slice_contains(members, SLICE("\"ui:")))
		return members;
	if (json_parse_pieces(json, &request->arena, pieces, 3))
		return SLICE_NONE;
	marker = marker_of(request, project, MCP_NO_SERVER);
	for (json_ref tool = json_first(json, json_first(json, 0)); tool != JSON_NONE; tool = json_next(json, tool)) {
		if (mcp_view_find(&marker.view, MCP_TOOLS, mcp_string(json, tool, SLICE("name")), &found))
			continue;
		marker.server = found.server;
		visit(&marker, tool, false);
	}
	members = finish(&marker);
	return members.data ? slice_of(members.data + 1, members.size - 2) : members;
}
