/* The cause of a failure. Model attempts use it without the rest of upstream.h. */
#include "core/kconfig.h"
#include "route/serve/upstream/upstream.h"

#include <errno.h>

enum receipt_cause upstream_connection_cause(int error)
{
	if (error == -ECONNREFUSED)
		return CAUSE_REFUSED;
	if (error == -ECONNRESET || error == -EPIPE)
		return CAUSE_RESET;
	return error == -EHOSTUNREACH || error == -ENETUNREACH || error == -EHOSTDOWN || error == -ENETDOWN
		       ? CAUSE_UNREACHABLE
		       : CAUSE_NONE;
}

bool upstream_lacks_socket(enum http_failure failure, int error)
{
	return failure == HTTP_FAILURE_CONNECT && (error == -EMFILE || error == -ENFILE || error == -EADDRNOTAVAIL ||
							  error == -ENOBUFS || error == -ENOMEM);
}

void upstream_describe_failure(struct text *cause, const struct http_call *http, enum http_failure failure, int error)
{
	if (upstream_lacks_socket(failure, error))
		text_string(cause, error == -EADDRNOTAVAIL ? "the gateway has no local port left for its addresses"
							   : "the gateway has no socket left");
	else if (CONFIG(TLS) && http->tls_cause)
		text_string(cause, tls_cause_text(http->tls_cause));
	else if (http->failed_proxy)
		http_proxy_describe_failure(cause, http->failed_proxy, error, http->proxy_status);
	else
		text_string(cause, http_failure_name(failure));
}
