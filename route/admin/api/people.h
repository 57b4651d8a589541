/* A response about people. people.c or a cluster's merge gathers who has receipts, and people_page.c makes the page. */
#ifndef ROUTE_ADMIN_API_PEOPLE_H
#define ROUTE_ADMIN_API_PEOPLE_H

#include "route/admin/api/admin.h"
#include "store/search/people.h"

/* With it, a member of a cluster responds with the rows of store/search/people.h. Clients cannot send it. */
#define PEOPLE_ROWS_PARAMETER "rows"

enum people_order { PEOPLE_BY_ID, PEOPLE_BY_USED, PEOPLE_BY_LAST_SEEN };

/* A page lists the highest ranks first, and equal ones by their keys. */
struct people_position {
	uint64_t rank;
	struct slice key; /* as in struct people_seen */
};

/* It lives in its request's arena. Whoever fills `seen` frees it. */
struct people_page {
	struct request *request;
	struct store_query query;
	struct people_query terms;
	bool is_one;         /* the path names a person */
	struct slice person; /* then the id under which they count; else NULL data */
	bool wants_rows;
	struct slice team; /* whose settings are shown; NULL data: their own */
	enum people_order order;
	struct people_position after; /* NULL data in its key: the first page */
	uint64_t limit;
	struct people_seen seen;
	bool is_truncated; /* `seen` may lack people who have receipts */
	/* Outputs of people_page_make(). */
	int result; /* 0, -ENOENT: there is no such person, or an error of people_seen_add() */
	struct text json;
};

/* NULL: *wrong names the parameter that is invalid, or has NULL data if memory is out. */
struct people_page *people_page_read(struct request *request, struct slice parameters, struct slice *wrong);

/* For the offload thread. It leaves the JSON object open, with room for `more_bytes`. */
void people_page_make(struct people_page *page, size_t more_bytes);
void people_page_refuse(const struct people_page *page); /* by its result */

bool people_cursor_read(struct arena *arena, struct slice cursor, struct people_position *position);

#endif
