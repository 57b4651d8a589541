/* What stands around the request in one line of a batch. Pure, so a large line can be read on any thread. */
#ifndef ROUTE_SERVE_BATCHES_ENVELOPE_H
#define ROUTE_SERVE_BATCHES_ENVELOPE_H

#include "proto/json/json.h"
#include "route/serve/batches/job_record.h"

enum { ADVISOR_BYTES_MAX = 256 }; /* an advisor with a longer name is priced when it is booked */
enum { PROBLEM_BYTES_MAX = 256 };

struct envelope {
	/* In. */
	struct slice line; /* padded */
	bool of_file;      /* it has OpenAI's shape, and not Anthropic's */
	uint32_t values_max;
	const struct job_record *record; /* for its seed */
	/* Out. Nothing of it lies in the parser. */
	bool lacks_memory;
	struct slice problem, param;          /* NULL data: the line is in order, and the rest is set */
	struct slice custom_id, url, body;    /* as written in the line; only a file's has a URL */
	enum api api;                         /* of that URL */
	uint64_t hash;                        /* job_line_hash() */
	char advisor[ADVISOR_BYTES_MAX];      /* the model that the request asks for advice */
	size_t advisor_bytes;                 /* 0: none */
	char problem_text[PROBLEM_BYTES_MAX]; /* for a `problem` that is not static */
};

void envelope_read(struct envelope *envelope, struct json_parser *json);
bool envelope_find_api(struct slice url, enum api *api);

#endif
