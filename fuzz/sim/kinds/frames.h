/* WebSocket frames as actors write and read them: strictly and by rules of their own, so that the gateway's faults
 * show. */
#ifndef FUZZ_SIM_KINDS_FRAMES_H
#define FUZZ_SIM_KINDS_FRAMES_H

#include "fuzz/sim/bytes.h"

enum frame_sender { FROM_SERVER, FROM_CLIENT }; /* a client masks its frames */

enum {
	CLOSE_NORMAL = 1000,
	CLOSE_GOING_AWAY = 1001,
	CLOSE_POLICY = 1008,
	CLOSE_FAILED = 1011,
	CLOSE_TRY_LATER = 1013,
};

/* A text message, whose first `split_at` bytes have a frame of their own unless that is 0. */
void frames_add_text(struct bytes *out, struct slice text, enum frame_sender sender, size_t split_at);
void frames_add_close(struct bytes *out, unsigned code, enum frame_sender sender);

enum frames_found { FRAMES_MORE, FRAMES_TEXT, FRAMES_CLOSE, FRAMES_BAD };

struct frames {               /* zeroed is ready */
	struct bytes input;   /* its owner appends what arrives */
	struct bytes message; /* with FRAMES_TEXT */
	bool in_message;
	unsigned close_code; /* with FRAMES_CLOSE; 0: the frame has none */
	const char *problem; /* with FRAMES_BAD */
};

/* Takes the next message from the input. Pings and pongs are skipped. */
enum frames_found frames_next(struct frames *frames, enum frame_sender sender);
void frames_free(struct frames *frames); /* leaves it ready */

#endif
