/*
 * A call of any kind waits for money that other calls have reserved. Model calls wait in their queue
 * (route/serve/model/queue/money.c). The others pause here, and ask again.
 */
#ifndef ROUTE_SERVE_CALL_MONEY_WAIT_H
#define ROUTE_SERVE_CALL_MONEY_WAIT_H

#include "route/serve/call/call.h"

#define MONEY_STAGE_NS (45 * NS_PER_S) /* many load balancers close a connection that is silent for a minute */
#define MONEY_PAUSE_NS (250 * NS_PER_MS)

/*
 * The pause before a call asks for money again. Two calls that ask at once may each get a part of what the other needs,
 * and then both give it back. With equal pauses they would meet again without end, so a pause is drawn, from half of
 * `most_ns`. The queue draws its pauses for other room here too.
 */
uint64_t money_draw_pause_ns(const struct call *call, uint64_t most_ns);

/* Writes the call's first wait into its receipt. `scope` is static. */
void money_note_wait(struct call *call, const char *scope, int64_t reservation_nusd, uint32_t fitting_tokens);

/* Both read call->error. */
bool money_is_refused_by_run(const struct call *call);
bool money_is_refused_for_now(const struct call *call); /* only reservations are in its way */

/*
 * For a step to return once `limit`, or the call's run, has refused the call and call->error says why. Returns
 * CALL_REFUSE, or CALL_WAIT if ask_again() follows in the same step. The call keeps what it has been granted.
 * After a change of settings, a call in CALL_LIMIT_KEY goes back to CALL_USER or CALL_PRICE instead.
 */
enum call_step money_pause_or_refuse(
	struct call *call, const struct limit_request *limit, call_step_function *ask_again);

#endif
