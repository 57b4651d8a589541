/* See batch_formats.h. */
#include "fuzz/sim/kinds/batch_formats.h"

#include <inttypes.h>

#include "fuzz/sim/tongue.h"

void batch_open_form(struct bytes *form, uint32_t file)
{
	bytes_print(form,
		"--" BATCH_BOUNDARY
		"\r\nContent-Disposition: form-data; name=\"purpose\"\r\n\r\nbatch\r\n--" BATCH_BOUNDARY
		"\r\nContent-Disposition: form-data; name=\"file\"; filename=\"sim-%u.jsonl\"\r\n\r\n",
		file);
}

void batch_open_line(struct bytes *form, uint32_t line, const char *model, unsigned max_tokens)
{
	bytes_print(form,
		"{\"custom_id\":\"sim-%u\",\"method\":\"POST\",\"url\":\"/v1/chat/completions\",\"body\":{"
		"\"model\":\"%s\",\"max_tokens\":%u,\"messages\":[{\"role\":\"user\",\"content\":\"",
		line, model, max_tokens);
}

void batch_print_creation(struct bytes *json, uint32_t file, uint32_t batch)
{
	bytes_print(json,
		"{\"input_file_id\":\"file-sim-%u\",\"endpoint\":\"/v1/chat/completions\","
		"\"completion_window\":\"24h\",\"metadata\":{\"call\":\"sim-%u\"}}",
		file, batch);
}

void batch_print_file(struct bytes *json, uint32_t file, size_t bytes, uint64_t created_s)
{
	bytes_print(json,
		"{\"id\":\"file-sim-%u\",\"object\":\"file\",\"bytes\":%zu,\"created_at\":%" PRIu64
		",\"filename\":\"lines.jsonl\",\"purpose\":\"batch\"}",
		file, bytes, created_s);
}

void batch_print_object(struct bytes *json, const struct batch_told *batch)
{
	bytes_print(json,
		"{\"id\":\"batch_sim-%u\",\"object\":\"batch\",\"input_file_id\":\"file-sim-%u\",\"status\":\"%s\","
		"\"created_at\":%" PRIu64 ",\"request_counts\":{\"total\":%u,\"completed\":%u,\"failed\":%u}",
		batch->id, batch->file, batch->status, batch->created_s, batch->total, batch->served, batch->failed);
	if (batch->served)
		bytes_print(json, ",\"output_file_id\":\"output-sim-%u\"", batch->id);
	if (batch->failed)
		bytes_print(json, ",\"error_file_id\":\"errors-sim-%u\"", batch->id);
	bytes_add(json, SLICE("}"));
}

void batch_print_result(struct bytes *lines, const struct attempt *result, const char *model)
{
	const struct answer_told told = {.kind = CALL_CHAT, .attempt = result, .model = model};

	bytes_print(lines, "{\"id\":\"batch_req_%u\",\"custom_id\":\"sim-%u\",", result->call, result->call);
	if (result->status == 408 || result->status == 499) {
		bytes_print(lines, "\"response\":null,\"error\":{\"code\":\"batch_%s\",\"message\":\"No.\"}}\n",
			result->status == 408 ? "expired" : "cancelled");
		return;
	}
	bytes_print(lines, "\"error\":null,\"response\":{\"status_code\":%u,\"body\":", result->status);
	if (result->status == 200)
		tongue_openai.write_answer(lines, &told);
	else
		bytes_add(lines, SLICE("{\"error\":{\"message\":\"No.\",\"type\":\"invalid_request_error\"}}"));
	while (lines->data[lines->size - 1] == '\n')
		lines->size--;
	bytes_add(lines, SLICE("}}\n"));
}
