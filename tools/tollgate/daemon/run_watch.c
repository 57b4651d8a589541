#include "tools/tollgate/daemon/run_watch.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/shard_pause.h"
#include "route/cluster/cluster.h"
#include "route/control/tenancy/tenancy.h"
#include "route/outputs/telemetry/live_feed.h"
#include "route/outputs/telemetry/telemetry.h"
#include "store/damage.h"
#include "store/disk_maps.h"
#include "store/failure.h"
#include "store/writer.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

void run_say_data_dir(const struct run_config *config, const char *data_dir)
{
	char folder[PATH_MAX], database[PATH_MAX + 16];
	bool relative = data_dir[0] != '/' && getcwd(folder, sizeof(folder)), is_new;

	snprintf(database, sizeof(database), "%s/db", data_dir);
	is_new = access(database, F_OK) < 0 && errno == ENOENT;
	snprintf(database, sizeof(database), "%s/db" KV_MARK_SUFFIX, data_dir);
	is_new = is_new && access(database, F_OK) < 0 && !damage_restore_unfinished(data_dir);
	run_say(config, LOG_INFO, "tollgate: data_dir is %s%s%s%s", relative ? folder : "", relative ? "/" : "",
		strncmp(data_dir, "./", 2) == 0 ? data_dir + 2 : data_dir,
		is_new ? ": starting a new, empty store" : "");
}

void run_reopen_log(const struct run_config *config, struct node *node)
{
	const char *path = node_settings(node)->log.file;
	int rc = log_use_file(node_gateway(node)->log, path);

	if (rc < 0)
		run_say(config, LOG_ERROR, "tollgate: cannot reopen log.file %s: %s; the old file stays in use", path,
			strerror(-rc));
}

/* This warns before the disk is full, as the alert TollgateDiskFilling does. Two thresholds keep it from flapping. */
static void watch_filling(struct run_watch *watch, const struct process_metrics *process)
{
	uint64_t free_bytes = metric_get(&process->disk_free_bytes);
	bool filling = free_bytes < metric_get(&process->disk_bytes) / 100 * (watch->disk_filling ? 15 : 10);

	if (filling && !watch->disk_filling)
		run_say(watch->config, LOG_WARN,
			"tollgate: the disk of data_dir is filling up: %" PRIu64 " bytes are free. "
			"Enlarge it or lower retention.receipts_days, since calls get 503 when it is full",
			free_bytes);
	watch->disk_filling = filling;
}

static void watch_disk(struct run_watch *watch, const struct process_metrics *process)
{
	uint64_t free_bytes = metric_get(&process->disk_free_bytes);
	bool low = metric_get(&process->disk_bytes) && free_bytes <= node_settings(watch->node)->disk.reserve_bytes;

	if (low != watch->disk_low)
		run_say(watch->config, low ? LOG_WARN : LOG_INFO,
			"tollgate: the disk of data_dir %s: %" PRIu64 " bytes are free",
			low ? "is full to disk_reserve_bytes" : "has space again", free_bytes);
	watch->disk_low = low;
}

static void watch_store(struct run_watch *watch, const struct process_metrics *process)
{
	const struct store *store = node_gateway(watch->node)->services.store;
	uint64_t failed_commits = store_counts(store).failed_commits;
	bool failing = failed_commits != watch->failed_commits || !store_writable(store);
	char why[512];

	if (failing && !watch->store_failing) {
		store_explain_failure(store, why, sizeof(why));
		run_say(watch->config, LOG_ERROR,
			"tollgate: the store cannot commit, and calls get 503: %s; its disk has %" PRIu64 " bytes free",
			why, metric_get(&process->disk_free_bytes));
	}
	if (!failing && watch->store_failing)
		run_say(watch->config, LOG_INFO, "tollgate: the store commits again");
	watch->failed_commits = failed_commits;
	watch->store_failing = failing;
}

static void watch_damage(struct run_watch *watch)
{
	const char *damage = store_damage(node_gateway(watch->node)->services.store);

	if (damage != watch->damage)
		run_say(watch->config, LOG_ERROR, "tollgate: the store is damaged, and serves what is left: %s",
			damage);
	watch->damage = damage;
}

/* Near the limit a sample seldom finds all descriptors in use. Two thresholds keep the log from flapping. */
static void watch_descriptors(struct run_watch *watch, const struct process_metrics *process)
{
	uint64_t used = metric_get(&process->open_fds), limit = metric_get(&process->max_fds);
	bool out = used * 100 > limit * (watch->descriptors_out ? 90 : 98);

	if (out != watch->descriptors_out)
		run_say(watch->config, out ? LOG_ERROR : LOG_INFO,
			"tollgate: file descriptors are %s: %" PRIu64 " of %" PRIu64 " (RLIMIT_NOFILE) are open",
			out ? "exhausted" : "available again", used, limit);
	watch->descriptors_out = out;
}

void run_watch_tick(struct run_watch *watch)
{
	struct process_metrics *process = &node_gateway(watch->node)->services.telemetry->process;
	uint64_t now_ns = clock_monotonic_ns();

	if (now_ns < watch->next_ns)
		return;
	watch->next_ns = now_ns + NS_PER_S;
	process_sample(&watch->sampler, process);
	live_sample(&watch->live, &node_gateway(watch->node)->services, node_deployments(watch->node));
	watch_filling(watch, process);
	watch_disk(watch, process);
	watch_store(watch, process);
	watch_damage(watch);
	watch_descriptors(watch, process);
}

/* The threads that write to mapped files. */
struct map_writers {
	struct disk_maps_writers base;
	struct node *node;
	unsigned paused_count;
	struct shard_pause pauses[3 + SETTINGS_SHARDS_MAX];
};

/* Those whose turns can be long come first, so that no stream waits for them. */
static void pause_map_writers(struct disk_maps_writers *base)
{
	struct map_writers *writers = container_of(base, struct map_writers, base);
	const struct services *services = &node_gateway(writers->node)->services;

	shard_pause(tenancy_thread(services->tenancy), &writers->pauses[writers->paused_count++]);
	shard_pause(store_writer_thread(services->store), &writers->pauses[writers->paused_count++]);
	if (CONFIG(CLUSTER) && services->cluster)
		shard_pause(cluster_thread(services->cluster), &writers->pauses[writers->paused_count++]);
	for (unsigned i = 0; i < services->shard_count; i++)
		shard_pause(node_shard(writers->node, i), &writers->pauses[writers->paused_count++]);
}

static void resume_map_writers(struct disk_maps_writers *base)
{
	struct map_writers *writers = container_of(base, struct map_writers, base);

	while (writers->paused_count)
		shard_resume(&writers->pauses[--writers->paused_count]);
}

/* A disk can show room and still refuse, slowly. So the longer an attempt takes, the later the next one comes. */
void run_watch_attach_files(struct run_watch *watch, const struct systemd *systemd)
{
	struct map_writers writers;
	uint64_t began_ns, ended_ns;

	if (!disk_is_detached() || (began_ns = clock_monotonic_ns()) < watch->next_attach_ns ||
		disk_free_bytes(node_settings(watch->node)->data_dir) < DISK_MAPS_PIECE_BYTES)
		return;
	writers = (struct map_writers){.base = {pause_map_writers, resume_map_writers}, .node = watch->node};
	systemd_set_busy(systemd, true);
	(void)disk_maps_attach(&writers.base); /* watch_store() logs the outcome. */
	systemd_set_busy(systemd, false);
	ended_ns = clock_monotonic_ns();
	watch->next_attach_ns = ended_ns + MIN(NS_PER_S + 10 * (ended_ns - began_ns), 10 * NS_PER_S);
}

void run_watch_open(struct run_watch *watch, struct run_config *config, struct node *node)
{
	*watch = (struct run_watch){.config = config, .node = node};
	config->log = node_gateway(node)->log;
	process_sampler_open(&watch->sampler, node_settings(node)->data_dir);
	run_watch_tick(watch);
}

void run_watch_retire(struct run_watch *watch)
{
	atomic_store(&node_gateway(watch->node)->services.telemetry->live->ended, true);
}

void run_watch_close(struct run_watch *watch)
{
	watch->config->log = NULL;
	live_sampler_fini(&watch->live);
	process_sampler_close(&watch->sampler);
}
