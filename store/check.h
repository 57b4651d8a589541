/* store_check() for a caller that shows progress. */
#ifndef STORE_CHECK_H
#define STORE_CHECK_H

#include <stdint.h>

/* Called after each block of receipts. */
typedef void store_check_progress(void *context, unsigned percent, uint64_t receipts);

int store_check_watched(const char *data_dir, void (*say)(void *context, const char *line),
	store_check_progress *progress, void *context);

#endif
