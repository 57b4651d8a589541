/*
 * A large document is parsed on an offload thread while its request waits, so that the shard serves others meanwhile.
 * Afterwards the shard's parser finds it ready (proto/json/json_ahead.h), until it is dropped.
 */
#ifndef ROUTE_ATTEMPT_LARGE_JSON_H
#define ROUTE_ATTEMPT_LARGE_JSON_H

#include "route/request/request.h"

enum { LARGE_JSON_BYTES = 512 * 1024 };

struct attempt;
struct large_json;

/* It has to drop `large`, now or later. The request is held, but may be gone. */
typedef void large_json_ready(void *user, struct large_json *large);

/* The document has to live as long as the request. False: memory is out, and ready() is not called. */
bool large_json_start(
	struct request *request, struct slice document, uint32_t values_max, large_json_ready *ready, void *user);
void large_json_drop(struct large_json *large);

/* One more drop is due. False, and none is: the view does not hold this document. */
bool large_json_hold(struct large_json *large);

/* Of one that is held: work() runs on the offload thread with the document's view, and ready() follows. */
typedef void large_json_work(void *user, struct json_parser *view);
void large_json_use(struct large_json *large, large_json_work *work, large_json_ready *ready);

/* large_answer.c: large_json_start() for what an attempt has collected; it is the user. False: the shard parses it
 * itself. */
bool large_answer_start(struct attempt *attempt, large_json_ready *ready);

/*
 * True: the translation of an answer that was parsed ahead is left for large_answer_write(), which the attempt's owner
 * calls as soon as it is served. `chat` is not read for embeddings.
 */
bool large_answer_defer(
	struct attempt *attempt, const struct chat_answer *chat, const struct chat_frame *frame, size_t capacity);

/* 0: attempt->pieces has the answer; -EINPROGRESS: call again after wake(); -EPROTO; -ENOMEM. */
int large_answer_write(struct attempt *attempt, void (*wake)(struct attempt *attempt));

#endif
