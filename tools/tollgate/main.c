/* `tollgate`: finds the command and runs it. */
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/commands/help.h"

int main(int argc, char **argv)
{
	const struct command *command;
	struct arguments arguments;
	int status = CLI_DONE;

	if (argc < 2) {
		help_print_commands(stderr);
		return CLI_USAGE;
	}
	command = command_find(argv[1]);
	if (!command)
		return CLI_USAGE;
	if (arguments_read(&arguments, command, argc - 1, argv + 1) != CLI_DONE)
		return CLI_USAGE;
	if (argument(&arguments, "help"))
		help_print(command);
	else
		status = command->run(&arguments);
	if (fflush(stdout) != 0 || ferror(stdout))
		return command_error(&arguments, "cannot write to standard output");
	return status;
}
