/* What the batch mode (top.c) and the interactive screen (screen.c) of `tollgate top` share. */
#ifndef TOOLS_TOLLGATE_TOP_TOP_H
#define TOOLS_TOLLGATE_TOP_TOP_H

#include "tools/tollgate/top/frame.h"

enum { TOP_LINE_BYTES = 2048 };

struct top {
	struct client client;
	struct key_names names;
	struct frame frame;
	unsigned interval_s, window_s;
	enum view_index view; /* VIEW_COUNT: all */
	unsigned sort[VIEW_COUNT];
	char filter[128];
};

/* On failure returns false and keeps the old frame; client.error says why. */
bool top_refresh(struct top *top);

void top_print_summary(const struct frame *frame, struct terminal terminal, FILE *to);
bool top_print_rows(enum view_index view, struct rows rows, unsigned selected, struct terminal terminal, FILE *to);

/* Runs until the user quits. 0 or -errno. */
int screen_run(struct top *top);

#endif
