/* The course of a sign-in, and the table of sources: see signin.h. */
#include "route/identity/source.h"

#include "route/settings/identity.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

enum { MEMORY_BYTES_MAX = 16 << 20 };

static void (*const sources[SOURCE_COUNT])(struct signin *signin) = {
	[SOURCE_OAUTH2] = oauth2_begin,
	[SOURCE_AWS] = aws_begin,
	[SOURCE_AZURE] = azure_begin,
	[SOURCE_GOOGLE] = google_begin,
};

const char *signin_source_name(const struct credential_settings *credential)
{
	return credential->identity.given ? identity_source_names[credential->identity.source] : "file";
}

void signin_fail(struct signin *signin, const char *format, ...)
{
	va_list arguments;

	if (signin_failed(signin))
		return;
	signin->state = SIGNIN_FAILED;
	va_start(arguments, format);
	vsnprintf(signin->why, sizeof(signin->why), format, arguments);
	va_end(arguments);
}

void signin_finish(struct signin *signin)
{
	size_t bytes = 0;

	for (unsigned i = 0; i < TOKEN_PARTS; i++)
		bytes += slice_of_string(signin->token.parts[i]).size + 1;
	if (bytes > TOKEN_BYTES_MAX)
		signin_fail(signin, "the token has %zu bytes (expected at most %d)", bytes, TOKEN_BYTES_MAX);
	if (!signin_failed(signin))
		signin->state = SIGNIN_DONE;
}

static void check_step(struct signin *signin)
{
	if (signin->memory.failed)
		signin_fail(signin, "out of memory");
	if (signin->state != SIGNIN_ASKS)
		return;
	assert(signin->read);
	if (signin->request.headers.full || signin->request.body.full)
		signin_fail(signin, "the request to %s would be too long", signin->request.peer);
}

void signin_begin(struct signin *signin, const struct credential_settings *credential, const struct signin_host *host,
	uint64_t wall_ns)
{
	*signin = (struct signin){.credential = credential, .host = host, .wall_ns = wall_ns};
	config_memory_init(&signin->memory, MEMORY_BYTES_MAX);
	if (credential->identity.given) {
		sources[credential->identity.source](signin);
	} else {
		signin->token.parts[TOKEN_KEY] = signin_file_line(signin, "api_key_file", credential->api_key_file);
		signin_finish(signin);
	}
	check_step(signin);
}

void signin_read(struct signin *signin, unsigned status, struct slice body, uint64_t wall_ns)
{
	signin_reader *read = signin->read;

	assert(signin->state == SIGNIN_ASKS);
	signin->read = NULL;
	signin->asked = true;
	signin->wall_ns = wall_ns;
	if (status / 100 == 2)
		read(signin, body);
	else
		signin_refused(signin, status, body);
	check_step(signin);
}

void signin_unanswered(struct signin *signin, const char *failure)
{
	const struct signin_request *request = &signin->request;

	signin->may_pass = !signin_failed(signin);
	signin_fail(signin, "%s at %.*s did not respond: %s", request->peer, (int)request->url.host.size,
		request->url.host.data, failure);
}

void signin_end(struct signin *signin)
{
	if (signin->json)
		json_parser_close(signin->json);
	config_memory_fini(&signin->memory);
	*signin = (struct signin){.state = SIGNIN_FAILED};
}
