/* Takes the place of bert.c in a program without ggml, and in the simulation, whose histories must not depend on it. */
#include "route/content/semantic/bert.h"

#include "core/kconfig.h"

#include <stdlib.h>

const char *bert_obstacle(void)
{
	return CONFIG(SENTENCE_ENCODER) ? "this program was built without ggml; run `make setup`, and build it again"
					: "this program was built without CONFIG_SENTENCE_ENCODER";
}

struct bert *bert_open(const struct bert_weights *weights)
{
	(void)weights;
	abort();
}

void bert_close(struct bert *bert)
{
	(void)bert;
}

bool bert_run(struct bert *bert, const int32_t *tokens, unsigned count, const atomic_bool *cancelled,
	float sum[static BERT_DIMENSIONS])
{
	(void)bert, (void)tokens, (void)count, (void)cancelled, (void)sum;
	abort();
}
