#include "store/hook_report.h"

const char *const hook_kind_names[] = {"tollgate", "bedrock", "azure", "model_armor", "openai", "presidio", NULL};
const char *const hook_verdict_names[] = {"allow", "replace", "failed", "deny"};

void hook_report_pack(struct packer *p, const struct hook_report *report)
{
	pack_bytes(p, (const uint8_t[]){report->kind, report->verdict, report->only_flags}, 3);
	pack_varint(p, report->characters);
	pack_varint(p, report->latency_ns);
	pack_string(p, report->categories);
}

bool hook_report_unpack(struct unpacker *u, struct hook_report *report)
{
	if (!unpack_has_more(u))
		return false;
	report->kind = unpack_u8(u);
	report->verdict = unpack_u8(u);
	report->only_flags = unpack_u8(u);
	report->characters = unpack_varint(u);
	report->latency_ns = unpack_varint(u);
	report->categories = unpack_string(u);
	return !u->bad && report->kind < HOOK_KINDS && report->verdict < HOOK_VERDICTS;
}
