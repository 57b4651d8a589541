/*
 * After 408, 409, 429 or 5xx, it waits as long as the provider asks, up to two minutes. It tries a page six times at
 * most. --ca and --insecure apply only to the gateway, and not to the provider.
 */
#include "tools/tollgate/reconcile/report_request.h"

#include "core/redact.h"
#include "core/text.h"

#include <stdarg.h>
#include <unistd.h>

enum { TRIES_MAX = 6, TIMEOUT_S = 120, HEADERS_BYTES = 512, PROBLEM_BYTES = 512 };

bool report_fail(
	struct client *client, const struct reconcile_account *account, enum report_kind kind, const char *format, ...)
{
	char problem[PROBLEM_BYTES];
	va_list values;

	va_start(values, format);
	vsnprintf(problem, sizeof(problem), format, values);
	va_end(values);
	return client_fail(client, "%.300s%s: %s", account->base_url, account->form->paths[kind], problem);
}

/* The gateway's key and its TLS options do not apply here. */
static bool ask(
	struct client *client, const struct reconcile_account *account, enum report_kind kind, const char *target)
{
	char headers[HEADERS_BYTES], why[HTTP_GET_WHY_BYTES];
	const struct http_question question = {
		.method = "GET", .path = target, .headers = headers, .timeout_s = TIMEOUT_S, .proxy = account->proxy};
	int rc;

	snprintf(headers, sizeof(headers), "%s%.*s\r\n", account->form->key_prefix, SLICE_ARGUMENTS(account->key));
	http_answer_fini(&client->answer);
	rc = http_ask(account->base_url, &(struct http_trust){0}, &question, &client->answer, why);
	explicit_bzero(headers, sizeof(headers));
	/* What follows a semicolon is a hint about gateways. */
	return rc == 0 || report_fail(client, account, kind, "%.*s", (int)strcspn(why, ";"), why);
}

/* The statuses that the providers' SDKs repeat. */
static bool may_pass(unsigned status)
{
	return status == 408 || status == 409 || status == 429 || status >= 500;
}

/* Only the message of a 400 is shown, since it names the parameter. Others may quote a part of the key. */
static bool fail_with_status(
	struct client *client, const struct reconcile_account *account, enum report_kind kind, bool parsed)
{
	unsigned status = client->answer.status;
	struct slice message = parsed ? client_text(client, 0, "error.message") : SLICE("-");
	char shown[PROBLEM_BYTES / 2];

	if (status == 401 || status == 403)
		return report_fail(client, account, kind,
			"status %u (expected an admin key that may read usage in %s; an API key for models does not do)",
			status, account->form->key_variable);
	if (may_pass(status))
		return report_fail(
			client, account, kind, "status %u, %d times in a row (try again later)", status, TRIES_MAX);
	if (status / 100 == 3)
		return report_fail(
			client, account, kind, "status %u (expected 200; redirects are not followed)", status);
	if (status != 400 || slice_contains(message, account->key))
		return report_fail(client, account, kind, "status %u (expected 200)", status);
	snprintf(shown, sizeof(shown), "%.*s", SLICE_ARGUMENTS(message));
	redact_message(shown, sizeof(shown));
	return report_fail(client, account, kind, "status 400 (expected 200): %s", shown);
}

bool report_request(
	struct client *client, const struct reconcile_account *account, enum report_kind kind, const char *target)
{
	const struct http_answer *answer = &client->answer;
	bool parsed;

	for (unsigned tries = 1;; tries++) {
		unsigned wait_s;

		if (!ask(client, account, kind, target))
			return false;
		if (!may_pass(answer->status) || tries == TRIES_MAX)
			break;
		wait_s = answer->retry_after_s ? answer->retry_after_s : 1u << tries;
		fprintf(stderr, "tollgate: the provider answered %u; waiting %u s\n", answer->status, wait_s);
		sleep(wait_s);
	}
	parsed = json_try_parse(client->parser, slice_of(answer->body, answer->body_bytes)) == 0;
	if (answer->status != 200)
		return fail_with_status(client, account, kind, parsed);
	return parsed || report_fail(client, account, kind, "the response is not JSON (expected a page of the report)");
}
