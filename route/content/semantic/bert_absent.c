/* Takes the place of bert.c in a program without ggml, and in the simulation, whose histories must not depend on it. */
#include "route/content/semantic/bert.h"

#include "core/kconfig.h"

#include <stdlib.h>

const char *bert_obstacle(void)
{
	return CONFIG(SENTENCE_ENCODER) ? "this program was built without ggml; run `make setup`, and build it again"
					: "this program was built without CONFIG_SENTENCE_ENCODER";
}

struct bert *bert_open(const struct bert_weights *)
{
	abort();
}

void bert_close(struct bert *)
{
}

bool bert_run(struct bert *, const int32_t *, unsigned, const atomic_bool *, float[static BERT_DIMENSIONS])
{
	abort();
}
