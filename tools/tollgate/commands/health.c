/* `tollgate health`: a health check for containers, which have neither a shell nor curl. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/terminal.h"

enum { TIMEOUT_S = 3, SHOWN_BYTES_MAX = 200 };

static int check_health(const struct arguments *arguments)
{
	const struct http_question question = {.method = "GET", .path = "/readyz", .timeout_s = TIMEOUT_S};
	const struct http_trust trust = client_trust(arguments);
	struct http_answer answer;
	char why[HTTP_GET_WHY_BYTES];
	struct slice body;

	if (http_ask(client_url(arguments), &trust, &question, &answer, why) < 0)
		return command_error(arguments, "%s", why);
	body = slice_of(answer.body, strcspn(answer.body, "\r\n"));
	terminal_print_line(answer.status == 200 ? "ready: " : "not ready: ",
		slice_of(body.data, body.size < SHOWN_BYTES_MAX ? body.size : SHOWN_BYTES_MAX), stdout);
	http_answer_fini(&answer);
	return answer.status == 200 ? CLI_DONE : CLI_FAILED;
}

static const struct command_option options[] = {
	{"url", "URL", .help = "the gateway (default: TOLLGATE_URL, this folder's, or http://127.0.0.1:8080)"},
	{"ca", "FILE", .help = "the CA certificates that an https gateway is verified with"},
	{"insecure", .help = "accept any certificate"},
	{0},
};

const struct command command_health = {
	.name = "health",
	.summary = "tell whether a running gateway is ready",
	.description = "Asks /readyz, which needs no key. Exits with 0 if the gateway is ready, and else with 1.",
	.options = options,
	.run = check_health,
};
