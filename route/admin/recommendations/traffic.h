/* Summarizes recent receipts for the rules. Receipts are added roughly from the newest to the oldest, and a few new
 * ones afterwards. Pure. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_TRAFFIC_H
#define ROUTE_ADMIN_RECOMMENDATIONS_TRAFFIC_H

#include "route/metering/money/price.h"
#include "route/control/snapshot/snapshot.h"
#include "route/routing/replay_inputs/replay_inputs.h"

enum { TRAFFIC_DAYS = 30, DAY_HOURS = 24, KEY_MODELS_MAX = 8, PREFIXES_KEPT = 8 };

/* A table that is full takes no new names, so it holds the complete sums of those that were used last. */
enum { TRAFFIC_ROWS_MAX = 65536 };

struct key_traffic {
	uint64_t requests, served, first_ns, last_ns;
	uint32_t days; /* a bit for each day with requests */
	bool roams;    /* The key uses more models than fit the list, or `auto`, a chain or an endpoint chooses. */
	unsigned model_count;
	const struct model_settings *models[KEY_MODELS_MAX];
};

struct simple_sums {
	double requests, prompt_tokens, completion_tokens, cost_nusd;
};

/* Only samples are scored, and a busy hour has few, so each hour's samples stand for that hour's short requests. */
struct simple_traffic {
	uint64_t samples, unary_samples; /* that were simple */
	struct simple_sums earlier_hours;
	uint64_t hour, short_requests, scored; /* of the hour that is being read */
	struct simple_sums scored_simple;
};

/* Keys whose lists of models and providers are the same. NULL: the key, or the workspace, restricts nothing. */
struct caller_traffic {
	const struct key_settings *key;
	const struct workspace_settings *workspace;
	uint64_t failed;
};

enum { MODEL_CALLERS_MAX = 32 };

struct model_traffic { /* the requests that asked for a model, whichever served them */
	uint64_t requests;
	uint64_t failed; /* by a provider's fault, and early enough for a fallback */
	uint64_t longest_tokens;
	struct simple_traffic simple;
	unsigned caller_count;
	bool more_callers;
	const struct model_settings *served; /* that model; NULL: no chat for it was served */
	struct caller_traffic callers[MODEL_CALLERS_MAX];
};

struct wait_traffic {
	uint64_t requests, tokens;
	uint64_t movable; /* named the model, and no provider */
	double log_wait, log_wait_squared;
};

struct deployment_traffic {
	uint64_t served, failed;
	struct wait_traffic waits[2]; /* of non-streamed and streamed chats */
};

/* What the cache would have saved a key. Sketches that are equal only suggest a repeat, and samples tell how often. */
struct repeat_traffic {
	struct repeat_sums {
		uint64_t requests;
		double cost_nusd;
	} alike, samples_alike, samples_equal;
};

struct turn_traffic { /* the long prompts of a key to a model that needs cache marks */
	uint64_t requests;
	uint64_t later_turns, read_turns, read_tokens; /* would have been marked; would have read the cache */
	double savings_nusd;
};

struct shadow_traffic {
	uint64_t compared, agreed;
};

struct prefix_traffic {
	uint64_t samples, repeats, cached;
	struct {
		uint64_t hash, wall_ns;
	} latest[PREFIXES_KEPT];
};

struct hour_traffic {
	uint64_t requests, tokens;
	uint32_t days; /* a bit for each day with requests */
	double log_wait;
};

struct gpu_traffic {
	uint64_t requests, unpriced, busy_ns, first_ns;
	int64_t api_nusd;
};

struct traffic {
	const struct snapshot *snapshot;
	uint64_t receipts, first_ns, last_ns;
	bool out_of_memory;
	struct sighting *sightings; /* traffic_repeats.c */
	struct trie keys;           /* by "KEY" */
	struct trie models;         /* by "MODEL" */
	struct trie deployments;    /* by "MODEL PROVIDER" */
	struct trie shadows;        /* by "MODEL_THAT_SERVED MODEL_OF_SHADOW" */
	struct trie repeats;        /* by "KEY" */
	struct trie turns;          /* by "KEY MODEL" */
	struct trie prefixes;       /* by "KEY MODEL" */
	struct trie hours[2];       /* for non-streamed and streamed calls, by "MODEL PROVIDER": arrays of DAY_HOURS */
	struct trie gpus;           /* by "PROVIDER" */
};

bool traffic_add(struct traffic *traffic, const struct receipt *receipt); /* false if out of memory */
void traffic_fini(struct traffic *traffic);

/* These return NULL if there is no match. */
const struct model_settings *traffic_model(const struct traffic *traffic, struct slice name);
const struct provider_settings *traffic_gpu(const struct traffic *traffic, struct slice name);

const struct workspace_settings *traffic_workspace(const struct traffic *traffic, const struct key_settings *key);

static inline bool receipt_is_shadow(const struct receipt *receipt)
{
	return slice_equal(receipt->strategy, SLICE("shadow"));
}

/* The model that a client asked for; NULL for `auto`, and for a shadow. */
const struct model_settings *traffic_asked(const struct traffic *traffic, const struct receipt *receipt);
struct simple_sums traffic_simple(const struct simple_traffic *simple); /* an estimate for all requests */

/* How much less these prompt tokens cost than without the provider's cache; negative if writes outweigh reads. */
double traffic_cache_savings_nusd(
	const struct model_settings *model, uint64_t read_tokens, uint64_t written_tokens, uint64_t wall_ns);
int64_t traffic_cost_nusd(const struct model_settings *model, const struct receipt *receipt); /* at that model */
int64_t traffic_api_nusd(const struct traffic *traffic, const struct receipt *receipt); /* -1: no price is known */
unsigned traffic_hour(const struct receipt *receipt);
double traffic_log_wait(
	const struct receipt *receipt); /* log of the microseconds to a stream's first token, or to a response */

/* ---- for traffic_*.c ---- */

struct traffic_call {
	const struct receipt *receipt;
	const struct key_settings *key; /* NULL, like the workspace: it has been deleted */
	const struct workspace_settings *workspace;
	struct replay_inputs inputs;
};

static inline bool traffic_are_near(uint64_t one_ns, uint64_t other_ns, uint64_t gap_ns)
{
	return one_ns < other_ns + gap_ns && other_ns < one_ns + gap_ns;
}

/* Finds or creates a row. Returns NULL if the table is full, or memory is out. */
void *traffic_row(struct traffic *traffic, struct trie *rows, struct slice name, size_t size);

void traffic_add_models(struct traffic *traffic, const struct traffic_call *call);
void traffic_add_repeats(struct traffic *traffic, const struct traffic_call *call);

#endif
