/* One try of an HTTP request on the courier's thread: the name is resolved, the request sent, the status reported. */
#ifndef ROUTE_OUTPUTS_NOTIFY_POST_H
#define ROUTE_OUTPUTS_NOTIFY_POST_H

#include "core/resolve.h"
#include "core/text.h"
#include "route/outputs/notify/courier.h"
#include "route/settings/text.h"

/* It lies in its owner, which keeps all that it points to until done(). */
struct post {
	struct courier *courier;
	struct url_parts url;
	struct tls_client *issuers; /* for https */
	struct slice trust;         /* names those issuers: connections are shared only under the same name */
	struct slice head, body;
	uint64_t timeout_ns;
	const struct strings *allow; /* it reaches only public addresses and these; NULL: any */
	bool keeps_answer;
	void (*done)(struct post *post);
	/* Out. */
	unsigned status;        /* 0: there was no whole answer */
	const char *failure;    /* then why; static */
	uint32_t retry_after_s; /* 0: the response does not say */
	bool forbidden;         /* by `allow` */
	struct text answer;     /* with keeps_answer; the owner frees its data */
	/* Its own. */
	struct resolve_query query;
	struct http_call call;
	struct http_head answer_head;
	struct iovec body_iov;
	bool cancelled;
};

/* Appends the header lines Host, User-Agent and Content-Length, and the empty line. */
void post_end_head(const struct post *post, struct text *head);

/* False: post->failure says why, and done() does not follow. It may run before this returns true. */
bool post_start(struct post *post);

/* Of one that was started. done() runs at once, or when the resolver has replied. */
void post_cancel(struct post *post);

#endif
