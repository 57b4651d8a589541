/*
 * What a provider will answer to one call, drawn from the seed: the bytes, how they are spread over time, and how far
 * they go before it all ends in another way.
 */
#ifndef FUZZ_SIM_PLAN_H
#define FUZZ_SIM_PLAN_H

#include "fuzz/sim/bytes.h"
#include "fuzz/sim/scenario.h"

enum plan_end { PLAN_KEEP, PLAN_CLOSE, PLAN_CUT /* as line_cut() */, PLAN_RESET, PLAN_STALL, PLAN_RESET_LATER };

enum day {
	DAY_GOOD,
	DAY_STATUS,      /* an error status */
	DAY_SILENT,      /* never a byte */
	DAY_HANGS_UP,    /* closes without a byte */
	DAY_RESETS,      /* or breaks the connection */
	DAY_STALLS,      /* stops in the middle */
	DAY_TRUNCATES,   /* closes in the middle */
	DAY_BREAKS,      /* breaks the connection in the middle */
	DAY_NONSENSE,    /* a body that is no answer */
	DAY_NO_HTTP,     /* bytes that are no HTTP */
	DAY_NO_END,      /* a stream without its finish reason */
	DAY_ERROR_EVENT, /* a stream with an error in it */
	DAYS
};

struct plan {
	struct bytes bytes;    /* the answer with its head and framing */
	bool done;             /* they have a stream's end marker */
	size_t whole_at;       /* so many of them are an answer to whom they reach */
	size_t text_from, text_to; /* where a stream's pieces of text lie in them */
	size_t end_at;         /* so many of them are sent */
	enum plan_end end;     /* then: KEEP waits for the next request */
	uint64_t delay_ns;     /* before the first byte */
	uint64_t thinking_ns;  /* before the first piece of text */
	uint64_t pause_max_ns; /* between pieces; 0: all at once */
	size_t piece_max_bytes;
	enum day day;     /* these two are plan_draw_day()'s */
	unsigned refusal; /* the status of DAY_STATUS; otherwise 0 */
};

enum { NO_ATTEMPT = UINT32_MAX };

/* What an upstream of another kind of call (kinds/kind.h) responds, before its day has its effect. */
struct reply {
	uint32_t attempt; /* index in the book, or NO_ATTEMPT */
	unsigned status;  /* 0: there is no head, since the connection is a WebSocket */
	const char *type;
	struct bytes headers, body; /* the body of a WebSocket or of its 101 is frames */
};

/* Fills in the attempt's own figures as well. */
void plan_draw(struct plan *plan, struct scenario *scenario, const struct call *call, struct attempt *attempt);

/* How many pieces of a stream's text have begun within so many of the plan's bytes. */
unsigned plan_deltas_within(const struct plan *plan, const struct attempt *attempt, size_t bytes);

/* For a reply the day comes first, since an upstream that refuses does no work. */
void plan_draw_day(struct plan *plan, struct scenario *scenario);
void plan_reply(struct plan *plan, struct scenario *scenario, const struct reply *reply);

#endif
