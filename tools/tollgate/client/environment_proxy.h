/* The proxy through which a command reaches a service other than the gateway, by HTTPS_PROXY and its like. */
#ifndef TOOLS_TOLLGATE_CLIENT_ENVIRONMENT_PROXY_H
#define TOOLS_TOLLGATE_CLIENT_ENVIRONMENT_PROXY_H

#include "core/config_memory.h"

/* The proxy lies in `memory`. NULL: the connection is direct. It warns on stderr of a variable that it cannot use. */
const struct http_proxy *environment_proxy(const char *url, struct config_memory *memory);

#endif
