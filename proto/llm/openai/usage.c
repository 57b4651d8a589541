/* What a call used, as OpenAI and those that speak like it report it. */
#include "proto/llm/openai/openai.h"

#include "proto/llm/chat/chat.h"

#include <errno.h>
#include <sys/param.h>

/* Figures beyond this are no count of tokens that one call can have used. */
#define CREDIBLE_TOKENS_MAX 100000000

bool openai_read_count(const struct json_parser *p, json_ref value, uint64_t *count)
{
	int64_t number;

	if (value == JSON_NONE)
		return true;
	if (!json_integer(p, value, &number))
		return json_type(p, value) == JSON_NULL;
	if (number < 0 || number > CREDIBLE_TOKENS_MAX)
		return false;
	*count = (uint64_t)number;
	return true;
}

bool openai_read_figure(const struct json_parser *p, json_ref object, struct slice key, uint64_t *figure)
{
	return openai_read_count(p, json_member(p, object, key), figure);
}

/* Parts of the prompt's tokens, or of the answer's. */
struct details {
	uint64_t cached, cache_write, cache_write_1h, cache_write_12h, reasoning, audio, image, cached_audio,
		cached_image;
	bool unpriced;
};

bool openai_counts_others(const struct json_parser *p, json_ref object, const struct slice *known)
{
	if (object == JSON_NONE || json_type(p, object) != JSON_OBJECT)
		return false;
	for (json_ref m = json_first(p, object); m != JSON_NONE; m = json_next(p, m)) {
		const struct slice *name = known;
		int64_t count;

		while (name->data && !slice_equal(*name, json_key(p, m)))
			name++;
		if (!name->data && json_integer(p, m, &count) && count > 0)
			return true;
	}
	return false;
}

static bool read_cache_writes(const struct json_parser *p, json_ref object, struct details *details)
{
	static const struct slice priced[] = {SLICE_INIT("ttl_30m_tokens"), SLICE_INIT("ttl_12h_tokens"), {0}};

	details->unpriced = openai_counts_others(p, object, priced);
	return openai_read_figure(p, object, SLICE("ttl_12h_tokens"), &details->cache_write_12h);
}

static bool read_details(const struct json_parser *p, json_ref object, struct details *details)
{
	bool credible = true;

	for (json_ref m = json_first(p, object); m != JSON_NONE && credible; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, SLICE("cached_tokens")))
			credible = openai_read_count(p, m, &details->cached);
		else if (slice_equal(key, SLICE("cache_write_tokens")) ||
			 slice_equal(key, SLICE("cache_creation_input_tokens")) || /* Alibaba's */
			 slice_equal(key, SLICE("cache_creation_tokens")))         /* LiteLLM's */
			credible = openai_read_count(p, m, &details->cache_write);
		else if (slice_equal(key, SLICE("reasoning_tokens")))
			credible = openai_read_count(p, m, &details->reasoning);
		else if (slice_equal(key, SLICE("audio_tokens")))
			credible = openai_read_count(p, m, &details->audio);
		else if (slice_equal(key, SLICE("image_tokens")))
			credible = openai_read_count(p, m, &details->image);
		else if (slice_equal(key, SLICE("cached_tokens_details")))
			credible = openai_read_figure(p, m, SLICE("audio_tokens"), &details->cached_audio) &&
				   openai_read_figure(p, m, SLICE("image_tokens"), &details->cached_image);
		else if (slice_equal(key, SLICE("cache_write_tokens_details")))
			credible = read_cache_writes(p, m, details);
		else if (slice_equal(key, SLICE("cache_creation_token_details"))) /* LiteLLM's, of Claude */
			credible =
				openai_read_figure(p, m, SLICE("ephemeral_1h_input_tokens"), &details->cache_write_1h);
	}
	return credible;
}

struct report {
	uint64_t input, output, total;
	struct details of_input, of_output;
	uint64_t cached;  /* as Kimi and DeepSeek state it, beside the details or without them */
	uint64_t written; /* likewise, as proxies of Claude state it */
	uint64_t sources; /* of xAI's searches, which have a price each */
	bool has_cost;
};

static bool read_report(const struct json_parser *p, json_ref object, bool responses, struct report *report)
{
	static const struct usage_names {
		struct slice input, output, input_details, output_details;
	} by_api[] = {
		{SLICE_INIT("prompt_tokens"), SLICE_INIT("completion_tokens"), SLICE_INIT("prompt_tokens_details"),
			SLICE_INIT("completion_tokens_details")},
		{SLICE_INIT("input_tokens"), SLICE_INIT("output_tokens"), SLICE_INIT("input_tokens_details"),
			SLICE_INIT("output_tokens_details")},
	};
	const struct usage_names *names = &by_api[responses];
	bool credible = true;

	for (json_ref m = json_first(p, object); m != JSON_NONE && credible; m = json_next(p, m)) {
		struct slice key = json_key(p, m);

		if (slice_equal(key, names->input))
			credible = openai_read_count(p, m, &report->input);
		else if (slice_equal(key, names->output))
			credible = openai_read_count(p, m, &report->output);
		else if (slice_equal(key, SLICE("total_tokens")))
			(void)openai_read_count(p, m, &report->total); /* the other counts hold without it */
		else if (slice_equal(key, names->input_details))
			credible = read_details(p, m, &report->of_input);
		else if (slice_equal(key, names->output_details))
			credible = read_details(p, m, &report->of_output);
		else if (slice_equal(key, SLICE("num_sources_used")))
			credible = openai_read_count(p, m, &report->sources);
		else if (slice_starts_with(key, SLICE("cost")))
			report->has_cost = true;
		else if (slice_equal(key, SLICE("cached_tokens")) || slice_equal(key, SLICE("prompt_cache_hit_tokens")))
			credible = openai_read_count(p, m, &report->cached);
		else if (slice_equal(key, SLICE("cache_creation_input_tokens")))
			credible = openai_read_count(p, m, &report->written);
	}
	if (!report->of_input.cache_write)
		report->of_input.cache_write = report->written;
	if (!report->of_input.cached)
		report->of_input.cached = report->cached;
	return credible;
}

/*
 * xAI counts reasoning beside the answer's tokens, which shows in its total. Gemini counts it in the total alone. What
 * other models' totals have in addition may be audio or cached input.
 */
static uint64_t reasoning_apart_tokens(const struct json_parser *p, const struct report *report)
{
	uint64_t counted = report->input + report->output, reasoning = report->of_output.reasoning;

	if (reasoning)
		return reasoning > report->output || report->total == counted + reasoning ? reasoning : 0;
	if (report->total <= counted || report->of_input.cached > report->input ||
		!slice_contains(chat_member_text(p, 0, SLICE("model")), SLICE("gemini-")))
		return 0;
	return report->total - counted;
}

/* A part that exceeds its whole was counted beside it. Tokens that were both written to a cache and read are reads. */
static void take_tokens(const struct json_parser *p, struct report *report, struct usage *usage)
{
	const struct details *in = &report->of_input, *out = &report->of_output;
	uint64_t apart = reasoning_apart_tokens(p, report), uncached;

	report->output += apart;
	if (in->cached > report->input)
		report->input += in->cached;
	if (!report->input)
		return;
	uncached = report->input - in->cached;
	*usage = (struct usage){.present = true,
		.prompt_tokens = report->input,
		.completion_tokens = report->output,
		.cached_tokens = in->cached,
		.cache_write_tokens = in->cache_write < uncached ? in->cache_write : uncached,
		.reasoning_tokens = MAX(out->reasoning, apart),
		.unpriced = report->sources > 0 || in->unpriced};
	usage->cache_write_12h_tokens = (uint32_t)MIN(in->cache_write_12h, usage->cache_write_tokens);
	usage->cache_write_1h_tokens =
		(uint32_t)MIN(in->cache_write_1h, usage->cache_write_tokens - usage->cache_write_12h_tokens);
	if (in->audio | in->image | out->audio | out->image)
		openai_set_media(usage,
			(struct usage_medium){(uint32_t)in->audio, (uint32_t)in->cached_audio, (uint32_t)out->audio},
			(struct usage_medium){(uint32_t)in->image, (uint32_t)in->cached_image, (uint32_t)out->image});
}

void openai_read_usage(const struct json_parser *p, json_ref value, bool responses, struct usage *usage)
{
	struct report report = {0};

	if (value == JSON_NONE || !read_report(p, value, responses, &report))
		return;
	take_tokens(p, &report, usage);
	if (report.has_cost)
		openai_read_cost(p, value, usage);
}

int openai_read_author(const struct json_parser *p, json_ref svg_usage, struct arena *arena, struct usage_item *item)
{
	struct slice model = chat_member_text(p, svg_usage, SLICE("model"));

	*item = (struct usage_item){
		.kind = USAGE_ITEM_ADVICE, .model = model.size ? arena_copy(arena, model) : SLICE("")};
	openai_read_usage(p, svg_usage, true, &item->usage);
	item->usage.unpriced |= !item->usage.present;
	return item->model.data ? 0 : -ENOMEM;
}

int openai_read_items(const struct json_parser *p, struct arena *arena, struct usage_items *items)
{
	items->list = arena_alloc(arena, sizeof(*items->list));
	if (!items->list)
		return -ENOMEM;
	items->count = 1;
	items->of_tools = true;
	return openai_read_author(p, json_member(p, 0, SLICE("svg_usage")), arena, items->list);
}

void openai_set_media(struct usage *usage, struct usage_medium audio, struct usage_medium image)
{
	if (audio.prompt_tokens + image.prompt_tokens > usage->prompt_tokens ||
		audio.cached_tokens + image.cached_tokens > usage->cached_tokens ||
		audio.completion_tokens + image.completion_tokens > usage->completion_tokens ||
		audio.cached_tokens > audio.prompt_tokens || image.cached_tokens > image.prompt_tokens) {
		usage->unpriced = true;
		return;
	}
	usage->audio = audio;
	usage->image = image;
}
