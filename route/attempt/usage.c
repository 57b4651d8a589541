/* What an attempt used and why it finished: the provider's word, or the gateway's estimate. */
#include "route/attempt/internal.h"

#include "proto/chat/estimate.h"
#include "route/attempt/media.h"

void attempt_estimate_prompt(struct attempt *attempt)
{
	if (!attempt->prompt_estimate && !payload_is_media(attempt->payload))
		attempt->prompt_estimate = estimate_request(attempt->payload->body);
}

void attempt_count_usage(struct attempt *attempt)
{
	struct usage *usage = &attempt->usage;

	if (payload_is_media(attempt->payload)) {
		media_count_usage(attempt->payload, &attempt->media, &attempt->candidate->model->price, usage);
	} else if (!usage->present) {
		attempt_estimate_prompt(attempt);
		*usage = (struct usage){.prompt_tokens = attempt->prompt_estimate,
			.web_searches = usage->web_searches,
			.tier = usage->tier,
			.unpriced = usage->unpriced,
			.estimated = true};
	}
	/* A provider that counts nothing for what it sent is not believed either. */
	if (attempt->output_bytes && !usage->completion_tokens) {
		usage->completion_tokens = (attempt->output_bytes + USAGE_BYTES_PER_TOKEN - 1) / USAGE_BYTES_PER_TOKEN;
		usage->estimated = true;
	}
}

void attempt_count_partial_usage(struct attempt *attempt)
{
	struct usage *usage = &attempt->usage, reported = *usage;

	usage->present = false;
	attempt_count_usage(attempt);
	if (reported.prompt_tokens) {
		usage->prompt_tokens = reported.prompt_tokens;
		usage->cached_tokens = reported.cached_tokens;
		usage->cache_write_tokens = reported.cache_write_tokens;
		usage->cache_write_1h_tokens = reported.cache_write_1h_tokens;
		usage->audio = reported.audio;
		usage->image = reported.image;
	}
	if (usage->completion_tokens < reported.completion_tokens)
		usage->completion_tokens = reported.completion_tokens;
	usage->present = true; /* final: it is not estimated again */
}

void attempt_set_finish_reason(struct attempt *attempt, struct slice reason)
{
	if (!reason.size || reason.size > sizeof(attempt->finish_reason))
		return;
	memcpy(attempt->finish_reason, reason.data, reason.size);
	attempt->finish_reason_size = (unsigned)reason.size;
}

uint64_t attempt_id_seed(const struct attempt *attempt)
{
	return chat_hash(request_id(attempt->request));
}

void attempt_frame(const struct attempt *attempt, struct slice members, struct chat_frame *frame)
{
	payload_frame(attempt->payload, frame);
	frame->model_json = attempt->model_json;
	frame->members = members;
	frame->usage = attempt->usage;
	frame->usage.present = true;
	if (attempt->options.continues)
		usage_add_tokens(&frame->usage, attempt->options.usage_before);
}
