#include "route/serve/mcp_servers/notification.h"

#include "core/clock.h"
#include "route/serve/mcp_servers/transfer.h"
#include "route/serve/request/held.h"
#include "route/serve/request/offload.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

enum { NOTIFICATIONS_MAX = 1024, RESPONSE_BYTES_MAX = 64 * 1024 };
#define NOTIFICATION_NS (10 * NS_PER_S)

/* It is freed at the first response, at a failure, or when the shard stops. */
struct notification {
	struct mcp_transfer transfer;
	struct mcp_servers *own;
	struct held_owner workspace;
	uint64_t key; /* a hash of its id */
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

static void on_message(struct mcp_transfer *transfer, const struct mcp_message *message)
{
	(void)message;
	tell(transfer);
	end(transfer);
}

static void on_failed(struct mcp_transfer *transfer, enum mcp_failure failure, const char *why)
{
	(void)failure;
	if (transfer->worker->log)
		log_event(transfer->worker->log, LOG_DEBUG, "a message did not reach an MCP server",
			LOG_TEXT("cause", slice_of_string(why)));
	tell(transfer);
	end(transfer);
}

static uint64_t hash_key(const char *key_id)
{
	return seeded_hash(0, slice_of_string(key_id ? key_id : ""));
}

/*
 * A workspace gets no more places than are left, and a key no more than are left to its workspace. So one whose servers
 * never respond leaves room for the others.
 */
static bool has_room(const struct mcp_servers *own, uint64_t workspace, uint64_t key)
{
	unsigned taken = own->notification_count;

	list_for_each (notification, &own->notifications, struct notification, link)
		if (notification->workspace.id == workspace)
			taken += 1 + (notification->key == key);
	return taken < NOTIFICATIONS_MAX;
}

bool mcp_may_notify(const struct request *request)
{
	return has_room(mcp_servers_of(request),
		workspace_held_owner(request->worker->services, request->key->workspace).id,
		hash_key(request->key->id));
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
	struct mcp_outgoing outgoing = {.method = method, .session = *session};
	struct notification *notification;
	int err;

	if (!has_room(own, workspace.id, hash_key(session->key_id)))
		return -EDQUOT;
	notification = message.data ? malloc(sizeof(*notification)) : NULL;
	if (!notification)
		return -ENOMEM;
	notification->own = own;
	notification->waiting = NULL;
	notification->workspace = workspace;
	notification->key = hash_key(session->key_id);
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
