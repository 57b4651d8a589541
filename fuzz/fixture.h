/*
 * What the targets for files of route/serve/ share: one shard without a ring or threads, a real snapshot of the
 * target's settings, and requests under it. A target links the files that it fuzzes, and has link-time twins of what
 * lies beyond them.
 */
#ifndef FUZZ_FIXTURE_H
#define FUZZ_FIXTURE_H

#include "fuzz/input.h"
#include "proto/http/parser.h"
#include "route/serve/call/call.h"

enum { FIXTURE_INPUT_BYTES_MAX = 1 << 14 };

/* A twin of a function that a linked file names, and that no input may reach. */
#define NOT_REACHED(function)                                                                                          \
	void not_reached_##function(void) __asm__(#function);                                                          \
	void not_reached_##function(void)                                                                              \
	{                                                                                                              \
		abort();                                                                                               \
	}

extern const char fixture_yaml[]; /* the target defines it */

/* Begins a run, with the same time and the same random numbers as every other. */
void fixture_reset(void);
void fixture_advance(uint64_t ns); /* runs the timers that are due */

/* `key` is an index into the settings' keys. The request has an empty `http` of its own. */
struct request *fixture_open_request(unsigned key);
void fixture_close_request(struct request *request); /* nobody else may hold it */

/* Parses a copy, which lies in the request's arena. There are two parsers beside the worker's. NULL: it is no JSON. */
struct json_parser *fixture_parse(struct request *request, unsigned parser, struct slice document);

/* Takes a head from the front of `bytes` with the product's parser, into the request's arena. False: there is none. */
bool fixture_read_head(
	struct request *request, enum http_parser_kind kind, struct slice *bytes, struct http_head *head);

static inline struct slice fixture_join(struct request *request, const struct iovec *pieces, unsigned count)
{
	struct slice joined = arena_join_padded(&request->arena, pieces, count);

	assert(joined.data);
	return joined;
}

#endif
