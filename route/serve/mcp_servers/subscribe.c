/*
 * resources/subscribe and resources/unsubscribe of a legacy client, and its end. A legacy server is asked in the
 * client's session. For any other, the client's stream does the work, and the response waits for that.
 */
#include "route/control/endpoints/endpoint_table.h"
#include "route/serve/mcp_servers/sessions.h"
#include "route/serve/mcp_servers/stream.h"
#include "route/serve/request/page_events.h"
#include "route/serve/request/respond.h"

#define LOOK_NS (20 * NS_PER_MS)

/* It waits for the lists, and then for the server or the client's stream. It lies in its request's arena. */
struct subscribing {
	struct request *request;
	const struct project_settings *project;
	const struct mcp_caller *caller;
	mcp_spread *spread;
	struct slice id, uri;
	struct mcp_request asked; /* has the URI without its mark */
	struct mcp_lists_wait wait;
	struct mcp_exchange *exchange;
	struct timer timer;
	uint64_t answer_by_ns;
};

static struct mcp_subscriber_key client_of(
	const struct request *request, const struct project_settings *project, const struct mcp_caller *caller)
{
	return (struct mcp_subscriber_key){
		mcp_servers_of(request)->registry, project, caller, request_now_ns(request), request->key->team};
}

static bool is_uri(struct slice uri)
{
	return uri.size && uri.size <= MCP_NAME_BYTES_MAX && !memchr(uri.data, '\0', uri.size);
}

static void refuse(const struct subscribing *own, int32_t code, struct slice message)
{
	mcp_answer_error(own->request, 200, own->id, code, message);
}

static bool tell(struct request *request, const struct mcp_subscriber_key *client, enum mcp_update_kind kind,
	struct slice uri, mcp_spread *spread, mcp_update_spread *done)
{
	struct slice project = slice_of(client->project->id, strlen(client->project->id) + 1);
	struct text body = arena_text(&request->arena, project.size + uri.size);
	struct mcp_update update = {kind, slice_of_string(client->caller->key_id),
		slice_of(client->caller->name, MCP_CLIENT_NAME_BYTES), SLICE_NONE};

	text_append(&body, project, uri);
	update.body = text_slice(&body);
	return !body.full && spread(request, &update, done);
}

static void answer_or_look_again(struct subscribing *own, bool is_served)
{
	struct request *request = own->request;

	if (request->gone)
		return;
	if (is_served || request_now_ns(request) >= own->answer_by_ns)
		request_answer(request, 200, MEDIA_JSON,
			mcp_result_write(&request->arena, own->id, MCP_2025_11_25, SLICE_NONE));
	else
		timer_arm(request_timers(request), &own->timer, request_now_ns(request) + LOOK_NS);
}

static void on_asked(struct request *request, int result, struct slice)
{
	answer_or_look_again(request_handler(request, HANDLER_MCP_SUBSCRIBING), result != 0);
}

static void look(struct timer *timer)
{
	struct subscribing *own = container_of(timer, struct subscribing, timer);
	const struct mcp_subscriber_key client = client_of(own->request, own->project, own->caller);

	if (!own->spread || !tell(own->request, &client, MCP_UPDATE_AWAITED, SLICE_NONE, own->spread, on_asked))
		answer_or_look_again(own, mcp_subscriber_is_served(&client));
}

static void on_told(struct request *request, int, struct slice)
{
	struct subscribing *own = request_handler(request, HANDLER_MCP_SUBSCRIBING);

	look(&own->timer);
}

static void note(struct subscribing *own)
{
	const struct mcp_subscriber_key client = client_of(own->request, own->project, own->caller);
	bool subscribes = own->asked.method == MCP_SUBSCRIBE;
	int rc = mcp_subscriber_change(&client, own->uri, subscribes);

	own->answer_by_ns = client.now_ns + MCP_PATIENCE_NS;
	if (rc == -E2BIG)
		refuse(own, MCP_INVALID_PARAMS, SLICE("A client may subscribe to at most 256 URIs and 32 KiB."));
	else if (rc < 0)
		request_refuse_memory(own->request);
	else if (!own->spread)
		look(&own->timer);
	else if (!tell(own->request, &client, subscribes ? MCP_UPDATE_SUBSCRIBED : MCP_UPDATE_UNSUBSCRIBED, own->uri,
			 own->spread, on_told))
		request_refuse_memory(own->request);
}

static void on_message(void *owner, const struct mcp_message *message)
{
	mcp_exchange_refuse(((struct subscribing *)owner)->exchange, message);
}

static void on_response(void *owner, const struct mcp_message *response)
{
	struct subscribing *own = owner;
	struct request *request = own->request;

	if (response->kind == MCP_RESULT || !mcp_is_legacy(mcp_exchange_report(own->exchange)->session.revision))
		note(own);
	else
		request_answer(request, 200, MEDIA_JSON,
			mcp_response_rewrite(&request->arena, request->worker->json, response, own->asked.method,
				MCP_2025_11_25, own->id));
}

static void on_failed(void *owner, enum mcp_failure, const char *why)
{
	struct subscribing *own = owner;
	LOCAL_TEXT(message, 64 + UPSTREAM_CAUSE_BYTES);

	if (own->asked.method == MCP_UNSUBSCRIBE) {
		note(own);
		return;
	}
	text_format(&message, "The resource's server did not take the subscription: %s.", why);
	refuse(own, MCP_INTERNAL_ERROR, text_slice(&message));
}

static void ask_server(struct subscribing *own, struct mcp_server *server)
{
	static const struct mcp_exchange_handler handler = {on_message, on_response, on_failed};
	const struct mcp_ask ask = {.caller = own->caller, .request = &own->asked};

	own->exchange = mcp_exchange_open(server, &own->request->arena, &ask, &handler, own);
	if (!own->exchange)
		request_refuse_memory(own->request);
}

static void on_lists(struct mcp_lists_wait *wait)
{
	struct subscribing *own = container_of(wait, struct subscribing, wait);
	const struct mcp_view view = mcp_view_of(own->request, own->project);
	struct mcp_found found;
	struct mcp_server *server = mcp_view_find(&view, MCP_RESOURCES, own->uri, &found) == 0
					    ? mcp_view_server(&view, found.server)
					    : NULL;
	bool is_offered = server && server->shared->offers & MCP_OFFERS_SUBSCRIBE;

	own->asked.subject = found.name;
	if (is_offered && mcp_is_legacy(server->shared->revision))
		ask_server(own, server);
	else if (is_offered || own->asked.method == MCP_UNSUBSCRIBE)
		note(own);
	else if (server)
		refuse(own, MCP_METHOD_NOT_FOUND, SLICE("The resource's server offers no subscriptions."));
	else
		refuse(own, MCP_RESOURCE_NOT_FOUND,
			SLICE("Unknown resource. Use a URI from resources/list, or one that fits a template."));
}

static void on_broken(struct request *request, unsigned status)
{
	struct subscribing *own = request_handler(request, HANDLER_MCP_SUBSCRIBING);

	mcp_lists_cancel(&own->wait);
	mcp_exchange_cancel(own->exchange);
	timer_disarm(request_timers(request), &own->timer);
	page_broken(request, status);
}

void mcp_subscribe(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	struct slice id, const struct mcp_request *asked, mcp_spread *spread)
{
	static const struct request_events events = {.broken = on_broken, .done = page_done, .freed = page_freed};
	struct subscribing *own;

	if (!is_uri(asked->subject)) {
		mcp_answer_error(request, 200, id, MCP_INVALID_PARAMS,
			SLICE("`params.uri` must be a URI of at most 2048 bytes."));
		return;
	}
	own = arena_alloc(&request->arena, sizeof(*own));
	if (!own) {
		request_refuse_memory(request);
		return;
	}
	*own = (struct subscribing){.request = request,
		.project = project,
		.caller = caller,
		.spread = spread,
		.id = id,
		.uri = asked->subject,
		.asked = *asked,
		.wait.ready = on_lists};
	timer_init(&own->timer, look);
	request->events = &events;
	request_set_handler(request, HANDLER_MCP_SUBSCRIBING, own);
	if (mcp_lists_prepare(&own->wait, request, project, MCP_RESOURCES, own->uri))
		on_lists(&own->wait);
}

void mcp_client_opened(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_spread *spread)
{
	const struct mcp_subscriber_key client = client_of(request, project, caller);

	tell(request, &client, MCP_UPDATE_OPENED, slice_of(&request->id, sizeof(request->id)), spread, NULL);
}

void mcp_client_end(struct request *request, const struct project_settings *project, const struct mcp_caller *caller,
	mcp_spread *spread)
{
	const struct mcp_subscriber_key client = client_of(request, project, caller);
	const struct mcp_view view = mcp_view_of(request, project);

	mcp_subscriber_end(&client);
	for (unsigned i = 0; i < project->server_count; i++) {
		struct mcp_server *server = mcp_view_server(&view, i);

		if (server)
			mcp_sessions_end(server, caller);
	}
	if (spread)
		tell(request, &client, MCP_UPDATE_ENDED, SLICE_NONE, spread, NULL);
}

bool mcp_hear_update(struct worker *worker, const struct mcp_update *update)
{
	struct mcp_servers *own = call_shard_of(worker)->mcp_servers;
	const struct snapshot *current = own->current->shared;
	const struct key_settings *key = key_find_by_id(current->keys, update->key_id);
	struct slice uri = update->body, project_id = slice_cut(&uri, '\0');
	struct mcp_caller caller = {.key_id = key ? key->id : NULL};
	const struct mcp_subscriber_key client = {own->registry,
		key ? project_find(current->endpoints, project_id, key) : NULL, &caller, mcp_now_ns(own),
		key ? key->team : NULL};

	if (!client.project || update->name.size != sizeof(caller.name))
		return false;
	memcpy(caller.name, update->name.data, sizeof(caller.name));
	if (update->kind == MCP_UPDATE_AWAITED)
		return !mcp_subscriber_is_served(&client);
	if (update->kind == MCP_UPDATE_ENDED)
		mcp_subscriber_end(&client);
	else if (update->kind == MCP_UPDATE_OPENED && uri.size == sizeof(struct ulid))
		mcp_subscriber_supersede(&client, (const struct ulid *)uri.data);
	else if (is_uri(uri) && (update->kind == MCP_UPDATE_SUBSCRIBED || update->kind == MCP_UPDATE_UNSUBSCRIBED))
		mcp_subscriber_change(&client, uri, update->kind == MCP_UPDATE_SUBSCRIBED);
	return false;
}
