/* One attempt at an HTTP request on the courier's thread: resolves the name, sends the request, reports the status. */
#ifndef ROUTE_OUTPUTS_NOTIFY_POST_H
#define ROUTE_OUTPUTS_NOTIFY_POST_H

#include "core/resolve.h"
#include "core/text.h"
#include "proto/http/proxy.h"
#include "route/outputs/notify/courier.h"
#include "route/settings/text.h"

#include <netinet/in.h>

/* The owner embeds this struct, and keeps all that it points to alive until done(). */
struct post {
	struct courier *courier;
	struct url_parts url;
	struct tls_client *issuers; /* the trusted CAs, for https */
	struct slice trust;         /* names those CAs: only posts with the same name share connections */
	struct slice server_name;   /* that the certificate must have, and part of `trust`; NULL data: the host */
	struct slice head, body;
	uint64_t timeout_ns;
	const struct strings *allow;     /* only public addresses and these are allowed; NULL: any */
	bool direct;                     /* never through the outbound proxy, as for a service of this host */
	const struct proxy_rules *proxy; /* NULL: the gateway's */
	bool keeps_answer;
	size_t more_answer_bytes; /* beyond the usual limit */
	void (*done)(struct post *post);
	/* Results. */
	unsigned status;        /* 0: there was no complete response */
	const char *failure;    /* the reason for status 0; valid until the next start */
	uint32_t retry_after_s; /* 0: not in the response */
	bool forbidden;         /* `allow` forbade every address */
	struct text answer;     /* with keeps_answer; the owner frees its data */
	/* Private. */
	struct resolve_query query;
	struct http_call call;
	struct http_head answer_head;
	struct iovec body_iov;
	bool cancelled;
	char tunnel_to[INET6_ADDRSTRLEN], proxy_failure[HTTP_PROXY_FAILURE_BYTES];
};

/*
 * The owner writes its own header lines between these two. The second adds Host, User-Agent and Content-Length for the
 * post's URL and body, and sets post->head. False: the head does not fit.
 */
void post_begin_head(struct text *head, const char *method, struct slice target);
bool post_end_head(struct post *post, struct text *head);

/* As post_begin_head(), and it adds `parameters`, which are already escaped, to the query of `target`. */
void post_begin_head_with(struct text *head, const char *method, struct slice target, struct slice parameters);

/* False: post->failure says why, and done() does not follow. Otherwise done() may run before this returns. */
bool post_start(struct post *post);

/* Cancels a started post. done() runs at once, or when the resolver has replied. */
void post_cancel(struct post *post);

#endif
