/*
 * What is stored of a batch until its results are booked: who pays, what is reserved, and how far it has come. The row
 * is in RECORDS_JOBS under the job's id. A checked input file keeps such a record too, as the draft of its batches'.
 */
#ifndef ROUTE_SERVE_BATCHES_JOB_RECORD_H
#define ROUTE_SERVE_BATCHES_JOB_RECORD_H

#include "route/content/provider_objects/provider_object.h"

enum { JOB_MODELS_MAX = 16 };

struct job_record {
	struct ulid id;
	struct object_owner owner;
	enum provider_object_kind kind; /* of the batch */
	enum api api;                   /* of its lines */
	struct slice workspace, team, key_id, user, tags;
	struct slice credential; /* "provider/credential" */
	struct slice input_file_id;
	struct slice batch_id; /* empty: the provider was asked, and has not been heard to name one */
	uint64_t line_count;
	uint64_t cursor;      /* all receipts of its lines lie behind this place; 0: booking has not begun */
	int64_t dearest_nusd; /* the most that one line can cost; -1: the lines were checked without a budget */
	uint64_t seed;        /* of job_line_hash() */
	uint64_t hash_sum;    /* of all lines; it wraps */
	struct slice mixed;   /* a sorted u64 for each line of another model than the first: its hash, and the model */
	unsigned model_count;
	struct job_model {
		struct slice id;
		int64_t reserved_nusd;
	} models[JOB_MODELS_MAX];
};

size_t job_record_bytes(const struct job_record *record); /* at most */
struct slice job_record_encode(const struct job_record *record, char *memory);
bool job_record_decode(struct slice row, struct job_record *record); /* it points into `row` */

static inline struct record job_row(const struct ulid *id, struct slice value)
{
	return (struct record){.table = RECORDS_JOBS, .id = slice_of(id, sizeof(*id)), .value = value};
}

uint64_t job_line_hash(const struct job_record *record, struct slice custom_id); /* never 0 */

static inline uint64_t job_mixed_entry(uint64_t hash, unsigned model)
{
	return hash / JOB_MODELS_MAX * JOB_MODELS_MAX + model;
}

unsigned job_model_of_line(const struct job_record *record, uint64_t hash); /* an index into `models` */
void job_count_lines(const struct job_record *record, uint32_t by_model[static JOB_MODELS_MAX]);

#endif
