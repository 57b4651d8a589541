/*
 * `tollgate check`: a configuration without serving it, or the receipts of a data directory that no gateway has open.
 */
#include "core/clock.h"
#include "core/kconfig.h"
#include "route/snapshot/snapshot_tls.h"
#include "route/settings/settings.h"
#include "store/ledger.h"
#include "tools/cli/commands.h"
#include "tools/data_dir.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

struct reader {
	const char *path;
	unsigned warnings, exposures;
};

static void complain(void *context, unsigned line, unsigned column, const char *message)
{
	const struct reader *reader = context;

	if (line)
		printf("%s:%u:%u: %s\n", reader->path, line, column, message);
	else
		printf("%s: %s\n", reader->path, message);
}

static void warn(void *context, unsigned line, unsigned column, const char *message)
{
	struct reader *reader = context;

	reader->warnings++;
	fprintf(stderr, "%s:%u:%u: warning: %s\n", reader->path, line, column, message);
}

static void warn_of_certificate(void *context, const char *line)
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
	snapshot_tls_warn(tls, settings, (int64_t)(clock_wall_ns() / NS_PER_S), warn_of_certificate, reader);
	snapshot_tls_free(tls);
	return 0;
}

static void warn_of_exposure(void *context, const char *line)
{
	struct reader *reader = context;

	reader->exposures++;
	fprintf(stderr, "%s: warning: %s\n", reader->path, line);
}

static int check_config(const char *path, bool strict)
{
	struct reader reader = {.path = path};
	struct settings *settings = settings_load(path, complain, warn, &reader);
	bool good;

	if (!settings)
		return CLI_FAILED;
	if (CONFIG(TLS) && check_certificates(&reader, settings) < 0) {
		settings_free(settings);
		return CLI_FAILED;
	}
	exposure_list(settings, warn_of_exposure, &reader);
	data_dir_review(settings->data_dir, warn_of_exposure, &reader);
	good = !strict || reader.exposures == 0;
	printf("%s: %s: %u providers, %u models, %u keys", path, good ? "good" : "not safe", settings->provider_count,
		settings->model_count, settings->key_count);
	if (reader.warnings)
		printf("; %u warning%s, see above", reader.warnings, reader.warnings == 1 ? "" : "s");
	if (reader.exposures)
		printf("; %u open, see above", reader.exposures);
	putchar('\n');
	settings_free(settings);
	return good ? CLI_DONE : CLI_FAILED;
}

static void say(void *context, const char *line)
{
	(void)context;
	puts(line);
}

static int check_receipts(const char *data_dir)
{
	int rc = store_check(data_dir, say, NULL);

	if (rc < 0)
		fprintf(stderr, "tollgate check: %s: %s\n", data_dir, strerror(-rc));
	return rc == 0 ? CLI_DONE : CLI_FAILED;
}

static int check_ledger(const char *data_dir)
{
	int rc = ledger_check(data_dir, say, NULL);

	if (rc < 0)
		fprintf(stderr, "tollgate check: %s: %s\n", data_dir, strerror(-rc));
	return rc == 0 ? CLI_DONE : CLI_FAILED;
}

static int check(const struct arguments *arguments)
{
	const char *data_dir = argument(arguments, "data-dir"), *path = argument(arguments, "config");

	if (argument(arguments, "ledger"))
		return check_ledger(data_dir);
	if (argument(arguments, "receipts"))
		return check_receipts(data_dir);
	if (data_dir)
		return usage_error(arguments, "--data-dir needs --receipts or --ledger");
	if (!path)
		return usage_error(arguments, "--config is missing");
	return check_config(path, argument(arguments, "strict") != NULL);
}

static const struct command_option options[] = {
	{"config", "FILE", "the configuration", .letter = 'c'},
	{"strict", .help = "fail if the configuration leaves anything open"},
	{"receipts", NULL, "verify the receipts: hash chain, indexes and sums", .needs = "data-dir",
		.excludes = "ledger"},
	{"ledger", NULL, "verify the workspaces' balances: numbering, sums, and what the receipts leave",
		.needs = "data-dir"},
	{"data-dir", "DIR", "data_dir of a gateway that is stopped", .letter = 'd', .excludes = "config strict"},
	{0},
};

const struct command command_check = {
	.name = "check",
	.summary = "validate a configuration, or the receipts of a data directory",
	.description = "Prints everything that is wrong with a configuration, each as FILE:LINE:COLUMN: message. It "
		       "warns of what the configuration leaves open, and of certificates that expire within 30 days.\n"
		       "With --receipts or --ledger it verifies a data directory instead. The exit status is 1 if "
		       "anything is wrong.",
	.examples = "tollgate check --strict -c tollgate.yaml\ntollgate check --receipts -d /var/lib/tollgate",
	.options = options,
	.run = check,
};
