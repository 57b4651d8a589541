/*
 * One receipt as release 0.1.0 encoded and printed it, then its records of versions 2 and 1 as that release read them.
 * These bytes never change.
 */
#ifndef STORE_TESTS_RELEASED_RECEIPTS_H
#define STORE_TESTS_RELEASED_RECEIPTS_H

#include "store/receipt.h"

/* Neighbouring fields differ, so that two rows of the table cannot change places unnoticed. */
static inline void fill_released(struct receipt *r)
{
	*r = (struct receipt){.request_id = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16}},
		.wall_ns = 1767225600007000000,
		.node = SLICE("node"),
		.region = SLICE("region"),
		.workspace = SLICE("workspace"),
		.team = SLICE("team"),
		.key_id = SLICE("key_id"),
		.endpoint = SLICE("endpoint"),
		.finish_reason = SLICE("finish_reason"),
		.strategy = SLICE("strategy"),
		.requested_model = SLICE("requested_model"),
		.winner = SLICE("winner"),
		.reason = SLICE("reason"),
		.bucket = SLICE("bucket"),
		.provider = SLICE("provider"),
		.model = SLICE("model"),
		.credential = SLICE("credential"),
		.cache_status = SLICE("cache_status"),
		.client_certificate = SLICE("Subject=\"CN=a\""),
		.api = API_MESSAGES,
		.has_score = true,
		.client_gone = true,
		.status = 200,
		.score_milli = 210,
		.latency_ns = 234567890,
		.ttft_ns = 80000000,
		.overhead_ns = 12345,
		.prompt_tokens = 150,
		.completion_tokens = 89,
		.cached_tokens = 64,
		.reasoning_tokens = 7,
		.provider_cost_nusd = 230000,
		.platform_fee_nusd = 20000,
		.savings_nusd = -890000,
		.free_tokens = 11,
		.decision = {.made = true,
			.quality_asked = true,
			.priority = 1,
			.bucket = 2,
			.rule = 3,
			.quality_milli = 800,
			.latency_ns = 500000000,
			.tokens = 700},
		.candidate_count = 2,
		.attempt_count = 1,
		.tag_count = 2};
	r->candidates[0] = (struct receipt_candidate){SLICE("a"), VERDICT_FAILED};
	r->candidates[1] = (struct receipt_candidate){SLICE("b"), VERDICT_RESIDENCY};
	r->figures[0] = (struct receipt_figures){.place = 2,
		.known = true,
		.declared = 5,
		.quality_milli = 900,
		.context_tokens = 128000,
		.cost_nusd = 4711,
		.latency_ns = 90000000};
	r->attempts[0] = (struct receipt_attempt){.provider = SLICE("p"),
		.model = SLICE("a"),
		.error = SLICE("overloaded"),
		.status = 529,
		.latency_ns = 12000000};
	r->tags[0] = (struct receipt_tag){SLICE("job"), SLICE("nightly")};
	r->tags[1] = (struct receipt_tag){SLICE("empty"), SLICE("")};
}

static const struct {
	const char *hex, *json;
} released_receipts[] = {
	{
		"030102030405060708090a0b0c0d0e0f10c0cf64ee517286180a05c801d201d2f1ec6f80e89226b9609601594007e0891cc0"
		"b8029fd26c0b056e6f646507726567696f6e0a776f726b7370616365057465616d076b65795f696409656e64706f696e740e"
		"66696e6973685f726561736f6e097374726174656779107265717565737465645f6d6f64656c0777696e6e65720772656173"
		"6f6e076275636b65740970726f7669646572066d6f64656c0b63726564656e7469616c0d63616368655f7374617475730201"
		"02611002620102700261000b6f7665726c6f61646564910480b6dc0502046a6f62086e696768746c7906656d707479010f53"
		"75626a6563743d22434e3d61229503a00680cab5ee01bc0542058407ce498095f52a80e80700",
		"{\"request_id\":\"req_01081G81860W40J2GB1G6GW3RG\",\"timestamp\":\"2026-01-01T00:00:00.007000Z\","
		"\"node\":\"node\",\"region\":\"region\",\"workspace\":\"workspace\",\"team\":\"team\","
		"\"key_id\":\"key_id\",\"endpoint\":\"endpoint\",\"client_certificate\":\"Subject=\\\"CN=a\\\"\","
		"\"tags\":{\"job\":\"nightly\",\"empty\":\"\"},\"api\":\"messages\",\"stream\":false,\"status\":200,"
		"\"finish_reason\":\"finish_reason\",\"routing\":{\"strategy\":\"strategy\","
		"\"requested_model\":\"requested_model\",\"candidates_evaluated\":2,\"winner\":\"winner\","
		"\"reason\":\"reason\",\"bucket\":\"bucket\",\"score\":0.210,\"candidates\":[{\"model\":\"a\","
		"\"verdict\":\"failed\"},{\"model\":\"b\",\"verdict\":\"residency\"}]},"
		"\"execution\":{\"provider\":\"provider\",\"model\":\"model\",\"credential\":\"credential\","
		"\"latency_ms\":234,\"ttft_ms\":80,\"routing_overhead_ms\":0.012,\"tokens\":{\"prompt\":150,"
		"\"completion\":89,\"total\":239,\"cached\":64,\"reasoning\":7,\"estimated\":false}},"
		"\"cost\":{\"provider_cost_usd\":0.00023,\"platform_fee_usd\":0.00002,\"total_usd\":0.00025,"
		"\"savings_vs_default_usd\":-0.00089,\"free_allowance_used_tokens\":11},"
		"\"cache\":{\"status\":\"cache_status\",\"similarity\":null},\"guardrails\":{\"redactions\":{},\"checks\":null},"
		"\"fallback\":{\"used\":true,\"attempts\":[{\"provider\":\"p\",\"model\":\"a\",\"credential\":null,"
		"\"status\":529,\"error\":\"overloaded\",\"latency_ms\":12}]}}",
	},
	{
		"020102030405060708090a0b0c0d0e0f10c0cf64ee517286180a05c801d201d2f1ec6f80e89226b9609601594007e0891cc0"
		"b8029fd26c0b056e6f646507726567696f6e0a776f726b7370616365057465616d076b65795f696409656e64706f696e740e"
		"66696e6973685f726561736f6e097374726174656779107265717565737465645f6d6f64656c0777696e6e65720772656173"
		"6f6e076275636b65740970726f7669646572066d6f64656c0b63726564656e7469616c0d63616368655f7374617475730201"
		"02611002620102700261000b6f7665726c6f61646564910480b6dc0502046a6f62086e696768746c7906656d707479010f53"
		"75626a6563743d22434e3d6122",
		"{\"request_id\":\"req_01081G81860W40J2GB1G6GW3RG\",\"timestamp\":\"2026-01-01T00:00:00.007000Z\","
		"\"node\":\"node\",\"region\":\"region\",\"workspace\":\"workspace\",\"team\":\"team\","
		"\"key_id\":\"key_id\",\"endpoint\":\"endpoint\",\"client_certificate\":\"Subject=\\\"CN=a\\\"\","
		"\"tags\":{\"job\":\"nightly\",\"empty\":\"\"},\"api\":\"messages\",\"stream\":false,\"status\":200,"
		"\"finish_reason\":\"finish_reason\",\"routing\":{\"strategy\":\"strategy\","
		"\"requested_model\":\"requested_model\",\"candidates_evaluated\":2,\"winner\":\"winner\","
		"\"reason\":\"reason\",\"bucket\":\"bucket\",\"score\":0.210,\"candidates\":[{\"model\":\"a\","
		"\"verdict\":\"failed\"},{\"model\":\"b\",\"verdict\":\"residency\"}]},"
		"\"execution\":{\"provider\":\"provider\",\"model\":\"model\",\"credential\":\"credential\","
		"\"latency_ms\":234,\"ttft_ms\":80,\"routing_overhead_ms\":0.012,\"tokens\":{\"prompt\":150,"
		"\"completion\":89,\"total\":239,\"cached\":64,\"reasoning\":7,\"estimated\":false}},"
		"\"cost\":{\"provider_cost_usd\":0.00023,\"platform_fee_usd\":0.00002,\"total_usd\":0.00025,"
		"\"savings_vs_default_usd\":-0.00089,\"free_allowance_used_tokens\":11},"
		"\"cache\":{\"status\":\"cache_status\",\"similarity\":null},\"guardrails\":{\"redactions\":{},\"checks\":null},"
		"\"fallback\":{\"used\":true,\"attempts\":[{\"provider\":\"p\",\"model\":\"a\",\"credential\":null,"
		"\"status\":529,\"error\":\"overloaded\",\"latency_ms\":12}]}}",
	},
	{
		"010102030405060708090a0b0c0d0e0f10c0cf64ee517286180a05c801d201d2f1ec6f80e89226b9609601594007e0891cc0"
		"b8029fd26c0b056e6f646507726567696f6e0a776f726b7370616365057465616d076b65795f696409656e64706f696e740e"
		"66696e6973685f726561736f6e097374726174656779107265717565737465645f6d6f64656c0777696e6e65720772656173"
		"6f6e076275636b65740970726f7669646572066d6f64656c0b63726564656e7469616c0d63616368655f7374617475730201"
		"02611002620102700261000b6f7665726c6f61646564910480b6dc0502046a6f62086e696768746c7906656d70747901",
		"{\"request_id\":\"req_01081G81860W40J2GB1G6GW3RG\",\"timestamp\":\"2026-01-01T00:00:00.007000Z\","
		"\"node\":\"node\",\"region\":\"region\",\"workspace\":\"workspace\",\"team\":\"team\","
		"\"key_id\":\"key_id\",\"endpoint\":\"endpoint\",\"tags\":{\"job\":\"nightly\",\"empty\":\"\"},"
		"\"api\":\"messages\",\"stream\":false,\"status\":200,\"finish_reason\":\"finish_reason\","
		"\"routing\":{\"strategy\":\"strategy\",\"requested_model\":\"requested_model\","
		"\"candidates_evaluated\":2,\"winner\":\"winner\",\"reason\":\"reason\",\"bucket\":\"bucket\","
		"\"score\":0.210,\"candidates\":[{\"model\":\"a\",\"verdict\":\"failed\"},{\"model\":\"b\","
		"\"verdict\":\"residency\"}]},\"execution\":{\"provider\":\"provider\",\"model\":\"model\","
		"\"credential\":\"credential\",\"latency_ms\":234,\"ttft_ms\":80,\"routing_overhead_ms\":0.012,"
		"\"tokens\":{\"prompt\":150,\"completion\":89,\"total\":239,\"cached\":64,\"reasoning\":7,"
		"\"estimated\":false}},\"cost\":{\"provider_cost_usd\":0.00023,\"platform_fee_usd\":0.00002,"
		"\"total_usd\":0.00025,\"savings_vs_default_usd\":-0.00089,\"free_allowance_used_tokens\":11},"
		"\"cache\":{\"status\":\"cache_status\",\"similarity\":null},\"guardrails\":{\"redactions\":{},\"checks\":null},"
		"\"fallback\":{\"used\":true,\"attempts\":[{\"provider\":\"p\",\"model\":\"a\",\"credential\":null,"
		"\"status\":529,\"error\":\"overloaded\",\"latency_ms\":12}]}}",
	},
};

#endif
