/* A call that misses its deadline runs to its end, so its vector is in the cache for the next time. */
#include "route/serve/model/cache/semantic_embedding.h"

#include "core/seeded_hash.h"
#include "proto/llm/chat/embeddings.h"
#include "proto/json/arena.h"
#include "route/serve/model/state/shadow.h"

#include <float.h>
#include <math.h>

struct embedding {
	struct request *request;
	struct question *question;
	void (*done)(struct request *request);
	struct timer deadline; /* armed while done() has not run */
	int8_t memory[VECTOR_DIMENSIONS_MAX];
};

/* A reload may put another upstream model behind the same name. */
static uint64_t embedder_id(const struct request *request, struct slice name)
{
	const struct model_settings *model = model_index_find(request->snapshot->model_index, name);

	return seeded_hash(seeded_hash(1, name), slice_of_string(model ? model->deployments[0].upstream_model : NULL)) |
	       1;
}

void embedding_prepare_job(struct semantic_job *job, const struct request *request,
	const struct cache_settings *settings, struct slice text)
{
	*job = (struct semantic_job){.semantic = request->worker->services->semantic,
		.workspace = slice_of_string(request->key->workspace),
		.question.text = text,
		.threshold = (float)settings->similarity_threshold_ppm / 1e6f,
		.timeout_ns = settings->embedding_timeout_ns,
		.encode_ahead = true,
		.entries_max = settings->semantic_entries_max,
		.bytes_max = settings->max_bytes};
	if (settings->embedding_model)
		job->question.embedder_id = embedder_id(request, slice_of_string(settings->embedding_model));
}

static void read_vector(struct model_call *call, struct embedding *embedding)
{
	const struct response *response = &call->base.response;
	struct json_parser *json = call->payload.json;
	float numbers[VECTOR_DIMENSIONS_MAX];
	uint32_t count = 0;
	json_ref array;

	if (call->base.outcome != OUTCOME_SERVED ||
		iovec_bytes(response->body, response->body_count) > SHADOW_BODY_BYTES_MAX)
		return;
	if (json_parse_pieces(json, &call->request->arena, response->body, response->body_count) < 0 ||
		embeddings_count_numbers(json) != 1)
		return;
	array = json_member(json, json_first(json, json_member(json, 0, SLICE("data"))), SLICE("embedding"));
	for (json_ref at = json_first(json, array); at != JSON_NONE; at = json_next(json, at)) {
		double number;

		if (count == VECTOR_DIMENSIONS_MAX || !json_number(json, at, &number) || fabs(number) > FLT_MAX)
			return;
		numbers[count++] = (float)number;
	}
	if (count)
		vector_make(&embedding->question->vector, embedding->memory, numbers, count);
}

static void on_finished(struct model_call *call)
{
	struct embedding *embedding = call->shadow->user;

	if (!timer_armed(&embedding->deadline))
		return;
	timer_disarm(request_timers(call->request), &embedding->deadline);
	read_vector(call, embedding);
	embedding->done(embedding->request);
}

static void on_deadline(struct timer *timer)
{
	struct embedding *embedding = container_of(timer, struct embedding, deadline);

	embedding->done(embedding->request);
}

static struct model_call *start_call(struct request *request, const char *model, struct slice text)
{
	enum { ESCAPED_BYTES = 6, FRAME_BYTES = 32 };
	static const struct shadow_kind kind = {SLICE_INIT("cache_embedding"),
		SLICE_INIT("the vector of the question of "), .for_cache = true, .finished = on_finished};
	static const struct route route = {HTTP_POST, SLICE_INIT("/v1/embeddings"), .subject = API_EMBEDDINGS};
	struct text body = arena_text(&request->arena, ESCAPED_BYTES * (strlen(model) + text.size) + FRAME_BYTES);
	struct model_call *call;

	text_append(&body, "{\"model\":", QUOTED(slice_of_string(model)), ",\"input\":", QUOTED(text), "}");
	call = body.full ? NULL : shadow_start(request, &kind, API_EMBEDDINGS, model, text_slice(&body));
	if (call)
		call->request->route = &route;
	return call;
}

struct model_call *embedding_start(struct request *request, const struct cache_settings *settings,
	struct question *question, void (*done)(struct request *request))
{
	struct embedding *embedding =
		settings->embedding_model ? arena_alloc(&request->arena, sizeof(*embedding)) : NULL;
	struct model_call *call = embedding ? start_call(request, settings->embedding_model, question->text) : NULL;

	if (!call)
		return NULL;
	call->shadow->user = embedding;
	embedding->request = request;
	embedding->question = question;
	embedding->done = done;
	timer_init(&embedding->deadline, on_deadline);
	timer_arm(request_timers(request), &embedding->deadline,
		request_now_ns(request) + settings->embedding_timeout_ns);
	return call;
}
