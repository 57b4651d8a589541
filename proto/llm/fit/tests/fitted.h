/* For tests that go through all dialects: a chat fitted and written as for the provider whose dialect it is. */
#ifndef PROTO_LLM_FIT_TESTS_FITTED_H
#define PROTO_LLM_FIT_TESTS_FITTED_H

#include "proto/llm/fit/fit.h"

static inline const struct fit_rules *rules_of(const struct chat_dialect *dialect)
{
	static const struct {
		const char *dialect;
		const struct fit_rules *rules;
	} table[] = {{"anthropic", &fit_anthropic}, {"bedrock", &fit_bedrock}, {"cohere", &fit_cohere},
		{"gemini", &fit_gemini}, {"mistral", &fit_mistral}, {"responses", &fit_responses}};

	for (size_t i = 0; i < countof(table); i++)
		if (strcmp(dialect->name, table[i].dialect) == 0)
			return table[i].rules;
	return &fit_openai;
}

static inline int write_fitted(const struct json_parser *json, const struct chat_dialect *to, struct chat *chat,
	const struct chat_target *target, struct text *body, struct api_problem *problem)
{
	struct fit fit = {.rules = rules_of(to), .target = target, .json = json, .arena = chat->arena};
	int err = fit_chat(&fit, chat, problem);

	return err ? err : to->write_request(chat, target, body, problem);
}

#endif
