/*
 * `tollgate verify` calls real models as a client of the running gateway, and compares what it gets with the receipts.
 * A check fails only for what an honest model never does, and is skipped where it has shown nothing.
 */
#ifndef TOOLS_TOLLGATE_VERIFY_VERIFY_H
#define TOOLS_TOLLGATE_VERIFY_VERIFY_H

#include "core/clock.h"
#include "core/config_memory.h"
#include "core/text.h"
#include "tools/tollgate/cli/client.h"

#include <inttypes.h>
#include <pthread.h>

enum {
	VERIFY_ID_BYTES = 64,
	VERIFY_NAME_BYTES = 512,
	VERIFY_DETAIL_BYTES = 2048,
	VERIFY_CALLS_MAX = 8,
	VERIFY_TRIES = 3
};

#define VERIFY_USER "tollgate-verify"
#define VERIFY_NOT_SERVED "This needs a model that has served a call."

enum verify_api { VERIFY_CHAT, VERIFY_MESSAGES, VERIFY_RESPONSES, VERIFY_GEMINI, VERIFY_APIS };
enum verify_check {
	VERIFY_STREAM,
	VERIFY_TOOLS,
	VERIFY_CACHE,
	VERIFY_USAGE,
	VERIFY_PRICE,
	VERIFY_ERROR,
	VERIFY_LONG,
	VERIFY_CHECKS
};
enum verify_status { VERIFY_UNTRIED, VERIFY_PASSED, VERIFY_SKIPPED, VERIFY_FAILED, VERIFY_STATUSES };

extern const char *const verify_api_names[VERIFY_APIS];
extern const char *const verify_check_names[VERIFY_CHECKS];

struct verify_result {
	struct verify_result *next; /* the same check at another deployment */
	enum verify_status status;
	char deployment[VERIFY_NAME_BYTES]; /* empty: no call reached one */
	char receipt[VERIFY_ID_BYTES], detail[VERIFY_DETAIL_BYTES];
};

/* A model at one provider. A client cannot choose among that provider's credentials. */
struct verify_target {
	struct verify_target *next;
	struct verify_target *substitute; /* of a wildcard's model that the account may lack */
	const char *model, *provider, *kind, *vendor, *catalog_source;
	struct text other_providers; /* a JSON array */
	struct verify_upstream {
		struct verify_upstream *next;
		const char *credential, *model; /* an empty credential is any */
	} *upstreams;
	enum verify_api own_api;                                   /* the nearest to the provider's */
	uint64_t context_tokens, output_tokens, idle_ms, total_ms; /* 0: not known, or not set */
	bool chats, has_tools, has_parallel_tools, has_forced_tools, reasons, has_cache_rate;
	bool is_guess, has_served;
	bool is_uncounted; /* its provider has sent no usage, so no budget knows what its calls cost */
	char unknown_usage[VERIFY_NAME_BYTES];
	struct verify_result results[VERIFY_APIS][VERIFY_CHECKS];
};

struct verify_tool {
	const char *name, *description;
	const char *schema; /* a pattern of verify_write() */
	bool strict;
};

struct verify_request {
	const char *prompt;
	struct slice cached_system, history; /* the second follows the prompt, and begins with a comma */
	const struct verify_tool *tools;     /* ends with zeros; NULL: none */
	bool forces_tool, reasons;
	uint64_t output_tokens; /* 0: enough for a short answer */
};

/* What the client read from a stream. */
struct verify_response {
	struct text text, thinking, signature, detail_text;
	struct text items, details; /* JSON values that go back to the model, with commas between them */
	struct verify_call {
		struct text id, name, arguments, extra;
	} calls[VERIFY_CALLS_MAX];
	unsigned call_count;
	enum {
		VERIFY_BLOCK_OTHER,
		VERIFY_BLOCK_TEXT,
		VERIFY_BLOCK_THINKING,
		VERIFY_BLOCK_CALL
	} block;                                                           /* of Messages */
	size_t text_start;                                                 /* of that block */
	uint64_t input_tokens, read_tokens, written_tokens, output_tokens; /* only Messages has the middle two apart */
	bool ended, at_limit, filtered, announces_calls, is_signed, lacks_reasoning;
};

struct verify_receipt {
	bool found;
	uint64_t prompt_tokens, output_tokens, cached_tokens;
	uint64_t stream_ms; /* from the first content to the end */
	int64_t input_nusd; /* all but the output */
	bool is_capped, has_hooks, wrote_cache_free;
	unsigned attempt_status; /* the provider's, of the first attempt that failed */
};

struct verify_exchange {
	struct config_memory memory;
	struct text body, transcript;
	uint64_t limit_tokens;
	unsigned status, retry_after_s, event_count;
	bool is_broken;
	char id[VERIFY_ID_BYTES], code[VERIFY_ID_BYTES], message[1024], dropped[VERIFY_NAME_BYTES],
		deployment[VERIFY_NAME_BYTES];
	/* Times count from the request. A keep-alive is a byte, but no event. */
	uint64_t first_event_ms, last_event_ms, last_byte_ms, ended_ms, event_gap_ms, byte_gap_ms;
	struct verify_response response;
	struct verify_receipt receipt;
};

struct verification {
	struct client *admin;
	struct client caller; /* has the temporary key */
	struct config_memory memory;
	struct verify_target *targets;
	char key_path[VERIFY_NAME_BYTES];
	char user_header[VERIFY_NAME_BYTES]; /* a whole line, or empty */
	bool has_user_in_body;
	pthread_t watcher;
	int64_t max_nusd, spent_nusd, held_nusd;
	bool failed_to_save;
	const char *save_folder;
	unsigned exchange_count;
	/* The check under way, and its latest call. */
	struct verify_target *target;
	enum verify_api api;
	enum verify_check check;
	struct verify_exchange last;
};

/* The text at `path`; empty if there is none. */
static inline struct slice verify_text(const struct client *client, json_ref object, const char *path)
{
	return client_find(client, object, path) == JSON_NONE ? SLICE("") : client_text(client, object, path);
}

static inline uint64_t verify_number(const struct client *client, json_ref object, const char *path)
{
	uint64_t number;

	return slice_decimal(verify_text(client, object, path), 18, &number) ? number : 0;
}

/* Without receipts, further calls would cost money and show nothing. */
static inline bool verify_has_lost_access(const struct verification *v)
{
	return v->admin->answer.status == 401;
}

static inline void verify_copy(char *to, size_t bytes, struct slice text)
{
	snprintf(to, bytes, "%.*s", SLICE_ARGUMENTS(text));
}

/* targets.c: the named models, or one of each provider. False after a line on stderr. */
bool verify_find_targets(struct verification *v, char *const *names);

/* key.c: each returns false after a line on stderr. Between the two, a signal revokes the key too. */
bool verify_create_key(struct verification *v, const char *workspace, uint64_t lifetime_s);
bool verify_revoke_key(struct verification *v);

/* requests.c. In a pattern, ' is a quotation mark, $ the next slice, and @ the next slice as a JSON string. */
void verify_write(struct text *json, const char *pattern, ...);
void verify_write_request(
	struct verification *v, const struct verify_request *request, char path[static CLIENT_PATH_BYTES]);
void verify_write_turn(
	const struct verification *v, struct text *history); /* the last response, and its tools' results */

/* responses.c: both read what the caller's parser holds. */
void verify_read_event(struct verification *v);
void verify_read_error(struct verification *v);

/* exchange.c: fills in `last`. If its receipt was found, the admin client still holds it. */
void verify_send(struct verification *v, const struct verify_request *request);
void verify_name_deployment(struct verification *v, json_ref attempt); /* after that part of the receipt */

/* trouble.c: whether the target itself served the last call to its end. If not, the check has its result. */
bool verify_was_served(struct verification *v);
void verify_send_patiently(struct verification *v, const struct verify_request *request); /* waits out a rate limit */
bool verify_ask(struct verification *v, const struct verify_request *request);            /* does both */

/* billing.c */
int64_t verify_nusd(const struct client *client, json_ref object, const char *path);
bool verify_read_budget(struct verification *v);
void verify_judge_billing(struct verification *v); /* the checks usage and price, of a call that was served */

/* checks.c and tools.c */
void verify_run_checks(struct verification *v, bool with_long);
void verify_check_tools(struct verification *v);

/* output.c. Of a check's results at one deployment, the worst stays. */
void verify_note(struct verification *v, enum verify_check check, enum verify_status status, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
void verify_hide_secrets(const struct verification *v, char *text, size_t size);
void verify_show_progress(const struct verification *v, bool is_done);
bool verify_print_report(struct verification *v); /* false: a check has failed */

#endif
