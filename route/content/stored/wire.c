#include "route/content/stored/wire.h"

/* Writes the size plus one (0 for NULL data), then the bytes. */
void stored_pack_slice(struct packer *p, struct slice bytes)
{
	pack_varint(p, bytes.data ? bytes.size + 1 : 0);
	pack_slice(p, bytes);
}

struct slice stored_unpack_slice(struct unpacker *u)
{
	uint64_t size = unpack_varint(u);
	const char *bytes = size ? unpack_bytes(u, size - 1) : NULL;

	return bytes ? slice_of(bytes, size - 1) : SLICE_NONE;
}

enum { FLAG_WITH_INHERITED = 1, FLAG_DEFAULT_QUOTA = 2 };

void stored_pack(struct packer *p, const struct store_sealed *asked)
{
	const struct vault_row *row = &asked->row;
	const bool has_default_quota = row->quotas[VAULT_WORKSPACE].is_default;

	pack_u8(p, (uint8_t)asked->kind);
	pack_u8(p, (asked->with_inherited ? FLAG_WITH_INHERITED : 0) | (has_default_quota ? FLAG_DEFAULT_QUOTA : 0));
	pack_u8(p, (uint8_t)row->name.purpose);
	stored_pack_slice(p, row->name.owner);
	stored_pack_slice(p, row->name.id);
	stored_pack_slice(p, row->value);
	pack_u32(p, row->ttl_s);
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++) {
		stored_pack_slice(p, row->quotas[i].account);
		pack_u64(p, row->quotas[i].bytes_max);
	}
	stored_pack_slice(p, row->link.parent_id);
	pack_u64(p, row->link.parent_serial);
	pack_u32(p, row->link.offset);
	pack_u32(p, row->link.size);
}

bool stored_unpack(struct unpacker *u, struct store_sealed *asked)
{
	struct vault_row *row = &asked->row;
	uint8_t flags;

	asked->kind = unpack_u8(u);
	flags = unpack_u8(u);
	asked->with_inherited = flags & FLAG_WITH_INHERITED;
	row->name.purpose = unpack_u8(u);
	row->name.owner = stored_unpack_slice(u);
	row->name.id = stored_unpack_slice(u);
	row->value = stored_unpack_slice(u);
	row->ttl_s = unpack_u32(u);
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++) {
		row->quotas[i].account = stored_unpack_slice(u);
		row->quotas[i].bytes_max = unpack_u64(u);
		row->quotas[i].is_default = i == VAULT_WORKSPACE && (flags & FLAG_DEFAULT_QUOTA);
	}
	row->link.parent_id = stored_unpack_slice(u);
	row->link.parent_serial = unpack_u64(u);
	row->link.offset = unpack_u32(u);
	row->link.size = unpack_u32(u);
	return !u->bad && asked->kind <= STORE_SEALED_REMOVE;
}
