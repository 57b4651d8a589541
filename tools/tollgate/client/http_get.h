/* One blocking request for the command line: HTTP/1.1 over TCP or TLS, the connection closed after it. */
#ifndef TOOLS_TOLLGATE_CLIENT_HTTP_GET_H
#define TOOLS_TOLLGATE_CLIENT_HTTP_GET_H

#include <stdbool.h>
#include <stddef.h>

struct http_head;
struct http_proxy;

struct http_trust {
	const char *ca; /* a PEM file of issuers; NULL: the system's */
	bool insecure;  /* anybody is trusted */
	const char *server_name; /* that the certificate must have, unless the question has one; NULL: the host */
};

struct http_answer {
	unsigned status;
	char *body; /* malloc'ed; HTTP_GET_PADDING readable bytes behind it, the first of them NUL */
	size_t body_bytes;
	bool incomplete;        /* x-gateway-unanswered says that some nodes are missing */
	char unanswered[256];   /* the start of its value */
	char warning[512];      /* X-Gateway-Warning; empty: there is none */
	unsigned retry_after_s; /* as retry_after_read() gives it */
};

enum { HTTP_GET_PADDING = 64, HTTP_GET_BYTES_MAX = 64 << 20, HTTP_GET_WHY_BYTES = 256 };

/* Takes the next piece of a body. False ends the request with -ECANCELED. */
typedef bool http_sink(void *context, const char *bytes, size_t size);

struct http_question {
	const char *method, *path; /* the path begins with "/" */
	const char *bearer;        /* may be NULL */
	const char *json;          /* the body; NULL: none */
	const char *body;          /* or another one, whose type is among `headers` */
	const char *headers;       /* more lines, each with its CRLF; may be NULL */
	const char *server_name;   /* that the certificate must have; NULL: the host */
	unsigned timeout_s;        /* replaces the 30 s, and also bounds the whole answer; 0: neither */
	http_sink *sink;           /* gets the body of a 200 as it comes, of any size and duration; may be NULL */
	void *sink_context;
	void (*on_head)(void *sink_context, const struct http_head *head); /* may be NULL */
	const struct http_proxy *proxy; /* NULL: the connection is direct */
};

/*
 * `base` is http[s]://HOST[:PORT][/PREFIX]. Gives up after 30 s without progress. Returns 0, or -errno with a sentence
 * in `why`: -EPROTO if the response is not HTTP, and -EMSGSIZE if it ends early.
 */
int http_ask(const char *base, const struct http_trust *trust, const struct http_question *question,
	struct http_answer *answer, char why[static HTTP_GET_WHY_BYTES]);
void http_answer_fini(struct http_answer *answer);

#endif
