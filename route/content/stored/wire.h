/* Encodes a vault operation for another process or node. Changing the format requires a new CHANNEL_VERSION. */
#ifndef ROUTE_CONTENT_STORED_WIRE_H
#define ROUTE_CONTENT_STORED_WIRE_H

#include "core/pack.h"
#include "store/store.h"

enum { STORED_FIELDS_BYTES = 4096 }; /* the most bytes besides the row's value */

void stored_pack_slice(struct packer *p, struct slice bytes);
struct slice stored_unpack_slice(struct unpacker *u);

void stored_pack(struct packer *p, const struct store_sealed *asked);
bool stored_unpack(struct unpacker *u, struct store_sealed *asked); /* the slices point into the input */

#endif
