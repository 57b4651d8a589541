/*
 * Endpoint sessions. A session's messages are stored, within the endpoint's limits, until it expires, and are prepended
 * to the next call's. A session belongs to the key that opened it. If calls in one session overlap, the session
 * continues from the last to end. A row is a JSON list of messages.
 */
#ifndef ROUTE_CONTENT_STORED_SESSION_H
#define ROUTE_CONTENT_STORED_SESSION_H

#include "route/control/endpoints/endpoint_table.h"
#include "route/content/stored/stored_content.h"

enum { SESSION_ID_BYTES = 36 };

struct session { /* Set kept.scope and endpoint, and zero the rest. */
	struct stored_content stored;
	const struct endpoint *endpoint;
	char id[SESSION_ID_BYTES];
	/* The messages of earlier calls (NULL data: a new session) and of this call, without the list's brackets. */
	struct slice history, said;
	struct slice row; /* the row to store */
};

/* Loads the session with this id; with NULL data, begins a new one. */
enum stored_progress session_open(
	struct session *session, struct slice id, stored_done *done, struct api_error *refusal);

/* After done(). */
enum stored_progress session_take_history(struct session *session, struct api_error *refusal);

/* Prepare the row from a chat completion or a stream's text, on any thread. Overwrite the view. 0 or -errno. */
int session_write_answer(struct session *session, const struct iovec *pieces, unsigned count);
int session_write_text(struct session *session, struct slice text);

/* False: the response had no message, so nothing of the call is stored, and done() does not follow. */
bool session_keep(struct session *session, stored_done *done);

#endif
