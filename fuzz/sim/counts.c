/* See counts.h. */
#include "fuzz/sim/counts.h"

#include "fuzz/sim/agents.h"
#include "fuzz/sim/look.h"

static struct call *find_call(struct scenario *s, struct slice body)
{
	struct bytes text = {0};
	uint32_t id;
	bool found;

	look_text(body, &text);
	found = book_find_marker(bytes_slice(&text), &id);
	bytes_free(&text);
	return found ? book_call(&s->book, id) : NULL;
}

static const char *serve(struct scenario *s, const struct incoming *request, struct reply *reply)
{
	struct call *call = look_valid(request->body) ? find_call(s, request->body) : NULL;
	unsigned *tokens;

	if (!call)
		return "a count of a request that no client made";
	if (look_member(request->body, "stream").data || look_member(request->body, "max_tokens").data)
		return "a count with members that only a call has";
	tokens = &call->counted_tokens[request->provider];
	if (s->terms.spending.agents.on)
		*tokens = agents_count(s, request->body);
	else if (!*tokens)
		*tokens = (unsigned)(call->text_bytes / (s->terms.spending.on ? pick(s, 1, 5) : 1));
	bytes_print(&reply->body, "{\"%s\":%u}",
		slice_ends_with(request->target, SLICE(":countTokens")) ? "totalTokens" : "input_tokens", *tokens);
	return NULL;
}

const struct kind *counts_serving(struct slice target)
{
	static const struct kind counts = {.name = "count", .serve = serve};
	bool is_count = slice_ends_with(target, SLICE("/messages/count_tokens")) ||
			slice_ends_with(target, SLICE("/responses/input_tokens")) ||
			slice_ends_with(target, SLICE(":countTokens"));

	return is_count ? &counts : NULL;
}
