/* See command.h. getopt_long() splits the line, so options may stand anywhere and may be abbreviated. */
#include "tools/tollgate/cli/command.h"

#include "core/nearest.h"
#include "core/text.h"

#include <assert.h>
#include <getopt.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { FIRST_LONG_CODE = 256, WORDS_BYTES = 512 };

static const struct command_option gateway_options[] = {
	{"url", "URL",
		.help = "the gateway to ask (default: $TOLLGATE_URL, else this folder's, else http://127.0.0.1:8080)"},
	{"admin-key", "KEY",
		.help = "master key or admin token (default: $TOLLGATE_MASTER_KEY, else that of this folder's gateway)"},
	{"ca", "FILE", .help = "CA certificates for https, as PEM (default: the system's)"},
	{"insecure", .help = "trust any certificate"},
	{"json", .help = "print JSON"},
	{0},
};

static const struct command_option common_options[] = {{"help", .help = "print this help", .letter = 'h'}, {0}};

const struct command_option *command_option(const struct command *command, unsigned index)
{
	const struct command_option *lists[] = {
		command->options, command->asks_gateway || command->ask ? gateway_options : NULL, common_options};

	for (size_t i = 0; i < countof(lists); i++)
		for (const struct command_option *option = lists[i]; option && option->name; option++)
			if (index-- == 0)
				return option;
	return NULL;
}

bool words_contain(const char *words, const char *word)
{
	for (struct slice rest = slice_of_string(words); rest.data;)
		if (slice_equal(slice_cut(&rest, ' '), slice_of_string(word)))
			return true;
	return false;
}

const char *argument(const struct arguments *arguments, const char *name)
{
	for (unsigned i = arguments->count; i-- > 0;)
		if (strcmp(arguments->given[i].option->name, name) == 0)
			return arguments->given[i].value;
	return NULL;
}

bool argument_number(const struct arguments *arguments, const char *name, unsigned min, unsigned max, unsigned *number)
{
	const char *text = argument(arguments, name);
	long long value;
	char *end;

	if (!text)
		return true;
	value = strtoll(text, &end, 10);
	if (end == text || *end || value < min || value > max) {
		usage_error(arguments, "--%s cannot be \"%s\" (expected a whole number from %u to %u)", name, text, min,
			max);
		return false;
	}
	*number = (unsigned)value;
	return true;
}

__attribute__((format(printf, 2, 0))) static void print_error(
	const struct arguments *arguments, const char *format, va_list values)
{
	fprintf(stderr, "tollgate %s: ", arguments->command->name);
	vfprintf(stderr, format, values);
	fputc('\n', stderr);
}

int usage_error(const struct arguments *arguments, const char *format, ...)
{
	va_list values;

	va_start(values, format);
	print_error(arguments, format, values);
	va_end(values);
	return CLI_USAGE;
}

int command_error(const struct arguments *arguments, const char *format, ...)
{
	va_list values;

	va_start(values, format);
	print_error(arguments, format, values);
	va_end(values);
	return CLI_FAILED;
}

static int refuse_word(const struct arguments *arguments, const char *problem, const char *word, const char *choices)
{
	char copy[WORDS_BYTES], *rest = copy;
	struct nearest nearest;

	snprintf(copy, sizeof(copy), "%s", choices);
	nearest_begin(&nearest, slice_of_string(word));
	while (rest)
		nearest_offer(&nearest, strsep(&rest, " "));
	if (nearest.best)
		return usage_error(arguments, "%s \"%s\" (did you mean \"%s\"?)", problem, word, nearest.best);
	return usage_error(arguments, "%s \"%s\" (expected one of: %s)", problem, word, choices);
}

/* What follows "=" is not echoed: it may be a key. */
static int refuse_long_option(const struct arguments *arguments, const char *word)
{
	struct slice name = slice_of(word + 2, strcspn(word + 2, "="));
	const struct command_option *option;
	const char *first = NULL;
	struct nearest nearest;

	nearest_begin(&nearest, name);
	for (unsigned i = 0; (option = command_option(arguments->command, i)); i++) {
		nearest_offer(&nearest, option->name);
		if (!slice_starts_with(slice_of_string(option->name), name))
			continue;
		if (first)
			return usage_error(arguments, "--%.*s is ambiguous (did you mean --%s or --%s?)",
				(int)name.size, name.data, first, option->name);
		first = option->name;
	}
	if (nearest.best)
		return usage_error(arguments, "unknown option --%.*s (did you mean --%s?)", (int)name.size, name.data,
			nearest.best);
	return usage_error(arguments, "unknown option --%.*s (see `tollgate help %s`)", (int)name.size, name.data,
		arguments->command->name);
}

static const struct command_option *option_of_code(const struct command *command, int code)
{
	const struct command_option *option;

	for (unsigned i = 0; (option = command_option(command, i)); i++)
		if (code == FIRST_LONG_CODE + (int)i || (option->letter && code == option->letter))
			break;
	return option;
}

static int refuse_option(const struct arguments *arguments, const char *word)
{
	const struct command_option *option = option_of_code(arguments->command, optopt);

	if (option && option->value)
		return usage_error(arguments, "--%s needs a value (%s)", option->name,
			option->choices ? option->choices : option->value);
	if (option)
		return usage_error(arguments, "--%s takes no value", option->name);
	if (optopt)
		return usage_error(
			arguments, "unknown option -%c (see `tollgate help %s`)", optopt, arguments->command->name);
	return refuse_long_option(arguments, word);
}

static int read_options(struct arguments *arguments, int argc, char **argv)
{
	struct option names[COMMAND_OPTIONS_MAX + 1] = {{0}};
	char letters[2 * COMMAND_OPTIONS_MAX + 2] = ":", *end = letters + 1;
	const struct command_option *option;

	for (unsigned i = 0; (option = command_option(arguments->command, i)); i++) {
		assert(i < COMMAND_OPTIONS_MAX);
		names[i] = (struct option){
			option->name, option->value ? required_argument : no_argument, NULL, FIRST_LONG_CODE + (int)i};
		if (option->letter)
			*end++ = option->letter;
		if (option->letter && option->value)
			*end++ = ':';
	}
	optind = 0;
	for (int code; !argument(arguments, "help") && (code = getopt_long(argc, argv, letters, names, NULL)) != -1;) {
		option = option_of_code(arguments->command, code);
		if (!option)
			return refuse_option(arguments, argv[optind - 1]);
		if (arguments->count == ARGUMENTS_MAX)
			return usage_error(arguments, "too many options (expected at most %d)", ARGUMENTS_MAX);
		arguments->given[arguments->count++] = (struct argument){option, option->value ? optarg : ""};
	}
	return CLI_DONE;
}

/* `word` may be NULL. Returns NULL after a line on stderr. */
static const struct command_verb *read_verb(const struct arguments *arguments, const char *word)
{
	char memory[WORDS_BYTES] = "";
	struct text names = text_over(memory, sizeof(memory) - 1);

	for (const struct command_verb *verb = arguments->command->verbs; verb->name; verb++) {
		if (word && strcmp(verb->name, word) == 0)
			return verb;
		text_append(&names, names.size ? " " : "", verb->name);
	}
	if (word)
		refuse_word(arguments, "unknown subcommand", word, memory);
	else
		usage_error(arguments, "a subcommand is missing (expected one of: %s)", memory);
	return NULL;
}

/* Whether `word` is the operand of the default verb. */
static bool implies_verb(const struct command *command, const char *word)
{
	bool takes_operand = false;

	for (const struct command_verb *verb = command->verbs; command->default_verb && verb->name; verb++) {
		if (strcmp(verb->name, word) == 0)
			return false;
		takes_operand |= verb->operand && strcmp(verb->name, command->default_verb) == 0;
	}
	return takes_operand;
}

static int read_operands(struct arguments *arguments, char **words)
{
	const struct command *command = arguments->command;
	const char *operand = command->operand;

	if (command->verbs) {
		bool named = *words && !implies_verb(command, *words);
		const struct command_verb *verb = read_verb(arguments, named ? *words++ : command->default_verb);

		if (!verb)
			return CLI_USAGE;
		arguments->verb = verb->name;
		operand = verb->operand;
	}
	arguments->operands = words;
	if (operand && *words)
		arguments->operand = *words++;
	else if (operand && *operand != '[')
		return usage_error(arguments, "%s is missing (see `tollgate help %s`)", operand, command->name);
	if (*words && !(operand && strstr(operand, "...")))
		return usage_error(
			arguments, "unexpected argument \"%s\" (see `tollgate help %s`)", *words, command->name);
	return CLI_DONE;
}

static int give_operand(struct arguments *arguments)
{
	const struct command_option *option;

	for (unsigned i = 0; arguments->operand && (option = command_option(arguments->command, i)); i++) {
		if (!option->is_operand)
			continue;
		if (argument(arguments, option->name) || arguments->count == ARGUMENTS_MAX)
			return usage_error(arguments, "unexpected argument \"%s\" (see `tollgate help %s`)",
				arguments->operand, arguments->command->name);
		arguments->given[arguments->count++] = (struct argument){option, arguments->operand};
	}
	return CLI_DONE;
}

static int check_option(const struct arguments *arguments, const struct command_option *option)
{
	const char *value = argument(arguments, option->name);
	char problem[WORDS_BYTES];

	if (!value)
		return option->required ? usage_error(arguments, "--%s is missing", option->name) : CLI_DONE;
	if (option->verbs && !words_contain(option->verbs, arguments->verb))
		return usage_error(arguments, "%s does not take --%s", arguments->verb, option->name);
	if (option->needs && !argument(arguments, option->needs))
		return usage_error(arguments, "--%s needs --%s", option->name, option->needs);
	for (unsigned i = 0; i < arguments->count; i++)
		if (words_contain(option->excludes, arguments->given[i].option->name))
			return usage_error(arguments, "--%s cannot be used with --%s", option->name,
				arguments->given[i].option->name);
	if (!option->choices || words_contain(option->choices, value))
		return CLI_DONE;
	snprintf(problem, sizeof(problem), "--%s cannot be", option->name);
	return refuse_word(arguments, problem, value, option->choices);
}

int arguments_read(struct arguments *arguments, const struct command *command, int argc, char **argv)
{
	const struct command_option *option;
	int status;

	*arguments = (struct arguments){.command = command};
	status = read_options(arguments, argc, argv);
	if (status != CLI_DONE || argument(arguments, "help"))
		return status;
	status = read_operands(arguments, argv + optind);
	if (status == CLI_DONE)
		status = give_operand(arguments);
	for (unsigned i = 0; status == CLI_DONE && (option = command_option(command, i)); i++)
		status = check_option(arguments, option);
	return status;
}
