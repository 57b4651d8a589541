/* Apart from shard.c, so that assert_on_shard() links neither the loop nor the clock into a test that has its own. */
#include "core/shard.h"

_Thread_local const struct shard *shard_current;
