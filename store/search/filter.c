#include "store/search/filter.h"

#include "core/clock.h"

const char *const dimension_names[DIMENSION_NONE + 1] = {
	[DIMENSION_KEY] = "key",
	[DIMENSION_WORKSPACE] = "workspace",
	[DIMENSION_TEAM] = "team",
	[DIMENSION_USER] = "user",
	[DIMENSION_PROJECT] = "project",
	[DIMENSION_ENDPOINT] = "endpoint",
	[DIMENSION_MODEL] = "model",
	[DIMENSION_PROVIDER] = "provider",
	[DIMENSION_API] = "api",
	[DIMENSION_CACHE] = "cache",
	[DIMENSION_FALLBACK] = "fallback",
	[DIMENSION_STATUS] = "status",
	[DIMENSION_STATUS_CLASS] = "status_class",
	[DIMENSION_ERROR_CODE] = "error_code",
	[DIMENSION_RUN] = "run",
	[DIMENSION_GUARDRAIL] = "guardrail",
	[DIMENSION_AGENT] = "agent",
	[DIMENSION_ADDRESS] = "address",
	[DIMENSION_PERSONAL_KEY] = "personal_key",
	[DIMENSION_MISS] = "prompt_cache_miss",
	[DIMENSION_CREDENTIAL] = "credential",
	[DIMENSION_REQUESTED_MODEL] = "requested_model",
	[DIMENSION_TAG] = "tag",
	[DIMENSION_DAY] = "day",
	[DIMENSION_HOUR] = "hour",
	[DIMENSION_MINUTE] = "minute",
};

static const size_t member_offsets[DIMENSION_TAG] = {
	[DIMENSION_KEY] = offsetof(struct receipt, key_id),
	[DIMENSION_WORKSPACE] = offsetof(struct receipt, workspace),
	[DIMENSION_TEAM] = offsetof(struct receipt, team),
	[DIMENSION_USER] = offsetof(struct receipt, user),
	[DIMENSION_ENDPOINT] = offsetof(struct receipt, endpoint),
	[DIMENSION_MODEL] = offsetof(struct receipt, model),
	[DIMENSION_PROVIDER] = offsetof(struct receipt, provider),
	[DIMENSION_CACHE] = offsetof(struct receipt, cache_status),
	[DIMENSION_ERROR_CODE] = offsetof(struct receipt, error.code),
	[DIMENSION_RUN] = offsetof(struct receipt, run),
	[DIMENSION_AGENT] = offsetof(struct receipt, agent),
	[DIMENSION_PERSONAL_KEY] = offsetof(struct receipt, personal_key_id),
	[DIMENSION_REQUESTED_MODEL] = offsetof(struct receipt, requested_model),
};

static void add_guardrail(const struct receipt *receipt, struct text *text)
{
	struct hook_report report;

	if (slice_equal(receipt->error.code, SLICE("guardrail_blocked"))) {
		text_literal(text, "blocked:");
		text_add(text, receipt->error.rule.size ? receipt->error.rule : receipt->error.kind);
		return;
	}
	for (struct unpacker u = unpacker_over(receipt->checks); !text->size && hook_report_unpack(&u, &report);)
		if (report.only_flags && report.verdict == HOOK_DENIES)
			text_literal(text, "flagged");
	for (struct slice rest = receipt->redactions; rest.size;) {
		struct slice count = slice_cut(&rest, ',');

		text_append(text, text->size ? "," : "", slice_cut(&count, '='));
	}
}

bool filter_selects(const struct receipt_filter *filter, enum dimension dimension, struct slice value)
{
	const struct slice wanted = filter->equals[dimension];
	struct slice rest = value;

	for (struct slice others = filter_other_values(filter, dimension); others.size;) {
		const struct slice other = slice_cut(&others, '\0');
		const bool is_address = dimension == DIMENSION_USER && slice_contains(other, SLICE("@"));

		if (is_address ? slice_equal_nocase(other, value) : slice_equal(other, value))
			return true;
	}
	if (dimension == DIMENSION_CREDENTIAL && rest.size) {
		slice_cut(&rest, '/');
		if (slice_equal(rest, wanted))
			return true;
	}
	while (dimension == DIMENSION_GUARDRAIL && rest.size)
		if (slice_equal(slice_cut(&rest, ','), wanted))
			return true;
	return slice_equal(value, wanted);
}

static struct slice derived_value(const struct receipt *receipt, unsigned dimension, struct text text)
{
	struct slice endpoint = receipt->endpoint;

	switch (dimension) {
	case DIMENSION_PROJECT:
		return slice_cut(&endpoint, '/');
	case DIMENSION_API:
		return receipt_api_name(receipt->api);
	case DIMENSION_FALLBACK:
		return receipt_fallback_used(receipt) ? SLICE("true") : SLICE("false");
	case DIMENSION_STATUS:
		text_u64(&text, receipt->status);
		break;
	case DIMENSION_STATUS_CLASS:
		text_append(&text, receipt->status / 100u, "xx");
		break;
	case DIMENSION_GUARDRAIL:
		add_guardrail(receipt, &text);
		break;
	case DIMENSION_ADDRESS:
		receipt_print_address(receipt->address, &text);
		break;
	case DIMENSION_CREDENTIAL:
		if (receipt->credential.size)
			text_append(&text, receipt->provider, "/", receipt->credential);
		break;
	case DIMENSION_MISS:
		return receipt_miss_name(receipt->miss);
	default:
		if (dimension - DIMENSION_TAG >= receipt->tag_count)
			break;
		text_add(&text, receipt->tags[dimension - DIMENSION_TAG].name);
		text_append(&text, "=", receipt->tags[dimension - DIMENSION_TAG].value);
	}
	return text_slice(&text);
}

struct slice dimension_value(
	const struct receipt *receipt, unsigned dimension, char memory[static DIMENSION_VALUE_BYTES])
{
	if (dimension < DIMENSION_TAG && member_offsets[dimension])
		return *(const struct slice *)((const char *)receipt + member_offsets[dimension]);
	return derived_value(receipt, dimension, text_over(memory, DIMENSION_VALUE_BYTES));
}

static bool has_value(const struct receipt *receipt, enum dimension dimension, const struct receipt_filter *filter)
{
	unsigned count = dimension == DIMENSION_TAG && filter->equals[dimension].size ? receipt->tag_count : 1;
	char memory[DIMENSION_VALUE_BYTES];

	for (unsigned i = 0; i < count; i++)
		if (filter_selects(filter, dimension, dimension_value(receipt, dimension + i, memory)))
			return true;
	return false;
}

bool filter_matches(const struct receipt_filter *filter, const struct receipt *receipt)
{
	if (receipt->wall_ns < filter->since_ns || (filter->until_ns && receipt->wall_ns >= filter->until_ns))
		return false;
	if (!bounds_cover(filter->bounds, receipt->workspace, receipt->team))
		return false;
	if (filter->external_id.data && !slice_equal(filter->external_id, receipt->external_id))
		return false;
	for (enum dimension d = 0; d < FILTER_DIMENSIONS; d++)
		if (filter->equals[d].data && !has_value(receipt, d, filter))
			return false;
	return receipt->latency_ns / NS_PER_MS >= filter->min_latency_ms &&
	       (uint64_t)receipt_total_nusd(receipt) >= filter->min_cost_nusd;
}
