/* Which provider can read a signature (proto/llm/chat/signature.h), and the form in which it wants one back. */
#include "proto/llm/fit/internal.h"

#include "proto/llm/chat/signature.h"
#include "proto/llm/responses/responses.h"

static bool takes_detail(const struct fit *fit, struct slice signature)
{
	return !fit->without_signatures && fit->rules->is_proxy && fit->provider && chat_openai_is_detail(signature) &&
	       chat_openai_owns_detail(fit->provider, signature);
}

static bool takes_gemini_signatures(const struct fit *fit)
{
	return !fit->without_signatures && fit->rules->signatures == FIT_SIGNATURES_GEMINI &&
	       (!fit->rules->is_proxy || fit->target->traits.vendor == VENDOR_GOOGLE);
}

/* Google's own chat completions refuse a turn of Gemini 3 whose first call has no signature. */
bool fit_wants_placeholder(const struct fit *fit)
{
	const struct model_traits *traits = &fit->target->traits;

	return fit->rules->is_proxy && traits->vendor == VENDOR_GOOGLE && traits->thinking == THINKING_BY_EFFORT;
}

bool fit_takes_signature(const struct fit *fit, struct slice signature)
{
	if (fit->without_signatures || !signature.size)
		return false;
	if (!slice_starts_with(signature, SIGNATURE_MARK))
		return fit->rules->signatures == FIT_SIGNATURES_CLAUDE;
	if (slice_starts_with(signature, RESPONSES_OPENAI_MARK))
		return fit->rules->signatures == FIT_SIGNATURES_OPENAI;
	return takes_detail(fit, signature);
}

/*
 * The signature holds all that goes back, as redacted thinking does. Some models want the thought's text beside it.
 * Returns the last part that it has dealt with.
 */
static struct chat_part *keep_as_detail(struct fit *fit, struct chat_parts *parts, struct chat_part *thought)
{
	struct chat_part *detail = thought;

	if (thought->text.size && fit_wants_reasoning(fit)) {
		detail = fit_alloc(fit, sizeof(*detail));
		if (!detail)
			return thought;
		detail->next = thought->next;
		thought->next = detail;
		if (parts->last == thought)
			parts->last = detail;
	}
	detail->kind = CHAT_REDACTED_THINKING;
	detail->text = thought->signature;
	thought->signature = SLICE_NONE;
	return detail;
}

/* Gemini takes only the signature, so the thought becomes an empty text, which is later dropped silently. */
static void sign_output(struct chat_part *output, struct chat_part *thought)
{
	output->signature = slice_after(thought->signature, SIGNATURE_GEMINI_MARK.size);
	*thought =
		(struct chat_part){.next = thought->next, .kind = CHAT_TEXT, .cache_control = thought->cache_control};
}

void fit_unwrap_signatures(struct fit *fit, struct chat_parts *parts)
{
	struct chat_part *thought = NULL; /* whose signature belongs to the next call or image */

	for (struct chat_part *part = parts->first; part; part = part->next) {
		if (thought && (part->kind == CHAT_TOOL_CALL || part->kind == CHAT_IMAGE)) {
			sign_output(part, thought);
			thought = NULL;
		}
		if (part->kind == CHAT_REDACTED_THINKING && chat_openai_is_detail(part->text))
			part->text = SLICE(""); /* left out: guardrails read a detail only in a signature */
		if (part->kind != CHAT_THINKING || !slice_starts_with(part->signature, SIGNATURE_MARK))
			continue;
		if (slice_starts_with(part->signature, SIGNATURE_GEMINI_MARK) && takes_gemini_signatures(fit))
			thought = part;
		else if (takes_detail(fit, part->signature))
			part = keep_as_detail(fit, parts, part);
		else if (!fit_takes_signature(fit, part->signature)) /* its text may still go back */
			fit_drop(fit, &part->signature, part->name.data ? part->name : SLICE("thinking"));
	}
}
