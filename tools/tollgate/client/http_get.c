/* See http_get.h. */
#include "tools/tollgate/client/http_get.h"

#include "core/array.h"
#include "core/clock.h"
#include "core/kconfig.h"
#include "core/why.h"
#include "proto/http/parser.h"
#include "proto/http/proxy.h"
#include "route/routing/deployments/retry_after.h"

#include <errno.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { PATIENCE_S = 30, PIECE_BYTES = 65536 };

struct target {
	bool https;
	char host[256], port[8], prefix[512], authority[300];
	const char *server_name;
	const struct http_proxy *proxy; /* may be NULL */
	unsigned patience_s;
};

struct connection {
	int fd;
	struct http_tls_peer *peer;
	struct http_tls *tls; /* NULL: plain */
};

/* What follows the scheme; NULL: it has none of ours. */
static const char *after_scheme(const char *base, struct target *target)
{
	target->https = CONFIG(TLS) && strncmp(base, "https://", 8) == 0;
	if (target->https)
		return base + 8;
	return strncmp(base, "http://", 7) == 0 ? base + 7 : NULL;
}

static int parse_base(const char *base, struct target *target, char *why)
{
	const char *rest = after_scheme(base, target), *slash, *colon, *host_end;
	size_t authority_bytes;

	if (!rest)
		return fail_why(-EINVAL, why, HTTP_GET_WHY_BYTES, "--url must be %s://HOST[:PORT], not %.100s",
			CONFIG(TLS) ? "http or https" : "http", base);
	slash = rest + strcspn(rest, "/");
	authority_bytes = (size_t)(slash - rest);
	snprintf(target->authority, sizeof(target->authority), "%.*s", (int)authority_bytes, rest);
	host_end = *rest == '[' ? memchr(rest, ']', authority_bytes) : NULL;
	colon = memchr(host_end ? host_end : rest, ':', (size_t)(slash - (host_end ? host_end : rest)));
	if (colon)
		snprintf(target->port, sizeof(target->port), "%.*s", (int)(slash - colon - 1), colon + 1);
	else
		snprintf(target->port, sizeof(target->port), "%s", target->https ? "443" : "80");
	if (host_end)
		rest++;
	else
		host_end = colon ? colon : slash;
	snprintf(target->host, sizeof(target->host), "%.*s", (int)(host_end - rest), rest);
	snprintf(target->prefix, sizeof(target->prefix), "%s", slash);
	for (size_t size = strlen(target->prefix); size && target->prefix[size - 1] == '/'; size--)
		target->prefix[size - 1] = '\0';
	if (*target->host && authority_bytes < sizeof(target->host) && strlen(slash) < sizeof(target->prefix))
		return 0;
	return fail_why(-EINVAL, why, HTTP_GET_WHY_BYTES, "--url \"%.100s\" names no host", base);
}

static int connect_one(const struct addrinfo *info, unsigned patience_s)
{
	const struct timeval patience = {.tv_sec = patience_s};
	int fd = socket(info->ai_family, info->ai_socktype | SOCK_CLOEXEC, info->ai_protocol), rc;

	if (fd < 0)
		return -errno;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof(patience));
	if (connect(fd, info->ai_addr, info->ai_addrlen) == 0)
		return fd;
	rc = -errno;
	close(fd);
	return rc;
}

/* Returns a socket or -errno. *resolver_error is getaddrinfo()'s result. */
static int connect_any(const char *host, const char *port, unsigned patience_s, int *resolver_error)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
	struct addrinfo *list;
	int fd = -ENOENT;

	*resolver_error = getaddrinfo(host, port, &hints, &list);
	if (*resolver_error)
		return -ENOENT;
	for (struct addrinfo *info = list; info && fd < 0; info = info->ai_next)
		fd = connect_one(info, patience_s);
	freeaddrinfo(list);
	return fd;
}

static int connect_to(const struct target *target, char *why)
{
	int resolver_error, fd = connect_any(target->host, target->port, target->patience_s, &resolver_error);

	if (resolver_error)
		snprintf(why, HTTP_GET_WHY_BYTES, "%.100s: %s", target->authority, gai_strerror(resolver_error));
	else if (fd < 0)
		snprintf(why, HTTP_GET_WHY_BYTES, "cannot connect to %.100s: %s; is the gateway running there?",
			target->authority, strerror(-fd));
	return fd;
}

/* 0 or -errno. */
static int send_all(const struct connection *c, const char *bytes, size_t size)
{
	if (CONFIG(TLS) && c->tls)
		return http_tls_send(c->tls, bytes, size);
	while (size) {
		ssize_t n = send(c->fd, bytes, size, MSG_NOSIGNAL);

		if (n < 0 && errno != EINTR)
			return -errno;
		bytes += n > 0 ? n : 0;
		size -= n > 0 ? (size_t)n : 0;
	}
	return 0;
}

/* How many; 0 at the end; -errno. */
static ssize_t receive(const struct connection *c, char *bytes, size_t capacity)
{
	ssize_t n;

	do {
		if (CONFIG(TLS) && c->tls)
			n = http_tls_receive(c->tls, bytes, capacity);
		else if ((n = recv(c->fd, bytes, capacity, 0)) < 0)
			n = -errno;
	} while (n == -EINTR);
	return n == -EAGAIN ? -ETIMEDOUT : n;
}

static int send_request(const struct connection *c, const struct target *target, const struct http_question *q)
{
	static const char form[] = "%s %s%s HTTP/1.1\r\nhost: %s\r\naccept: application/json\r\nconnection: close\r\n"
				   "%s%s%s%s%s\r\n%s";
	const char *body = q->json ? q->json : q->body;
	char *request = NULL, length[96] = "";
	int size, rc;

	if (body)
		snprintf(length, sizeof(length), "%scontent-length: %zu\r\n",
			q->json ? "content-type: application/json\r\n" : "", strlen(body));
	size = asprintf(&request, form, q->method, target->prefix, q->path, target->authority,
		q->bearer ? "authorization: Bearer " : "", q->bearer ? q->bearer : "", q->bearer ? "\r\n" : "",
		q->headers ? q->headers : "", length, body ? body : "");
	if (size < 0)
		return -ENOMEM;
	rc = send_all(c, request, (size_t)size);
	explicit_bzero(request, (size_t)size);
	free(request);
	return rc;
}

/* ---- the response ---- */

struct reading {
	const struct http_question *question;
	struct http_answer *answer;
	struct http_parser *parser;
	struct http_head head;
	size_t capacity; /* The bytes that answer->body has room for. */
};

/* Adds to the body, or passes the piece to the sink. */
static int take_piece(struct reading *r, struct slice piece)
{
	const struct http_question *question = r->question;
	struct http_answer *answer = r->answer;

	if (question->sink && answer->status == 200 && piece.size)
		return question->sink(question->sink_context, piece.data, piece.size) ? 0 : -ECANCELED;
	if (piece.size > HTTP_GET_BYTES_MAX - answer->body_bytes)
		return -EFBIG;
	if (!ARRAY_RESERVE(answer->body, r->capacity, answer->body_bytes + piece.size + HTTP_GET_PADDING))
		return -ENOMEM;
	memcpy(answer->body + answer->body_bytes, piece.data, piece.size);
	answer->body_bytes += piece.size;
	memset(answer->body + answer->body_bytes, 0, HTTP_GET_PADDING);
	return 0;
}

static void note_unanswered(struct http_answer *answer, struct slice nodes)
{
	answer->incomplete = nodes.data != NULL;
	if (answer->incomplete)
		snprintf(answer->unanswered, sizeof(answer->unanswered), "%.*s", (int)nodes.size, nodes.data);
}

/* 0 once the response is complete, -EINPROGRESS before, or another -errno. */
static int take_bytes(struct reading *r, struct slice bytes)
{
	struct slice piece;
	int rc = 0;

	while (rc == 0) {
		switch (http_parser_next(r->parser, &bytes, &piece)) {
		case HTTP_PARSED_HEAD:
			r->answer->status = r->head.status;
			note_unanswered(r->answer, http_header(&r->head, SLICE("x-gateway-unanswered")));
			r->answer->retry_after_s = retry_after_read(&r->head, clock_wall_ns());
			rc = r->head.status < 200 ? -EPROTO : take_piece(r, SLICE("")); /* allocates the body */
			break;
		case HTTP_PARSED_BODY:
			rc = take_piece(r, piece);
			break;
		case HTTP_PARSED_MORE:
			return -EINPROGRESS;
		case HTTP_PARSED_END:
			return 0;
		case HTTP_PARSED_BAD:
			return -EPROTO;
		}
	}
	return rc;
}

/* Many servers end TLS without an alert. A caller that parses the body notices if it is cut, but a sink cannot. */
static bool may_end_abruptly(const struct reading *r)
{
	return r->answer->status && !r->question->sink;
}

static int read_response(const struct connection *c, const struct http_question *question, struct http_answer *answer)
{
	static const struct http_limits limits = {PIECE_BYTES, HTTP_HEADERS_MAX, INT64_MAX};
	bool has_deadline = question->timeout_s && !question->sink;
	uint64_t deadline_ns = has_deadline ? clock_monotonic_ns() + question->timeout_s * NS_PER_S : UINT64_MAX;
	struct reading r = {question, answer, .parser = http_parser_open(HTTP_PARSE_RESPONSES, &limits)};
	char bytes[PIECE_BYTES];
	int rc = -EINPROGRESS;

	*answer = (struct http_answer){0};
	if (!r.parser)
		return -ENOMEM;
	http_parser_begin(r.parser, &r.head, false);
	while (rc == -EINPROGRESS) {
		ssize_t n = clock_monotonic_ns() < deadline_ns ? receive(c, bytes, sizeof(bytes)) : -ETIMEDOUT;

		if (n > 0)
			rc = take_bytes(&r, slice_of(bytes, (size_t)n));
		else if (n == 0 || (n == -ECONNRESET && may_end_abruptly(&r)))
			rc = answer->status && http_parser_finish(r.parser) ? 0 : -EMSGSIZE;
		else
			rc = (int)n;
	}
	http_parser_close(r.parser);
	if (rc < 0)
		http_answer_fini(answer);
	return rc;
}

void http_answer_fini(struct http_answer *answer)
{
	free(answer->body);
	answer->body = NULL;
}

static const char *reason_of(int rc)
{
	if (rc == -EPROTO)
		return "the response is not valid HTTP";
	return rc == -EMSGSIZE ? "the response ended early" : strerror(-rc);
}

/* ---- through a proxy ---- */

static int read_tunnel_response(const struct connection *c, unsigned patience_s, struct http_head *head)
{
	static const struct http_limits limits = {PIECE_BYTES, HTTP_HEADERS_MAX, 0};
	uint64_t deadline_ns = clock_monotonic_ns() + patience_s * NS_PER_S;
	struct http_parser *parser = http_parser_open(HTTP_PARSE_RESPONSES, &limits);
	char bytes[4096];
	int rc = -EINPROGRESS;

	if (!parser)
		return -ENOMEM;
	http_parser_begin(parser, head, true);
	while (rc == -EINPROGRESS) {
		ssize_t n = clock_monotonic_ns() < deadline_ns ? receive(c, bytes, sizeof(bytes)) : -ETIMEDOUT;

		if (n > 0)
			rc = http_tunnel_read_response(parser, head, slice_of(bytes, (size_t)n));
		else
			rc = n ? (int)n : -ECONNRESET;
	}
	http_parser_close(parser);
	return rc;
}

static int open_tunnel(const struct connection *c, const struct target *target, struct http_head *head)
{
	char memory[HTTP_TUNNEL_REQUEST_BYTES];
	struct text request = text_over(memory, sizeof(memory));
	int rc;

	http_tunnel_write_request(
		&request, target->proxy, slice_of_string(target->host), (uint16_t)strtoul(target->port, NULL, 10));
	rc = send_all(c, request.data, request.size);
	explicit_bzero(memory, sizeof(memory));
	return rc < 0 ? rc : read_tunnel_response(c, target->patience_s, head);
}

/* Returns a socket, or -EHOSTUNREACH whatever went wrong at the proxy. */
static int connect_through_proxy(const struct target *target, char *why)
{
	struct text sentence = text_over(why, HTTP_GET_WHY_BYTES - 1);
	struct http_head head = {0};
	struct connection c = {0};
	char port[8];
	int resolver_error, rc;

	snprintf(port, sizeof(port), "%u", target->proxy->port);
	c.fd = connect_any(target->proxy->host, port, target->patience_s, &resolver_error);
	rc = c.fd < 0 ? c.fd : open_tunnel(&c, target, &head);
	if (rc == 0)
		return c.fd;
	if (c.fd >= 0)
		close(c.fd);
	http_proxy_describe_failure(&sentence, target->proxy, rc == -EINPROGRESS ? -ETIMEDOUT : rc, head.status);
	why[sentence.size] = '\0';
	return -EHOSTUNREACH;
}

/* ---- the exchange ---- */

/* A key with a line break in it would be two headers. */
static bool is_header_value(const char *text)
{
	for (; text && *text; text++)
		if ((unsigned char)*text < ' ' || *text == 0x7f)
			return false;
	return true;
}

static void close_connection(struct connection *c)
{
	if (CONFIG(TLS)) {
		http_tls_close(c->tls);
		http_tls_peer_close(c->peer);
	}
	close(c->fd);
}

static int open_connection(struct connection *c, const struct target *target, const struct http_trust *trust, char *why)
{
	char cause[HTTP_GET_WHY_BYTES - 128];
	int rc;

	*c = (struct connection){.fd = target->proxy ? connect_through_proxy(target, why) : connect_to(target, why)};
	if (c->fd < 0 || !CONFIG(TLS) || !target->https)
		return c->fd < 0 ? c->fd : 0;
	rc = http_tls_peer_open(&c->peer, target->server_name, trust, cause, sizeof(cause));
	if (rc == 0)
		rc = http_tls_open(&c->tls, c->fd, c->peer, cause, sizeof(cause));
	if (rc == 0)
		return 0;
	snprintf(why, HTTP_GET_WHY_BYTES, "%.100s: %s", target->authority, cause);
	close_connection(c);
	return rc;
}

int http_ask(const char *base, const struct http_trust *trust, const struct http_question *question,
	struct http_answer *answer, char why[static HTTP_GET_WHY_BYTES])
{
	struct target target;
	struct connection connection;
	int rc = parse_base(base, &target, why);

	if (rc < 0)
		return rc;
	if (!is_header_value(question->bearer) || !is_header_value(target.prefix))
		return fail_why(
			-EINVAL, why, HTTP_GET_WHY_BYTES, "the key and the URL may not contain control characters");
	target.server_name = question->server_name ? question->server_name : target.host;
	target.proxy = question->proxy;
	target.patience_s = question->timeout_s ? question->timeout_s : PATIENCE_S;
	rc = open_connection(&connection, &target, trust, why);
	if (rc < 0)
		return rc;
	rc = send_request(&connection, &target, question);
	if (rc == 0)
		rc = read_response(&connection, question, answer);
	if (rc < 0)
		snprintf(why, HTTP_GET_WHY_BYTES, "%.100s: %s", target.authority, reason_of(rc));
	close_connection(&connection);
	return rc;
}
