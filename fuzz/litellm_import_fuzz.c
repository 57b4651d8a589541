/*
 * Fuzzes `tollgate import litellm` with LiteLLM's responses. The gateway must get valid JSON, and the report must be
 * JSON or plain text. The input's first byte chooses the options. Each further line has a part of a path, a space, and
 * the response to such paths.
 */
#include "fuzz/input.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/local_gateway.h"
#include "tools/tollgate/cli/outline.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/client/environment_proxy.h"
#include "tools/tollgate/import/import.h"

#include <errno.h>

enum { INPUT_BYTES_MAX = 4096, REQUESTS_MAX = 200 /* a list may claim a billion pages */ };

#define LITELLM_URL "http://litellm.invalid"
#define GATEWAY_RESPONSES                                                                                              \
	"/admin/me {\"role\":\"owner\"}\n"                                                                             \
	"/admin/workspaces/ {\"declared\":true}\n"                                                                     \
	"/admin/models {\"data\":[{\"id\":\"m\",\"aliases\":[\"alias\"]}]}\n"                                          \
	"/admin/ {\"data\":[]}\n"

static struct {
	struct arguments arguments;
	struct slice responses;
	unsigned request_count;
	bool sent_invalid_json;
} run;

static char *padded_copy(struct slice text)
{
	char *copy = calloc(1, text.size + HTTP_GET_PADDING);

	assert(copy);
	return text.size ? memcpy(copy, text.data, text.size) : copy;
}

static bool is_json(struct slice text)
{
	struct json_parser *json = json_parser_open(text.size + HTTP_GET_PADDING);
	char *copy = padded_copy(text);
	bool valid = json && json_try_parse(json, slice_of(copy, text.size)) == 0;

	json_parser_close(json);
	free(copy);
	return valid;
}

static struct slice find_response(struct slice lines, const char *path)
{
	while (lines.size) {
		struct slice line = slice_cut(&lines, '\n'), part = slice_cut(&line, ' ');

		if (part.size && slice_contains(slice_of_string(path), part))
			return line;
	}
	return SLICE("[]");
}

/* ---- twins of the network, the threads and the files ---- */

int http_ask(const char *base, const struct http_trust *, const struct http_question *question,
	struct http_answer *answer, char why[static HTTP_GET_WHY_BYTES])
{
	struct slice lines = strcmp(base, LITELLM_URL) == 0 ? run.responses : SLICE(GATEWAY_RESPONSES);
	struct slice body = find_response(lines, question->path);

	*why = '\0';
	if (++run.request_count > REQUESTS_MAX)
		return -ETIMEDOUT;
	run.sent_invalid_json |= question->json && !is_json(slice_of_string(question->json));
	*answer = (struct http_answer){.status = 200, .body = padded_copy(body), .body_bytes = body.size};
	return 0;
}

void http_answer_fini(struct http_answer *answer)
{
	free(answer->body);
	answer->body = NULL;
}

bool import_ask(struct import *, struct client *client, const char *method, const char *path, const char *json)
{
	return client_ask(client, method, path, json);
}

bool import_each(struct import *im, enum import_kind kind, const char *, import_step *step)
{
	struct import_object *object = im->objects[kind].first;
	struct client client;

	if (!client_open(&client, &run.arguments))
		return false;
	while (object && step(im, &client, object))
		object = object->next;
	client_close(&client);
	return !object;
}

int private_file_output(const struct arguments *, const char *, struct slice)
{
	return CLI_DONE;
}

const struct http_proxy *environment_proxy(const char *, struct config_memory *)
{
	return NULL;
}

bool local_gateway_find(struct local_gateway *, unsigned)
{
	return false;
}

void outline_print(const struct json_parser *, json_ref, FILE *)
{
	abort();
}

/* ---- a run ---- */

static void choose_options(unsigned bits)
{
	static const struct command_option options[] = {{.name = "json"}, {.name = "as-monthly"}, {.name = "models"},
		{.name = "person-id"}, {.name = "url"}, {.name = "admin-key"}};
	enum { OPTIONAL_COUNT = 4 };

	run.arguments = (struct arguments){.command = &command_import, .operand = LITELLM_URL};
	for (size_t i = 0; i < countof(options); i++)
		if (i >= OPTIONAL_COUNT || bits >> i & 1)
			run.arguments.given[run.arguments.count++] = (struct argument){&options[i], "given"};
}

/* Returns the report, which the caller frees. The progress on stderr is dropped. */
static char *run_command(void)
{
	FILE *out = stdout, *errors = stderr;
	char *report;
	size_t size;

	setenv(IMPORT_KEY_VARIABLE, "key", 1);
	stdout = open_memstream(&report, &size);
	stderr = fopen("/dev/null", "w");
	assert(stdout && stderr);
	command_import.run(&run.arguments);
	fclose(stdout);
	fclose(stderr);
	stdout = out;
	stderr = errors;
	return report;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *report;

	if (!size || size > INPUT_BYTES_MAX)
		return 0;
	choose_options(data[0]);
	run.responses = slice_of(data + 1, size - 1);
	run.request_count = 0;
	report = run_command();
	assert(!run.sent_invalid_json);
	assert(!*report || !argument(&run.arguments, "json") || is_json(slice_of_string(report)));
	for (const char *at = report; *at; at++)
		assert((unsigned char)*at >= ' ' || *at == '\n');
	free(report);
	return 0;
}
