#include "route/content/cache/remote_message.h"

size_t remote_head_bytes(const struct remote_head *head)
{
	size_t bytes = 1 + sizeof(head->wall_ns) + REMOTE_LENGTH_BYTES + head->workspace.size + sizeof(head->ttl_s);

	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++)
		bytes += REMOTE_LENGTH_BYTES + head->quotas[i].account.size + sizeof(head->quotas[i].bytes_max);
	return bytes;
}

void remote_pack_head(struct packer *p, const struct remote_head *head)
{
	pack_u8(p, (uint8_t)head->verb);
	pack_u64(p, head->wall_ns);
	stored_pack_slice(p, head->workspace);
	if (head->verb != REMOTE_STORE)
		return;
	pack_u32(p, head->ttl_s);
	for (unsigned i = 0; i < VAULT_ACCOUNTS; i++) {
		stored_pack_slice(p, head->quotas[i].account);
		pack_u64(p, head->quotas[i].bytes_max);
	}
}

void remote_pack_item(struct packer *p, enum remote_verb verb, const struct cache_key *key, struct slice entry)
{
	pack_bytes(p, key, sizeof(*key));
	if (verb == REMOTE_STORE)
		stored_pack_slice(p, entry);
}

bool remote_unpack_head(struct unpacker *u, struct remote_head *head)
{
	*head = (struct remote_head){.verb = unpack_u8(u)};
	head->wall_ns = unpack_u64(u);
	head->workspace = stored_unpack_slice(u);
	if (head->verb == REMOTE_STORE) {
		head->ttl_s = unpack_u32(u);
		for (unsigned i = 0; i < VAULT_ACCOUNTS; i++) {
			head->quotas[i].account = stored_unpack_slice(u);
			head->quotas[i].bytes_max = unpack_u64(u);
		}
	}
	return !u->bad && head->verb < REMOTE_VERBS && head->workspace.size;
}

bool remote_unpack_item(struct unpacker *u, enum remote_verb verb, struct cache_key *key, struct slice *entry)
{
	const void *bytes = unpack_bytes(u, sizeof(*key));

	*entry = verb == REMOTE_STORE ? stored_unpack_slice(u) : SLICE_NONE;
	if (u->bad)
		return false;
	memcpy(key, bytes, sizeof(*key));
	return true;
}
