/* The messages of quotas as bytes. Times are sent as durations, since nodes share no monotonic clock. */
#ifndef ROUTE_METERING_CLUSTER_LIMITS_MESSAGES_H
#define ROUTE_METERING_CLUSTER_LIMITS_MESSAGES_H

#include "core/codec.h"
#include "route/metering/cluster_limits/node.h"

enum { QUOTA_MESSAGE_BYTES = 448 }; /* fits the smallest datagram */

enum quota_verdict { QUOTA_GRANTED, QUOTA_REFUSED, QUOTA_COUNTING, QUOTA_VERDICTS };

struct quota_grant {
	enum quota_verdict verdict;
	uint64_t term; /* stands for the home's process and generation; never 0 */
	struct quota_amount amount;
	struct limit_answer answer;
};

/*
 * These write and read the parts of messages. A reader sets `bad` for a value out of its range. Names point into the
 * message, and what it reads into has to be zeroed.
 */
void quota_code_ask(struct codec codec, struct quota_ask *ask);
void quota_code_grant(struct codec codec, struct quota_grant *grant, uint64_t now_ns);
void quota_code_use(struct codec codec, struct quota_use *use);

/* These write and read what a meter's windows and day hold. Reading adds it to `meter`, dated up to 4 slots late. */
void quota_put_meter(struct packer *out, struct limit_meter *meter, const struct limit_time *time);
void quota_take_meter(struct unpacker *in, struct limit_meter *meter, const struct limit_time *time);

/*
 * These write and read a home's total, with its paces. It may pass through many homes, so its amounts are dated at most
 * one slot too late, unless `out` is too small for that. Reading overwrites `meter`.
 */
void quota_put_total(struct packer *out, struct limit_meter *meter, const struct limit_time *time);
void quota_take_total(struct unpacker *in, struct limit_meter *meter, const struct limit_time *time);

#endif
