/* `tollgate verify`: its options, and a run from the key to the report. */
#include "core/decimal.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/verify/verify.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

enum { KEY_LIFETIME_S = 3600, LONG_KEY_LIFETIME_S = 6 * 3600, RESULTS_BYTES_MAX = 1 << 30 };

static const char *max_usd_of(const struct arguments *arguments)
{
	return argument(arguments, "max-usd") ? argument(arguments, "max-usd") : "1";
}

static int64_t max_nusd_of(const struct arguments *arguments)
{
	int64_t nusd;

	return decimal_read(slice_of_string(max_usd_of(arguments)), USD_DIGITS, DECIMAL_PLAIN, &nusd) ? nusd : 0;
}

static int check_options(const struct arguments *arguments)
{
	if (max_nusd_of(arguments) > 0)
		return CLI_DONE;
	return usage_error(arguments, "--max-usd cannot be \"%s\" (expected an amount above 0, such as 0.50)",
		max_usd_of(arguments));
}

static bool make_save_folder(const struct arguments *arguments, const char *path)
{
	if (!path || mkdir(path, 0700) == 0 || (errno == EEXIST && access(path, W_OK | X_OK) == 0))
		return true;
	command_error(arguments, "%s cannot be written: %s", path, strerror(errno));
	return false;
}

static bool reach_client_api(struct verification *v)
{
	if (verify_read_budget(v))
		return true;
	verify_hide_secrets(v, v->caller.error, strlen(v->caller.error));
	client_print_error(&v->caller);
	fprintf(stderr, "tollgate: %s does not serve this gateway's clients; give their address with --client-url\n",
		v->caller.url);
	return false;
}

static bool run_with_key(struct verification *v, const struct arguments *arguments)
{
	bool with_long = argument(arguments, "long") != NULL, is_reached, is_revoked;

	fprintf(stderr, "Calling your providers through %s for at most %s USD.\n", v->caller.url,
		max_usd_of(arguments));
	if (!verify_create_key(v, argument(arguments, "workspace"), with_long ? LONG_KEY_LIFETIME_S : KEY_LIFETIME_S))
		return false;
	is_reached = reach_client_api(v);
	if (is_reached) {
		verify_run_checks(v, with_long);
		if (!verify_read_budget(v))
			fputs("tollgate: warning: the budget could not be read, so the cost may lack calls that were cut\n",
				stderr);
	}
	is_revoked = verify_revoke_key(v);
	return is_reached && verify_print_report(v) && is_revoked && !v->failed_to_save;
}

static bool verify_installation(struct client *admin, const struct arguments *arguments)
{
	const char *url = argument(arguments, "client-url");
	struct verification v = {.admin = admin,
		.caller = {.url = url ? url : admin->url,
			.trust = admin->trust,
			.quiet = true,
			.parser = json_parser_open_like(admin->parser)},
		.max_nusd = max_nusd_of(arguments),
		.save_folder = argument(arguments, "save")};
	bool good;

	admin->quiet = true;
	config_memory_init(&v.memory, RESULTS_BYTES_MAX);
	good = v.caller.parser && make_save_folder(arguments, v.save_folder) &&
	       verify_find_targets(&v, arguments->operands) && !v.memory.failed && run_with_key(&v, arguments);
	if (!v.caller.parser || v.memory.failed) {
		command_error(arguments, "out of memory");
		good = false;
	}
	config_memory_fini(&v.last.memory);
	config_memory_fini(&v.memory);
	client_close(&v.caller);
	return good;
}

static const struct command_option options[] = {
	{"max-usd", "USD", .help = "the most that it may spend (default: 1)"},
	{"long", .help = "also ask for a tool call of 10,000 tokens, which takes minutes"},
	{"save", "DIR", .help = "write each exchange there, without secrets"},
	{"client-url", "URL", .help = "where clients call, such as a balancer (default: as --url)"},
	{"workspace", "ID",
		.help = "the workspace of its key (default: \"default\" if that has a key, else the first)"},
	{0},
};

const struct command command_verify = {
	.name = "verify",
	.summary = "test a running gateway against its real providers",
	.description =
		"Calls each MODEL through the gateway, or else one model of each provider, and checks streams, tools, the prompt cache, usage, prices and errors. The exit status is 1 if a check fails.\n"
		"The providers bill these calls. They use a temporary key with a budget of --max-usd, which is revoked at the end.",
	.examples = "tollgate verify\n"
		    "tollgate verify claude-sonnet-4-6 --long --max-usd 2",
	.operand = "[MODEL...]",
	.options = options,
	.check = check_options,
	.ask = verify_installation,
};
