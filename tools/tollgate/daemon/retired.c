/*
 * A retired process's requests to the serving one, and the replies. Each request has its own connection, which waits in
 * the control socket's queue during another hand-over, and so always reaches the process that has the store.
 */
#include "tools/tollgate/daemon/control.h"

#include "core/clock.h"
#include "route/serve/call/revocation.h"
#include "route/gateway/shard.h"
#include "route/gateway/handover.h"
#include "route/content/stored/wire.h"
#include "store/succession.h"

#include <errno.h>
#include <stdlib.h>

enum { KEYS_TIMEOUT_S = 2 };
#define CHECK_KEYS_NS (200 * NS_PER_MS)

static bool ask(const struct control *control, enum message_type type, struct slice question, unsigned timeout_s,
	struct message *answer)
{
	int channel = channel_connect(control->folder, timeout_s);
	int rc = channel < 0 ? channel : channel_send(channel, type, question, -1);

	*answer = (struct message){.fd = -1};
	if (rc == 0)
		rc = channel_receive(channel, answer);
	close_descriptor(&channel);
	return rc == 0 && answer->type == MESSAGE_OK;
}

/* ---- kept content ---- */

static int unpack_found(struct unpacker u, struct vault_found *found)
{
	int result = (int)unpack_signed(&u);
	uint64_t serial = unpack_u64(&u), inherited_size = unpack_u64(&u);
	struct slice bytes = stored_unpack_slice(&u);

	if (u.bad || inherited_size > bytes.size)
		return -EIO;
	if (!bytes.data)
		return result;
	found->bytes = malloc(bytes.size + 1);
	if (!found->bytes)
		return -ENOMEM;
	memcpy(found->bytes, bytes.data, bytes.size);
	*found = (struct vault_found){found->bytes, bytes.size, inherited_size, serial};
	return result;
}

/* Runs on the vault's thread. A function cannot be sent, so the response cache's work fails, as on a full disk. */
int retired_forward_kept(void *control, struct store_sealed *asked)
{
	size_t bytes = asked->row.value.size + STORED_FIELDS_BYTES;
	struct message answer = {.fd = -1};
	struct packer p;
	char *question;
	int rc = -EIO;

	if (asked->kind == STORE_SEALED_WORK)
		return -EIO;
	question = malloc(bytes);
	if (!question)
		return -ENOMEM;
	p = packer_over(question, bytes);
	stored_pack(&p, asked);
	if (!p.full && ask(control, MESSAGE_KEPT, slice_of(question, (size_t)(p.at - question)), 2 * HANDOVER_TIMEOUT_S,
			       &answer))
		rc = unpack_found(unpacker_over(answer.body), &asked->found);
	message_fini(&answer);
	sealed_free(question, bytes);
	return rc;
}

/* A retired process does not know which others live, so it never takes over a claim. The client's retry comes here. */
static bool replaces_nothing(struct slice, struct slice)
{
	return false;
}

void retired_answer_kept(struct control *control, struct control_request *request)
{
	struct store_sealed asked = {.replaces = replaces_nothing};
	struct unpacker u = unpacker_over(request->message.body);
	size_t bytes;
	char *answer;

	if (!stored_unpack(&u, &asked)) {
		channel_refuse(request->channel, "the message is malformed");
		return;
	}
	store_sealed_perform(control->gateway->services.store, &asked);
	bytes = asked.found.size + STORED_FIELDS_BYTES;
	answer = malloc(bytes);
	if (answer) {
		struct packer p = packer_over(answer, bytes);

		pack_signed(&p, asked.result);
		pack_u64(&p, asked.found.serial);
		pack_u64(&p, asked.found.inherited_size);
		stored_pack_slice(&p, slice_of(asked.found.bytes, asked.found.size));
		channel_send(request->channel, MESSAGE_OK, slice_of(answer, (size_t)(p.at - answer)), -1);
		sealed_free(answer, bytes);
	}
	store_sealed_fini(&asked);
}

/* ---- keys: the request is sorted rows, and the reply is the same with `end` and `draining` filled in ---- */

/* A row without an id asks about a person's settings, and has their id in place of a secret's hash. */
#define SECRET_ROW_ID "*" /* such a row asks whether a secret still works */
#define SCIM_ROW_MARK '!' /* before a key's id: whether SCIM blocks the person with that hash in its workspace */
struct key_row {
	char id[31]; /* padded with NULs */
	uint8_t secret_sha256[SECRET_HASH_BYTES];
	enum key_end end;
};

struct key_list {
	uint8_t draining;
	struct key_row rows[];
};

struct keys {
	struct key_list *list;
	size_t count, capacity;
	struct gateway_shard *shard; /* the shard whose snapshot is used */
};

static_assert(sizeof(((struct key_settings *)NULL)->id) < sizeof(((struct key_row *)NULL)->id), "an id fits its row");

enum { ROWS_A_CALL = 5 };

/* The key's row comes first. Its user has rows for the workspace, the key's team and SCIM. Returns their number. */
static unsigned rows_of(const struct keys *keys, const struct key_settings *key, struct slice user,
	const uint8_t *secret_sha256, struct key_row rows[static ROWS_A_CALL])
{
	unsigned count = !user.size ? 1 : key->team ? 3 : 2;
	const struct people *people = &keys->shard->snapshot->shared->keys->people;
	char memory[PERSON_PLACE_BYTES], id[PERSON_NAME_BYTES];
	struct person_place place = {
		slice_of_string(key->workspace), person_resolve(&people->ids, user, id), SLICE_NONE};

	memset(rows, 0, ROWS_A_CALL * sizeof(*rows));
	memcpy(rows->id, key->id, strlen(key->id));
	memcpy(rows->secret_sha256, key->secret_sha256, SECRET_HASH_BYTES);
	for (unsigned i = 1; i < count; i++) {
		secret_hash(person_place_print(place, memory), rows[i].secret_sha256);
		place.team = slice_of_string(key->team);
	}
	if (user.size) {
		rows[count].id[0] = SCIM_ROW_MARK;
		memcpy(rows[count].id + 1, key->id, strlen(key->id));
		scim_hash_person(&people->scim, place.user, rows[count++].secret_sha256);
	}
	if (secret_sha256) {
		memcpy(rows[count].id, SECRET_ROW_ID, sizeof(SECRET_ROW_ID));
		memcpy(rows[count++].secret_sha256, secret_sha256, SECRET_HASH_BYTES);
	}
	return count;
}

static int compare_rows(const void *a, const void *b)
{
	return memcmp(a, b, offsetof(struct key_row, end));
}

static enum key_end note_key(void *context, const struct key_settings *key, struct slice user, const uint8_t *sha256)
{
	struct keys *keys = context;

	if (keys->count + ROWS_A_CALL <= keys->capacity)
		keys->count += rows_of(keys, key, user, sha256, &keys->list->rows[keys->count]);
	return KEY_END_NONE;
}

static enum key_end look_up_key(void *context, const struct key_settings *key, struct slice user, const uint8_t *sha256)
{
	const struct keys *keys = context;
	struct key_row wanted[ROWS_A_CALL];
	unsigned count = rows_of(keys, key, user, sha256, wanted);

	for (unsigned i = 0; i < count; i++) {
		const struct key_row *row =
			bsearch(&wanted[i], keys->list->rows, keys->count, sizeof(*row), compare_rows);

		if (row && row->end != KEY_END_NONE)
			return row->end;
	}
	return KEY_END_NONE;
}

static void list_keys(struct gateway_shard *gs, void *keys)
{
	((struct keys *)keys)->shard = gs;
	revocation_check_by(&gs->calls, note_key, keys);
}

static void cut_calls(struct gateway_shard *gs, void *keys)
{
	((struct keys *)keys)->shard = gs;
	revocation_check_by(&gs->calls, look_up_key, keys);
}

static void drop_repeats(struct keys *keys)
{
	struct key_row *rows = keys->list->rows;
	size_t count = 0;

	qsort(rows, keys->count, sizeof(*rows), compare_rows);
	for (size_t i = 0; i < keys->count; i++)
		if (count == 0 || compare_rows(&rows[count - 1], &rows[i]) != 0)
			rows[count++] = rows[i];
	keys->count = count;
}

/* A missing reply is harmless: while no process replies, no key can be revoked either. */
void retired_check_keys(struct control *control)
{
	struct gateway *gateway = control->gateway;
	struct keys keys = {.list = NULL};
	struct message answer;
	size_t bytes;

	if (clock_monotonic_ns() < control->check_keys_ns)
		return;
	control->check_keys_ns = clock_monotonic_ns() + CHECK_KEYS_NS;
	for (unsigned i = 0; i < control->shard_count; i++)
		keys.capacity += (size_t)ROWS_A_CALL * gateway_shard_requests(gateway_shard_at(gateway, i));
	keys.list = calloc(1, sizeof(*keys.list) + keys.capacity * sizeof(struct key_row));
	if (!keys.list)
		return;
	gateway_each_shard(gateway, list_keys, &keys);
	drop_repeats(&keys);
	bytes = sizeof(*keys.list) + keys.count * sizeof(struct key_row);
	if (ask(control, MESSAGE_KEYS, slice_of((const char *)keys.list, bytes), KEYS_TIMEOUT_S, &answer) &&
		answer.body.size == bytes) {
		memcpy(keys.list, answer.body.data, bytes);
		control->must_drain = control->must_drain || keys.list->draining;
		gateway_each_shard(gateway, cut_calls, &keys);
	}
	message_fini(&answer);
	free(keys.list);
}

static enum key_end judge_person(const struct tenant_index *index, const uint8_t *sha256)
{
	LOCAL_TEXT(id, PERSON_DIGEST_BYTES);
	const struct person_settings *person;

	text_hex(&id, sha256, SECRET_HASH_BYTES);
	person = tenant_index_item(index, TENANT_PERSON, text_slice(&id));
	person = person ? people_find(&index->people, person_place_of(person)) : NULL; /* unless its team is gone */
	return person && person->disabled ? KEY_END_USER_DISABLED : KEY_END_NONE;
}

static enum key_end judge_by_scim(const struct tenant_index *index, struct slice key_id, const uint8_t *sha256)
{
	const struct key_settings *key = tenant_index_item(index, TENANT_KEY, key_id);

	return key && scim_blocks_hash_in(&index->people.scim, sha256, key->workspace) ? KEY_END_USER_DISABLED
										       : KEY_END_NONE;
}

static void judge_keys(void *context)
{
	const struct keys *keys = context;
	const struct snapshot *current = keys->shard->snapshot->shared;
	uint64_t wall_ns = shard_wall_ns(keys->shard->shard);

	assert_on_shard(keys->shard->shard);
	for (struct key_row *row = keys->list->rows; row < keys->list->rows + keys->count; row++) {
		struct slice id = slice_of(row->id, strnlen(row->id, sizeof(row->id)));

		if (slice_equal(id, SLICE(SECRET_ROW_ID)))
			row->end = revocation_secret_works(current, row->secret_sha256, wall_ns) ? KEY_END_NONE
												 : KEY_END_STALE;
		else if (row->id[0] == SCIM_ROW_MARK)
			row->end = (uint8_t)judge_by_scim(current->keys, slice_after(id, 1), row->secret_sha256);
		else if (id.size)
			row->end = revocation_key_end(revocation_find_key(current, id, row->secret_sha256), wall_ns);
		else
			row->end = (uint8_t)judge_person(current->keys, row->secret_sha256);
	}
}

void retired_answer_keys(struct control *control, struct control_request *request)
{
	struct slice body = request->message.body;
	struct keys keys = {.list = (struct key_list *)(uintptr_t)body.data,
		.count = body.size / sizeof(struct key_row),
		.shard = gateway_shard_at(control->gateway, 0)};

	if (body.size % sizeof(struct key_row) != sizeof(struct key_list)) {
		channel_refuse(request->channel, "the message is malformed");
		return;
	}
	shard_call(keys.shard->shard, judge_keys, &keys);
	keys.list->draining = atomic_load(&control->gateway->services.draining);
	channel_send(request->channel, MESSAGE_OK, body, -1);
}
