/*
 * Guardrails on the texts that a client gives a file or a line, beside its content. They are short, so they are
 * searched on the shard. No hook sees them, since a batch would ask it twice for each line. See intake.h.
 */
#include "route/serve/batches/intake.h"

#include "route/content/guardrails/personal.h"
#include "route/serve/call/guard.h"

enum { EXTENSION_BYTES_MAX = sizeof(".jsonl") - 1 };

static enum call_step go_on(struct call *)
{
	return CALL_NEXT;
}

enum call_step labels_open_guard(struct call *base)
{
	return call_has_guardrails(base) ? guard_start(base, NULL, go_on) : CALL_NEXT;
}

static struct text *begin_document(struct intake *intake)
{
	intake->label.size = 0;
	guard_add(&intake->call->base.guard->guard, &intake->label, SLICE("{\"label\":"));
	return &intake->label;
}

/* Returns the document with its values hidden. NULL data: the guard has refused it, and base.error says why. */
static struct slice search_document(struct intake *intake)
{
	struct call *base = &intake->call->base;
	struct guard *guard = &base->guard->guard;
	struct slice hidden = SLICE_NONE;

	guard_add(guard, &intake->label, SLICE("}"));
	if (guard_parse(guard, call_parser(base), text_slice(&intake->label)))
		hidden = personal_hide(guard, call_parser(base));
	if (!guard_refuses(guard))
		return hidden;
	base->error = guard->refusal;
	return SLICE_NONE;
}

/* A result names its line by the custom_id, and is not edited. So an id can be blocked, but not hidden. */
bool labels_check_custom_id(struct intake *intake)
{
	struct guard *guard = intake->call->base.guard ? &intake->call->base.guard->guard : NULL;

	if (!guard)
		return true;
	/* The file's name has passed by now. */
	guard->policy.searches_requests &= guard->policy.action == GUARD_BLOCK || guard->policy.action == GUARD_FLAG;
	if (!guard->policy.searches_requests && !guard->policy.denies)
		return true;
	placeholders_truncate(&guard->placeholders, 0);
	guard_add(guard, begin_document(intake), intake->envelope.custom_id);
	return search_document(intake).data;
}

/* Providers tell a file's type by its extension, which a value such as an address may have taken along. */
static struct slice with_extension(struct guard *guard, struct slice hidden, struct slice name)
{
	const char *dot = memrchr(name.data, '.', name.size);
	const struct slice extension = dot ? slice_after(name, (size_t)(dot - name.data)) : SLICE("");
	struct text whole = {0};

	guard_add(guard, &whole, hidden);
	if (extension.size <= EXTENSION_BYTES_MAX && !slice_ends_with(hidden, extension))
		guard_add(guard, &whole, extension);
	return text_slice(&whole);
}

bool labels_check_file_name(struct intake *intake, struct slice *name)
{
	struct call *base = &intake->call->base;
	struct guard *guard = base->guard ? &base->guard->guard : NULL;
	struct slice hidden;

	if (!guard || !name->size)
		return true;
	if (guard->policy.action == GUARD_MASK) /* Nothing restores a name, and Anthropic refuses a < in it. */
		guard->policy.action = GUARD_REDACT;
	guard_add_quoted(guard, begin_document(intake), *name);
	hidden = search_document(intake);
	if (!hidden.data || hidden.data == intake->label.data)
		return hidden.data;
	if (guard_parse(guard, call_parser(base), hidden))
		*name = with_extension(guard, chat_member_text(call_parser(base), 0, SLICE("label")), *name);
	if (guard_refuses(guard))
		base->error = guard->refusal;
	return !guard_refuses(guard);
}
