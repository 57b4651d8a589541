/*
 * Waiting: seeds from WAITING_FROM on. Each is an ordinary history, a race or one that spends money, with all their
 * faults and checks, in which calls may wait for room and providers often take only a few at once.
 *
 * A quarter are races for shares, without faults. Three keys with the weights 1, 2 and 4 always have calls waiting: at
 * the providers, or at their workspace's rate or concurrency. Each key's calls have a size of their own.
 * No call may be refused, and the providers must count tokens in the ratio of the weights.
 */
#ifndef FUZZ_SIM_WAITING_H
#define FUZZ_SIM_WAITING_H

#include "fuzz/sim/scenario.h"

#define WAITING_FROM UINT64_C(7000000001)
#define KEY_OF_SHARE "gw_sim_share_" /* and its index */

static inline bool is_shared_out(const struct scenario *s)
{
	return s->terms.waiting.shared_at != SHARED_NOWHERE;
}

void waiting_draw(struct scenario *s); /* over terms that are drawn */
void waiting_print(const struct scenario *s, FILE *file);

/* Parts of the configuration, if is_shared_out(). */
void waiting_print_workspace(const struct scenario *s, struct bytes *yaml);
void waiting_print_keys(struct bytes *yaml);

uint64_t waiting_extra_ns(const struct scenario *s); /* by which waiting may delay a client's last call */
bool waiting_explains_status(const struct scenario *s, const struct call *call);
bool waiting_shares_hold(const struct scenario *s, char *how, size_t how_bytes); /* of the whole history */
void waiting_count_shares(const struct scenario *s, uint64_t tokens[SHARES]);    /* adds to them */

/* What the races for shares among many seeds came to. It starts zeroed. */
struct share_totals {
	unsigned race_count;
	double least[SHARES], most[SHARES]; /* a key's tokens over those of the first */
};
void waiting_add_shares(struct share_totals *totals, const uint64_t tokens[SHARES]);
void waiting_print_shares(const struct share_totals *totals, FILE *file);

#endif
