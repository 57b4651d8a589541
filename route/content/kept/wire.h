/* Encodes a vault operation for another process or node. Changing the format requires a new CHANNEL_VERSION. */
#ifndef ROUTE_CONTENT_KEPT_WIRE_H
#define ROUTE_CONTENT_KEPT_WIRE_H

#include "core/pack.h"
#include "store/store.h"

enum { KEPT_FIELDS_BYTES = 4096 }; /* the most bytes besides the row's value */

void kept_pack_slice(struct packer *p, struct slice bytes);
struct slice kept_unpack_slice(struct unpacker *u);

void kept_pack(struct packer *p, const struct store_sealed *asked);
bool kept_unpack(struct unpacker *u, struct store_sealed *asked); /* the slices point into the input */

#endif
