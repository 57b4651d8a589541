/*
 * The likely tokens of a request's files, for estimate.c. They follow its walk through the request's text, in which a
 * part's type may stand before or behind its content. Pure.
 */
#ifndef PROTO_LLM_CHAT_FILES_H
#define PROTO_LLM_CHAT_FILES_H

#include "core/slice.h"

enum { FILES_IMAGE_TOKENS = 765, FILES_DEPTH_MAX = 16 }; /* the first is for an image of high detail */

/* Zeroed at the start. */
struct files {
	uint8_t kinds[FILES_DEPTH_MAX]; /* of the open object at each depth */
	unsigned source_depth;          /* of an open `source`, whose type says only how the content is given */
	unsigned content_depth;         /* 0: no content waits for the end of its part */
	struct slice content;           /* base64, a data URL, or else a name */
	bool content_is_media;          /* the walk has counted it as an image */
	bool has_unread_file, has_stored_input;
	uint64_t tokens;
};

/* The walk calls these for a member's name, for its string, and where an object ends. The root's depth is 1. */
static inline void files_see_key(struct files *files, unsigned depth, struct slice key)
{
	if (slice_equal(key, SLICE("source")))
		files->source_depth = depth + 1;
	else if (depth < files->source_depth)
		files->source_depth = 0;
}

void files_see_string(struct files *files, unsigned depth, struct slice key, struct slice value, bool is_media);
void files_see_end(struct files *files, unsigned depth);

/* Returns what the files have beyond FILES_IMAGE_TOKENS for each string that is media. */
uint64_t files_tokens(const struct files *files);

#endif
