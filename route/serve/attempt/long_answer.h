/*
 * An answer that takes several requests. Gemini 4 ends a request at a limit of its own with a token, and goes on when
 * it gets the same request again with that token. Its own clients do that themselves. For the others one attempt makes
 * all the requests, and its client sees one answer:
 *
 *   a request ends with a token -> sink->unfinished() -> attempt_go_on() -> the next request, or the end
 *
 * attempt->usage is always that of the latest request. The earlier ones are its items, so each is priced by itself.
 * An answer that cannot go on, for lack of money or because a request fails, is served as far as it came.
 */
#ifndef ROUTE_SERVE_ATTEMPT_LONG_ANSWER_H
#define ROUTE_SERVE_ATTEMPT_LONG_ANSWER_H

#include "core/timer.h"
#include "proto/llm/chat/chat.h"

struct attempt;

enum long_answer_state {
	LONG_ANSWER_HAS_TOKEN, /* the request that is being read has ended with one */
	LONG_ANSWER_WAITS,     /* for attempt_go_on() */
	LONG_ANSWER_GOES_ON,   /* a further request is due, or under way */
	LONG_ANSWER_UNPAID,    /* it ends, since no further request may be bought */
	LONG_ANSWER_BROKEN,    /* it ends, since a further request has failed */
	LONG_ANSWER_COMPLETE,  /* the provider has ended it */
};

struct long_answer {
	struct attempt *attempt;
	enum long_answer_state state;
	struct timer timer;      /* for what follows attempt_go_on() */
	struct slice first_body; /* without its closing brace */
	struct slice body_end;   /* the member with the token, and that brace */
	struct usage usage;      /* of all earlier requests */
	int64_t cost_nusd;       /* of those, for the sink to keep */
	/* Of an answer that is not streamed: what has come so far, copied out of the view. */
	struct chat owner;
	struct chat_answer answer;
	struct text last_text; /* of its last part, which the next request may extend */
	size_t kept_bytes;
};

#endif
