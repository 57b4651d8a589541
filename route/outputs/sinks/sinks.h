/*
 * Receipt sinks: every receipt goes at least once to each Kafka topic, table or HTTP receiver, and
 * with `audit` every record of the audit log. Sinks have their own
 * courier, since reading the store and closing a producer block, and calls wait for hooks on the other courier.
 *
 *   sinks_open() -> sinks_configure(), any number of times -> sinks_drain(), sinks_drained() -> sinks_stop()
 *   -> the store closes -> sinks_close()
 */
#ifndef ROUTE_OUTPUTS_SINKS_SINKS_H
#define ROUTE_OUTPUTS_SINKS_SINKS_H

#include "core/text.h"
#include "route/outputs/notify/courier.h"
#include "route/settings/settings.h"

struct history_ask;
struct tenant_index;
struct sinks;
struct sink_set; /* the sinks of one configuration */

/* options->senders_drained() returns true once no more receipts will be made. `node_id` is 0 without a cluster. */
int sinks_open(struct sinks **sinks, struct store *store, struct slice node, uint64_t node_id,
	const struct courier_options *options, char *why, size_t why_bytes);

/* Call it before the first sinks_configure(), and before any call sees a changed workspace. */
void sinks_learn_workspaces(struct sinks *sinks, const struct tenant_index *tenants);

void sinks_ask(struct sinks *sinks, struct history_ask *ask); /* history.h; on the query's shard */

/* Nothing is sent before sinks_configure(), which takes ownership of the set. */
struct sink_set *sink_set_make(struct sinks *sinks, const struct settings *settings, char *why, size_t why_bytes);
void sinks_configure(struct sink_set *set);

/* These accept NULL. A drain sends for a few seconds; the rest is sent after the next startup. */
void sink_set_free(struct sink_set *set);
void sinks_drain(struct sinks *sinks);
bool sinks_drained(const struct sinks *sinks);
void sinks_stop(struct sinks *sinks);
void sinks_close(struct sinks *sinks);

void sinks_print_metrics(const struct sinks *sinks, const struct settings *current, struct text *text); /* any thread */
uint64_t sinks_lag_s(const struct sinks *sinks, unsigned index);  /* of the current settings; any thread */
bool sinks_is_failing(const struct sinks *sinks, unsigned index); /* of the current settings; any thread */

#endif
