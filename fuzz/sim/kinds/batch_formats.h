/*
 * What clients and providers write in OpenAI's API of files and batches, for the simulations of one gateway and of a
 * cluster. Every id ends in a marker of book.h.
 */
#ifndef FUZZ_SIM_KINDS_BATCH_FORMATS_H
#define FUZZ_SIM_KINDS_BATCH_FORMATS_H

#include "fuzz/sim/book.h"
#include "fuzz/sim/bytes.h"

#define BATCH_BOUNDARY "b0undary"
#define BATCH_FORM_TYPE "Content-Type: multipart/form-data; boundary=" BATCH_BOUNDARY "\r\n"
#define BATCH_FORM_END "\r\n--" BATCH_BOUNDARY "--\r\n"
#define BATCH_LINE_END "\"}]}}\n"

struct batch_told {
	uint32_t id, file;
	const char *status;
	uint64_t created_s;
	unsigned total, served, failed; /* lines */
};

/* The client. A line's text follows its start, as the inside of a JSON string. */
void batch_open_form(struct bytes *form, uint32_t file);
void batch_open_line(struct bytes *form, uint32_t line, const char *model, unsigned max_tokens);
void batch_print_creation(struct bytes *json, uint32_t file, uint32_t batch);

/* The provider. A result with the status 408 has expired, and one with 499 was cancelled. */
void batch_print_file(struct bytes *json, uint32_t file, size_t bytes, uint64_t created_s);
void batch_print_object(struct bytes *json, const struct batch_told *batch);
void batch_print_result(struct bytes *lines, const struct attempt *result, const char *model);

#endif
