/* What `tollgate top` knows at one moment: a summary, and the rows of each view. */
#ifndef TOOLS_TOLLGATE_TOP_FRAME_H
#define TOOLS_TOLLGATE_TOP_FRAME_H

#include "core/config_memory.h"
#include "tools/tollgate/cli/key_names.h"
#include "tools/tollgate/cli/table.h"

enum view_index { VIEW_MODELS, VIEW_DEPLOYMENTS, VIEW_KEYS, VIEW_CALLS, VIEW_COUNT };

/* The columns of models, keys and the summary. */
enum traffic_column {
	TRAFFIC_NAME,
	TRAFFIC_REQUESTS,
	TRAFFIC_RATE,
	TRAFFIC_ERRORS,
	TRAFFIC_P50,
	TRAFFIC_P95,
	TRAFFIC_P99,
	TRAFFIC_TTFT,
	TRAFFIC_TOKENS,
	TRAFFIC_SPEND,
};

struct view {
	const char *name;
	const char *path;                   /* the list in the admin API; NULL: built from receipts */
	const struct table_column *columns; /* a column's path is its name for --sort and --json */
	unsigned sort;                      /* the default column */
};

extern const struct view views[VIEW_COUNT];

/* A number is written as in JSON. NULL: there is no value. */
struct row {
	const char *cells[TABLE_COLUMNS_MAX];
};

struct rows {
	struct row *list;
	unsigned count;
};

struct frame {
	struct config_memory memory; /* owns all the members below */
	const char *node, *status;
	double now_s; /* by the gateway's clock */
	double uptime_s, in_flight, window_s;
	uint64_t read_ns;
	double receipts, receipts_per_s; /* as the store counts them; the rate since the previous frame, else 0 */
	bool sampled;                    /* the window holds more receipts than were read */
	unsigned breakers_open;
	struct row total;
	struct rows rows[VIEW_COUNT];
};

/* On failure returns false, and client->error says why. Call frame_fini() either way. */
bool frame_read(struct frame *frame, const struct frame *previous, struct client *client, struct key_names *names,
	unsigned window_s);
void frame_fini(struct frame *frame);

/* Sorts the view's rows that contain `filter` to the front, and returns them. Numbers descend, texts ascend. */
struct rows frame_select(struct frame *frame, enum view_index view, const char *filter, unsigned sort);

/* Members of the client's last response; NULL or NAN when there is none. */
const char *frame_text(struct frame *frame, const struct client *client, json_ref object, const char *path);
double frame_number(const struct client *client, json_ref object, const char *path);
double frame_time_s(const struct client *client, json_ref object, const char *path);

/* traffic.c: fills in the total, the models and the keys. */
bool traffic_read(struct frame *frame, struct client *client, struct key_names *names);

#endif
