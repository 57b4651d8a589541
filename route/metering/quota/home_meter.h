/* A meter at its home. It stays there after its term, as the total that the next home inherits. */
#ifndef ROUTE_METERING_QUOTA_HOME_METER_H
#define ROUTE_METERING_QUOTA_HOME_METER_H

#include "route/metering/quota/node_internal.h"

struct home_meter {
	struct quota_node *node;
	uint64_t id, workspace, term; /* term 0: the meter was only inherited */
	struct limit_meter total;     /* the count that the home decides by */
	/*
	 * The members' counts and this term's grants, without what was inherited; NULL: nothing was. A count is added
	 * here and then merged, because an inherited total may hold it already.
	 */
	struct limit_meter *sum;
	char *name;
	size_t name_bytes;
	struct counted *counted;
	unsigned counted_count;
	uint64_t patience_ns; /* until then, asks wait for members that have not answered */
	struct list waiting;  /* grants */
	struct timer count_timer, idle_timer;
};

uint64_t quota_term_of(const struct quota_node *node, uint64_t workspace); /* 0: this node is not its home */

/* These make the meter if it is missing. False: out of memory. */
bool home_meter_prepare(struct quota_node *node, const struct quota_scope *scope, uint64_t workspace, uint64_t term);
bool home_meter_inherit(struct quota_node *node, uint64_t id, uint64_t workspace, struct limit_meter *total);

bool home_meter_is_counting(const struct home_meter *meter);

void quota_decide_waiting(struct home_meter *meter); /* home.c */

#endif
