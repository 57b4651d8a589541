#include "tools/tollgate/config/run_config.h"

#include "core/clock.h"
#include "core/kconfig.h"
#include "core/log_format.h"
#include "route/gateway/node_memory.h"
#include "route/routing/deployments/allowed.h"
#include "route/settings/exposure.h"
#include "route/settings/changes.h"
#include "route/settings/cluster.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/snapshot/tls.h"
#include "route/outputs/telemetry/telemetry.h"
#include "route/control/tenancy/tenancy.h"
#include "tools/tollgate/config/basis.h"
#include "tools/tollgate/config/effects.h"
#include "tools/tollgate/config/host.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { LINE_BYTES = 2048 };
#define ROUND_PAUSE_NS NS_PER_S

/* Warnings wait until the load is over, because the file itself says in which format they are written. */
struct reading {
	struct run_config *config;
	unsigned warning_count;
	char *warnings[CONFIG_COMPLAINTS_MAX];
};

/*
 * Waits for stderr, whose reader may lag briefly, as after a batch of the access log. After one timeout there is no
 * more waiting until the reader catches up, since this thread also handles signals.
 */
static bool can_say(void)
{
	enum { WAIT_MS = 2000 };
	static bool stalled;
	struct pollfd sink = {.fd = STDERR_FILENO, .events = POLLOUT};

	stalled = poll(&sink, 1, stalled ? 0 : WAIT_MS) == 0;
	return !stalled;
}

void run_say(const struct run_config *config, enum log_level level, const char *format, ...)
{
	char line[LINE_BYTES], memory[7 * LINE_BYTES];
	struct text out = text_over(memory, sizeof(memory));
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	if (config->format == LOG_JSON)
		log_format_json(&(struct log_line){.wall_ns = clock_wall_ns(), .level = level, .message = line}, &out);
	else
		text_append(&out, line, "\n");
	if (config->log)
		log_copy_to_file(config->log, text_slice(&out));
	if (!config->serving || can_say())
		fwrite(out.data, 1, out.size, stderr);
}

void run_warn(void *context, const char *line)
{
	const struct run_config *config = context;

	run_say(config, LOG_WARN, "tollgate: warning: %s", line);
	if (config->job)
		reload_job_warning(config->job, line);
}

static void on_line(void *context, bool is_error, const char *line)
{
	struct reading *reading = context;
	struct run_config *config = reading->config;
	char *copy = !is_error && reading->warning_count < CONFIG_COMPLAINTS_MAX ? strdup(line) : NULL;

	if (copy) {
		reading->warnings[reading->warning_count++] = copy;
		return;
	}
	/* An unset variable also makes its value invalid, and that error would hide the cause. */
	if (is_error &&
		(!*config->first_error || (strstr(line, " is not set") && !strstr(config->first_error, " is not set"))))
		snprintf(config->first_error, sizeof(config->first_error), "%s", line);
	run_say(config, is_error ? LOG_ERROR : LOG_WARN, "%s", line);
	if (config->job)
		(is_error ? reload_job_error : reload_job_warning)(config->job, line);
}

void run_config_read_options(struct run_config *config, const struct arguments *arguments)
{
	config->source = (struct configuration){.path = configuration_find(arguments),
		.lister = &config->lists.lister,
		.listen = argument(arguments, "listen"),
		.data_dir = argument(arguments, "data-dir"),
		.takes_over = argument(arguments, "take-over") != NULL,
		.ignores_file = argument(arguments, "no-config") && access(CONFIGURATION_HERE, F_OK) == 0,
		.serves = true};
}

void run_config_fini(struct run_config *config)
{
	provider_lists_fini(&config->lists);
	configuration_fini(&config->source);
}

struct settings *run_config_load(struct run_config *config)
{
	struct reading reading = {.config = config};
	struct settings *settings = configuration_load(&config->source, on_line, &reading);

	if (settings)
		config->format = settings->log.format;
	for (unsigned i = 0; i < reading.warning_count; i++) {
		run_say(config, LOG_WARN, "%s", reading.warnings[i]);
		if (config->job)
			reload_job_warning(config->job, reading.warnings[i]);
		free(reading.warnings[i]);
	}
	return settings;
}

/* Whoever has asked for the reload gets its effects in the response. After a signal, only the log can tell them. */
static void on_effect(void *context, const char *path, struct slice before, struct slice after)
{
	const struct run_config *config = context;

	if (config->job)
		reload_job_effect(config->job, path, before, after);
	else
		run_say(config, LOG_INFO, "tollgate: %s: %.*s -> %.*s", path, SLICE_ARGUMENTS(before),
			SLICE_ARGUMENTS(after));
}

void run_config_review(struct run_config *config, struct node *node, const struct in_force_past *past)
{
	effects_report(node, past, node_settings(node), (struct effects_reader){on_effect, run_warn, config});
	exposure_list(node_settings(node), run_warn, config);
	lists_review(node_settings(node), run_warn, config);
	host_review_congestion(node_settings(node), run_warn, config);
	if (node_lacks_embedder(node))
		run_warn(config, "cache.semantic finds nothing: no valid embedder.table is installed");
	if (CONFIG(TLS))
		snapshot_tls_warn(
			node_tls(node), node_settings(node), (int64_t)(clock_wall_ns() / NS_PER_S), run_warn, config);
}

static bool same_listeners(const struct settings *a, const struct settings *b)
{
	if (a->listener_count != b->listener_count || a->admin.has_address != b->admin.has_address)
		return false;
	for (unsigned i = 0; i < settings_listener_total(a); i++) {
		const struct listener_settings *one = settings_listener(a, i), *other = settings_listener(b, i);

		if (one->has_tls != other->has_tls || memcmp(&one->address, &other->address, sizeof(one->address)) != 0)
			return false;
	}
	return true;
}

void run_list_restarts(const struct settings *before, const struct settings *after,
	void (*tell)(void *context, const char *line), void *context)
{
	const char *of_cluster = settings_cluster_needs_restart(before, after);
	char line[128];

	if (of_cluster) {
		snprintf(line, sizeof(line), "%s changed, which needs a restart", of_cluster);
		tell(context, line);
	}
	if (!same_listeners(before, after))
		tell(context, "listen and admin.address changed, which needs a restart");
	if (strcmp(before->data_dir, after->data_dir) != 0)
		tell(context, "data_dir changed, which needs a restart");
	if (!slice_equal(slice_of_string(before->cache.table_file), slice_of_string(after->cache.table_file)))
		tell(context, "cache.semantic.table_file changed, which needs a restart");
	if (!slice_equal(slice_of_string(before->cache.encoder_file), slice_of_string(after->cache.encoder_file)))
		tell(context, "cache.semantic.encoder_file changed, which needs a restart");
	if (before->disk.reserve_bytes != after->disk.reserve_bytes)
		tell(context, "disk_reserve_bytes changed, which needs a restart");
	if (before->disk.durability != after->disk.durability)
		tell(context, "durability changed, which needs a restart");
	if (before->shards.count != after->shards.count)
		tell(context, "shards changed, which needs a restart");
	if (before->shards.io != after->shards.io)
		tell(context, "io changed, which needs a restart");
}

static void on_change(void *job, const char *path, const char *change)
{
	reload_job_change(job, path, change);
}

/* "reloaded" is logged only once it is true. The bound keeps signals handled while the tenancy waits for a disk. */
static void wait_until_current(struct node *node)
{
	enum { WAIT_MS_MAX = 10000 };
	const struct gateway *gateway = node_gateway(node);

	for (unsigned ms = 0; ms < WAIT_MS_MAX && !tenancy_settled(gateway->services.tenancy); ms++) {
		if (gateway->log)
			log_flush(gateway->log);
		poll(NULL, 0, 1);
	}
}

/* Takes the settings. A node whose stored version has gone would silently go back to its file's sections. */
static int make_current(struct node *node, struct settings *settings, char *why, size_t why_bytes)
{
	const struct config_basis *served = basis_of(node_settings(node)), *loaded = basis_of(settings);

	if (!loaded->shares || !config_stamp_is_after(served->stored.version.stamp, loaded->stored.version.stamp))
		return node_reload(node, settings, why, why_bytes);
	snprintf(why, why_bytes,
		"data_dir/" BASIS_VERSION_FILE
		" is missing, or older than the version that this node serves (any change "
		"of the shared sections writes it again)");
	settings_free(settings);
	return -ESTALE;
}

static bool is_forced(const struct run_config *config)
{
	return config->job && reload_job_order(config->job)->is_forced;
}

static bool may_apply_edit(const struct run_config *config, struct node *node, const struct in_force_past *past,
	const struct settings *settings, char why[static EFFECTS_WHY_BYTES])
{
	if (!effects_allow(node, settings, why, EFFECTS_WHY_BYTES))
		return false;
	if (is_forced(config) || effects_spare_users(past, settings, why, EFFECTS_WHY_BYTES))
		return true;
	if (config->job)
		reload_job_in_use(config->job);
	return false;
}

/* Only a reload that may take a right away can end calls to get its memory. */
static bool finds_memory(const struct run_config *config, struct node *node, const struct settings *settings,
	bool is_edit, char why[static EFFECTS_WHY_BYTES])
{
	const bool is_urgent = !is_edit || is_forced(config) ||
			       !settings_only_grant(settings_outline(node_settings(node)), settings_outline(settings));

	if (node_memory_admit_reload(node, is_urgent, why, EFFECTS_WHY_BYTES))
		return true;
	if (config->job)
		reload_job_lacks_memory(config->job);
	return false;
}

/* `is_edit` is false for a version from the cluster, which the node that made it has judged. */
static enum reload_result reload(struct run_config *config, struct node *node, struct settings *settings, bool is_edit)
{
	struct in_force_past past;
	char why[EFFECTS_WHY_BYTES];
	int rc;

	if (!settings) {
		run_say(config, LOG_ERROR, "tollgate: the configuration was not changed: %s has errors",
			config->source.path ? config->source.path : "it");
		return RELOAD_REFUSED;
	}
	config->format = settings->log.format;
	run_list_restarts(node_settings(node), settings, run_warn, config);
	if (config->job)
		settings_changes(
			settings_outline(node_settings(node)), settings_outline(settings), on_change, config->job);
	past = in_force_past_take(node);
	node_memory_set_limit(node, host_memory_bytes(settings));
	if ((!is_edit || may_apply_edit(config, node, &past, settings, why)) &&
		finds_memory(config, node, settings, is_edit, why)) {
		rc = make_current(node, settings, why, sizeof(why));
	} else {
		settings_free(settings);
		rc = -EINVAL;
	}
	if (rc >= 0)
		run_config_review(config, node, &past);
	in_force_past_fini(&past);
	if (rc < 0) {
		config->format = node_settings(node)->log.format;
		node_memory_set_limit(node, host_memory_bytes(node_settings(node)));
		run_say(config, LOG_ERROR, "tollgate: the configuration was not changed: %s", why);
		snprintf(config->first_error, sizeof(config->first_error), "%.511s", why);
		if (config->job)
			reload_job_error(config->job, why);
		return RELOAD_REFUSED;
	}
	wait_until_current(node);
	run_say(config, LOG_INFO, "tollgate: configuration reloaded");
	return RELOAD_DONE;
}

struct settings *run_config_load_draft(
	struct run_config *config, struct reload_job *job, struct slice draft, struct shifts shifts)
{
	enum log_format format = config->format;
	struct settings *settings;

	config->job = job;
	config->source.draft = draft;
	config->source.draft_shifts = shifts;
	settings = run_config_load(config);
	config->source.draft = SLICE_NONE;
	config->source.draft_shifts = (struct shifts){0};
	config->job = NULL;
	config->format = format;
	return settings;
}

bool run_config_try(struct run_config *config, struct node *node, struct reload_job *job, struct settings *settings)
{
	bool done;

	config->job = job;
	done = reload(config, node, settings, job != NULL) == RELOAD_DONE;
	config->job = NULL;
	if (done) /* a refused draft leaves no broken file to alert about */
		telemetry_count_reload(node_gateway(node)->services.telemetry, true);
	return done;
}

bool run_config_revert(struct run_config *config, struct node *node, struct snapshot *earlier)
{
	char why[512];

	if (node_use_config(node, snapshot_borrow(earlier), why, sizeof(why)) < 0) {
		run_say(config, LOG_ERROR, "tollgate: the unsaved configuration stays current: %s", why);
		return false;
	}
	config->format = node_settings(node)->log.format;
	wait_until_current(node);
	run_say(config, LOG_WARN, "tollgate: the configuration could not be saved, and was taken back");
	return true;
}

/* Taking back an edit that was ignored is no new edit. But going back to the file before the published one is. */
static bool ignores_new_edit(const struct run_config *config, struct node *node, const struct settings *settings)
{
	const struct config_basis *basis = basis_of(settings);

	return basis->differs && memcmp(&basis->sections, &config->sections, sizeof(struct hash)) != 0 &&
	       (basis->ignores_edit || !basis_of(node_settings(node))->ignores_edit);
}

void run_config_reload(struct run_config *config, struct node *node, struct reload_job *job)
{
	struct settings *settings;
	enum reload_result result;

	config->job = job;
	settings = run_config_load(config);
	if (job && settings && ignores_new_edit(config, node, settings))
		reload_job_edit_ignored(job);
	result = reload(config, node, settings, true);
	if (result == RELOAD_DONE)
		config->sections = basis_of(node_settings(node))->sections;
	config->job = NULL;
	telemetry_count_reload(node_gateway(node)->services.telemetry, result == RELOAD_DONE);
	if (job)
		reload_job_finish(job, result);
}

static void warn_job(void *job, const char *line)
{
	reload_job_warning(job, line);
}

static void tell_job(void *job, bool is_error, const char *line)
{
	(is_error ? reload_job_error : reload_job_warning)(job, line);
}

static void on_rehearsed_effect(void *job, const char *path, struct slice before, struct slice after)
{
	reload_job_effect(job, path, before, after);
}

static enum reload_result rehearse(struct node *node, const struct settings *settings, struct reload_job *job)
{
	struct snapshot_tls *tls = NULL;
	char why[1024];

	if (!effects_allow(node, settings, why, sizeof(why)) ||
		(CONFIG(TLS) && snapshot_tls_make(&tls, settings, NULL, why, sizeof(why)) < 0)) {
		reload_job_error(job, why);
		return RELOAD_REFUSED;
	}
	if (CONFIG(TLS))
		snapshot_tls_free(tls);
	run_list_restarts(node_settings(node), settings, warn_job, job);
	settings_changes(settings_outline(node_settings(node)), settings_outline(settings), on_change, job);
	effects_predict(node, settings, (struct effects_reader){on_rehearsed_effect, warn_job, job});
	exposure_list(settings, warn_job, job);
	lists_review(settings, warn_job, job);
	return RELOAD_REHEARSED;
}

/* No provider is asked for its models, since a mistyped host must not get a key. */
void run_config_dry_run(struct run_config *config, struct node *node, struct reload_job *job)
{
	struct settings *settings;

	config->lists.offline = true;
	settings = configuration_load(&config->source, tell_job, job);
	config->lists.offline = false;
	if (settings && ignores_new_edit(config, node, settings))
		reload_job_edit_ignored(job);
	reload_job_finish(job, settings ? rehearse(node, settings, job) : RELOAD_REFUSED);
	settings_free(settings);
}

static void note_change(void *changed, const char *, const char *)
{
	*(bool *)changed = true;
}

/* Returns NULL if the source has been edited: an edit takes effect only with its author's reload. */
static struct settings *load_unchanged(struct run_config *config, const struct settings *current)
{
	struct settings *settings;
	bool changed = false;

	config->lists.offline = true;
	settings = configuration_load(&config->source, NULL, NULL);
	config->lists.offline = false;
	if (settings)
		settings_changes(settings_outline(current), settings_outline(settings), note_change, &changed);
	if (!changed)
		return settings;
	settings_free(settings);
	return NULL;
}

static void serve_new_lists(struct run_config *config, struct node *node)
{
	struct settings *settings;
	char why[512] = "the configuration has been edited, or has errors";

	settings = load_unchanged(config, node_settings(node));
	if (!settings || make_current(node, settings, why, sizeof(why)) < 0) {
		run_say(config, LOG_WARN,
			"tollgate: warning: a provider has listed its models, but they wait for a reload: %s", why);
		return;
	}
	wait_until_current(node);
	run_say(config, LOG_INFO, "tollgate: a provider has listed its models, and its wildcards serve them");
}

/* However many callers name unknown models, one round serves them all, and a pause follows it. */
static void follow_rounds(struct run_config *config, struct list_rounds *rounds)
{
	uint64_t now_ns = clock_monotonic_ns();

	if (provider_lists_are_in_round(&config->lists))
		return;
	if (atomic_load(&rounds->ended_count) != atomic_load(&rounds->begun_count)) {
		atomic_fetch_add(&rounds->ended_count, 1);
		config->next_round_ns = now_ns + ROUND_PAUSE_NS;
	} else if (now_ns >= config->next_round_ns && atomic_exchange(&rounds->wanted, false)) {
		atomic_fetch_add(&rounds->begun_count, 1);
		provider_lists_begin_round(&config->lists);
	}
}

void run_config_follow_lists(struct run_config *config, struct node *node)
{
	if (provider_lists_tick(&config->lists, node_settings(node)))
		serve_new_lists(config, node);
	follow_rounds(config, &node_gateway(node)->services.list_rounds);
}
