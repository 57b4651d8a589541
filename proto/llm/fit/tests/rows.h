/* What the tables of these tests share: kinds of models, and JSON that is written with ' for ". */
#ifndef PROTO_LLM_FIT_TESTS_ROWS_H
#define PROTO_LLM_FIT_TESTS_ROWS_H

#include "proto/llm/chat/tests/fixture.h"
#include "proto/llm/fit/tests/fitted.h"

#define USUAL_EFFORTS (EFFORT_LOW | EFFORT_MEDIUM | EFFORT_HIGH)

static const struct model_traits unknown = {0};
static const struct model_traits budget_claude = {.vendor = VENDOR_ANTHROPIC,
	.thinking = THINKING_BY_BUDGET,
	.max_output_tokens = 64000,
	.refuses_temperature_with_top_p = true};
static const struct model_traits new_claude = {.vendor = VENDOR_ANTHROPIC,
	.thinking = THINKING_ADAPTIVE,
	.efforts = USUAL_EFFORTS | EFFORT_MAX,
	.always_thinks = true,
	.refuses_budget = true,
	.hides_thinking = true,
	.system_in_place = true};
static const struct model_traits gpt = {.vendor = VENDOR_OPENAI,
	.thinking = THINKING_BY_EFFORT,
	.sampling = SAMPLING_WITHOUT_REASONING,
	.efforts = EFFORT_NONE | USUAL_EFFORTS,
	.max_output_tokens = 1000,
	.refuses_stop = true,
	.takes_cache_breakpoints = true};
static const struct model_traits deepseek = {.vendor = VENDOR_DEEPSEEK, .wants_reasoning_back = true};

static inline struct slice requoted(struct fixture *f, const char *text)
{
	size_t size = strlen(text);
	char *json = arena_alloc(&f->arena, size + 1);

	assert_non_null(json);
	for (size_t i = 0; i <= size; i++)
		json[i] = text[i] == '\'' ? '"' : text[i];
	return slice_of(json, size);
}

static inline void expect_dropped(size_t row, const struct chat *chat, const char *expected)
{
	char memory[256];
	struct text dropped = text_over(memory, sizeof(memory));

	if (chat)
		chat_print_dropped(chat, &dropped);
	expect_text(row, text_slice(&dropped), expected);
}

#endif
