/* The command line reads responses from a real socket: each framing, and each way to end early or to be malformed. */
#include "tools/tollgate/client/http_get.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static const struct {
	const char *response;
	int rc;
	unsigned status;
	const char *body;
} rows[] = {
	{"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\nabc", 0, 200, "abc"},
	{"HTTP/1.1 200 OK\r\ncontent-length:3\r\n\r\nabcdef", 0, 200, "abc"},
	{"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n", 0, 404, ""},
	{"HTTP/1.0 200 \r\nA: b\r\n\r\nto the end", 0, 200, "to the end"},
	{"HTTP/1.1 200 OK\r\n\r\n", 0, 200, ""},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\nA;x=y\r\n0123456789\r\n0\r\n\r\n", 0, 200,
		"abc0123456789"},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: Chunked\r\n\r\n0\r\nTrailer: x\r\n\r\n", 0, 200, ""},
	{"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nabc", -EMSGSIZE, 0, NULL},
	{"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n", -EMSGSIZE, 0, NULL},
	{"", -EMSGSIZE, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n", -EMSGSIZE, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nab", -EMSGSIZE, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabcde\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffff\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Length: 1\r\n\r\n0\r\n\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 200 OK\r\nContent-Length: 99999999999999999999\r\n\r\n", -EPROTO, 0, NULL},
	{"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n", 0, 200, ""},
	{"HTTP/1.1 2x0 OK\r\n\r\n", -EPROTO, 0, NULL},
	{"SSH-2.0-OpenSSH\r\n\r\n", -EPROTO, 0, NULL},
	{"\r\n\r\n", -EMSGSIZE, 0, NULL},
};

enum { ROWS = countof(rows), BASE_BYTES = 32 };

static void *serve_rows(void *listener)
{
	for (unsigned i = 0; i < ROWS; i++) {
		int fd = accept(*(int *)listener, NULL, NULL);
		char request[512];

		send(fd, rows[i].response, strlen(rows[i].response), MSG_NOSIGNAL);
		shutdown(fd, SHUT_WR);
		while (read(fd, request, sizeof(request)) > 0)
			continue;
		close(fd);
	}
	return NULL;
}

/* Returns a listener on a free port of the loopback interface, and writes its URL. */
static int open_listener(char base[static BASE_BYTES])
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t address_bytes = sizeof(address);
	int listener = socket(AF_INET, SOCK_STREAM, 0);

	assert_int_equal(bind(listener, (struct sockaddr *)&address, address_bytes), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &address_bytes), 0);
	snprintf(base, BASE_BYTES, "http://127.0.0.1:%u", (unsigned)ntohs(address.sin_port));
	return listener;
}

static void test_responses(void **)
{
	static const struct http_question question = {.method = "GET", .path = "/"};
	char base[BASE_BYTES], why[HTTP_GET_WHY_BYTES];
	int listener = open_listener(base);
	pthread_t server;

	assert_int_equal(pthread_create(&server, NULL, serve_rows, &listener), 0);
	for (unsigned i = 0; i < ROWS; i++) {
		struct http_answer answer;
		int rc = http_ask(base, NULL, &question, &answer, why);

		if (rc != rows[i].rc)
			fail_msg("row %u: %d", i, rc);
		if (rc < 0)
			continue;
		assert_int_equal(answer.status, rows[i].status);
		assert_int_equal(answer.body_bytes, strlen(rows[i].body));
		assert_string_equal(answer.body, rows[i].body);
		http_answer_fini(&answer);
	}
	pthread_join(server, NULL);
	close(listener);
}

struct download {
	int listener, fd;
	pthread_t server;
};

static void *begin_download(void *context)
{
	static const char response[] = "HTTP/1.1 200 OK\r\n\r\nx";
	struct download *download = context;

	download->fd = accept(download->listener, NULL, NULL);
	send(download->fd, response, strlen(response), MSG_NOSIGNAL);
	return NULL;
}

/* The request is unread, so closing the server's socket resets the connection. */
static bool reset_download(void *context, const char *, size_t)
{
	struct download *download = context;

	pthread_join(download->server, NULL);
	return close(download->fd) == 0;
}

static void test_a_download_that_is_reset_fails(void **)
{
	char base[BASE_BYTES], why[HTTP_GET_WHY_BYTES];
	struct download download = {.listener = open_listener(base)};
	const struct http_question question = {
		.method = "GET", .path = "/", .sink = reset_download, .sink_context = &download};
	struct http_answer answer;

	assert_int_equal(pthread_create(&download.server, NULL, begin_download, &download), 0);
	assert_int_equal(http_ask(base, NULL, &question, &answer, why), -ECONNRESET);
	close(download.listener);
}

static void *end_download(void *context)
{
	struct download *download = context;

	usleep(100000);
	send(download->fd, "y", 1, MSG_NOSIGNAL);
	shutdown(download->fd, SHUT_WR);
	return NULL;
}

/* As a pager does, it holds the first piece for longer than the server may be silent. The rest comes a little later. */
static bool hold_download(void *context, const char *bytes, size_t)
{
	struct download *download = context;

	pthread_join(download->server, NULL);
	if (*bytes != 'x')
		return true;
	nanosleep(&(struct timespec){.tv_sec = 1, .tv_nsec = 100000000}, NULL);
	return pthread_create(&download->server, NULL, end_download, download) == 0;
}

static void test_a_slow_sink_is_no_timeout(void **)
{
	char base[BASE_BYTES], why[HTTP_GET_WHY_BYTES];
	struct download download = {.listener = open_listener(base)};
	const struct http_question question = {
		.method = "GET", .path = "/", .timeout_s = 1, .sink = hold_download, .sink_context = &download};
	struct http_answer answer;

	assert_int_equal(pthread_create(&download.server, NULL, begin_download, &download), 0);
	assert_int_equal(http_ask(base, NULL, &question, &answer, why), 0);
	http_answer_fini(&answer);
	close(download.fd);
	close(download.listener);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_responses),
		cmocka_unit_test(test_a_download_that_is_reset_fails),
		cmocka_unit_test(test_a_slow_sink_is_no_timeout),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
