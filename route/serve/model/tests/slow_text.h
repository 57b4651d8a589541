/* A text without personal data, each byte of which counts as work for the search. */
#ifndef ROUTE_SERVE_MODEL_TESTS_SLOW_TEXT_H
#define ROUTE_SERVE_MODEL_TESTS_SLOW_TEXT_H

#include <assert.h>

/* Groups of six zeros. The result ends with a zero, and is valid until the next call. */
static inline const char *slow_text(int bytes)
{
	static char text[8192];

	assert(bytes < (int)sizeof(text));
	for (int i = 0; i < bytes; i++)
		text[i] = (bytes - i) % 7 ? '0' : ' ';
	text[bytes] = '\0';
	return text;
}

#endif
