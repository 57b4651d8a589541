/* Making a personal key for a person who has signed in: for /v1/me/keys, and for an agent's sign-in. */
#ifndef ROUTE_SERVE_LOCAL_HOLDER_KEYS_H
#define ROUTE_SERVE_LOCAL_HOLDER_KEYS_H

#include "route/serve/local/holder.h"

enum { KEY_ORDER_BODY_BYTES = 4096 };

/* Its texts lie in the request's arena, or are static. */
struct key_order {
	struct slice name; /* the tenancy checks it */
	struct slice team; /* NULL data: that of the person's first rule */
	bool device_flow;
};

/* As holder_admit(), but only for a person who has signed in and may make keys. False: refused. */
bool holder_admit_maker(struct request *request);

/* Reads a body that may have a `team`, and must have a `name` unless the order has one. False: refused. */
bool holder_read_order(struct request *request, struct key_order *order);

/* The settings of the key, in the request's arena. NULL data: refused. */
struct slice holder_print_key(struct request *request, const struct key_order *order);

/* The key that an agent's sign-in would end, because the person has as many as they may. NULL: none. */
const struct personal_key_settings *holder_replaced_key(const struct request *request);

/* Gets the tenancy's answer, also when the client has left. The answer is wiped when it returns. */
typedef void holder_key_made(void *context, const struct tenancy_ask *ask);

/* False: memory ran out, the request was refused, and `made` is not called. */
bool holder_make_key(
	struct request *request, struct slice settings, bool device_flow, holder_key_made *made, void *context);

/* The teams that the admitted holder may choose for a key, in the order of the rules. False: refused. */
bool holder_find_teams(struct request *request, struct strings *teams);

#endif
