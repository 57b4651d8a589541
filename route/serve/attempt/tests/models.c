/* See models.h. */
#include "route/serve/attempt/tests/models.h"

struct model_shard models;

static void open_models(void)
{
	memset(&models, 0, sizeof(models));
	assert_int_equal(model_shard_init(&models, &calls), 0);
}

static void check_idle(void)
{
	assert_int_equal(models.attempts.gathered_size, 0);
}

static void close_models(void)
{
	model_shard_fini(&models);
}

const struct fixture_kind fixture_kind = {model_call_routes, open_models, check_idle, close_models};
