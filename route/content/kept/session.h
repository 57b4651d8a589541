/*
 * Sessions of endpoints: a session's messages are kept within its endpoint's bounds until its time is over, and go in
 * front of the next call's. A session belongs to the key that opened it. Of calls that run at the same time in one
 * session, the last to end is the one that it continues from. A row is a JSON list of messages.
 */
#ifndef ROUTE_CONTENT_KEPT_SESSION_H
#define ROUTE_CONTENT_KEPT_SESSION_H

#include "route/control/endpoints/endpoint_table.h"
#include "route/content/kept/kept.h"

enum { SESSION_ID_BYTES = 36 };

struct session { /* zeroed but for kept.scope and endpoint */
	struct kept kept;
	const struct endpoint *endpoint;
	char id[SESSION_ID_BYTES];
	/* Messages without the list's brackets: of earlier calls (NULL data: the session is new), and of this one. */
	struct slice history, said;
	struct slice row; /* that is to be kept */
};

/* Asks for the session of that id; with NULL data, begins a new one. */
enum kept_progress session_open(struct session *session, struct slice id, kept_done *done, struct api_error *refusal);

/* After done(). */
enum kept_progress session_take_history(struct session *session, struct api_error *refusal);

/* On any thread: write the row, with a chat completion or the text of a stream. Take the view. 0; -errno. */
int session_write_answer(struct session *session, const struct iovec *pieces, unsigned count);
int session_write_text(struct session *session, struct slice text);

/* False: the answer had no message, so nothing of the call is kept, and done() does not follow. */
bool session_keep(struct session *session, kept_done *done);

#endif
