/* Streams the audit log in pieces from the tenancy's thread, no faster than the client reads. */
#include "route/admin/api/admin.h"

#include "route/serve/request/authenticate.h"
#include "route/serve/request/capture.h"
#include "route/serve/request/page_events.h"

#include <stdlib.h>

struct reading {
	struct tenancy_ask ask;
	struct request *request;
	bool waits_for_client;
};

static void ask_piece(struct reading *reading)
{
	reading->waits_for_client = false;
	request_hold(reading->request);
	tenancy_ask_start(reading->request->worker->services->tenancy, &reading->ask);
}

static void send_piece(struct reading *reading)
{
	struct request *request = reading->request;
	const struct tenancy_ask *ask = &reading->ask;
	struct slice piece = slice_of(ask->answer, ask->answer_bytes);
	struct slice media_type = ask->csv ? SLICE("text/csv; charset=utf-8") : MEDIA_JSON;
	struct response response;
	bool has_room;

	if (!request->head_sent && !ask->audit.more) {
		request_answer(request, 200, media_type, arena_copy(&request->arena, piece));
		return;
	}
	if (!request->head_sent) {
		response_init(&response, request, 200, media_type);
		if (response.headers.full) {
			request_refuse_memory(request);
			return;
		}
		request_send_head(request, &response);
	}
	has_room = page_write(request, piece);
	if (!ask->audit.more)
		request_end(request);
	else if (has_room)
		ask_piece(reading);
	else
		reading->waits_for_client = true;
}

static void on_piece(struct tenancy_ask *ask)
{
	struct reading *reading = container_of(ask, struct reading, ask);
	struct request *request = reading->request;
	char *piece = ask->answer;

	if (!request->gone) {
		if (piece)
			send_piece(reading);
		else if (request->head_sent)
			request_break(request);
		else
			page_refuse_ask(request, ask);
	}
	free(piece);
	request_release(request);
}

static void on_drained(struct request *request)
{
	struct reading *reading = request_handler(request, HANDLER_AUDIT_READING);

	if (reading->waits_for_client)
		ask_piece(reading);
}

void admin_audit(struct request *request)
{
	static const struct request_events events = {
		.drained = on_drained, .broken = page_broken, .done = page_done, .freed = page_freed};
	struct reading *reading = arena_alloc(&request->arena, sizeof(*reading));
	struct slice query = arena_copy(&request->arena, request->http->head.query);

	if (!reading || !query.data) {
		request_refuse_memory(request);
		return;
	}
	reading->ask = (struct tenancy_ask){
		.shard = request->worker->shard, .done = on_piece, .verb = TENANCY_AUDIT, .query = query};
	request_actor(request, &reading->ask.actor);
	reading->request = request;
	request_set_handler(request, HANDLER_AUDIT_READING, reading);
	request->events = &events;
	ask_piece(reading);
}
