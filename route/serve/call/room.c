/* A step's wait for memory: see route/serve/request/room.h. */
#include "route/serve/call/shared.h"

#include "route/serve/request/room.h"

struct step_wait {
	struct room_wait room;
	struct call *call;
	enum call_step step;
	call_step_function *found, *lacking;
};

static bool is_needed(const struct room_wait *room)
{
	const struct step_wait *wait = (const struct step_wait *)room;

	return wait->call->step == wait->step;
}

static void end(struct room_wait *room, bool found)
{
	const struct step_wait *wait = (const struct step_wait *)room;

	call_resume(wait->call, found ? wait->found : wait->lacking);
}

enum call_step call_await_room(
	struct call *call, size_t more_bytes, call_step_function *found, call_step_function *lacking)
{
	struct request *request = call->request;
	const struct room_wait room = {.request = request,
		.bytes = request->held.bytes + more_bytes,
		.purpose = HELD_BEGUN,
		.deadline_ns = room_deadline_ns(request),
		.is_needed = is_needed,
		.end = end};
	struct step_wait *wait;

	if (holding_reserve(&request->held, room.bytes, room.purpose))
		return found(call);
	wait = arena_alloc(&request->arena, sizeof(*wait));
	if (!wait)
		return lacking(call);
	*wait = (struct step_wait){room, call, call->step, found, lacking};
	room_wait_start(&wait->room);
	return CALL_WAIT;
}
