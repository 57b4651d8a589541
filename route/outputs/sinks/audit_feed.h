/* A node's audit log in its order, as JSON lines for a sink. */
#ifndef ROUTE_OUTPUTS_SINKS_AUDIT_FEED_H
#define ROUTE_OUTPUTS_SINKS_AUDIT_FEED_H

#include "route/outputs/sinks/transport.h"

/* A longer record loses `before` and `after`. Kafka would refuse one of a megabyte, and all later ones would wait. */
enum { AUDIT_RECORD_BYTES_MAX = 400 << 10, AUDIT_LINE_BYTES_MAX = 2 * AUDIT_RECORD_BYTES_MAX + 4096 };

/*
 * Reads the records after *last, and moves that to the batch's last one. The batch has room for `bytes_max` and
 * AUDIT_LINE_BYTES_MAX. Returns 0, or -EAGAIN if the store cannot be read, which the sender of receipts reports.
 * A table has a `region`, which may be empty, and other sinks have NULL.
 */
int audit_feed_read(struct sink_home *home, const char *region, struct ulid *last, struct feed_batch *batch);

#endif
