/* Between the files of this room. A gather lies in its request's arena, and belongs to that request's shard. */
#ifndef ROUTE_ADMIN_FANOUT_INTERNAL_H
#define ROUTE_ADMIN_FANOUT_INTERNAL_H

#include "core/clock.h"
#include "route/admin/api/rows.h"
#include "route/cluster/cluster.h"
#include "route/cluster/rpc.h"
#include "route/admin/fanout/byte_queue.h"
#include "route/admin/fanout/fanout.h"
#include "route/admin/fanout/part_message.h"
#include "route/admin/fanout/sum_row.h"

#include <sys/param.h>

/* One member's answer, as far as it has come. */
struct source {
	struct gather *gather;
	const struct cluster_member *member;
	struct cluster_call call;
	enum part_verb asking; /* 0: no call is under way */
	uint64_t asked_ns;
	unsigned status; /* 0: none yet */
	struct slice media_type;
	bool open;    /* the member has more */
	bool failed;  /* it counts as unanswered */
	bool named;   /* as unanswered, in the head of a stream */
	bool starved; /* the merge needs more, however much is queued */
	struct byte_queue queue;
	/* The merge's. */
	size_t line_bytes; /* of the queue's first line, once it was read */
	uint64_t lines;    /* taken so far */
	uint64_t position; /* that line's time in microseconds; of a live stream, the member's cursor */
	struct sum_row row;
	struct text row_texts;
};

/* Where a list of receipts goes on. Lists are by time, then by node id, then in the node's own order. */
struct list_cursor {
	uint64_t time_us, node;
	uint64_t ties; /* receipts of that time so far */
	char id[ULID_TEXT_BYTES];
};

typedef void gather_step(struct gather *gather);

struct gather {
	struct request *request;
	struct timer timer;
	uint64_t session;
	/* What the client asks. */
	struct text query; /* for the members: without node, and without a cursor of the cluster's */
	struct slice node, cursor, by;
	enum store_format format;
	bool has_format;
	uint64_t limit, offset, until_ns;
	/* The merge runs after each reply: at once with `eager`, else when every member has given a status or failed.
	 */
	gather_step *merge;
	bool eager, by_name;
	struct slice csv_head;
	struct list_cursor last;
	bool resuming;        /* the line of `last` has not come yet */
	uint64_t lines_asked; /* of each member, for a page */
	uint64_t rows;
	struct text out;
	size_t step_bytes;
	bool waits_for_client, finished;
	unsigned count;
	struct source sources[]; /* this node first */
};

/* routes.c: only those that are gathered. */
bool gather_find_route(enum http_method method, struct slice path, struct route_match *match);

/* fanout.c */
void gather_start(struct gather *gather);
/* True when all answers are whole, and no call is under way. It refuses the request if they grow too large. */
bool gather_has_all(struct gather *gather);
void gather_print_unanswered(const struct gather *gather, struct text *json); /* a member, with a comma before it */
size_t gather_frame_bytes(const struct gather *gather); /* enough for that and the rest of a list's frame */

/* These finish it. */
void gather_answer(struct gather *gather, unsigned status, struct slice media_type, struct slice body);
void gather_refuse_unanswered(struct gather *gather);
void gather_end(struct gather *gather); /* of a stream */

/* Streams. gather_goes_on() is false when the client is slow, or the step has had its share of the shard. */
bool gather_send_head(struct gather *gather, struct slice media_type);
void gather_write(struct gather *gather, struct slice bytes);
bool gather_goes_on(struct gather *gather);
void gather_take(struct source *source, size_t bytes);

gather_step merge_found, merge_sums, merge_audit;       /* merge_documents.c */
gather_step merge_alone, merge_newest, merge_sum_lines; /* merge_lines.c */
gather_step merge_events;                               /* merge_events.c */

bool list_cursor_read(struct slice text, struct list_cursor *cursor);
bool events_cursor_read(struct gather *gather);

#define MEDIA_CSV SLICE("text/csv; charset=utf-8")
#define MEDIA_LINES SLICE("application/x-ndjson")

#endif
