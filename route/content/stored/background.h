/*
 * The row of a response that runs in the background. It is all that the call and those who poll or cancel it share, so
 * they may be on different shards, processes or nodes. Each change replaces the row that was read: the first one wins.
 *
 *   running   {"process":"START","response":{...}}    START is when its process began, or zeros if that has ended
 *   stopped   {"response":{...}}                      it failed or was cancelled
 *   complete  as any stored response
 */
#ifndef ROUTE_CONTENT_STORED_BACKGROUND_H
#define ROUTE_CONTENT_STORED_BACKGROUND_H

#include "proto/json/arena.h"
#include "route/providers/dialects/api_error.h"

struct store;

enum background_state { BACKGROUND_RUNNING, BACKGROUND_LOST, BACKGROUND_STOPPED, BACKGROUND_COMPLETE };

enum background_state background_state_of(struct slice row);

/* On the row's own node. `own_ns` is when this process began. */
void background_mark_if_lost(char *row, size_t size, uint64_t own_ns, const struct store *store);

/* These return a padded row, with NULL data if out of memory. */
struct slice background_running_row(struct arena *arena, struct slice response, uint64_t process_ns);
/* From a row that is running or lost. `error` is NULL for a cancellation. Overwrites the view. */
struct slice background_stopped_row(
	struct arena *arena, struct json_parser *json, struct slice row, const struct api_error *error);

/* The row of a complete response whose input is too large to store. It says `store: false`. Overwrites the view. */
struct slice background_unstored_row(struct arena *arena, struct json_parser *json, struct slice response);

#endif
