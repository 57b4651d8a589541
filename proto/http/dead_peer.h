/* How long a peer may leave bytes unacknowledged. The keep-alive probes of core/tcp_options.c take as long. */
#ifndef PROTO_HTTP_DEAD_PEER_H
#define PROTO_HTTP_DEAD_PEER_H

enum { DEAD_PEER_MS = 120000 };

#endif
