/* Writes the model as route/routing/auto/score_weights.h: integers alone. */
#ifndef TOOLS_GENERATE_SCORE_HEADER_H
#define TOOLS_GENERATE_SCORE_HEADER_H

#include "tools/generate/score/fit.h"
#include "tools/generate/score/measure.h"

/* What is usual among `samples` goes with it, for the reasons of a score. 0, or -1 with the reason on stderr. */
int header_write(
	const char *path, const struct model *model, struct bucket_limits limits, const struct samples *samples);

#endif
