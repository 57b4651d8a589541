/*
 * Seeds from KINDS_FROM on send every kind of call, beside plain model calls and under the same faults. The clients and
 * the providers are the ordinary ones: they own the connections and the faults, and ask a kind (kind.h) for the bytes.
 * The providers' hosts are also the HTTP upstreams and the MCP servers.
 */
#ifndef FUZZ_SIM_KINDS_KINDS_H
#define FUZZ_SIM_KINDS_KINDS_H

#include "fuzz/sim/kinds/kind.h"

#define KINDS_FROM UINT64_C(4000000001)

void kinds_draw(struct scenario *s); /* changes the drawn terms */
void kinds_print_models(struct bytes *yaml);
void kinds_print_projects(const struct scenario *s, struct bytes *yaml);

const struct kind *kind_of(const struct call *call);  /* NULL: a plain call */
const struct kind *kind_serving(struct slice target); /* of a request to a provider's host; NULL: a model call */

bool call_goes_upstream(const struct call *call);
bool call_outlives_client(const struct call *call); /* its upstream goes on when the client leaves */

/* Adds a client's next call to the book. NULL: the client is to send a plain call. */
struct call *kinds_add_call(struct scenario *s);
struct call *kinds_add_message(struct scenario *s, uint32_t handshake);
void kinds_write_request(struct scenario *s, struct call *call, bool close, struct bytes *bytes);

/* Whether the contract allows the gateway to close the socket of `call`, a message or a handshake, with this code. */
bool kinds_close_is_explained(const struct scenario *s, const struct call *call, unsigned code);

void kinds_check_end(struct scenario *s); /* after the stores were read */

void kinds_count(const struct scenario *s, struct kind_count counts[static OTHER_KINDS]);
void kinds_print_counts(const struct kind_count counts[static OTHER_KINDS], FILE *file);

#endif
