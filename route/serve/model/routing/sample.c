#include "route/serve/model/routing/sample.h"

#include "core/clock.h"
#include "route/content/cache/key.h"
#include "route/content/stored/stored_content.h"
#include "route/serve/model/routing/routing.h"
#include "route/serve/model/replay/recall.h"

#include <sys/param.h>
#include <xxhash.h>

/* A shard earns a ration for a model every few seconds, and saves up a few hundred. A large body takes several. */
#define RATION_NS (5 * NS_PER_S)
enum { RATIONS_SAVED = 256, RATION_BYTES = 2048 };

enum { END_BYTES = 32, LAST_MESSAGES = 64 };

/* Odd, so that it differs from the values that mean something else. It takes three bytes as a varint. */
static uint64_t shorten(uint64_t hash)
{
	return hash >> 43 | 1;
}

static uint64_t secret_of(const struct model_call *call)
{
	return call->request->worker->services->sketch_seed;
}

/* Hashes the size of the text, and its last bytes. */
static inline uint64_t hash_end(const struct model_call *call, struct slice text)
{
	size_t bytes = MIN(text.size, END_BYTES);

	return shorten(XXH3_64bits_withSeed(text.data + text.size - bytes, bytes, secret_of(call) + text.size));
}

/* Leaves out the closing bracket, so that the result is the beginning of the next turn's list. */
static struct slice open_list(struct slice list)
{
	list.size--;
	while (list.size && (unsigned char)list.data[list.size - 1] <= ' ')
		list.size--;
	return list;
}

/* ---- the turn before ---- */

/* Items of the Responses API may have no role. Of those, the client writes the outputs of tools. */
static bool is_of_model(const struct json_parser *json, json_ref message)
{
	struct slice role = chat_member_text(json, message, SLICE("role"));

	if (role.data)
		return slice_equal(role, SLICE("assistant")) || slice_equal(role, SLICE("model"));
	return !slice_ends_with(chat_member_text(json, message, SLICE("type")), SLICE("_output"));
}

/* Returns the `end` that the previous turn had: its messages are those before the model's last answer. 0: none. */
static __attribute__((noinline)) uint64_t hash_previous_turn(const struct model_call *call)
{
	const struct json_parser *json = call->payload.json;
	const char *begin = call->body.survey.messages.data;
	json_ref last[LAST_MESSAGES] = {0};
	bool answered = false;
	size_t count = 0;

	for (json_ref m = chat_first(json, payload_messages(&call->payload)); m != JSON_NONE; m = json_next(json, m))
		last[count++ % LAST_MESSAGES] = m;
	for (size_t back = 1; back <= MIN(count, LAST_MESSAGES); back++) {
		json_ref message = last[(count - back) % LAST_MESSAGES];
		struct slice raw = json_raw(json, message);

		if (is_of_model(json, message))
			answered = true;
		else if (answered)
			return hash_end(call, slice_of(begin, (size_t)(raw.data + raw.size - begin)));
	}
	return 0;
}

/* Only Claude needs cache marks, and it caches no short prompt. */
static bool may_want_marks(const struct model_call *call)
{
	return call->payload.body.size >= PREFIX_BYTES &&
	       call->plan.candidates[0].deployment->traits.vendor == VENDOR_ANTHROPIC;
}

/* ---- samples ---- */

static bool take_ration(struct model_call *call)
{
	unsigned model = deployment_view_slot(call->request->snapshot->deployments, call->plan.candidates[0].model);
	uint64_t *paid_ns = &call->shard->rations_paid_ns[model % MODEL_RATION_SLOTS];
	uint64_t now_ns = request_now_ns(call->request);

	if (*paid_ns > now_ns + (RATIONS_SAVED - 1) * RATION_NS || call->payload.body.size >= OFFLOAD_BYTES)
		return false;
	*paid_ns = MAX(*paid_ns, now_ns) + (1 + call->payload.body.size / RATION_BYTES) * RATION_NS;
	return true;
}

/* Later steps do more with a payload whose chat was read, and a sample must be served like any other call. */
static __attribute__((noinline)) void score(struct model_call *call)
{
	struct call_choice *choice = &call->choice;
	const struct payload before = call->payload;

	if (choice->automatic || choice->rule || !payload_is_chat(&call->payload) ||
		payload_tokens_by_size(&call->payload) > SAMPLE_SIMPLE_TOKENS_MAX)
		return;
	if (!choice->scored)
		choice_score(call);
	choice->simple_sample = choice->scored && choice->score.bucket == BUCKET_SIMPLE &&
				!(recall_shape(call) & SAMPLE_SHAPES_NOT_SIMPLE);
	if (!before.chat)
		call->payload = before;
}

/* Uses the cache's own key, so that requests are equal here if they would be there. */
static __attribute__((noinline)) uint64_t hash_whole(const struct model_call *call)
{
	const struct payload *payload = &call->payload;
	const struct cache_caller caller = {.workspace = SLICE(""), .model = SLICE("")};
	uint64_t seed = secret_of(call);
	struct cache_request read;

	if (!cache_request_read(payload->json, payload->api, &caller, &read))
		return SKETCH_UNCACHED;
	if (payload->api == API_EMBEDDINGS) /* whose key leaves out the input */
		seed = XXH64(payload->body.data, payload->body.size, seed);
	return shorten(XXH64(&read.key, sizeof(read.key), seed));
}

void sample_call(struct model_call *call)
{
	struct slice messages = call->body.survey.messages;
	struct input_sketch sketch = {0};
	bool sampled;

	if (call->inputs.replayed || call->shadow || !api_traits[call->payload.api].cached)
		return;
	sampled = take_ration(call);
	if (sampled)
		score(call);
	if (!stored_allows_conversations(call->request->workspace))
		return;
	sketch.end = hash_end(call, open_list(messages.size ? messages : call->payload.body));
	if (may_want_marks(call))
		sketch.previous_end = hash_previous_turn(call);
	if (sampled && !call->cache)
		sketch.whole = hash_whole(call);
	INPUTS_NOTE(&call->inputs, INPUT_SKETCH, &sketch);
}
