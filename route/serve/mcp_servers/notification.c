#include "route/serve/mcp_servers/notification.h"

#include "core/clock.h"
#include "core/share_tally.h"
#include "route/control/tenancy/tenant_index.h"
#include "route/serve/mcp_servers/transfer.h"
#include "route/serve/request/held.h"
#include "route/serve/request/offload.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { NOTIFICATIONS_MAX = 1536, RESPONSE_BYTES_MAX = 64 * 1024 };
#define NOTIFICATION_NS (10 * NS_PER_S)

/* It is freed at the first response, at a failure, or when the shard stops. */
struct notification {
	struct mcp_transfer transfer;
	struct mcp_servers *own;
	struct held_owner workspace;
	struct share_owner sender;
	struct holding held;
	struct arena arena;
	struct list link;
	struct request *waiting; /* NULL: none does */
	void (*done)(struct request *request, bool is_taken);
};

static struct held_owner find_owner(const struct holding *held)
{
	return container_of((struct holding *)(uintptr_t)held, struct notification, held)->workspace;
}

static void end(struct mcp_transfer *transfer)
{
	struct notification *notification = container_of(transfer, struct notification, transfer);

	mcp_transfer_close(transfer);
	list_remove(&notification->link);
	assert(notification->own->notification_count > 0);
	notification->own->notification_count--;
	arena_fini(&notification->arena);
	free(notification);
}

static void tell(struct mcp_transfer *transfer)
{
	struct notification *notification = container_of(transfer, struct notification, transfer);
	struct request *waiting = notification->waiting;

	notification->waiting = NULL;
	if (waiting)
		notification->done(waiting, transfer->status / 100 == 2);
}

static void on_message(struct mcp_transfer *transfer, const struct mcp_message *)
{
	tell(transfer);
	end(transfer);
}

static void on_failed(struct mcp_transfer *transfer, enum mcp_failure, const char *why)
{
	if (transfer->worker->log)
		log_event(transfer->worker->log, LOG_DEBUG, "a message did not reach an MCP server",
			LOG_TEXT("cause", slice_of_string(why)));
	tell(transfer);
	end(transfer);
}

/* `key_id` is NULL for the gateway's own messages. The workspace is the project's, and is compared apart. */
static struct share_owner sender_of(const struct snapshot *snapshot, const char *key_id)
{
	const struct key_settings *key =
		key_id ? tenant_index_item(snapshot->keys, TENANT_KEY, slice_of_string(key_id)) : NULL;

	return share_owner_of(NULL, key ? key->team : NULL, key_id);
}

/*
 * A workspace gets no more places than are left, a team no more than are left to its workspace, and a key likewise in
 * its team. So one whose servers never respond leaves room for the others.
 */
static bool has_room(const struct mcp_servers *own, uint64_t workspace, struct share_owner sender)
{
	unsigned taken = own->notification_count;

	list_for_each (notification, &own->notifications, struct notification, link) {
		bool of_team = notification->sender.team == sender.team;

		if (notification->workspace.id == workspace)
			taken += 1 + of_team + (of_team && notification->sender.key == sender.key);
	}
	return taken < NOTIFICATIONS_MAX;
}

bool mcp_may_notify(const struct request *request)
{
	return has_room(mcp_servers_of(request),
		workspace_held_owner(request->worker->services, request->key->workspace).id,
		sender_of(request->snapshot, request->key->id));
}

static struct slice keep(struct arena *arena, struct request *from, struct slice message)
{
	if (from && message.size >= OFFLOAD_BYTES && request_hand_over(from, message.data, arena))
		return message;
	return arena_copy(arena, message);
}

/* Returns as mcp_server_post(). `from` is the request that gives the message up, or NULL. */
static int start(struct mcp_server *server, enum http_method method, const struct mcp_server_session *session,
	struct request *from, struct slice message)
{
	static const struct mcp_transfer_handler handler = {tell, on_message, on_message, on_failed, NULL};
	struct mcp_servers *own = server->own;
	const struct held_owner workspace = workspace_held_owner(own->worker->services, server->project->workspace);
	const struct share_owner sender = sender_of(server->snapshot->shared, session->key_id);
	struct mcp_outgoing outgoing = {.method = method, .session = *session};
	struct notification *notification;
	int err;

	if (!has_room(own, workspace.id, sender))
		return -EDQUOT;
	notification = message.data ? malloc(sizeof(*notification)) : NULL;
	if (!notification)
		return -ENOMEM;
	notification->own = own;
	notification->waiting = NULL;
	notification->workspace = workspace;
	notification->sender = sender;
	notification->held = (struct holding){.find_owner = find_owner};
	list_append(&own->notifications, &notification->link);
	own->notification_count++;
	arena_init(&notification->arena, &own->worker->shard->arenas, REQUEST_ARENA_BYTES_MAX);
	notification->arena.holding = &notification->held;
	mcp_transfer_init(&notification->transfer, server, &notification->arena, &handler);
	notification->transfer.timeout_ns = NOTIFICATION_NS;
	notification->transfer.message_bytes_max = RESPONSE_BYTES_MAX;
	outgoing.session.id = arena_copy(&notification->arena, session->id);
	if (outgoing.session.id.data)
		outgoing.body = mcp_one_piece(keep(&notification->arena, from, message));
	if (outgoing.body.count) {
		mcp_transfer_start(&notification->transfer, &outgoing);
		return 0;
	}
	err = notification->held.refusal ? -EDQUOT : -ENOMEM;
	end(&notification->transfer);
	return err;
}

void mcp_notification_post(struct mcp_server *server, const struct mcp_server_session *session, struct slice message)
{
	start(server, HTTP_POST, session, NULL, message);
}

void mcp_notification_delete(struct mcp_server *server, const struct mcp_server_session *session)
{
	start(server, HTTP_DELETE, session, NULL, SLICE(""));
}

void mcp_notifications_cancel(struct mcp_servers *own)
{
	list_for_each_safe (notification, &own->notifications, struct notification, link)
		end(&notification->transfer);
}

void mcp_notification_await(struct request *request, void (*done)(struct request *request, bool is_taken))
{
	struct notification *last =
		container_of(mcp_servers_of(request)->notifications.prev, struct notification, link);

	last->waiting = request;
	last->done = done;
}

void mcp_notification_leave(const struct request *request)
{
	list_for_each (notification, &mcp_servers_of(request)->notifications, struct notification, link)
		if (notification->waiting == request)
			notification->waiting = NULL;
}

int mcp_server_post(struct request *request, const struct project_settings *project, unsigned server,
	const struct mcp_server_session *session, struct slice message)
{
	struct mcp_server *known = mcp_server_of(request, project, server);

	return known ? start(known, HTTP_POST, session, request, message) : -ENOMEM;
}
