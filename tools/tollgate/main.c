/* `tollgate`: finds the command and runs it. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/commands/help.h"

#include <sys/auxv.h>

/* Without this check, a processor such as the Raspberry Pi 4's would die of SIGILL in wolfSSL. */
static bool is_processor_enough(void)
{
#ifdef __aarch64__
	const unsigned long needed = HWCAP_AES | HWCAP_PMULL | HWCAP_SHA2;

	return (getauxval(AT_HWCAP) & needed) == needed;
#else
	return true;
#endif
}

int main(int argc, char **argv)
{
	const struct command *command;
	struct arguments arguments;
	int status = CLI_DONE;

	if (!is_processor_enough()) {
		fputs("tollgate: this arm64 processor lacks the AES and SHA-2 instructions, which the program needs\n",
			stderr);
		return 1;
	}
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
		status = command->ask ? client_run(&arguments) : command->run(&arguments);
	if (fflush(stdout) != 0 || ferror(stdout))
		return command_error(&arguments, "cannot write to standard output");
	return status;
}
