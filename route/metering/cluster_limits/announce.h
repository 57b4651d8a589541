/*
 * Keeps limits through a takeover, in which a home's meters are lost with it. A home may grant a small margin of each
 * limit by itself. Any more waits until a majority of the voters holds a total that includes it. A successor counts a
 * majority too, so it hears of the last such total, and it adds the margin. For each meter:
 *
 *   granted by the old home <= announced total + margin <= the successor's count
 *
 * A home announces when half of its margin is used, so few requests wait. An announcement is a QUOTA_TRANSFER with two
 * more fields, which the reply repeats. Voters keep the totals in memory alone.
 */
#ifndef ROUTE_METERING_CLUSTER_LIMITS_ANNOUNCE_H
#define ROUTE_METERING_CLUSTER_LIMITS_ANNOUNCE_H

#include "route/metering/cluster_limits/home_meter.h"

/* Call when the count is over, before each grant. Before a term's first, it adds the margin of a replaced home. */
void announce_begin(struct home_meter *meter, const struct limit_scope *scope);

/* Adds a grant to the meter. Returns the mark that a majority has to hold before the grant may be sent. */
struct quota_mark announce_grant(
	struct home_meter *meter, const struct limit_scope *scope, const struct quota_amount *amount);

/* Whether a majority holds that mark. If not, this announces it, or repeats an announcement that seems lost. */
bool announce_is_held(struct home_meter *meter, struct quota_mark mark);

/* `in` is after the meter's id. */
void announce_on_reply(struct quota_node *node, uint64_t from, uint64_t id, struct unpacker *in);

#endif
