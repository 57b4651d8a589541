/*
 * Dialects as rows of a table: how one is spoken to providers and with clients, and how it goes to and from the form of
 * a chat when the two sides speak different ones. Where they speak the same one, what passes is edited and never
 * rebuilt.
 */
#ifndef ROUTE_PROVIDERS_DIALECTS_DIALECT_H
#define ROUTE_PROVIDERS_DIALECTS_DIALECT_H

#include "proto/llm/chat/chat.h"
#include "proto/llm/chat/embeddings.h"
#include "proto/llm/chat/usage_items.h"
#include "proto/llm/openai/openai.h"
#include "route/providers/dialects/api_error.h"
#include "route/providers/dialects/apis.h"
#include "route/types/model.h"
#include "route/types/provider.h"
#include "store/receipt.h"

struct upstream_request;

/* What becomes of a field of a request that passes as it is, where a provider knows it otherwise. */
enum dialect_field_rule {
	DIALECT_FIELD_DROPPED,
	DIALECT_FIELD_RENAMED,
	DIALECT_FIELD_LISTED, /* a string becomes a list of one */
};

struct dialect_field {
	struct slice name;
	enum dialect_field_rule rule;
	struct slice to; /* the new name */
	uint32_t apis;   /* 1 << enum api */
};

/* What an error means where its status says something else: the contract's statuses, for what to do next. */
struct dialect_error {
	unsigned status;  /* 0: any */
	const char *word; /* its code or type; NULL: any */
	const char *part; /* a part of its message; NULL: any */
	unsigned means;
	uint32_t retry_after_s; /* where the provider does not say; 0: unknown */
};

/* A provider's word for why an answer ended, and OpenAI's. */
struct dialect_finish {
	struct slice theirs, ours;
};

struct dialect {
	const char *name;
	const struct chat_dialect *chat;
	const struct embeddings_dialect *embeddings; /* NULL: OpenAI's, or by the model: */
	const struct embeddings_dialect *(*embeddings_of)(struct slice model);
	/* To providers. */
	const struct dialect *for_messages; /* may take its place for a client's Messages to Claude; NULL: none */
	const char *paths[API_COUNT]; /* behind base_url; NULL: the provider lacks this API */
	void (*write_path)(const struct upstream_request *request, struct text *head); /* NULL: just that */
	uint32_t lacks; /* enum chat_need: what these providers refuse, though their dialect can say it */
	bool always_searches; /* every model searches the web, without a tool for it */
	/* Tables that end with a row of zeros; NULL: none. */
	const struct dialect_field *fields;
	const struct dialect_error *errors;
	const struct dialect_finish *finishes;
	struct slice error_type_header; /* has an error's type, before a colon; NULL data: none, the body tells */
	/* Appends the credential's header lines and what else the provider wants in a head. */
	void (*authorize)(const struct upstream_request *request, struct text *head);
	void (*edit_request)(const struct json_parser *p, const struct api_request *request, struct slice model_json,
		char *added, struct json_edits *edits);
	int (*read_answer)(const struct json_parser *p, struct api_answer *answer);
	/* For a response or an event whose usage is `itemized`; NULL: none is. */
	int (*read_items)(const struct json_parser *p, struct arena *arena, struct usage_items *items);
	/* NULL: streams are read by chat->read_event, also where they stay as they are, and edited by edit_event. */
	int (*read_chunk)(const struct json_parser *p, struct api_chunk *chunk);
	void (*edit_event)(const struct json_parser *p, struct slice model_json, struct json_edits *edits);
	struct slice (*event_name)(const struct json_parser *p);
	void (*read_error)(const struct json_parser *p, struct provider_error *error);
	bool event_stream; /* streams are proto/llm/bedrock/event_stream.h's messages, and no server-sent events */
	struct slice
		end_marker; /* the data of a stream's last event, where that is no JSON; NULL data: an event says so */
	/* With clients. */
	int (*read_request)(
		const struct json_parser *p, enum api api, struct api_request *request, struct api_problem *problem);
	void (*print_error)(const struct api_error *error, struct slice request_id, struct text *json);
	struct slice error_event; /* what goes before an error event's data */
	/* An error event whole, where it is not that and print_error()'s; NULL: it is. */
	void (*print_stream_error)(const struct api_error *error, struct slice request_id,
		const struct chat_frame *frame, struct chat_writer *writer, struct text *out);
	struct slice
		end_event; /* the last event, whole; NULL data: it is the provider's own, or chat->write_event()'s */
	bool refuses_agent_messages; /* Codex's items of the type agent_message */
	bool refuses_comments; /* a stream's summary is a member of its last event, and it is kept alive by empty lines */
	uint8_t patience_s;    /* the longest wait after a 429 that its clients take; 0: as long as most do */
	struct slice id_header; /* under which the client looks for the request's id; NULL data: x-request-id alone */
};

extern const struct dialect dialect_openai, dialect_responses, dialect_anthropic, dialect_anthropic_count,
	dialect_azure, dialect_azure_responses, dialect_bedrock, dialect_cohere, dialect_gemini, dialect_mistral;
extern const struct dialect dialect_responses_count, dialect_interactions, dialect_rerank, dialect_cohere_rerank;
extern const struct dialect dialect_bedrock_invoke;

/* The members that all dialects share whose providers answer as OpenAI does. */
#define DIALECT_SPEAKS_OPENAI                                                                                          \
	.chat = &chat_openai, .edit_request = openai_edit_request, .read_answer = openai_read_answer,                  \
	.read_items = openai_read_items, .read_chunk = openai_read_chunk, .read_error = openai_read_error, .end_marker = {"[DONE]", 6}

/* The same for the Responses API. */
#define DIALECT_SPEAKS_RESPONSES                                                                                       \
	.chat = &chat_responses, .edit_request = responses_edit_request, .read_answer = responses_read_figures,        \
	.edit_event = responses_edit_event, .event_name = chat_event_name, .read_error = openai_read_error,            \
	.read_items = responses_read_usage_items, .errors = dialect_errors_openai

/* OpenAI's paths, in groups, for `paths`. */
#define DIALECT_CHAT_PATHS [API_CHAT_COMPLETIONS] = "/chat/completions"
#define DIALECT_AUDIO_PATHS                                                                                            \
	[API_SPEECH] = "/audio/speech", [API_TRANSCRIPTIONS] = "/audio/transcriptions",                                \
	[API_TRANSLATIONS] = "/audio/translations"
#define DIALECT_COMMON_PATHS                                                                                           \
	DIALECT_CHAT_PATHS, DIALECT_AUDIO_PATHS, [API_COMPLETIONS] = "/completions", [API_EMBEDDINGS] = "/embeddings", \
						 [API_IMAGES] = "/images/generations"

/* The dialect that the clients of an API speak. */
static inline const struct dialect *dialect_of_api(enum api api)
{
	return api_traits[api].client;
}

/* The path after base_url; NULL: the provider lacks this API. A chat API without one uses that of chat completions. */
static inline const char *dialect_path(const struct dialect *provider, enum api api)
{
	return provider->paths[!provider->paths[api] && api_traits[api].chat ? API_CHAT_COMPLETIONS : api];
}

/* That of the provider's model of this name; NULL: OpenAI's. */
static inline const struct embeddings_dialect *dialect_embeddings(const struct dialect *provider, struct slice model)
{
	return provider->embeddings_of ? provider->embeddings_of(model) : provider->embeddings;
}

/* Whether what passes between them is another chat, and not the same one edited. */
static inline bool dialect_translates(const struct dialect *client, const struct dialect *provider)
{
	return client->chat != provider->chat;
}

/* "Authorization: Bearer" and the credential's key, if it has one. */
void dialect_authorize_bearer(const struct upstream_request *request, struct text *head);

/*
 * fields.c: edits a request that passes as it is, by the rows of `fields` for its API, and notes in `dropped`
 * what goes. The new bytes of edits are the arena's. 0; -ENOMEM.
 */
int dialect_edit_fields(const struct dialect_field *fields, enum api api, const struct json_parser *p,
	struct arena *arena, struct json_edits *edits, struct text *dropped);
/* OpenAI's word for the provider's; any that no row of `finishes` names is the same. */
struct slice dialect_finish(const struct dialect *dialect, struct slice theirs);
/* Edits the reasons for which an answer's or an event's choices ended. */
void dialect_edit_finish(const struct dialect *dialect, const struct json_parser *p, struct json_edits *edits);

/* The code that clients know an error of a request by; the provider's own where there is no other. */
struct slice dialect_error_code(const struct provider_error *error);
/* Whether a 400 complains of sampling as such (temperature and its like), and of nothing that the client can mend. */
bool dialect_refuses_sampling(const struct provider_error *error);
/* errors.c: the status that an error has in the contract's words. */
unsigned dialect_error_means(
	const struct dialect *dialect, unsigned status, const struct provider_error *error, uint32_t *retry_after_s);

/* Whether the model has this capability. A model that lists none has all. */
bool dialect_model_lists(const struct model_settings *model, const char *capability);

/* Whether the model takes temperature and its like, in whatever version its provider is asked. */
bool dialect_samples(const struct model_settings *model);

/* enum chat_need: what the model can do in its provider's dialect, and what its settings leave of that. */
uint32_t dialect_has(const struct dialect *dialect, const struct model_settings *model, bool translated);

/* Of CHAT_JSON_OBJECT and CHAT_JSON_SCHEMA, those that it has only by a forced tool, if at all. */
uint32_t dialect_lacks_formats(const struct dialect *dialect, const struct model_settings *model);

/* Whether the begin of an answer may be sent along, for the model to go on with. */
bool dialect_takes_prefill(const struct dialect *dialect, const struct model_settings *model);

#endif
