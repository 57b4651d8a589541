/* JSON: a request's view with what the gateway reads of it, the edits on its way to the provider, and an event's shape. */
#include "bench/micro/micro.h"

#include "proto/json/shape.h"
#include "proto/llm/openai/openai.h"

enum { SMALL_BYTES = 1500, LARGE_BYTES = 200 * 1000, DOCUMENT_MAX_BYTES = 1 << 20 };

static const struct slice upstream_model = {"\"gpt-4o-mini-2024-07-18\"", 24};

struct document {
	struct json_parser *json;
	struct slice bytes;
	char added[64];
};

static void close_document(void *state)
{
	struct document *d = state;

	json_parser_close(d->json);
	free((char *)d->bytes.data);
	free(d);
}

static void *open_document(struct slice bytes)
{
	struct document *d = calloc(1, sizeof(*d));

	if (!d) {
		free((char *)bytes.data);
		return NULL;
	}
	d->bytes = bytes;
	d->json = json_parser_open(DOCUMENT_MAX_BYTES);
	if (d->json && bytes.data)
		return d;
	close_document(d);
	return NULL;
}

static void *open_small(void)
{
	return open_document(micro_request(SMALL_BYTES));
}

static void *open_large(void)
{
	return open_document(micro_request(LARGE_BYTES));
}

static void read_request(struct document *d, struct api_request *request)
{
	struct api_problem problem;
	struct json_error error;
	int rc = json_parse(d->json, d->bytes, &error);

	if (rc == 0)
		rc = openai_read_request(d->json, API_CHAT_COMPLETIONS, request, &problem);
	micro_expect(rc == 0, "reading a request");
}

static void run_view(void *state, uint64_t times)
{
	struct api_request request;

	while (times--) {
		read_request(state, &request);
		micro_use(&request);
	}
}

/* The view is made once: edits only read it. */
static void run_edits(void *state, uint64_t times)
{
	struct iovec iov[2 * JSON_EDITS_MAX + 1];
	struct document *d = state;
	struct api_request request;
	struct json_edits edits;
	size_t size = 0;

	read_request(d, &request);
	while (times--) {
		json_edits_init(&edits);
		openai_edit_request(d->json, &request, upstream_model, d->added, &edits);
		micro_use(iov + json_edited(&edits, d->bytes, iov, &size));
	}
	micro_expect(size != d->bytes.size, "editing a request");
}

static void *open_event(void)
{
	return open_document(micro_event());
}

static void run_shape(void *state, uint64_t times)
{
	struct document *d = state;
	char memory[JSON_SHAPE_BYTES_MAX];
	struct json_shape shape = {.bytes = memory, .capacity = sizeof(memory)};
	json_ref values[] = {JSON_NONE, JSON_NONE, JSON_NONE}, choice;
	struct json_filling filling;
	struct json_error error;

	micro_expect(json_parse(d->json, d->bytes, &error) == 0, "parsing an event");
	choice = json_first(d->json, json_member(d->json, 0, SLICE("choices")));
	values[0] = json_member(d->json, json_member(d->json, choice, SLICE("delta")), SLICE("content"));
	values[1] = json_member(d->json, 0, SLICE("obfuscation"));
	micro_expect(json_shape_take(&shape, d->json, values, NULL), "taking an event's shape");
	while (times--) {
		micro_expect(json_shape_match(&shape, d->bytes, &filling), "matching an event");
		micro_use(&filling);
	}
}

const struct micro micro_json[] = {
	{"json-1.5k", "view of a request of 1.5 kB", open_small, run_view, close_document, 1, NULL},
	{"json-200k", "view of a request of 200 kB", open_large, run_view, close_document, 1, NULL},
	{"edits", "edits of a request with a view", open_small, run_edits, close_document, 1, NULL},
	{"event", "match of an event with the one before", open_event, run_shape, close_document, 1, NULL},
	{.name = NULL},
};
