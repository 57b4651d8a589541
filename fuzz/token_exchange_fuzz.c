/*
 * Fuzzes token exchanges, which send nothing themselves. The input's parts end at NULs: a letter for the source,
 * variables as lines of NAME=VALUE, the content of every file, and then responses, each of which begins with "+" or "-"
 * for its status. Whatever comes of it can go into an HTTP head.
 */
#include "fuzz/input.h"
#include "route/provider_auth/token_exchange.h"

struct input_host {
	struct token_exchange_host host;
	struct slice variables, file;
	struct config_memory *memory;
};

static const char *variable(const struct token_exchange_host *host, const char *name)
{
	const struct input_host *input = (const struct input_host *)host;

	for (struct slice rest = input->variables; rest.size;) {
		struct slice line = slice_cut(&rest, '\n');

		if (slice_equal(slice_cut(&line, '='), slice_of_string(name)))
			return config_copy(input->memory, line);
	}
	return NULL;
}

static int read_file(
	const struct token_exchange_host *host, const char *, struct config_memory *memory, struct slice *content)
{
	*content = ((const struct input_host *)host)->file;
	content->data = config_copy(memory, *content);
	return content->data ? 0 : -1;
}

static void check_printable(struct slice text)
{
	for (size_t i = 0; i < text.size; i++)
		assert(text.data[i] >= ' ' && text.data[i] <= '~');
}

static void check_request(const struct token_exchange_request *request)
{
	check_printable(request->url.host);
	check_printable(request->url.path);
	assert(slice_starts_with(request->url.path, SLICE("/")) && !slice_contains(request->url.path, SLICE(" ")));
	for (struct slice rest = text_slice(&request->headers); rest.size;) {
		struct slice line = slice_cut(&rest, '\n');

		assert(slice_ends_with(line, SLICE("\r")) && slice_contains(line, SLICE(": ")));
		check_printable(slice_of(line.data, line.size - 1));
	}
}

static struct credential_settings settings_of(struct slice choice)
{
	unsigned source = choice.size ? (unsigned char)choice.data[0] % (SOURCE_TOKEN_EXCHANGE + 1) : 0;
	struct credential_settings credential = {.identity = {.given = source < SOURCE_TOKEN_EXCHANGE,
							 .source = source % SOURCE_TOKEN_EXCHANGE,
							 .token_url = "http://issuer.invalid"},
		.api_key_file = "key"};

	if (source == SOURCE_OAUTH2)
		credential.identity.client_id = credential.identity.client_secret = "client";
	return token_exchange_settings(&(struct provider_settings){0}, &credential);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint64_t wall_ns = UINT64_C(1767225600500000000);
	struct slice rest = slice_of(data, size);
	const struct credential_settings settings = settings_of(slice_cut(&rest, '\0'));
	struct config_memory memory;
	struct input_host host = {{variable, read_file}, .memory = &memory};
	struct token_exchange exchange;

	host.variables = slice_cut(&rest, '\0');
	host.file = slice_cut(&rest, '\0');
	config_memory_init(&memory, 1 << 26);
	token_exchange_begin(&exchange, &settings, &host.host, wall_ns);
	while (exchange.state == TOKEN_EXCHANGE_ASKS) {
		struct slice response = slice_cut(&rest, '\0'), body = slice_after(response, 1);
		char *copy = copy_of(body);

		check_request(&exchange.request);
		token_exchange_read(&exchange, slice_starts_with(response, SLICE("+")) ? 200 : 400,
			slice_of(copy, body.size), wall_ns);
		free(copy);
	}
	assert(exchange.state == TOKEN_EXCHANGE_DONE
			? exchange.token.parts[TOKEN_KEY] || exchange.token.parts[TOKEN_AWS_ID]
			: exchange.why[0]);
	for (unsigned i = 0; exchange.state == TOKEN_EXCHANGE_DONE && i < TOKEN_PARTS; i++)
		check_printable(slice_of_string(exchange.token.parts[i]));
	token_exchange_end(&exchange);
	config_memory_fini(&memory);
	return 0;
}
