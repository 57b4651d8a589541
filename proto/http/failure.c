/* The words for the failures of client.h. */
#include "proto/http/client.h"

#include <assert.h>

const char *http_failure_name(enum http_failure failure)
{
	static const char *const names[] = {
		[HTTP_FAILURE_RESOLVE] = "name not resolved",
		[HTTP_FAILURE_CONNECT] = "connect failed",
		[HTTP_FAILURE_CONNECT_TIMEOUT] = "connect timeout",
		[HTTP_FAILURE_TLS] = "no secure connection",
		[HTTP_FAILURE_SEND] = "connection lost before the answer",
		[HTTP_FAILURE_HEAD_TIMEOUT] = "head timeout",
		[HTTP_FAILURE_PROTOCOL] = "protocol error",
		[HTTP_FAILURE_IDLE_TIMEOUT] = "idle timeout",
		[HTTP_FAILURE_TRUNCATED] = "answer cut off",
		[HTTP_FAILURE_TOTAL_TIMEOUT] = "total timeout",
	};

	assert((unsigned)failure < countof(names));
	return names[failure];
}
