/* Fuzzes a request to another node's cache: what is read from it must fit its bound and read back the same. */
#include "fuzz/input.h"
#include "route/content/cache/remote_message.h"

static void check_round_trip(const struct remote_head *head, const struct cache_key *key, struct slice entry)
{
	size_t bytes = remote_head_bytes(head) + sizeof(*key) + REMOTE_LENGTH_BYTES + entry.size;
	char *memory = malloc(bytes);
	struct packer p = packer_over(memory, bytes);
	struct remote_head head_again;
	struct cache_key key_again;
	struct slice entry_again;
	struct unpacker u;
	bool read;

	remote_pack_head(&p, head);
	remote_pack_item(&p, head->verb, key, entry);
	u = (struct unpacker){memory, p.at, false};
	read = remote_unpack_head(&u, &head_again) && remote_unpack_item(&u, head->verb, &key_again, &entry_again);
	assert(!p.full && read && u.at == u.end);
	assert(head_again.ttl_s == head->ttl_s && slice_equal(head_again.workspace, head->workspace));
	assert(cache_key_equal(&key_again, key) && slice_equal(entry_again, entry));
	free(memory);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct unpacker u = unpacker_over(slice_of((const char *)data, size));
	struct remote_head head;
	struct cache_key key;
	struct slice entry;

	if (remote_unpack_head(&u, &head))
		while (remote_unpack_item(&u, head.verb, &key, &entry))
			check_round_trip(&head, &key, entry);
	return 0;
}
