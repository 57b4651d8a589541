/*
 * `tollgate check`: a configuration without serving it, or the receipts of a data directory that no gateway has open.
 */
#include "core/clock.h"
#include "core/kconfig.h"
#include "route/provider_auth/report.h"
#include "route/routing/deployments/allowed.h"
#include "route/control/snapshot/tls.h"
#include "route/settings/settings.h"
#include "store/check.h"
#include "store/ledger.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/terminal.h"
#include "tools/tollgate/config/data_dir.h"
#include "tools/tollgate/config/configuration.h"
#include "tools/tollgate/config/host.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

struct reader {
	const char *path;
	unsigned warnings, exposures;
};

static void print_finding(void *context, bool is_error, const char *line)
{
	struct reader *reader = context;

	reader->warnings += !is_error;
	fprintf(is_error ? stdout : stderr, "%s\n", line);
}

static void warn(void *context, const char *line)
{
	struct reader *reader = context;

	reader->warnings++;
	fprintf(stderr, "%s: warning: %s\n", reader->path, line);
}

/* Reads them as a start would: key and certificate belong together, the stores of issuers are there. */
static int check_certificates(struct reader *reader, const struct settings *settings)
{
	struct snapshot_tls *tls;
	char why[512];
	int rc = snapshot_tls_make(&tls, settings, NULL, why, sizeof(why));

	if (rc < 0) {
		printf("%s: %s\n", reader->path, why);
		return rc;
	}
	snapshot_tls_warn(tls, settings, (int64_t)(clock_wall_ns() / NS_PER_S), warn, reader);
	snapshot_tls_free(tls);
	return 0;
}

static void warn_of_exposure(void *context, const char *line)
{
	struct reader *reader = context;

	reader->exposures++;
	fprintf(stderr, "%s: warning: %s\n", reader->path, line);
}

/* The file may be meant for another host, so what this one lacks is no error. */
static void print_io(const struct settings *settings)
{
	struct host_plan plan;
	struct host_io io;

	host_plan(&plan, settings);
	if (host_choose_io(&io, settings->shards.io, &plan, false) < 0)
		printf("; this host could not start on %s\n", io.why);
	else if (io.why[0])
		printf("; this host would use epoll instead of %s\n", io.why);
	else
		printf("; this host would use %s\n", io.on_epoll ? "epoll" : "io_uring");
}

static void print_filled_rates(const char *path, const struct settings *settings)
{
	for (const struct model_settings *m = settings->models; m && m < settings->models + settings->model_count; m++)
		if (m->filled_rates)
			printf("%s: note: the catalog completes the price of model %s: %s\n", path, m->id, m->filled_rates);
}

static int check_config(const char *path, bool strict)
{
	struct reader reader = {.path = path};
	struct configuration configuration = {.path = path};
	struct settings *settings = configuration_load(&configuration, print_finding, &reader);
	bool good;

	configuration_fini(&configuration);
	if (!settings)
		return CLI_FAILED;
	if (CONFIG(TLS) && check_certificates(&reader, settings) < 0) {
		settings_free(settings);
		return CLI_FAILED;
	}
	identities_review(settings, warn, &reader);
	lists_review(settings, warn, &reader);
	exposure_list(settings, warn_of_exposure, &reader);
	data_dir_review(settings->data_dir, warn_of_exposure, &reader);
	print_filled_rates(path, settings);
	good = !strict || reader.exposures == 0;
	printf("%s: %s: %u providers, %u models, %u keys", path, good ? "good" : "not safe", settings->provider_count,
		settings->model_count, settings->key_count);
	if (reader.warnings)
		printf("; %u warning%s, see above", reader.warnings, reader.warnings == 1 ? "" : "s");
	if (reader.exposures)
		printf("; %u open, see above", reader.exposures);
	print_io(settings);
	settings_free(settings);
	return good ? CLI_DONE : CLI_FAILED;
}

/* A line on a terminal that is redrawn until a result takes its place. */
struct progress {
	bool shown;
	uint64_t next_ns;
};

static void show_progress(void *context, unsigned percent, uint64_t receipts)
{
	struct progress *progress = context;

	if (clock_monotonic_ns() < progress->next_ns)
		return;
	fprintf(stderr, "\r\033[Kchecking: %u%%, %" PRIu64 " receipts", percent, receipts);
	*progress = (struct progress){.shown = true, .next_ns = clock_monotonic_ns() + NS_PER_S / 10};
}

static void say(void *context, const char *line)
{
	struct progress *progress = context;

	if (progress->shown)
		fputs("\r\033[K", stderr);
	progress->shown = false;
	puts(line);
}

static int check_store(const struct arguments *arguments, const char *data_dir)
{
	struct progress progress = {0};
	int rc;

	if (argument(arguments, "ledger"))
		rc = ledger_check(data_dir, say, &progress);
	else
		rc = store_check_watched(data_dir, say, terminal_of(stderr).escapes ? show_progress : NULL, &progress);
	if (rc < 0)
		return command_error(arguments, "%s: %s", data_dir, strerror(-rc));
	return rc == 0 ? CLI_DONE : CLI_FAILED;
}

static int check(const struct arguments *arguments)
{
	const char *data_dir = argument(arguments, "data-dir"), *path;

	if (argument(arguments, "ledger") || argument(arguments, "receipts"))
		return check_store(arguments, data_dir);
	if (data_dir)
		return usage_error(arguments, "--data-dir needs --receipts or --ledger");
	path = configuration_find(arguments);
	if (!path)
		return usage_error(
			arguments, "there is no " CONFIGURATION_HERE " (name a file with -c, or run `tollgate init`)");
	return check_config(path, argument(arguments, "strict") != NULL);
}

static const struct command_option options[] = {
	{"config", "FILE", "ours or LiteLLM's (default: ./" CONFIGURATION_HERE ", then " CONFIGURATION_OF_HOST ")",
		.letter = 'c'},
	{"strict", .help = "fail on a security warning too"},
	{"receipts", NULL, "verify the receipts: hash chain, indexes and sums", .needs = "data-dir",
		.excludes = "ledger"},
	{"ledger", NULL, "verify the workspaces' balances: numbering, sums, and agreement with the receipts",
		.needs = "data-dir"},
	{"data-dir", "DIR", "data_dir of a gateway that is stopped", .letter = 'd', .excludes = "config strict"},
	{0},
};

const struct command command_check = {
	.name = "check",
	.summary = "validate a configuration, or the receipts of a data directory",
	.description =
		"Prints everything that is wrong with a configuration, each as FILE:LINE:COLUMN: message. It "
		"warns of insecure settings, and of certificates that expire within 30 days. It also says whether this host would use io_uring or epoll.\n"
		"With --receipts or --ledger it verifies a data directory instead. The exit status is 1 if "
		"anything is wrong.",
	.examples = "tollgate check --strict -c tollgate.yaml\ntollgate check --receipts -d /var/lib/tollgate/data",
	.options = options,
	.run = check,
};
