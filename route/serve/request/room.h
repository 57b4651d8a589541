/*
 * Waiting for memory. A request reserves what its next stage will need (core/held_bytes.h), and waits if its team has
 * no room: at its head, before it is sent, and while a large response arrives. Any thread may free memory, so each
 * wait has a timer and asks again. It is on no list, and holds its request until it has ended, so nobody has to cancel
 * it.
 */
#ifndef ROUTE_SERVE_REQUEST_ROOM_H
#define ROUTE_SERVE_REQUEST_ROOM_H

#include "route/serve/request/authenticate.h"
#include "route/serve/request/held.h"

/* It lies in its request's arena. */
struct room_wait {
	struct request *request;
	size_t bytes; /* that the request is to have in all */
	enum held_purpose purpose;
	uint64_t deadline_ns;                            /* a drain counts as the deadline; 0: there is none */
	bool (*is_needed)(const struct room_wait *wait); /* false ends the wait, without end() */
	void (*end)(struct room_wait *wait, bool found);
	struct timer poll;
};

static inline uint64_t room_deadline_ns(const struct request *request)
{
	return request_now_ns(request) + request->settings->http.memory_wait_ns;
}

void room_wait_start(struct room_wait *wait); /* after holding_reserve() has failed */

/* A body, its parsed form and its translation. */
enum { ROOM_BODY_COPIES = 3 };

bool request_reserve_or_wait(struct request *request, request_resume *resume); /* for the next function */

/*
 * For an identified call that has not begun. True: it waits with its body unread, and `resume` runs as after
 * request_identify(). If it has waited in vain, request_hold_first_bytes() fails.
 */
static inline bool request_waits_for_room(struct request *request, request_resume *resume)
{
	const struct http_head *head = &request->http->head;
	bool is_large = head->chunked ||
			(head->has_length && head->content_length > REQUEST_ALLOWANCE_BYTES / (ROOM_BODY_COPIES + 1));

	return (is_large || request_is_in_crowd(request)) && request_reserve_or_wait(request, resume);
}

#endif
