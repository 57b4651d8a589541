/* The words that all refusals for money share. */
#ifndef ROUTE_SERVE_CALL_REFUSAL_TEXT_H
#define ROUTE_SERVE_CALL_REFUSAL_TEXT_H

#include "route/serve/call/call.h"

enum { REFUSAL_BYTES = 3072 }; /* `refusal_note` may have 1,024 */

/* An amount with its unit, and with two decimals unless it is below a cent. The second rounds up. */
void limit_add_usd(struct text *message, const char *before, int64_t nusd);
void limit_add_most_usd(struct text *message, const char *before, int64_t nusd);

/* Ends the message of a 402 with the operator's note. Returns `otherwise` if it has no room. */
struct slice limit_end_message(const struct call *call, struct text *message, struct slice otherwise);

/* The operator's note at the end of an error's message, with the space before it; or nothing. */
struct slice limit_note_of(const struct call *call, const struct api_error *error);

#endif
