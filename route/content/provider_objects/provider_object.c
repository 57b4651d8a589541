/* The rows of objects: see provider_object.h. */
#include "route/content/provider_objects/provider_object.h"

#include "core/array.h"
#include "core/buffer.h"

#include <errno.h>
#include <stdlib.h>

enum {
	ROW_VERSION = 1,
	ID_PREFIX_BYTES = 1 + SEALED_HASH_BYTES,
	ID_KEY_BYTES = ID_PREFIX_BYTES + sizeof(struct object_owner),
	ORDER_PREFIX_BYTES = 1 + sizeof(struct object_owner) + 1,
	ORDER_KEY_BYTES = ORDER_PREFIX_BYTES + sizeof(struct ulid),
	ROW_FRAME_BYTES = 128,
	PAGE_BYTES_MAX = 4 << 20,
};

struct object_owner object_owner_of(struct slice workspace, struct slice person)
{
	char both[2 * SEALED_HASH_BYTES];
	struct object_owner owner = {{0}};

	sealed_hash(workspace, both);
	sealed_hash(person, both + SEALED_HASH_BYTES);
	sealed_hash(slice_of(both, sizeof(both)), owner.hash);
	return owner;
}

static struct slice id_key(char key[static ID_KEY_BYTES], const struct object_owner *owner, struct slice id)
{
	key[0] = 'i';
	sealed_hash(id, key + 1);
	memcpy(key + ID_PREFIX_BYTES, owner, sizeof(*owner));
	return slice_of(key, ID_KEY_BYTES);
}

static struct slice order_key(char key[static ORDER_KEY_BYTES], const struct provider_object *object)
{
	struct packer p = packer_over(key, ORDER_KEY_BYTES);

	pack_u8(&p, 'o');
	pack_bytes(&p, &object->owner, sizeof(object->owner));
	pack_u8(&p, (uint8_t)object->kind);
	pack_bytes(&p, &object->place, sizeof(object->place));
	return packed(&p);
}

/* ---- reading ---- */

static bool decode(struct slice row, struct provider_object *object)
{
	struct unpacker u = unpacker_over(row);
	uint8_t version = unpack_u8(&u), kind = unpack_u8(&u);
	const char *ids = unpack_bytes(&u, 2 * sizeof(struct ulid));

	if (!ids || version != ROW_VERSION || kind >= PROVIDER_OBJECT_KINDS)
		return false;
	object->kind = kind;
	memcpy(&object->place, ids, sizeof(object->place));
	memcpy(&object->job, ids + sizeof(object->place), sizeof(object->job));
	object->expires_s = unpack_varint(&u);
	object->id = unpack_string(&u);
	object->credential = unpack_string(&u);
	object->purpose = unpack_string(&u);
	object->lines = unpack_string(&u);
	object->object = unpack_string(&u);
	return !u.bad;
}

/* Deleted ones too. */
static int read_row(const struct store *store, struct slice key, struct provider_object *object, char **memory)
{
	size_t size;
	int err = records_get(store, RECORDS_ASSETS, key, memory, &size);

	if (err)
		return err;
	memcpy(&object->owner, key.data + ID_PREFIX_BYTES, sizeof(object->owner));
	return decode(slice_of(*memory, size), object) ? 0 : -EIO;
}

int provider_object_find(const struct store *store, const struct object_owner *owner, struct slice id,
	struct provider_object *object, char **memory)
{
	char key[ID_KEY_BYTES];
	int err = read_row(store, id_key(key, owner, id), object, memory);

	return !err && !object->object.size ? -ENOENT : err;
}

struct probe {
	struct slice prefix;
	bool found;
};

static bool take_probe(void *context, struct slice key, struct slice)
{
	struct probe *probe = context;

	probe->found = slice_starts_with(key, probe->prefix);
	return false;
}

static int has_prefix(const struct store *store, struct slice prefix)
{
	struct probe probe = {.prefix = prefix};
	int err = records_read(store, RECORDS_ASSETS, prefix, false, take_probe, &probe);

	return err ? err : probe.found;
}

bool objects_exist(const struct store *store)
{
	return has_prefix(store, SLICE("o")) != 0;
}

int provider_object_is_known(const struct store *store, struct slice id)
{
	char key[ID_KEY_BYTES];

	return has_prefix(store, slice_of(id_key(key, &(struct object_owner){{0}}, id).data, ID_PREFIX_BYTES));
}

int provider_object_standing(const struct store *store, const struct object_owner *owner, struct slice id,
	struct provider_object *object, char **memory)
{
	char key[ID_KEY_BYTES];
	int err = read_row(store, id_key(key, owner, id), object, memory), known;

	if (err != -ENOENT)
		return err ? err : object->object.size ? OBJECT_OWNED : OBJECT_DELETED;
	known = provider_object_is_known(store, id);
	return known < 0 ? known : known ? OBJECT_FOREIGN : OBJECT_UNKNOWN;
}

/* ---- writing ---- */

static int write_rows(struct records_work *work, const struct provider_object *object, const struct record *with)
{
	size_t capacity = ROW_FRAME_BYTES + object->id.size + object->credential.size + object->purpose.size +
			  object->lines.size + object->object.size;
	char key[ID_KEY_BYTES], order[ORDER_KEY_BYTES];
	struct packer p = packer_over(malloc(capacity), capacity);
	struct record rows[3] = {{.table = RECORDS_ASSETS, .id = id_key(key, &object->owner, object->id)},
		{.table = RECORDS_ASSETS, .id = order_key(order, object)}};
	int err;

	if (!p.start)
		return -ENOMEM;
	pack_u8(&p, ROW_VERSION);
	pack_u8(&p, (uint8_t)object->kind);
	pack_bytes(&p, &object->place, sizeof(object->place));
	pack_bytes(&p, &object->job, sizeof(object->job));
	pack_varint(&p, object->expires_s);
	pack_string(&p, object->id);
	pack_string(&p, object->credential);
	pack_string(&p, object->purpose);
	pack_string(&p, object->lines);
	pack_string(&p, object->object);
	rows[0].value = packed(&p);
	if (object->object.size)
		rows[1].value = slice_of(key + 1, SEALED_HASH_BYTES);
	if (with)
		rows[2] = *with;
	err = records_write_now(work, rows, with ? 3 : 2);
	free(p.start);
	return err;
}

int provider_object_add(struct records_work *work, const struct provider_object *object, const struct record *with)
{
	char key[ID_KEY_BYTES];
	int known = has_prefix(work->store, id_key(key, &object->owner, object->id));

	if (known <= 0)
		return known < 0 ? known : write_rows(work, object, with);
	return with ? records_write_now(work, with, 1) : 0;
}

int provider_object_update(struct records_work *work, const struct provider_object *object)
{
	struct provider_object stored;
	char *memory;
	int err = provider_object_find(work->store, &object->owner, object->id, &stored, &memory);

	if (!err && !slice_equal(stored.object, object->object)) {
		stored.object = object->object;
		stored.expires_s = object->expires_s;
		err = write_rows(work, &stored, NULL);
	}
	free(memory);
	return err == -ENOENT ? 0 : err;
}

/* ---- lists ---- */

struct listing {
	const struct store *store;
	struct provider_object_page *page;
	struct slice from;
	int err;
};

static bool is_wanted(const struct provider_object_page *page, const struct provider_object *object)
{
	bool named = !page->id_count || slices_contain(page->ids, page->id_count, object->id);

	return named && (!object->expires_s || object->expires_s > page->now_s) &&
	       (!page->purpose.size || slice_equal(page->purpose, object->purpose));
}

static int add_to_page(struct provider_object_page *page, const struct provider_object *object)
{
	size_t bytes = sizeof(object->place) + 2 * PACK_VARINT_BYTES_MAX + object->id.size + object->object.size;
	struct packer p;

	page->has_more = page->count == page->limit || page->size > PAGE_BYTES_MAX;
	if (page->has_more)
		return 0;
	if (!ARRAY_RESERVE(page->bytes, page->capacity, page->size + bytes + BUFFER_PADDING_BYTES))
		return -ENOMEM;
	p = packer_over(page->bytes + page->size, bytes);
	pack_bytes(&p, &object->place, sizeof(object->place));
	pack_string(&p, object->id);
	pack_string(&p, object->object);
	memset(p.at, 0, BUFFER_PADDING_BYTES);
	page->size += packed_bytes(&p);
	page->count++;
	return 0;
}

static bool take_listed(void *context, struct slice order, struct slice id_hash)
{
	struct listing *listing = context;
	char key[ID_KEY_BYTES] = {'i'}, *memory;
	struct provider_object object;

	if (!slice_starts_with(order, slice_of(listing->from.data, ORDER_PREFIX_BYTES)))
		return false;
	if (slice_equal(order, listing->from) || id_hash.size != SEALED_HASH_BYTES)
		return true;
	memcpy(key + 1, id_hash.data, id_hash.size);
	memcpy(key + ID_PREFIX_BYTES, &listing->page->owner, sizeof(listing->page->owner));
	listing->err = read_row(listing->store, slice_of(key, sizeof(key)), &object, &memory);
	if (!listing->err && is_wanted(listing->page, &object))
		listing->err = add_to_page(listing->page, &object);
	free(memory);
	return !listing->err && !listing->page->has_more;
}

int provider_object_list(const struct store *store, struct provider_object_page *page)
{
	struct provider_object from = {.owner = page->owner, .kind = page->kind};
	struct listing listing = {.store = store, .page = page};
	char order[ORDER_KEY_BYTES];
	int err;

	memset(&from.place, page->oldest_first ? 0 : 0xff, sizeof(from.place));
	if (page->after.size == sizeof(from.place))
		memcpy(&from.place, page->after.data, sizeof(from.place));
	listing.from = order_key(order, &from);
	err = records_read(store, RECORDS_ASSETS, listing.from, !page->oldest_first, take_listed, &listing);
	return err ? err : listing.err;
}

bool provider_object_next(struct unpacker *bytes, struct provider_object *item)
{
	const char *place = unpack_bytes(bytes, sizeof(item->place));

	if (!place)
		return false;
	memcpy(&item->place, place, sizeof(item->place));
	item->id = unpack_string(bytes);
	item->object = unpack_string(bytes);
	return !bytes->bad;
}

/* The result ends where either part was cut off, since what that part lacks might come next. */
bool provider_object_merge(struct provider_object_page *page, struct slice bytes, bool has_more)
{
	char *before = page->bytes;
	struct unpacker ours = unpacker_over(before ? slice_of(before, page->size) : SLICE(""));
	struct unpacker theirs = unpacker_over(bytes);
	struct provider_object our, their;
	bool has_our = provider_object_next(&ours, &our), has_their = provider_object_next(&theirs, &their);
	bool had_more = page->has_more;
	int err = 0;

	page->bytes = NULL;
	page->size = page->capacity = page->count = 0;
	page->has_more = false;
	while (!err && !page->has_more && (has_our ? has_their || !has_more : has_their && !had_more)) {
		int order = has_our && has_their ? memcmp(&our.place, &their.place, sizeof(our.place)) *
							   (page->oldest_first ? 1 : -1)
						 : has_their - has_our;

		err = add_to_page(page, order <= 0 ? &our : &their);
		if (order <= 0)
			has_our = provider_object_next(&ours, &our);
		if (order >= 0) /* a restored backup has the same row as its original */
			has_their = provider_object_next(&theirs, &their);
	}
	page->has_more |= had_more || has_more;
	free(before);
	return !err;
}
