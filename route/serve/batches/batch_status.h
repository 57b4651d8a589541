/* What a provider's object says of a file or a batch, and how that gets into the rows of objects. */
#ifndef ROUTE_SERVE_BATCHES_BATCH_STATUS_H
#define ROUTE_SERVE_BATCHES_BATCH_STATUS_H

#include "route/serve/batches/transfer.h"

enum { BATCH_FILES_MAX = 2 };

struct batch_status {
	struct provider_object object;
	bool ended;            /* the batch has all the results that it will get */
	bool has_results;      /* false: an OpenAI batch that names no output file */
	uint64_t result_count; /* of a batch that has ended: the lines of its results, or of OpenAI's output file */
	unsigned file_count;   /* of an OpenAI batch: its output and its errors */
	struct provider_object files[BATCH_FILES_MAX];
};

/* Whether an id is safe in paths, headers and JSON as it is. */
bool provider_object_id_is_plain(struct slice id);

bool batch_has_ended(const struct json_parser *json, json_ref batch);
uint64_t batch_count_requests(const struct json_parser *json, json_ref batch); /* of Anthropic's, in any state */

/* Reads the transfer's response. The caller has set the object's owner, kind and job. False: it is no such object. */
bool batch_status_read(struct batch_status *status, const struct transfer *transfer);

int batch_status_save(struct records_work *work, const struct batch_status *status); /* of an object that has its row */

/* Gives one of status->files its size, unless its row has one. */
int batch_status_save_size(struct records_work *work, const struct provider_object *file, uint64_t bytes);

#endif
