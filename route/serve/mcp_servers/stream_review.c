/* Brings a stream's digests and feeds up to date with the cache, the configuration and the client's subscriptions. */
#include "core/seeded_hash.h"
#include "route/serve/mcp_servers/feed.h"
#include "route/serve/mcp_servers/greeting.h"
#include "route/serve/mcp_servers/links.h"
#include "route/serve/mcp_servers/sessions.h"
#include "route/serve/mcp_servers/stream.h"

#include <errno.h>

static bool needs(const struct mcp_stream *stream, enum mcp_list_kind kind)
{
	return stream->wants[kind] || (stream->uris.size && !mcp_list_traits[kind].has_prefix);
}

bool mcp_stream_has_lists(const struct mcp_stream *stream, const struct mcp_view *view)
{
	bool has_all = true;

	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++)
		if (needs(stream, kind) &&
			mcp_view_refresh(view, kind, stream->request->received_ns) > mcp_now_ns(view->own))
			has_all = false;
	for (unsigned i = 0; i < view->project->server_count; i++) {
		const struct mcp_server *server = mcp_view_server(view, i);

		if (server && server->shared->watched && !server->shared->watch_tried)
			has_all = false;
	}
	return has_all;
}

static uint64_t digest_inputs(const struct mcp_stream *stream, const struct mcp_view *view)
{
	uint64_t digest =
		seeded_hash_u64(seeded_hash_u64(1, view->own->configuration_count), stream->subscriber->version);

	for (unsigned i = 0; i < view->project->server_count; i++) {
		struct mcp_server *server = mcp_view_server(view, i);

		for (unsigned kind = 0; server && kind < MCP_LIST_KINDS; kind++) {
			const struct mcp_cached *cached = mcp_server_cached(server, kind);

			digest = seeded_hash_u64(digest, (cached->list ? cached->list->digest : 1) +
								 2 * cached->unseen_changes + cached->failed);
		}
	}
	return digest;
}

static uint64_t digest_list(const struct mcp_view *view, enum mcp_list_kind kind)
{
	struct mcp_lineup lineup;
	uint64_t digest = 0;

	mcp_view_line_up(view, kind, &lineup);
	for (unsigned i = 0; i < view->project->server_count; i++) {
		const struct mcp_list *list = lineup.lists[i];

		for (uint32_t k = 0; list && k < list->count; k++)
			if (mcp_lineup_shows(&lineup, i, &list->entries[k]))
				digest =
					seeded_hash_u64(digest, list->entries[k].digest + lineup.unseen_changes[i] + 1);
	}
	return digest;
}

static struct mcp_feed *find_feed(struct list *feeds, const struct mcp_server *server)
{
	list_for_each (feed, feeds, struct mcp_feed, link)
		if (feed->server == server)
			return feed;
	return NULL;
}

/* Moves the server's feed from `old` to the stream, or opens one. False: out of memory. */
static bool keep_feed(struct mcp_stream *stream, struct list *old, struct mcp_server *server, struct slice uris)
{
	struct mcp_feed *feed = find_feed(old, server);

	if (!feed)
		feed = mcp_feed_open(server, &stream->caller, uris, &mcp_stream_feed_handler, stream);
	if (!feed)
		return false;
	list_remove(&feed->link);
	list_append(&stream->feeds, &feed->link);
	mcp_feed_pause(feed, stream->is_congested);
	return mcp_feed_set_uris(feed, uris);
}

/* A legacy client also hears what a server says in its own session, as it would without the gateway. */
static bool arrange_feeds(struct mcp_stream *stream, const struct mcp_view *view, struct slice uris)
{
	uint64_t heard = stream->relay ? mcp_usable_servers(view->project, view->key) : 0;
	unsigned owners[MCP_URIS_MAX], count = 0;
	char memory[MCP_URIS_BYTES_MAX];
	struct list old;
	bool has_memory = true;

	for (struct slice rest = uris; rest.size; count++) {
		struct mcp_found found;

		owners[count] = mcp_view_find(view, MCP_RESOURCES, slice_cut(&rest, '\0'), &found) == 0 ? found.server
													: MCP_NO_SERVER;
	}
	list_init(&old);
	list_append_all(&old, &stream->feeds);
	for (unsigned i = 0; has_memory && i < view->project->server_count; i++) {
		struct mcp_server *server = mcp_view_server(view, i);
		struct text its = text_over(memory, sizeof(memory));
		struct slice rest = uris;

		for (unsigned k = 0; server && k < count; k++) {
			struct slice uri = slice_cut(&rest, '\0');

			if (owners[k] == i && server->shared->offers & MCP_OFFERS_SUBSCRIBE) {
				text_add(&its, mcp_link_read(view->project, uri).uri);
				text_char(&its, '\0');
			}
		}
		if (its.size ||
			(server && heard >> i & 1 &&
				(mcp_caller_session(&stream->caller, server) || mcp_server_keeps_sessions(server))))
			has_memory = keep_feed(stream, &old, server, text_slice(&its));
	}
	list_take_each (feed, &old, struct mcp_feed, link)
		mcp_feed_close(feed);
	return has_memory;
}

static int review_all(struct mcp_stream *stream, const struct mcp_view *view)
{
	LOCAL_TEXT(subscribed, MCP_URIS_BYTES_MAX);
	int changed = 0;

	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++) {
		uint64_t digest = stream->wants[kind] ? digest_list(view, kind) : 0;

		changed |= (digest != stream->seen[kind]) << kind;
		stream->seen[kind] = digest;
	}
	stream->version = mcp_subscriber_read(view->own->registry, stream->subscriber, &subscribed);
	return arrange_feeds(stream, view, stream->id.data ? stream->uris : text_slice(&subscribed)) ? changed
												     : -ENOMEM;
}

int mcp_stream_review(struct mcp_stream *stream, const struct mcp_view *view)
{
	uint64_t inputs;
	int changed = 0;

	for (unsigned kind = 0; kind < MCP_LIST_KINDS; kind++)
		if (needs(stream, kind))
			mcp_view_maintain(view, kind);
	inputs = digest_inputs(stream, view);
	if (inputs != stream->inputs)
		changed = review_all(stream, view);
	stream->inputs = inputs;
	stream->is_settling = false;
	list_for_each (feed, &stream->feeds, struct mcp_feed, link)
		stream->is_settling |= !feed->was_tried;
	if (!stream->is_settling)
		stream->subscriber->applied = stream->version;
	return changed;
}
