/* Serves the dashboard's files. They hold no data and need no key: the browser asks the admin API for everything. */
#include "route/serve/local/dashboard.h"

#include "route/serve/local/pages.h"
#include "route/serve/local/sign_in.h"

#define INDEX SLICE("index.html")

/* The origins of issuers come between these two. */
static const char policy_begin[] = "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
				   "img-src 'self'; connect-src 'self'";
static const char common_headers[] = "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
				     "require-trusted-types-for 'script'\r\n"
				     "X-Content-Type-Options: nosniff\r\n"
				     "Referrer-Policy: no-referrer\r\n"
				     "Vary: Accept-Encoding\r\n";

/* Whether Accept-Encoding names the coding with a weight above 0. */
static bool accepts(const struct request *request, struct slice coding)
{
	struct slice list = request_header(request, SLICE("accept-encoding"));

	while (list.size) {
		struct slice weight = slice_cut(&list, ','), name = slice_cut(&weight, ';');

		if (slice_equal_nocase(slice_strip(name, " \t"), coding))
			return !slice_equal_nocase(slice_strip(weight, " \t0."), SLICE("q="));
	}
	return false;
}

static bool client_has(const struct request *request, const struct dashboard_file *file)
{
	struct slice tags = request_header(request, SLICE("if-none-match"));

	return slice_equal(tags, SLICE("*")) || slice_contains(tags, file->etag);
}

static void send_file(struct request *request, const struct dashboard_file *file)
{
	bool unchanged = client_has(request, file);
	bool at_root = request->http->head.path.size == 1; /* Scanners of TLS report compression there as BREACH. */
	struct slice body = file->plain;
	struct response response;

	response_init(&response, request, unchanged ? 304 : 200, file->media_type);
	text_string(&response.headers, policy_begin);
	sign_in_print_origins(&request->settings->access.callers, &response.headers);
	text_string(&response.headers, common_headers);
	/* The tag is weak because the three codings share it. */
	header_add(&response.headers, SLICE("ETag: W/"), file->etag);
	/* The names of all other files change with their content. */
	header_add(&response.headers, SLICE("Cache-Control: "),
		slice_equal(file->name, INDEX) ? SLICE("no-cache") : SLICE("max-age=31536000, immutable"));
	if (unchanged) {
		body.size = 0;
	} else if (!at_root && accepts(request, SLICE("br"))) {
		text_literal(&response.headers, "Content-Encoding: br\r\n");
		body = file->brotli;
	} else if (!at_root && accepts(request, SLICE("gzip"))) {
		text_literal(&response.headers, "Content-Encoding: gzip\r\n");
		body = file->gzip;
	}
	response_set_body(&response, request, body);
	request_send(request, &response);
}

/* Any path outside assets/ is a page, which the browser draws from the index. */
static const struct dashboard_file *find_file(struct slice path)
{
	struct slice name = slice_starts_with(path, SLICE("assets/")) ? path : INDEX;

	for (const struct dashboard_file *file = dashboard_files; file && file->name.size; file++)
		if (slice_equal(file->name, name))
			return file;
	return NULL;
}

static void refuse(struct request *request, struct slice message)
{
	page_refuse(request, 404, SLICE("unknown_path"), message, SLICE_NONE);
}

/* The holder's page calls the clients' routes, so their listener serves it too. An issuer sends people back to /ui/. */
static bool is_for_clients(const struct request *request)
{
	struct slice path = request->argument;

	if (!path.size)
		return slice_contains(request->http->head.query, SLICE("state="));
	return slice_equal(path, SLICE("me")) || slice_starts_with(path, SLICE("assets/"));
}

static void page_dashboard(struct request *request)
{
	const struct dashboard_file *file = find_file(request->argument);

	if (!dashboard_files)
		refuse(request, SLICE("This program was built without the dashboard (CONFIG_DASHBOARD)."));
	else if (request->settings->admin.has_address && !request->on_admin_listener && !is_for_clients(request))
		refuse(request,
			SLICE("The dashboard is served only on admin.address. /ui/me shows a key's own usage."));
	else if (!file)
		refuse(request, SLICE("The dashboard has no such file. Reload the page."));
	else
		send_file(request, file);
}

const struct route page_dashboard_routes[] = {
	{HTTP_GET, SLICE_INIT("/"), ACCESS_OPEN, .handle = page_dashboard}, /* the page moves on to /ui/ */
	{HTTP_GET, SLICE_INIT("/ui"), ACCESS_OPEN, .handle = page_dashboard},
	{HTTP_GET, SLICE_INIT("/ui/"), ACCESS_OPEN, .handle = page_dashboard},
	{HTTP_GET, SLICE_INIT("/ui/**"), ACCESS_OPEN, .handle = page_dashboard},
	{0},
};
