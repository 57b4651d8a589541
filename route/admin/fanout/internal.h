/* Shared by the files of this folder. A fanout lives in its request's arena, and belongs to that request's shard. */
#ifndef ROUTE_ADMIN_FANOUT_INTERNAL_H
#define ROUTE_ADMIN_FANOUT_INTERNAL_H

#include "core/clock.h"
#include "route/admin/api/people.h"
#include "route/admin/api/rows.h"
#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"
#include "route/admin/fanout/byte_queue.h"
#include "route/admin/fanout/fanout.h"
#include "route/admin/fanout/part_message.h"
#include "route/admin/fanout/sum_row.h"

#include <sys/param.h>

/* One member's response, as far as it has arrived. */
struct source {
	struct fanout *fanout;
	const struct cluster_member *member;
	struct cluster_call call;
	enum part_verb asking; /* 0 if no call is in flight */
	uint64_t asked_ns;
	unsigned status; /* 0: none yet */
	struct slice media_type;
	bool open;      /* the member has more */
	bool failed;    /* The member counts as unanswered. */
	bool excused;   /* It has failed, but the response lacks nothing of it. */
	bool named;     /* The stream's head listed the member as unanswered. */
	bool starved;   /* the merge needs more, however much is queued */
	bool subtracts; /* Two other sources both have its sums. */
	struct byte_queue queue;
	/* The state of the merge. */
	size_t line_bytes; /* the size of the queue's first line, once it was read */
	uint64_t lines;    /* taken so far */
	uint64_t position; /* that line's time in microseconds; in a live stream, the member's cursor */
	struct sum_row row;
	struct text row_texts;
};

/* Where a list of receipts resumes. Lists are sorted by time, then by node id, then in the node's own order. */
struct list_cursor {
	uint64_t time_us, node;
	uint64_t ties; /* receipts seen so far with that time */
	char id[ULID_TEXT_BYTES];
};

/* What the totals of absent nodes are asked about a route's query. */
enum absent_question { ABSENT_SETTLED, ABSENT_SPEND, ABSENT_CALLS, ABSENT_RECEIPT };

typedef void fanout_step(struct fanout *fanout);

struct fanout {
	struct request *request;
	struct timer timer;
	uint64_t session;
	/* The client's request. */
	struct slice path; /* that the members are asked for */
	struct text query; /* sent to the members, without `node` and without a cluster cursor */
	struct slice node, cursor, by, then;
	enum store_format format;
	bool has_format, all_nodes;
	uint64_t limit, offset, until_ns;
	/* The merge runs after each reply: at once with `eager`, else once all members sent a status or failed. */
	fanout_step *merge;
	bool eager, by_name;
	void (*respond)(struct request *request, struct slice sums); /* NULL: the merged sums are the response */
	struct live_feed *live; /* set for /admin/live, whose watchers are no requests in flight */
	struct slice csv_head;
	unsigned key_place; /* from 1, among the names of a row of CSV whose last cell names its key; 0: none */
	bool names_teams;   /* as in struct spend_export */
	struct people_page *people;
	struct list_cursor last;
	bool resuming;        /* the line of `last` has not come yet */
	uint64_t lines_asked; /* lines or runs requested from each member for a page */
	uint64_t rows;
	uint64_t expired_requests; /* the sum of the members' */
	struct text out;
	size_t step_bytes;
	bool waits_for_client, finished;
	enum absent_question absent;
	bool asked_absent;
	unsigned default_days; /* how far back the members search without `since`; 0: to the beginning */
	struct slice *gone;    /* the former members whose share is missing */
	unsigned gone_count;
	unsigned count;
	struct source sources[]; /* this node first; last the totals of absent nodes, and what counts twice */
};

/* routes.c: finds only the routes that fan out. */
bool fanout_find_route(enum http_method method, struct slice path, struct route_match *match);

/* absent.c: call it once the failed members are known. False: the fanout advances again when it is true. */
bool fanout_knows_absent(struct fanout *fanout);

/* fanout.c */
void fanout_start(struct fanout *fanout);
void fanout_ask_again(struct fanout *fanout, struct slice more_query); /* once all responses are complete */
void fanout_advance(struct fanout *fanout);
/* True when all responses are complete and no call is in flight. Rejects the request if they grow too large. */
bool fanout_has_all(struct fanout *fanout);
bool fanout_lacks_member(const struct fanout *fanout); /* a member that may have a share did not respond */
void fanout_print_unanswered(const struct fanout *fanout, struct text *json); /* a JSON member, with a leading comma */
size_t fanout_frame_bytes(const struct fanout *fanout); /* room for that member and the rest of a list's frame */

/* These finish the fanout. */
void fanout_answer(struct fanout *fanout, unsigned status, struct slice media_type, struct slice body);
void fanout_refuse_unanswered(struct fanout *fanout);
void fanout_end(struct fanout *fanout); /* ends a stream */

/* Streams. fanout_goes_on() is false when the client is slow, or this step has used its share of the shard's time. */
bool fanout_send_head(struct fanout *fanout, struct slice media_type);
void fanout_write(struct fanout *fanout, struct slice bytes);
bool fanout_goes_on(struct fanout *fanout);
void fanout_take(struct source *source, size_t bytes);

fanout_step merge_found, merge_sums, merge_runs, merge_rows, merge_audit; /* merge_documents.c */
fanout_step merge_alone, merge_newest, merge_sum_lines;                   /* merge_lines.c */
fanout_step merge_events;                                                 /* merge_events.c */
fanout_step merge_people, merge_trails;                                   /* merge_people.c */
fanout_step merge_latency;                                                /* merge_latency.c */

bool list_cursor_read(struct slice text, struct list_cursor *cursor);
bool events_cursor_read(struct fanout *fanout);

#define MEDIA_CSV SLICE("text/csv; charset=utf-8")
#define MEDIA_LINES SLICE("application/x-ndjson")

#endif
