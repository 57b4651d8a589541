/*
 * Which node has written a run's rows, so that claims which nobody will settle do not stay open. Rows carry a tag and
 * no node, and a node gets a new tag when its machine starts. All of this is for the cluster's thread.
 *
 * Each node has one record of its latest tags. A forfeit repeats the lost node's record, and so ends with its next
 * start.
 *
 *   id: "tags"                      value: u32 boot number, then u32 tags with the present one first
 *   id: u64 node, u64 workspace     value: the same. Workspace 0 stands for all.
 */
#ifndef ROUTE_METERING_RUNS_WRITERS_H
#define ROUTE_METERING_RUNS_WRITERS_H

#include "route/metering/runs/peers.h"

void run_writers_register(struct run_service *service); /* before cluster_start() */

/* Frees what the node's calls hold of the runs of a workspace, or of all with 0. False: out of memory. */
bool run_writers_forfeit(struct cluster *cluster, uint64_t node, uint64_t workspace);

/* Ends the open claims of a run that were forfeited, or whose machine has started anew since. */
void run_writers_end_claims(const struct run_exchange *exchange, uint32_t now_s);

/*
 * Returns what the open claims of dead nodes hold of a run. No call should wait for that money. A node that has just
 * started counts as dead until its start is heard of here.
 */
int64_t run_writers_stranded_nusd(const struct run_exchange *exchange, uint32_t now_s);

#endif
