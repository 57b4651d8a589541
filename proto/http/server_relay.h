/*
 * A server whose listeners pass to another process. Closing an idle connection would race with its next request, and
 * TLS state cannot move. So the old server keeps the connection, and relays that request's bytes over a Unix socket.
 * The new server listens there with http_server_listen(), and answers with "Connection: close".
 *
 * The relay names the client's address and certificate, so only the gateway's own user may reach that socket.
 */
#ifndef PROTO_HTTP_SERVER_RELAY_H
#define PROTO_HTTP_SERVER_RELAY_H

#include "proto/http/server.h"

#include <sys/un.h>

enum { HTTP_RELAY_PATH_BYTES = 26 }; /* with its NUL: what a stream has room for */

enum { HTTP_RELAY_PREFACE_BYTES = 284 };

/* Writes the first bytes of a relay. False if `address` is not 4 or 16 bytes, or `certificate` is too long. */
bool http_relay_preface(struct slice address, struct slice certificate, char bytes[static HTTP_RELAY_PREFACE_BYTES]);

/* Stops accepting, and relays the requests that begin from now on. `successor` must outlive the server. */
void http_server_pause(struct http_server *server, const struct sockaddr_un *successor);
void http_server_resume(struct http_server *server);
void http_server_retire(struct http_server *server); /* closes the listeners of a paused server */

/* Responses carry "Connection: close" from now on. No connection is closed unannounced. */
void http_server_end_keep_alive(struct http_server *server);

/* Whether `matches` is true for any request whose response has not begun. */
bool http_server_any_unanswered(const struct http_server *server, bool (*matches)(const struct http_request *request));

#endif
