/* For a service that was not ready for on_gone, and so has not called http_end() there. */
#ifndef PROTO_HTTP_SERVER_GONE_H
#define PROTO_HTTP_SERVER_GONE_H

#include "proto/http/server.h"

/* Calls on_gone again, if the client has left and the response has not ended since. */
void http_repeat_gone(struct http_request *request);

#endif
