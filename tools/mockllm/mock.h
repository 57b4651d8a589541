/*
 * mockllm, the provider simulator: an OpenAI-like server with deterministic answers and faults on demand. It stands
 * on the gateway's ring, shards, streams and parser, but writes its own bytes: a truncated body, a reset or a byte a
 * time cannot be said to a well-behaved HTTP server.
 *
 *   main.c        command line, shards, signals
 *   connection.c  a connection: requests in, `out` away, whole, dripped or split
 *   request.c     which path, what a strict provider refuses
 *   rules.c       what it refuses by its tables, rules_*.c, whose paths select.c follows
 *   plan.c        the model's name -> what to do;  calls.c  which tools to call;  quirks.c  odd answers
 *   answer.c      whole answers;  vectors.c  embeddings;  stream.c  events;  encoding.c  their bytes
 *   anthropic.c   a provider's own format, where it is not OpenAI's: what it refuses;  anthropic_answer.c  what it says
 *   gemini.c, responses.c, kinds.c, cohere.c, bedrock.c, vertex.c   likewise
 *   makers.c      what DeepSeek, Z.ai, OpenRouter and others do in their own way
 *   prompt_cache.c  what Claude's prompt cache reads and writes
 *   binding.c     thinking blocks that are bound to their conversation
 *   quota.c       an account's tokens a minute;  trouble.c  a model's bad seconds and minutes
 *   media.c       OpenAI's images and sound
 *   rerank.c      Cohere's rerank, and that of engines
 *   script.c      the steps of an agent's task, in place of the usual answers;  script_answer.c  their events
 *   pace.c        a real provider's pace, silences and bill
 *   obey.c        a model that does what its prompt says
 *   agent.c       the answer of the benchmarks
 *   record.c      what tests ask for: counters, the last bodies
 */
#ifndef TOOLS_MOCKLLM_MOCK_H
#define TOOLS_MOCKLLM_MOCK_H

#include "core/shard.h"
#include "core/text.h"
#include "proto/http/parser.h"
#include "proto/json/json.h"
#include "tls/secure.h"

enum {
	MOCK_BODY_MAX_BYTES = 64 << 20,
	MOCK_WORD_BYTES = 6, /* every token of an answer has this size, so that an event is a copy and a patch */
	MOCK_MODEL_MAX_BYTES = 200,
	MOCK_NUMBER_MAX = 1000000, /* in an option of a plan */
	MOCK_TOOL_NAME_BYTES = 129,
	MOCK_TOKEN_BYTES = 16, /* of a continuationToken: hexadecimal digits, which are base64 too */
	MOCK_ERROR_BYTES = 4096, /* bound of an error's body */
	MOCK_EVENT_BYTES = 1280, /* bound of one event with its chunk frame */
};

enum mock_path {
	MOCK_CHAT,
	MOCK_COMPLETIONS,
	MOCK_EMBEDDINGS,
	MOCK_MODERATIONS,
	MOCK_MESSAGES,
	MOCK_COUNT,
	MOCK_RESPONSES,
	MOCK_AZURE_RESPONSES,
	MOCK_GEMINI,
	MOCK_GEMINI_EMBED,
	MOCK_BEDROCK,
	MOCK_BEDROCK_EMBED,
	MOCK_MISTRAL,
	MOCK_GROQ,
	MOCK_TOGETHER,
	MOCK_AZURE,
	MOCK_COHERE,
	MOCK_COHERE_EMBED,
	MOCK_MISTRAL_EMBED,
	MOCK_TOGETHER_EMBED,
	MOCK_VERTEX_EMBED,
	MOCK_IMAGES,
	MOCK_SPEECH,
	MOCK_TRANSCRIPTIONS,
	MOCK_IMAGE_EDITS,
	MOCK_TRANSLATIONS,
	MOCK_COHERE_RERANK,
	MOCK_RERANK,
	MOCK_COMPACT,
	MOCK_INPUT_TOKENS,
	MOCK_MODELS,
	MOCK_MCP,
	MOCK_STATS,
	MOCK_LAST,
	MOCK_UNKNOWN,
	MOCK_PATHS,
};

enum mock_fault {
	MOCK_WELL,
	MOCK_REFUSE,       /* closes without an answer */
	MOCK_RESET,        /* RST without an answer */
	MOCK_STALL_HEAD,   /* never answers */
	MOCK_STALL_BODY,   /* stops after three events, or half the body */
	MOCK_TRUNCATED,    /* closes there */
	MOCK_INVALID_JSON, /* in the body, or in the third event */
	MOCK_CUT,          /* a stream that closes in the middle of its fourth event */
	MOCK_NO_DONE,      /* a stream that ends in order, without [DONE] */
	MOCK_NO_FINISH,    /* the same after three events, without a finish reason either */
	MOCK_ERROR_EVENT,  /* an error object after three events */
};

enum mock_pieces { MOCK_WHOLE, MOCK_DRIP, MOCK_SPLIT };

/* An answer that is written out, whole and as the data of events. */
struct mock_quirk {
	const char *name, *whole;
	const char *events[10]; /* ends with NULL */
};

/* What an answer will be: defaults of the command line, then the model's name. */
struct mock_plan {
	enum mock_fault fault;
	enum mock_pieces pieces;
	unsigned status;        /* 0: answer */
	unsigned retry_after_s; /* 0: no header */
	uint32_t words;         /* tokens of the answer */
	bool words_fixed;       /* by the model's name: max_tokens does not cut it */
	uint32_t request_words; /* that Gemini writes before it asks for a further request; 0: all */
	uint64_t head_delay_ns;
	uint64_t interval_ns; /* between tokens; 0: as fast as it goes */
	uint32_t reasoning_tokens, break_percent, turn; /* see pace.h */
	uint32_t call_tokens;                           /* what a streamed chat counts for its tool calls */
	bool no_usage, tool, parallel, empty_input, thinking, cached, error_first, json, safety, blocked;
	bool wrong_finish, hidden_thinking, interleaved, too_long, agent, gives_up;
	bool gzip, crlf, multiline, frames;
	const struct mock_quirk *quirk;
};

struct mock_options {
	struct sockaddr_storage listen;
	unsigned shards;
	uint64_t ttft_ns, interval_ns;
	uint32_t answer_words;
	bool pace, obey, binds_thinking;
	const char *cert, *key; /* paths; NULL: no TLS */
	struct tls_tickets *tickets;
	struct tls_server *tls;
	const char *script_path;
	struct mock_script *script; /* NULL: none */
	uint64_t prompt_cache_ns;   /* how long an entry lives; 0: there is no prompt cache */
	struct mock_prompt_cache *prompt_cache;
	struct mock_quotas *quotas;     /* NULL: none */
	struct mock_troubles *troubles; /* likewise */
};

struct mock_record;

struct mock_shard {
	struct shard shard;
	const struct mock_options *options;
	struct mock_record *record;
	struct json_parser *json;
	int listener;
	struct tls_listener tls; /* no server: plain */
	struct accepting accepting;
	struct list connections;
	struct letter quit_letter;
	bool quitting;
};

/* Tokens of a prompt at Claude that are not among its prompt_tokens. */
struct mock_cache_use {
	uint32_t read_tokens, written_tokens, written_1h_tokens; /* the second includes the third */
};

/* What a request's thinking blocks came to, and what the next one is bound to: see binding.h. */
struct mock_binding {
	uint64_t prefix;       /* a hash of all that is no thought; 0: the model binds nothing */
	uint64_t last_thought; /* the prefix of the last one that was kept */
	uint32_t kept_count, dropped_count;
	uint32_t foreign_count; /* of the dropped ones, those of another account */
};

enum mock_bucket_kind { MOCK_REQUESTS, MOCK_INPUT, MOCK_OUTPUT, MOCK_BUCKETS };

/* An account's buckets as a request has left them: see quota.h. */
struct mock_quota_use {
	bool applies;
	struct mock_bucket {
		uint64_t limit, wanted, full_in_ns;
	} buckets[MOCK_BUCKETS];
	uint64_t wait_ns; /* until the request would fit; 0: it did */
	enum mock_bucket_kind lacking;
};

/* A request that passed the checks. Slices live until its answer has begun. */
struct mock_request {
	enum mock_path path;
	const struct mock_maker *maker; /* of a chat; NULL: none of makers.h */
	struct slice body;
	uint64_t hash;         /* of the body: ids depend on it */
	uint64_t content_hash; /* of messages, prompt or input: text and vectors depend on it, streamed or not */
	char model_bytes[MOCK_MODEL_MAX_BYTES];
	struct slice model; /* JSON-safe */
	bool stream, include_usage, base64, paced;
	unsigned choices; /* n */
	uint32_t max_words;
	uint32_t written_words; /* by the requests that this one continues */
	uint32_t token_seal;    /* of the key and the contents, for which alone a continuationToken holds */
	uint32_t prompt_tokens;
	struct mock_cache_use cache;
	uint32_t input_count; /* embeddings, moderations */
	uint32_t dimensions;
	bool flagged;
	bool at_vertex, predicts; /* the second of its two methods for embeddings */
	bool at_bedrock;          /* Messages through InvokeModel: see invoke.h */
	bool judges_calls;        /* it has `safeguards` */
	bool cites;                               /* a document asks for citations */
	bool compacts;                            /* the Responses API is asked for a compaction item */
	bool forced;                              /* to call a tool: no text comes before the call */
	char tool_names[2][MOCK_TOOL_NAME_BYTES]; /* JSON-safe */
	uint64_t seal; /* of key and system prompt, for models that bind their thinking to them; else 0.
	                * In the Responses API, of the key under which reasoning is stored and not sent. */
	struct mock_binding binding;
	struct mock_quota_use quota;
	uint64_t arrived_ms; /* since 1970 */
	struct mock_plan plan;
};

/* A stream under way: an event is `event` with its word and choice patched in. */
struct mock_stream {
	char event[MOCK_EVENT_BYTES];
	uint32_t event_bytes, word_at, index_at;
	uint32_t next, total; /* content events of each choice: sent, wanted */
	uint64_t started_ns;
	uint32_t sequence; /* of the Responses API's events */
};

/* When each part of a paced answer may leave. */
struct mock_pace {
	uint64_t started_ns; /* when the model begins to write */
	bool holds_arguments;
	struct mock_mark *marks;
	size_t next, count, capacity;
};

struct mock_connection {
	struct stream stream;
	struct mock_shard *mock;
	struct list link;
	struct http_parser *parser;
	struct http_head head;
	struct buffer *head_buffer;
	char *body; /* a body that came in several pieces */
	size_t body_size, body_capacity;
	struct slice body_whole;
	struct buffer *held_buffer; /* came while an answer was under way */
	struct slice held;
	struct turn_hook resume_hook;
	/* The answer. */
	struct mock_request request;
	struct mock_stream events;
	struct mock_pace pace;
	json_ref *dropped_thoughts; /* as many as the request's binding says */
	char *out;
	size_t out_size, out_capacity, out_sent;
	struct iovec iov;
	struct timer timer; /* the head's delay, then the pace */
	enum { MOCK_READING, MOCK_WAITING, MOCK_ANSWERING, MOCK_CLOSING } state;
	bool streaming;                /* more events follow what is in `out` */
	bool close_after, stall_after; /* once `out` is away */
	bool counted;                  /* in the record, as active */
	unsigned piece;
	struct z_stream_s *gzip; /* while a compressed answer is under way */
};

/* connection.c */
void *mock_need(void *memory); /* ends the program for NULL */
void mock_listen(struct mock_shard *mock);
void mock_quit(struct mock_shard *mock);
char *mock_out_reserve(struct mock_connection *c, size_t bytes); /* at out + out_size */
void mock_out_add(struct mock_connection *c, struct slice bytes);

/* request.c: fills in c->request; false when it has answered with an error. */
bool mock_request_read(struct mock_connection *c, struct slice body);

/* mcp.c */
void mock_mcp_answer(struct mock_connection *c, struct slice body);

/* plan.c */
void mock_plan_make(struct mock_plan *plan, const struct mock_options *options, struct slice model);
/* The model's name if it says "mock", else what the body's last "[mock-...]" holds. */
struct slice mock_plan_name(struct slice model, struct slice body);

/* obey.c: completes the plan from the prompt; false: refused. */
bool mock_obey(struct mock_connection *c, const struct json_parser *p);

/* calls.c */
void mock_calls_choose(struct mock_request *r, const struct json_parser *p);

/* quirks.c: the one that `options` begin with, or NULL; one of its texts as JSON. */
const struct mock_quirk *mock_quirk_find(struct slice options);
void mock_quirk_write(struct text *t, const char *script);

/* answer.c */
void mock_answer(struct mock_connection *c);
void mock_answer_error(
	struct mock_connection *c, unsigned status, struct slice message, const char *param, const char *code);
/* Head and body into `out`; `headers` are lines. */
void mock_answer_whole(struct mock_connection *c, unsigned status, struct slice headers, struct slice body);
void mock_answer_planned_error(struct mock_connection *c);
struct slice mock_word(uint64_t hash, uint32_t index);
#define MOCK_JSON "{\\\"city\\\":\\\"Bern\\\"}" /* what "json" in a model's name makes it say, as in a JSON string */
/* What an answer says, piece by piece: words, or with "json" that text alone; and how many, none beside a call. */
struct slice mock_say(const struct mock_request *r, unsigned choice, uint32_t index);
uint32_t mock_words(const struct mock_request *r, bool *cut);
void mock_usage(struct text *t, const struct mock_request *r, uint32_t completion_tokens);

/* A body that is written in place: room for it, then its head before it. */
struct text mock_body_open(struct mock_connection *c, size_t bound);
void mock_body_finish(struct mock_connection *c, unsigned status, struct slice headers, const struct text *body);

/* How a stream goes on behind its beginning. */
struct mock_steps {
	void (*token)(struct mock_connection *c); /* the next one, of each choice; counts it */
	void (*error)(struct mock_connection *c); /* as an event; ends the stream */
	void (*end)(struct mock_connection *c);
	unsigned behind_brace; /* bytes of an event behind the brace that closes its document, the chunk's included */
};

/* A provider's own format: as the functions without one do it for OpenAI's. */
struct mock_format {
	const char *key_header; /* besides a bearer; NULL: none */
	/* False: refused. */
	bool (*read_model)(struct mock_connection *c); /* NULL: the body has it */
	bool (*check)(struct mock_connection *c, const struct json_parser *p);
	bool (*check_form)(struct mock_connection *c); /* instead of both: its body is no JSON; with `check`: may be none */
	/* NULL: as OpenAI's other APIs */
	void (*error)(struct mock_connection *c, unsigned status, struct slice headers, struct slice message);
	void (*write)(struct mock_connection *c);
	void (*begin)(struct mock_connection *c); /* a stream */
	const struct mock_steps *steps;
};
extern const struct mock_format mock_messages, mock_count, mock_responses, mock_azure_responses, mock_gemini,
	mock_gemini_embed;
extern const struct mock_format mock_compact, mock_input_tokens, mock_cohere_rerank, mock_rerank;

const struct mock_format *mock_format_of(enum mock_path path); /* NULL: OpenAI's */

/* fields.c: NULL data when it is no string; also the first of what is absent: JSON_NONE; a list that ends with NULL. */
struct slice mock_string(const struct json_parser *p, json_ref object, const char *name);
json_ref mock_first(const struct json_parser *p, json_ref container);
bool mock_one_of(struct slice word, const char *const *words);

/* request.c: copies the model's name, which goes into answers as it is; false: refused. */
bool mock_take_model(struct mock_connection *c, struct slice model);

/* anthropic_answer.c */
#define MOCK_SIGNATURE "c2lnbmF0dXJl"
#define MOCK_SECOND_SIGNATURE "c2Vjb25k"
void mock_messages_sign(struct text *t, const struct mock_request *r);
void mock_messages_plan_thinking(struct mock_request *r, const struct json_parser *p);
void mock_messages_write_verdicts(struct text *t, const struct mock_request *r, unsigned call_count);
void mock_messages_write(struct mock_connection *c);
void mock_count_write(struct mock_connection *c);
void mock_messages_begin(struct mock_connection *c);
extern const struct mock_steps mock_messages_steps;

/* gemini_answer.c; it signs calls so, and gemini.c wants them back so. */
#define MOCK_GEMINI_SIGNATURE "c2lnbmF0dXJl"
bool mock_gemini_signs(const struct mock_request *r);
void mock_gemini_write(struct mock_connection *c);
void mock_gemini_begin(struct mock_connection *c);
extern const struct mock_steps mock_gemini_steps;
void mock_gemini_write_vectors(struct mock_connection *c);

/* responses_answer.c */
void mock_responses_write_stored_id(struct text *t, uint64_t seal);
void mock_responses_write(struct mock_connection *c);
void mock_compact_write(struct mock_connection *c);
void mock_input_tokens_write(struct mock_connection *c);
void mock_responses_begin(struct mock_connection *c);
extern const struct mock_steps mock_responses_steps;

/* vectors.c: how many bytes it may write, and the array of embeddings. */
size_t mock_vectors_bytes(const struct mock_request *r);
void mock_vectors(struct text *t, const struct mock_request *r);
void mock_vector_floats(struct text *t, const struct mock_request *r, uint32_t input);

/* stream.c */
void mock_stream_begin(struct mock_connection *c);
void mock_stream_fill(struct mock_connection *c);                 /* appends events that are due */
void mock_stream_open(struct mock_connection *c, uint32_t total); /* of so many content events */
void mock_stream_head(struct mock_connection *c);
uint32_t mock_stream_events_due(const struct mock_connection *c);
uint64_t mock_stream_due_ns(const struct mock_connection *c); /* of the next event; 0: now */

/* agent.c */
void mock_agent_begin(struct mock_connection *c);
void mock_agent_fill(struct mock_connection *c); /* appends events that are due */

/* encoding.c */
void mock_stream_chunk(struct mock_connection *c, struct slice payload);
void mock_stream_close(struct mock_connection *c);                               /* behind its last chunk */
struct text mock_gzip(struct mock_connection *c, struct slice bytes, bool last); /* the caller frees its data */
void mock_gzip_end(struct mock_connection *c);

/* record.c: shared by all shards. */
struct mock_record *mock_record_open(void);
void mock_record_close(struct mock_record *record);
void mock_record_request(struct mock_record *record, const struct mock_request *r, bool authorized);
void mock_record_begin(struct mock_record *record, bool stream);
void mock_record_end(struct mock_record *record);
void mock_record_abort(struct mock_record *record, bool stream, uint64_t wall_ns);
void mock_record_stats(struct mock_record *record, struct text *t);
/* A copy of the last body of that path (MOCK_PATHS: of any); the caller frees it. */
struct slice mock_record_last(struct mock_record *record, enum mock_path path);

#endif
