/*
 * `tollgate completion`. Each shell's script only passes the words typed so far to `tollgate completion words`, which
 * answers from the table of commands. So all shells offer the same, and a script never goes out of date.
 */
#include "tools/tollgate/cli/commands.h"

#include <stdio.h>
#include <stdlib.h>

static const char bash[] = "# shellcheck shell=bash\n"
			   "_tollgate() {\n"
			   "\tlocal offers word=${2#=}\n"
			   "\toffers=$(printf '%s\\n' \"${COMP_WORDS[@]:1:COMP_CWORD}\" | \"${1/#\\~/$HOME}\" "
			   "completion words | cut -f1)\n"
			   "\tcase $offers in\n"
			   "\tFILE) compopt -o default ;;\n"
			   "\tDIR) compopt -o dirnames ;;\n"
			   "\t*) mapfile -t COMPREPLY < <(compgen -W \"$offers\" -- \"$word\") ;;\n"
			   "\tesac\n"
			   "}\n"
			   "complete -F _tollgate tollgate\n";

static const char zsh[] =
	"#compdef tollgate\n"
	"_tollgate() {\n"
	"\tlocal -a offers\n"
	"\toffers=(${(f)\"$(print -rl -- \"${(@)words[2,CURRENT]}\" | ${~words[1]} completion words)\"})\n"
	"\toffers=(\"${(@)offers/$'\\t'/:}\")\n"
	"\tcompset -P '--*='\n"
	"\tcase $offers in\n"
	"\tFILE) _files ;;\n"
	"\tDIR) _files -/ ;;\n"
	"\t*) _describe tollgate offers ;;\n"
	"\tesac\n"
	"}\n"
	"if [[ $funcstack[1] = _tollgate ]]; then _tollgate; else compdef _tollgate tollgate; fi\n";

static const char fish[] = "function __tollgate_offers\n"
			   "\tset -l words (commandline -opc)\n"
			   "\tset -l word (commandline -ct)\n"
			   "\tset -l program (string replace -r '^~' $HOME -- $words[1])\n"
			   "\tset -l option (string match -r -- '^--[^=]*=' $word)\n"
			   "\tset -l value (string replace -r -- '^--[^=]*=' '' $word)\n"
			   "\tset -l offers (printf '%s\\n' $words[2..] \"$word\" | $program completion words)\n"
			   "\tswitch \"$offers\"\n"
			   "\tcase FILE\n"
			   "\t\tset offers (__fish_complete_path \"$value\")\n"
			   "\tcase DIR\n"
			   "\t\tset offers (__fish_complete_directories \"$value\")\n"
			   "\tend\n"
			   "\tstring join -- \\n \"$option\"$offers\n"
			   "end\n"
			   "complete -c tollgate -f -a '(__tollgate_offers)'\n";

/* What the words before the cursor have determined. */
struct typed {
	bool has_command, has_operand;
	const struct command *command; /* NULL: none yet, or an unknown one */
	const struct command_verb *verb;
	const struct command_option *option; /* the option whose value comes next */
};

static const struct command_option *option_with_value(const struct command *command, const char *word)
{
	const struct command_option *option;

	for (unsigned i = 0; (option = command_option(command, i)); i++) {
		bool is_long = strncmp(word, "--", 2) == 0 && strcmp(word + 2, option->name) == 0;
		bool is_short = option->letter && strcmp(word, (char[]){'-', option->letter, '\0'}) == 0;

		if (option->value && (is_long || is_short))
			break;
	}
	return option;
}

static void take_word(struct typed *typed, const char *word)
{
	if (!typed->has_command) {
		typed->has_command = true;
		for (const struct command *const *command = commands; *command; command++)
			if (strcmp((*command)->name, word) == 0)
				typed->command = *command;
	} else if (!typed->command || strcmp(word, "=") == 0) { /* bash makes three words of --by=key */
		return;
	} else if (typed->option) {
		typed->option = NULL;
	} else if (*word == '-') {
		typed->option = option_with_value(typed->command, word);
	} else if (typed->command->verbs && !typed->verb) {
		for (const struct command_verb *verb = typed->command->verbs; verb->name; verb++)
			if (strcmp(verb->name, word) == 0)
				typed->verb = verb;
	} else {
		typed->has_operand = true;
	}
}

static void offer_values(const char *placeholder, const char *choices)
{
	for (struct slice rest = slice_of_string(choices); rest.data;) {
		struct slice choice = slice_cut(&rest, ' ');

		printf("%.*s\n", (int)choice.size, choice.data);
	}
	if (strstr(placeholder, "FILE"))
		puts("FILE");
	else if (strstr(placeholder, "DIR"))
		puts("DIR");
	else if (strstr(placeholder, "COMMAND"))
		for (const struct command *const *command = commands; *command; command++)
			printf("%s\t%s\n", (*command)->name, (*command)->summary);
}

static void offer_arguments(const struct typed *typed, const char *word)
{
	const char *operand = typed->verb ? typed->verb->operand : typed->command->operand;
	const struct command_option *option;

	if (typed->option) {
		offer_values(typed->option->value, typed->option->choices);
	} else if (*word != '-' && typed->command->verbs && !typed->verb) {
		for (const struct command_verb *verb = typed->command->verbs; verb->name; verb++)
			printf("%s\t%s\n", verb->name, verb->help);
	} else if (*word != '-' && operand && !typed->has_operand) {
		offer_values(operand, NULL);
	} else {
		for (unsigned i = 0; (option = command_option(typed->command, i)); i++)
			if (!typed->verb || !option->verbs || words_contain(option->verbs, typed->verb->name))
				printf("--%s\t%s\n", option->name, option->help);
	}
}

static void offer(void)
{
	struct typed typed = {0};
	char word[256] = "", *line = NULL, *equals;
	size_t capacity = 0;

	for (bool first = true; getline(&line, &capacity, stdin) >= 0; first = false) {
		if (!first)
			take_word(&typed, word);
		snprintf(word, sizeof(word), "%.*s", (int)strcspn(line, "\n"), line);
	}
	free(line);
	if (*word == '-' && (equals = strchr(word, '='))) {
		*equals = '\0';
		take_word(&typed, word);
	}
	if (typed.command)
		offer_arguments(&typed, word);
	else if (!typed.has_command)
		offer_values("COMMAND", NULL);
}

static int complete(const struct arguments *arguments)
{
	const char *verb = arguments->verb;

	if (strcmp(verb, "words") == 0)
		offer();
	else
		fputs(strcmp(verb, "bash") == 0 ? bash : strcmp(verb, "zsh") == 0 ? zsh : fish, stdout);
	return CLI_DONE;
}

static const struct command_verb verbs[] = {
	{"bash", NULL, "the script for bash"},
	{"zsh", NULL, "the script for zsh"},
	{"fish", NULL, "the script for fish"},
	{"words", NULL, "for the scripts: read arguments, one on each line, and print what the last could be"},
	{0},
};

const struct command command_completion = {
	.name = "completion",
	.summary = "print the completion script of a shell",
	.description = "Prints a script that completes commands, options and their values.",
	.examples = "source <(tollgate completion bash)\ntollgate completion fish | source",
	.verbs = verbs,
	.run = complete,
};
