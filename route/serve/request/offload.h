/*
 * Work that would hold a shard too long runs on an offload thread, which has the whole request to itself meanwhile: its
 * arena, its head and body, and its handler's state. The work touches nothing of the shard, and the shard nothing of
 * the request. So a client's leaving is reported afterwards, and the request's timers postpone themselves.
 */
#ifndef ROUTE_SERVE_REQUEST_OFFLOAD_H
#define ROUTE_SERVE_REQUEST_OFFLOAD_H

#include "route/serve/request/request.h"

enum { OFFLOAD_BYTES = 256 * 1024 }; /* smaller work stays on the shard; bench/stretches.py times it */

typedef void request_work(void *user);

/* The request's own parser, for use on either thread. NULL: out of memory, and nothing can be offloaded. */
struct json_parser *request_open_parser(struct request *request);
void request_close_parser(struct request *request);

/*
 * After request_open_parser(). The work begins when the shard's turn ends, so callers may finish what they are doing.
 * done() follows on the shard, also when the client has left.
 */
void request_offload(struct request *request, request_work *work, request_work *done, void *user);

/* For work() to call: the number of its lane, by which it finds what a shard keeps for each of them. */
unsigned request_lane(const struct request *request);

/* Call first in a timer's function. True: the request is offloaded, and the timer will expire again. */
bool request_postpones(const struct request *request, struct timer *timer);

/*
 * Takes over a large block of the heap, which counts like the arena's memory, and is wiped and freed with the request.
 * False: it is small enough to be copied, or memory ran out.
 */
bool request_adopt(struct request *request, char *block, size_t bytes);

/* As arena_make_temporary(), whichever thread allocated it; and the end of all temporary memory. */
void request_make_temporary(struct request *request, const void *memory);
void request_free_temporary(struct request *request);

/* As arena_take_over(), whichever thread allocated the memory. */
bool request_hand_over(struct request *request, const void *memory, struct arena *to);

void request_free_offload(struct request *request); /* for request.c */

#endif
