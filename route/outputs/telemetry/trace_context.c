#include "route/outputs/telemetry/trace_context.h"

enum { VERSION_INVALID = 0xff };

static bool take_field(struct slice *header, void *bytes, size_t size)
{
	static const char digits[] = "0123456789abcdef";
	struct slice field = slice_cut(header, '-');

	if (field.size != 2 * size)
		return false;
	for (size_t i = 0; i < size; i++) {
		const char *high = memchr(digits, field.data[2 * i], 16),
			   *low = memchr(digits, field.data[2 * i + 1], 16);

		if (!high || !low)
			return false;
		((uint8_t *)bytes)[i] = (uint8_t)((high - digits) << 4 | (low - digits));
	}
	return true;
}

bool trace_context_parse(struct slice header, struct trace_context *context)
{
	uint8_t version;

	if (!take_field(&header, &version, 1) || !take_field(&header, context->trace_id, sizeof(context->trace_id)) ||
		!take_field(&header, &context->span_id, sizeof(context->span_id)) ||
		!take_field(&header, &context->flags, 1))
		return false;
	if (version == VERSION_INVALID || (version == 0 && header.data)) /* later versions may have more fields */
		return false;
	context->flags &= TRACE_SAMPLED | TRACE_RANDOM;
	return (context->trace_id[0] || context->trace_id[1]) && context->span_id;
}

void trace_context_print(const struct trace_context *context, struct text *header)
{
	text_literal(header, "00-");
	text_hex(header, context->trace_id, sizeof(context->trace_id));
	text_char(header, '-');
	text_hex(header, &context->span_id, sizeof(context->span_id));
	text_char(header, '-');
	text_hex(header, &context->flags, 1);
}
