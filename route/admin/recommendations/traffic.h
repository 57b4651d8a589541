/* Summarizes recent receipts for the rules. Receipts are added from the newest to the oldest. Pure. */
#ifndef ROUTE_ADMIN_RECOMMENDATIONS_TRAFFIC_H
#define ROUTE_ADMIN_RECOMMENDATIONS_TRAFFIC_H

#include "route/metering/money/price.h"
#include "route/control/snapshot/snapshot.h"

enum { TRAFFIC_DAYS = 14, DAY_HOURS = 24, KEY_MODELS_MAX = 8, PREFIXES_KEPT = 8 };

struct key_traffic {
	uint64_t served, first_ns;
	bool roams; /* The key uses more models than fit the list, or `auto`, a chain or an endpoint chooses. */
	unsigned model_count;
	const struct model_settings *models[KEY_MODELS_MAX];
};

struct simple_traffic { /* requests that named a model, and were scored as simple */
	uint64_t requests, prompt_tokens, completion_tokens;
	int64_t cost_nusd;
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
	uint64_t receipts, first_ns;
	struct trie keys;     /* by "KEY" */
	struct trie simple;   /* by "MODEL" */
	struct trie shadows;  /* by "SMALL_MODEL LARGE_MODEL" */
	struct trie prefixes; /* by "KEY MODEL" */
	struct trie hours[2]; /* for non-streamed and streamed calls, by "MODEL PROVIDER": arrays of DAY_HOURS */
	struct trie gpus;     /* by "PROVIDER" */
};

bool traffic_add(struct traffic *traffic, const struct receipt *receipt); /* false if out of memory */
void traffic_fini(struct traffic *traffic);

/* These return NULL if there is no match. */
const struct model_settings *traffic_model(const struct traffic *traffic, struct slice name);
const struct provider_settings *traffic_gpu(const struct traffic *traffic, struct slice name);

int64_t traffic_cost_nusd(const struct model_settings *model, const struct receipt *receipt); /* at that model */
int64_t traffic_api_nusd(const struct traffic *traffic, const struct receipt *receipt); /* -1: no price is known */
unsigned traffic_hour(const struct receipt *receipt);
double traffic_log_wait(
	const struct receipt *receipt); /* log of the microseconds to a stream's first token, or to a response */

#endif
