/*
 * Two sessions without a socket between them: bytes are carried by hand, in pieces of any size. The clock is the
 * test's, so that certificates expire when it says.
 */
#ifndef TLS_TESTS_SESSION_PAIR_H
#define TLS_TESTS_SESSION_PAIR_H

#include "tls/server.h"
#include "tls/session.h"
#include "tls/tests/authority.h"
#include "tls/ticket.h"

enum { FLIGHT_BYTES = 1 << 20 };

extern uint64_t wall_ns; /* what both clocks say */

struct world {
	struct authority *authority;
	struct shard shard; /* of hooks alone */
	struct tls_worker *worker;
	struct tls_listener listener;
	struct tls_tickets *tickets;
	struct tls_client *client;
	struct tls_target target;
	struct tls_session here, there; /* client, server */
	const char *shown;              /* the client's certificate; NULL: none */
	char bytes[FLIGHT_BYTES];
};

struct tls_server *make_server(struct world *w, const char *name, const char *client_ca, bool allow_12);
struct world *world_open(void);
void end_sessions(struct world *w);
void world_close(struct world *w);

/* All that `from` has to send, into `w->bytes`. */
size_t take_output(struct world *w, struct tls_session *from);

void feed(struct world *w, struct tls_session *to, const char *bytes, size_t size);

/* Carries what `from` has to send, `piece` bytes at a time; the last step that was other than to wait. */
enum tls_step carry(struct world *w, struct tls_session *from, struct tls_session *to, size_t piece);

void show_certificate(struct world *w);
enum tls_step shake_hands(struct world *w, size_t piece);

/* What `to` reads of what `from` sent so far. */
size_t read_all(struct tls_session *to, char *plain, size_t capacity, int *end);

#endif
