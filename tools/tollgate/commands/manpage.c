/* `tollgate manpage`: the table of commands as man(7) pages. */
#include "core/version.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/commands/help.h"

#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

static const char description[] = "tollgate stands between programs that speak the OpenAI or the Anthropic API and the "
				  "providers of models. It checks the caller's key, chooses a deployment, forwards the "
				  "request, and stores a durable receipt of what it used and cost.\n"
				  "The configuration is one YAML file. ${VARIABLE} is replaced from the environment "
				  "and must be set; ${VARIABLE:-default} need not be. Unknown fields are errors.";

static const char see_also[] =
	"The manual is in the docs folder of the source: configuration.md lists every field, api.md every path and "
	"error code, and production.md covers security, TLS, backups and upgrades.";

static const struct variable {
	const char *name, *help;
} variables[] = {
	{"TOLLGATE_DRAIN_TIMEOUT_MS", "The drain_timeout_ms of a gateway without a configuration file."},
	{"TOLLGATE_LISTEN", "The default of --listen for run."},
	{"TOLLGATE_URL", "The gateway that commands ask. Where admin.address is set, the admin API is only there."},
	{"TOLLGATE_MASTER_KEY", "The master key or admin token that commands send."},
	{"TOLLGATE_KEK", "The key that encrypts stored content: at least 32 characters, better 32 random bytes as "
			 "Base64. Without it a key is made in data_dir."},
	{"TOLLGATE_KEK_PREVIOUS", "The key before it, which decrypts older content."},
	{"SSL_CERT_FILE", "A PEM file of trusted CAs, in place of the system's store."},
	{"NO_COLOR", "Switches colours off."},
};

static void print_line(struct slice text, FILE *to)
{
	if (text.size && *text.data == '.')
		fputs("\\&", to);
	for (size_t i = 0; i < text.size; i++) {
		static const char *const escapes[UCHAR_MAX + 1] = {
			['-'] = "\\-", ['\\'] = "\\e", ['\''] = "\\(aq", ['`'] = "\\(ga", ['~'] = "\\(ti"};
		const char *escape = escapes[(unsigned char)text.data[i]];

		if (escape)
			fputs(escape, to);
		else
			fputc(text.data[i], to);
	}
	fputc('\n', to);
}

static void print_section(const char *title, const char *paragraphs, FILE *to)
{
	fprintf(to, ".SH %s\n", title);
	for (struct slice rest = slice_of_string(paragraphs); rest.size;) {
		print_line(slice_cut(&rest, '\n'), to);
		if (rest.size)
			fputs(".PP\n", to);
	}
}

static void print_item(const char *label, const char *text, FILE *to)
{
	fputs(".TP\n.B ", to);
	print_line(slice_of_string(label), to);
	print_line(slice_of_string(text), to);
}

static void print_head(const char *name, const char *summary, FILE *to)
{
	const char *epoch = getenv("SOURCE_DATE_EPOCH");
	time_t seconds = epoch ? strtoll(epoch, NULL, 10) : time(NULL);
	char date[32] = "";
	struct tm day;

	if (gmtime_r(&seconds, &day))
		strftime(date, sizeof(date), "%F", &day);
	fputs(".TH ", to);
	for (const char *c = name; *c; c++)
		fputc(toupper((unsigned char)*c), to);
	fprintf(to, " 1 \"%s\" \"tollgate " TOLLGATE_VERSION "\" \"User commands\"\n.nh\n.ad l\n.SH NAME\n%s \\- ",
		date, name);
	print_line(slice_of_string(summary), to);
}

static void print_overview(FILE *to)
{
	print_section("SYNOPSIS", "tollgate COMMAND [options]", to);
	print_section("DESCRIPTION", description, to);
	print_section("COMMANDS", NULL, to);
	for (const struct command *const *command = commands; *command; command++) {
		fprintf(to, ".TP\n.BR tollgate\\-%s (1)\n", (*command)->name);
		print_line(slice_of_string((*command)->summary), to);
	}
	print_section("ENVIRONMENT", NULL, to);
	for (size_t i = 0; i < countof(variables); i++)
		print_item(variables[i].name, variables[i].help, to);
}

static void print_command(const struct command *command, FILE *to)
{
	char label[HELP_LINE_BYTES], text[HELP_LINE_BYTES];
	const struct command_option *option;

	print_section("SYNOPSIS", help_synopsis(command, text), to);
	print_section("DESCRIPTION", command->description, to);
	for (const struct command_verb *verb = command->verbs; verb && verb->name; verb++)
		print_item(help_verb_label(verb, label), verb->help, to);
	print_section("OPTIONS", NULL, to);
	for (unsigned i = 0; (option = command_option(command, i)); i++)
		print_item(help_option_label(option, label), help_option_text(option, text), to);
	if (command->examples)
		print_section("EXAMPLES", command->examples, to);
}

/* `command` is NULL for tollgate.1. */
static int write_page(const struct arguments *arguments, const struct command *command)
{
	char name[NAME_MAX], path[PATH_MAX + NAME_MAX];
	FILE *to;

	snprintf(name, sizeof(name), "tollgate%s%s", command ? "-" : "", command ? command->name : "");
	snprintf(path, sizeof(path), "%s/%s.1", arguments->operand, name);
	to = fopen(path, "we");
	if (!to)
		return command_error(arguments, "%s: %s", path, strerror(errno));
	print_head(name, command ? command->summary : "gateway for large language models", to);
	if (command)
		print_command(command, to);
	else
		print_overview(to);
	print_section("EXIT STATUS", "0 for success, 1 for a failure, 2 for a wrong command line.", to);
	print_section("SEE ALSO", command ? "tollgate(1)" : see_also, to);
	return fclose(to) == 0 ? CLI_DONE : command_error(arguments, "%s: %s", path, strerror(errno));
}

static int write_pages(const struct arguments *arguments)
{
	int status;

	if (mkdir(arguments->operand, 0777) < 0 && errno != EEXIST)
		return command_error(arguments, "%s: %s", arguments->operand, strerror(errno));
	status = write_page(arguments, NULL);
	for (const struct command *const *command = commands; *command && status == CLI_DONE; command++)
		status = write_page(arguments, *command);
	return status;
}

const struct command command_manpage = {
	.name = "manpage",
	.summary = "write the man pages",
	.description = "Writes tollgate.1 and a page for each command into DIR. $SOURCE_DATE_EPOCH sets their date.",
	.operand = "DIR",
	.run = write_pages,
};
