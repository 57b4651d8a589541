/*
 * Routes: a method and a path, who may ask, and the handler. Each room that serves requests has tables of its own,
 * which end with a row of zeros; route/gateway/service.c joins them.
 */
#ifndef ROUTE_SERVE_REQUEST_ROUTE_H
#define ROUTE_SERVE_REQUEST_ROUTE_H

#include "route/serve/request/request.h"

enum route_access { ACCESS_OPEN, ACCESS_KEY, ACCESS_ADMIN, ACCESS_SCIM };

/* What an admin route does for an admin who is bound to teams or workspaces. The default keeps them out. */
enum route_bounds : uint8_t {
	BOUNDS_CLOSED,     /* 403 */
	BOUNDS_NEEDLESS,   /* it shows no tenant's name or amount */
	BOUNDS_TENANTS,    /* it finds tenants through route/control/tenancy/bounds.h */
	BOUNDS_WORKSPACES, /* the same, and a team's admin always gets 403 or 404 */
	BOUNDS_REFUSED,    /* the same, and any bound admin does */
	BOUNDS_CALLS,      /* it shows the calls that bounds_cover(), as every query of the store does */
};

struct route {
	enum http_method method;
	struct slice path; /* "*" stands for one segment; "**" for one or more */
	enum route_access access;
	uint32_t permission;     /* enum key_scope of a key, enum admin_action of an admin token */
	uint64_t body_bytes_max; /* of a page; 0: it takes none */
	uint8_t subject, verb;   /* for a handler of several routes */
	enum route_bounds bounds;
	bool streams;    /* its handler takes the body as it comes, and bounds it */
	bool takes_form; /* its body is a URL-encoded form, and not JSON */
	bool is_costly;  /* it waits for its turn on a busy shard even without a key */
	/* The head is there. NULL: it is a page, whose caller and media type are checked before its body is read. */
	void (*begin)(struct request *request);
	void (*handle)(struct request *request);                         /* the body is there */
	const struct dialect *dialect;                                   /* of a call's client; NULL: that of its API */
	void (*print)(const struct request *request, struct text *json); /* for the handler page_print() */
};

struct route_match {
	const struct route *route; /* NULL: none so far */
	struct slice argument;
	struct slice deployment; /* as in struct request */
	unsigned allowed;        /* 1 << enum http_method, of the routes that have the path with another method */
};

/* Finds the first route of a list of tables, which ends with NULL. HEAD goes where GET goes. */
bool route_find(
	const struct route *const *tables, enum http_method method, struct slice path, struct route_match *match);

/* The same among the routes whose paths begin with `base`, for a path that leaves it out. */
bool route_find_below(const struct route *const *tables, struct slice base, enum http_method method, struct slice path,
	struct route_match *match);

/* As "GET /admin/keys/{id}". */
void route_print(const struct route *route, struct text *text);

/* Whether the body is announced as JSON, or as a form where one is wanted. The second also refuses an encoding. */
bool request_check_content_type(const struct request *request, bool form, struct api_error *refusal);
bool request_check_media_type(const struct request *request, bool form, struct api_error *refusal);

#endif
