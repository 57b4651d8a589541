/*
 * Seeds from CONVERSATIONS_FROM on spend money as in spending.h, but most chats are turns of a few long conversations.
 * A turn appends to its conversation, and some also edit it, change its tools, or come with another key or model.
 *
 * The provider counts the body that it gets. Each model has its own bytes for a token, dense text has one, and the
 * messages before a summary are not counted.
 */
#ifndef FUZZ_SIM_CONVERSATIONS_H
#define FUZZ_SIM_CONVERSATIONS_H

#include "fuzz/sim/scenario.h"

#define CONVERSATIONS_FROM UINT64_C(6000000001)
#define KEY_OF_COLLEAGUE "gw_sim_colleague" /* only the workspace's budget covers it */

void conversations_draw(struct scenario *s); /* changes the drawn terms */

/* For a chat: draws its key and its model, and writes its body up to the end of its messages. */
void conversations_write_turn(struct scenario *s, struct call *call, struct bytes *json);

/* What a provider reads of a chat: the text of its last message, and its tokens. */
struct slice conversations_last_text(struct slice body);
unsigned conversations_count(struct slice body, unsigned model);

#endif
