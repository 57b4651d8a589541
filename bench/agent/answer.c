/* The answer to an agent's request, with the members that OpenAI sends in each chunk; see traffic.h. */
#include <pthread.h>

#include "bench/agent/traffic.h"
#include "bench/agent/words.h"

#define CHUNK                                                                                                          \
	"data: {\"id\":\"chatcmpl-C7x1kQ9mZr4TnB2vLw8HsYd3Fa6Ue\",\"object\":\"chat.completion.chunk\","               \
	"\"created\":1790000000,\"model\":\"small-2026-03-17\",\"service_tier\":\"default\","                          \
	"\"system_fingerprint\":\"fp_560af6e559\",\"choices\":["
#define DELTA(delta, finish)                                                                                           \
	CHUNK "{\"index\":0,\"delta\":{" delta "},\"logprobs\":null,\"finish_reason\":" finish "}],\"usage\":null,"    \
	      "\"obfuscation\":\"%w\"}\n\n"
#define TOOL_CALL(members) DELTA("\"tool_calls\":[{\"index\":0," members "}]", "null")
#define ARGUMENTS(text) TOOL_CALL("\"function\":{\"arguments\":\"" text "\"}")
#define USAGE                                                                                                          \
	CHUNK "],\"usage\":{\"prompt_tokens\":30000,\"completion_tokens\":200,\"total_tokens\":30200,"                 \
	      "\"prompt_tokens_details\":{\"cached_tokens\":28672,\"audio_tokens\":0}}}\n\n"

static const char *event_pattern(unsigned index)
{
	if (index == 0)
		return DELTA("\"role\":\"assistant\",\"content\":\"\",\"refusal\":null", "null");
	if (index <= AGENT_TEXT_DELTAS)
		return index % 16 ? DELTA("\"content\":\" %w~\"", "null") : DELTA("\"content\":\"~.\\n\\n\"", "null");
	if (index == AGENT_TEXT_DELTAS + 1)
		return TOOL_CALL("\"id\":\"call_Jq3VbN8xKd2LmT5wRy7ZcH4p\",\"type\":\"function\","
				 "\"function\":{\"name\":\"write_file\",\"arguments\":\"\"}");
	if (index == AGENT_TEXT_DELTAS + 2)
		return ARGUMENTS("{\\\"path\\\":\\\"%w~");
	if (index < AGENT_EVENTS - 2)
		return ARGUMENTS(" %w~");
	if (index == AGENT_EVENTS - 2)
		return ARGUMENTS("~\\\"}");
	return DELTA("", "\"tool_calls\"") USAGE "data: [DONE]\n\n";
}

struct answer {
	char bytes[AGENT_EVENTS * AGENT_EVENT_MAX_BYTES];
	struct slice events[AGENT_EVENTS];
};

static struct answer *shared_answer(void)
{
	static struct answer answer;

	return &answer;
}

static void render(void)
{
	struct answer *answer = shared_answer();
	struct text out = text_over(answer->bytes, sizeof(answer->bytes));
	struct rand rand;

	rand_seed(&rand, 1);
	for (unsigned i = 0; i < AGENT_EVENTS; i++) {
		size_t start = out.size;

		words_fill(&out, &rand, event_pattern(i));
		answer->events[i] = slice_after(text_slice(&out), start);
	}
}

struct slice agent_event(unsigned index)
{
	static pthread_once_t rendered = PTHREAD_ONCE_INIT;

	pthread_once(&rendered, render);
	return shared_answer()->events[index];
}

unsigned agent_count_deltas(struct slice body)
{
	const char *at = body.data, *end = at + body.size;
	unsigned count = 0;

	for (; at < end && (at = memchr(at, AGENT_DELTA_MARK, (size_t)(end - at))); at++)
		count++;
	return count;
}
