/*
 * The book: what the clients asked, what the providers were asked and answered, and what the clients got, as the actors
 * saw it. Each call carries its number as a marker that the gateway passes on and the provider echoes, so that all that
 * happened to one call is known, and nothing of it can reach another unseen.
 */
#ifndef FUZZ_SIM_BOOK_H
#define FUZZ_SIM_BOOK_H

#include "core/slice.h"

enum sim_call_kind {
	/* Served by a provider. */
	CALL_CHAT,
	CALL_CHAT_STREAM,
	CALL_COMPLETION,
	CALL_COMPLETION_STREAM,
	CALL_EMBEDDING,
	CALL_MODERATION,
	CALL_SERVED, /* the kinds before are */
	/* To be refused. */
	CALL_BAD_JSON = CALL_SERVED,
	CALL_UNKNOWN_KEY,
	CALL_NO_KEY,
	CALL_UNKNOWN_PATH,
	CALL_WRONG_METHOD,
	CALL_UNKNOWN_MODEL,
	CALL_NOT_ALLOWED,
	CALL_NO_MESSAGES,
	CALL_TOO_LARGE,
	CALL_WRONG_TYPE,
	CALL_BAD_HTTP,
	CALL_REFUSED, /* the kinds from CALL_SERVED on are */
	/* Pages. */
	CALL_MODELS = CALL_REFUSED,
	CALL_HEALTH,
	CALL_READY,
	CALL_METRICS,
	CALL_RECEIPT,
	CALL_RECEIPTS,
	CALL_PAGES_END, /* of those that are drawn */
	CALL_DEPOSIT = CALL_PAGES_END,
	CALL_COSTLY_PATTERN, /* a new key with one */
	/* Of the other kinds: kinds/kinds.h. */
	CALL_HTTP_GET,
	CALL_HTTP_POST,
	CALL_MCP_INITIALIZE,
	CALL_TOOL,
	CALL_LEGACY_TOOL,
	CALL_UPLOAD,
	CALL_BATCH, /* creates one */
	CALL_BATCH_LINE,
	CALL_BATCH_POLL,
	CALL_BATCH_RESULTS,
	CALL_SOCKET, /* the handshake of a socket for turns */
	CALL_TURN,
	CALL_SESSION, /* that of a realtime session */
	CALL_REALTIME_TEXT,
	CALL_REALTIME_SPEECH,
	CALL_BACKGROUND,
	CALL_BACKGROUND_STREAM,
	CALL_BACKGROUND_POLL,
	CALL_BACKGROUND_CANCEL,
	CALL_KINDS
};

/* tongue.h has the table. */
enum tongue_name {
	TONGUE_OPENAI,
	TONGUE_ANTHROPIC,
	TONGUE_RESPONSES,
	TONGUE_GEMINI,
	TONGUE_COHERE,
	TONGUE_BEDROCK,
	TONGUE_NATIVE, /* OpenAI itself: chats, and responses where the client asks for these */
	TONGUE_XAI,    /* only spending.h draws it */
	TONGUES
};

enum {
	MODEL_ONE,
	MODEL_TWO,
	MODEL_BOTH,
	MODEL_EMBED,
	MODEL_MODERATE,
	MODEL_HOSTED, /* of hostile.h */
	MODEL_BATCH,
	MODEL_VOICE,
	MODELS
};
enum { PROVIDERS = 2, ID_BYTES = 4 + 26 };

struct figures { /* tokens */
	int64_t prompt, completion, cached, reasoning;
};

/* One call as a provider saw it. */
struct attempt {
	uint32_t call, number; /* from 1 */
	unsigned provider, model;
	bool good;         /* its plan: a whole and valid answer */
	bool usage_known;  /* the answer tells credible figures */
	bool sent_whole;   /* all of it, its end included, was given to the network */
	bool open;         /* it is being answered */
	uint64_t asked_ns; /* when its provider had the request, */
	uint64_t begun_ns; /* had the answer's first bytes on their way, */
	uint64_t whole_ns; /* and when it was sent_whole */
	unsigned deltas;   /* of a stream, all */
	unsigned delta_bytes;
	struct figures figures; /* of the whole answer */
	/* For invoice.h. */
	int64_t unseen_tokens; /* reasoning before the first text, whether or not the figures tell it */
	unsigned deltas_sent;
	bool refused;         /* with an error, before any work */
	bool reused, dropped; /* its connection had served before; its provider reset that, or closed it without a byte */
	uint64_t closed_ns;   /* when that connection ended, if the answer had not; else 0 */
	int64_t paid_in_nusd; /* at most, when it arrived */
	/* Of agents.h. */
	unsigned tokens_per_s; /* 0: it reasons in no time */
	unsigned wanted_tokens, limit_tokens; /* without a limit; the request's, or 0 */
	size_t body_bytes, sent_bytes;        /* of the request; of the answer so far */
	bool is_ultrafast;
	/* Of the other kinds. */
	unsigned status;
	char credential;             /* which of its provider's two */
	bool stored;                 /* its provider has it: a file, a batch or the result of a line */
	uint64_t created_s, ends_ns; /* of a batch: by its provider's clock, and by the world's */
};

enum call_outcome {
	OUTCOME_WAITING,
	OUTCOME_WHOLE,  /* an answer with its end */
	OUTCOME_BROKEN, /* the connection ended before that */
	OUTCOME_LEFT,   /* the client went away */
	OUTCOME_ACCEPTED, /* no client waits for its work: a line of a batch, or a response in the background */
};

/* What clients were last told of a batch, or of a response in the background. */
enum progress { PROGRESS_RUNNING, PROGRESS_COMPLETED, PROGRESS_FAILED, PROGRESS_CANCELLED, PROGRESS_LOST };

/* What a call of the hostile workspace tries: hostile.h. */
enum abuse { ABUSE_NONE, ABUSE_HUGE, ABUSE_LEAVE, ABUSE_PROVOKE, ABUSES };

struct call {
	uint32_t id;
	enum sim_call_kind kind;
	enum tongue_name tongue;    /* the client's; of chats */
	unsigned model, gate, life; /* at which gateway, and in which life of it */
	bool include_usage, chain;
	uint32_t question, source; /* the marker of its text; the call whose answer it got. Its id, but for repeats.h */
	bool of_other;             /* workspace */
	uint32_t opened_by;        /* agents.h: the first call of its conversation */
	bool has_file;             /* agents.h */
	size_t uncounted_bytes; /* of its body, which no provider counts in full: spaces, or turns before a summary */
	bool may_grow;             /* agents.h: its provider may get much more than the client sent */
	unsigned limit_tokens;     /* agents.h: the client's own; 0: none */
	bool of_colleague;         /* conversations.h */
	unsigned share;            /* waiting.h: the index of its key */
	enum abuse abuse;
	size_t text_bytes;
	uint32_t parent;     /* of the other kinds: the handshake, upload, batch or response that it belongs to */
	unsigned line_count; /* of an upload; its lines follow it in the book */
	bool followed;       /* a client has sent its last step: a file's batch, a download, or a cancellation */
	/* As the client saw it. */
	enum call_outcome outcome;
	bool sent_whole; /* all of the request was given to the network */
	bool spoilt;     /* the client did what may cost it the answer: sends late, reads late */
	bool pipelined;  /* others were sent behind it */
	bool reused;     /* not the first on its connection */
	bool answer_begun;
	bool decided;     /* the answer says who was to serve it: it has to have a receipt */
	bool error_event; /* the stream ended with one */
	bool got_done;
	bool told_unstored; /* its summary said that the response was not stored */
	bool told_starting; /* its error had the code `starting`, or /readyz that status */
	bool told_no_money; /* its error was a budget's refusal, also behind the head of a stream */
	unsigned status, retry_after_s;
	unsigned output_max;               /* tokens that its provider may write; 0: any */
	unsigned prompt_guess;             /* tokens, in a race */
	unsigned prompt_tokens;            /* as its latest provider counts them; 0: they are drawn */
	unsigned counted_tokens[PROVIDERS]; /* counts.h; 0: that provider was not asked */
	size_t body_bytes;                 /* of the request */
	uint64_t sent_ns, ended_ns, answer_bytes;
	size_t got_text_bytes;
	char request_id[ID_BYTES];
	uint32_t served_by; /* number of the attempt whose answer it got; 0: none */
	int64_t cost_nusd;  /* as told; -1: not told */
	enum progress progress;
	uint64_t progress_ns;
	/* As the providers saw it. */
	uint32_t attempt_count, last_attempt; /* index in attempts */
	uint64_t asked_ns;                    /* in a race: when a provider had it first; 0: none had */
	unsigned used_tokens;
	/* As the stores have it. */
	unsigned receipt_count;
	bool booked_estimate, booked_interrupted;
	unsigned tried_count;           /* attempts, also those that reached no provider */
	uint32_t booked_day;            /* since 1970 */
	int64_t booked_nusd, hosted_nusd, free_nusd; /* the first two include what its free tokens are worth */
};

struct book {
	struct call *calls; /* by id */
	size_t call_count, call_capacity;
	struct attempt *attempts;
	size_t attempt_count, attempt_capacity;
};

/* Their addresses change as the book grows: keep the numbers. */
struct call *book_call_add(struct book *book, enum sim_call_kind kind);
struct call *book_call(const struct book *book, uint32_t id);    /* NULL: no such call */
uint32_t book_attempt_add(struct book *book, struct call *call); /* its index */
struct attempt *book_attempt(const struct book *book, uint32_t call, uint32_t number);
void book_free(struct book *book);

/* The number behind "sim-" in a text; false when there is none. */
bool book_find_marker(struct slice text, uint32_t *call);

/* The catalog knows that sim/one does not. */
static inline bool model_reasons(unsigned model)
{
	return model == MODEL_TWO || model == MODEL_BOTH || model == MODEL_HOSTED;
}

static inline bool call_is_background(const struct call *call)
{
	return call->kind == CALL_BACKGROUND || call->kind == CALL_BACKGROUND_STREAM;
}

/* What it is to a provider of models. */
static inline enum sim_call_kind call_model_kind(const struct call *call)
{
	return call->kind == CALL_TURN || call_is_background(call) ? CALL_CHAT_STREAM : call->kind;
}

static inline bool call_is_stream(const struct call *call)
{
	return call_model_kind(call) == CALL_CHAT_STREAM || call->kind == CALL_COMPLETION_STREAM;
}

static inline bool call_is_handshake(const struct call *call)
{
	return call->kind == CALL_SOCKET || call->kind == CALL_SESSION;
}

/* On a WebSocket. */
static inline bool call_is_message(const struct call *call)
{
	return call->kind == CALL_TURN || call->kind == CALL_REALTIME_TEXT || call->kind == CALL_REALTIME_SPEECH;
}

static inline bool call_is_served(const struct call *call)
{
	return call_model_kind(call) < CALL_SERVED;
}

static inline bool call_is_chat(const struct call *call)
{
	return call->kind == CALL_CHAT || call->kind == CALL_CHAT_STREAM;
}

const char *call_kind_name(enum sim_call_kind kind);

#endif
