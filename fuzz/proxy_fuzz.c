/* Fuzzes HTTPS_PROXY and NO_PROXY, one a line, and then the proxy's response: CONNECT stays one well-formed request. */
#include "fuzz/input.h"
#include "route/settings/proxy.h"

static const char *look_up(void *values, const char *name)
{
	return ((char **)values)[strcmp(name, "no_proxy") == 0];
}

static void check_request(const struct http_proxy *proxy)
{
	char memory[HTTP_TUNNEL_REQUEST_BYTES];
	struct text request = text_over(memory, sizeof(memory));
	unsigned line_count = 0;

	http_tunnel_write_request(&request, proxy, slice_of_string(proxy->host), proxy->port);
	for (size_t i = 0; i < request.size; i++)
		line_count += memory[i] == '\n';
	assert(!request.full && line_count == (proxy->basic[0] ? 5 : 4));
}

static void check_response(struct slice bytes)
{
	static const struct http_limits limits = {1024, HTTP_HEADERS_MAX, 0};
	struct http_parser *parser = http_parser_open(HTTP_PARSE_RESPONSES, &limits);
	struct http_head head;

	http_parser_begin(parser, &head, true);
	if (http_tunnel_read_response(parser, &head, bytes) == 0)
		assert(head.status / 100 == 2);
	http_parser_close(parser);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of((const char *)data, size), url = slice_cut(&rest, '\n'),
		     bypass = slice_cut(&rest, '\n');
	char *values[] = {
		strndup(url.size ? url.data : "", url.size), strndup(bypass.size ? bypass.data : "", bypass.size)};
	const struct config_source source = {.lookup = look_up, .lookup_context = values};
	const struct proxy_rules *rules;
	struct config_memory memory;

	config_memory_init(&memory, CONFIG_BYTES_MAX);
	rules = proxy_rules_of_environment(&source, &memory);
	if (rules && !rules->unusable)
		check_request(&rules->proxy);
	proxy_choose(rules, true, SLICE("a.example"), 443);
	proxy_choose(rules, true, SLICE("fd00::1"), 443);
	assert(!proxy_choose(rules, true, SLICE("localhost"), 443));
	if (rest.size)
		check_response(rest);
	config_memory_fini(&memory);
	free(values[0]);
	free(values[1]);
	return 0;
}
