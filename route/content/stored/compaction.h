/*
 * The result of /v1/responses/compact where the provider has no such call. The model's summary is sealed for the
 * workspace. It is opened before anything else reads a later request, so guardrails and providers see plain text.
 * Writing and opening overwrite the view, and run on any thread.
 */
#ifndef ROUTE_CONTENT_STORED_COMPACTION_H
#define ROUTE_CONTENT_STORED_COMPACTION_H

#include "route/content/stored/conversation.h"

/*
 * Turns a response with a summary into a compaction. Leaves *result alone if it is one already. 0; -EMSGSIZE if the
 * summary was cut short; -ENOMEM.
 */
int compaction_write(
	const struct conversation *conversation, const struct iovec *response, unsigned count, struct slice *result);

/* The view holds *body, which is replaced by a copy with its summaries opened. 0; -EBADMSG; -ENOMEM. */
int compaction_open(const struct conversation *conversation, struct slice *body);
struct api_error compaction_error(int err);

/* The newest table of placeholders (guardrails/summaries.h) in a request with sealed summaries. NULL data: none. */
struct slice compaction_last_table(const struct json_parser *request);

#endif
