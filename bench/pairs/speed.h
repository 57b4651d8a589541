/* Processor time of the semantic cache's steps, by the size of the index. */
#ifndef BENCH_PAIRS_SPEED_H
#define BENCH_PAIRS_SPEED_H

#include "route/content/semantic/vetoes.h"

void speed_print(const struct vetoes *vetoes, char *const *texts, size_t count);

#endif
