/*
 * Fits a request to the provider and the model that get it: by the rules of the API (rules.h) and the traits of the
 * model (proto/llm/chat/model_traits.h). A translated request is fitted as a chat, between its reader and its writer.
 * One that passes in its own dialect is fitted by edits, so that fields unknown to the gateway stay.
 *
 * Every change is named in the chat's `dropped`, and restore.h undoes in the answer what a client would notice. The
 * same request always gives the same result, so that prompt caches hold. Pure.
 */
#ifndef PROTO_LLM_FIT_FIT_H
#define PROTO_LLM_FIT_FIT_H

#include "proto/llm/chat/chat.h"
#include "proto/llm/fit/restore.h"
#include "proto/llm/fit/rules.h"

/* What a kind is sent by its rules, although some of its models, servers or accounts refuse it. */
enum fit_extra { FIT_EXTRA_MARKS = 1, FIT_EXTRA_REASONING = 2, FIT_EXTRA_SWITCH = 4, FIT_EXTRA_SEARCH = 8 };

struct fit {
	const struct fit_rules *rules;
	const struct chat_target *target;
	const struct json_parser *json; /* holds the client's request */
	struct arena *arena;
	const char *provider;    /* its name; may be NULL */
	bool without_signatures; /* this credential cannot read the history's signatures */
	uint64_t conversation;   /* names the conversation, which is to use the prompt cache; 0: nothing is added */
	bool keeps_format;       /* the request is never translated, so no tool can stand in for its format */
	bool refuses_agent_messages;
	bool in_own_api;        /* the client and the provider speak one API */
	bool lists_call_ids;    /* in `call_ids` */
	bool answers_anew;      /* a last message of the assistant is no prefill, and needs a user turn behind it */
	bool keeps_way;         /* it was priced at the tier that it names, and in its own API at its speed and place */
	uint8_t refused_extras; /* enum fit_extra */
	uint32_t lacks_media;   /* CHAT_VISION, CHAT_FILES: a sentence replaces them. Only tools' results have any. */
	/* Results, zero at first. */
	uint8_t sent_extras;
	bool has_own_switch;         /* it passes, and has its provider's switch for thinking */
	struct chat *chat;           /* for a passthrough only options and `dropped`; NULL: none was needed */
	struct fit_changes *changes; /* NULL: the answer needs no restoring */
	struct fit_known_word *seen_ids, *sent_parameters; /* the second by the client's names */
	struct text call_ids;                              /* of the history, as in struct call_ids */
	struct fit_grammar {
		size_t tools, optional, unions;
	} grammar;              /* what counts against Claude's limits for the strict schemas of one request */
	size_t schema_work;     /* members searched and bytes repeated for all its schemas */
	bool keeps_names;       /* it passes, and has tools whose calls a rewritten answer would lose */
	bool uses_prompt_cache; /* cache marks or a cache key were added */
	bool out_of_memory;
};

/* 0; -EINVAL with *problem; -ENOMEM. */
int fit_chat(struct fit *fit, struct chat *chat, struct api_problem *problem);

/* Has the answer cut at these stops (stops.h), which the provider did not get. 0; -ENOMEM, also for NULL stops. */
int fit_enforce_stops(struct fit *fit, struct fit_stops *stops);

enum { FIT_NEEDS_TRANSLATION = 1 };

/*
 * Adds to the edits of a request of chat completions, Messages or Responses, and skips members that are edited already.
 * 0; -ENOMEM; FIT_NEEDS_TRANSLATION: a tool has to stand in for its response format, which only fit_chat() does.
 */
int fit_passthrough(struct fit *fit, enum api api, const struct api_request *request, struct json_edits *edits);

#endif
