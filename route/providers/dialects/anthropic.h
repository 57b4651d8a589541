/* What the rows of all providers share that speak Anthropic's API. */
#ifndef ROUTE_PROVIDERS_DIALECTS_ANTHROPIC_H
#define ROUTE_PROVIDERS_DIALECTS_ANTHROPIC_H

#include "proto/llm/anthropic/anthropic.h"
#include "route/providers/dialects/errors.h"

#define DIALECT_READS_MESSAGES                                                                                         \
	.chat = &chat_anthropic, .read_answer = anthropic_read_figures, .read_items = anthropic_read_items,            \
	.edit_event = anthropic_edit_event, .event_name = chat_event_name
#define DIALECT_ANSWERS_MESSAGES DIALECT_READS_MESSAGES, .errors = dialect_errors_anthropic
#define DIALECT_ANSWERS_COUNTS                                                                                         \
	.chat = &chat_anthropic, .read_answer = anthropic_read_counted, .errors = dialect_errors_anthropic

/* All members but `authorize` for a provider that has Anthropic's own paths, behind `base`. */
#define MESSAGES_AT(base)                                                                                              \
	.name = "anthropic", .paths = {[API_CHAT_COMPLETIONS] = base "/messages"}, DIALECT_ANSWERS_MESSAGES,           \
	.edit_request = anthropic_edit_request, .read_error = anthropic_read_error
#define COUNTS_AT(base)                                                                                                \
	.name = "anthropic", .paths = {[API_COUNT_TOKENS] = base "/messages/count_tokens"}, DIALECT_ANSWERS_COUNTS,    \
	.edit_request = anthropic_edit_request, .read_error = anthropic_read_error

/* Appends anthropic-version and anthropic-beta. A body that stays as it is keeps those that it was written for. */
void anthropic_add_versions(const struct upstream_request *request, struct text *head);

void anthropic_read_error(const struct json_parser *p, struct provider_error *error);

#endif
