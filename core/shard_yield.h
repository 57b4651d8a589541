/* For a service thread that shares its processor with a shard. */
#ifndef CORE_SHARD_YIELD_H
#define CORE_SHARD_YIELD_H

/* Lets a thread that waits for this processor go first. In the simulation it does nothing. */
void shard_yield(void);

#endif
