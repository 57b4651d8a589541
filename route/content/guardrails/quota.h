/*
 * Shares a guardrail service's quota among teams. A service counts over 10 or 60 seconds, so a team that uses all of it
 * at once would make every other wait for the rest of that time.
 *
 * A node learns its part of the quota when the service refuses many questions: it is what the service has lately taken.
 * For a while the node then spreads its questions over the seconds, and a team may have only a multiple of what is left
 * for the others. The pace rises meanwhile, in case it was set too low.
 *
 * Any thread may call these functions, and none waits. Two threads may lose a count, which a pace can bear.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_QUOTA_H
#define ROUTE_CONTENT_GUARDRAILS_QUOTA_H

#include <stdatomic.h>
#include <stdint.h>

enum { GUARD_QUOTA_SERVICES = 16, GUARD_QUOTA_SECONDS = 64, GUARD_QUOTA_TEAM_SLOTS = 256 };

typedef _Atomic uint64_t dated_count; /* a second in the upper half, and a count in the lower */

struct guard_quotas { /* Starts zeroed. All members are private. */
	struct guard_quota {
		_Atomic uint64_t service;
		dated_count learned, refused;
		dated_count answered[GUARD_QUOTA_SECONDS], sent[2], sent_by_team[GUARD_QUOTA_TEAM_SLOTS][2];
	} services[GUARD_QUOTA_SERVICES];
};

struct guard_quota_user {
	struct guard_quota *quota; /* NULL: nothing is paced */
	unsigned window_s;
	uint64_t team; /* a hash */
	bool is_small; /* a check of few questions, such as an agent's turn, which goes before a large one */
};

struct guard_quota *guard_quota_find(struct guard_quotas *quotas, uint64_t service); /* by a hash; NULL: too many */

bool guard_quota_has_room(const struct guard_quota_user *user, uint32_t now_s);
void guard_quota_note_sent(const struct guard_quota_user *user, uint32_t now_s);
void guard_quota_note_reply(const struct guard_quota_user *user, uint32_t now_s, unsigned status);

#endif
