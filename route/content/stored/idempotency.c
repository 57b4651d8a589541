#include "route/content/stored/idempotency.h"

#include "core/arena_text.h"
#include "core/clock.h"
#include "proto/http/multipart.h"
#include "route/content/stored/refusals.h"
#include "route/content/stored/remote.h"

#include <errno.h>
#include <wolfssl/options.h>
#include <wolfssl/wolfcrypt/sha256.h>

enum { STARTED_AT = 1, HASH_AT = 9, TTL_S = 24 * 3600, STREAM_BYTES_MAX = 4 * 1024 * 1024 };
enum { ROUNDS_MAX = 12 }; /* the pause starts at 1 ms and doubles each round */
enum state { TENTATIVE = 't', CLAIMED = 'c', ANSWERED = 'a', STREAMED = 's' };

static void free_key_if_due(struct idempotency *idempotency)
{
	if (!idempotency->closed || !idempotency->claimed || idempotency->stored.busy ||
		timer_armed(&idempotency->pause))
		return;
	idempotency->claimed = false;
	stored_remove(&idempotency->stored, NULL);
}

static void replied(struct stored_content *stored)
{
	struct idempotency *idempotency = container_of(stored, struct idempotency, stored);

	if (stored->result == 0)
		idempotency->claimed = idempotency->head[0] == CLAIMED;
	idempotency->done(stored);
	free_key_if_due(idempotency);
}

bool idempotency_is_tentative(struct slice row)
{
	return row.size && row.data[0] == TENTATIVE;
}

static bool is_claim(struct slice row)
{
	return row.data[0] == CLAIMED || row.data[0] == TENTATIVE;
}

bool idempotency_is_abandoned(struct slice row, uint64_t own_ns, uint64_t oldest_ns)
{
	uint64_t writer_ns;

	if (row.size < IDEMPOTENCY_HEAD_BYTES)
		return true;
	memcpy(&writer_ns, row.data + STARTED_AT, sizeof(writer_ns));
	if (oldest_ns && oldest_ns <= writer_ns && writer_ns < own_ns)
		return false;
	return is_claim(row) && writer_ns != own_ns;
}

/* Runs on the store's thread. */
static bool may_replace(struct slice found, struct slice claim)
{
	uint64_t own_ns, oldest_ns;

	memcpy(&own_ns, claim.data + STARTED_AT, sizeof(own_ns));
	memcpy(&oldest_ns, claim.data + IDEMPOTENCY_HEAD_BYTES, sizeof(oldest_ns));
	return idempotency_is_abandoned(found, own_ns, oldest_ns);
}

/* ---- a claim in a cluster ---- */

static void on_withdrawn(struct stored_content *stored)
{
	struct idempotency *idempotency = container_of(stored, struct idempotency, stored);

	stored->result = -EEXIST;
	stored->found = idempotency->rival;
	replied(stored);
}

static bool outranks_rival(const struct stored_content *stored)
{
	return idempotency_is_tentative(stored->found) && cluster_self(stored->scope.cluster)->id < stored->owner;
}

static void on_peers_asked(struct stored_content *stored)
{
	struct idempotency *idempotency = container_of(stored, struct idempotency, stored);
	struct shard *shard = stored->scope.shard;

	if (stored->result == 0 && stored->found.size < IDEMPOTENCY_HEAD_BYTES)
		stored->result = -EBADMSG;
	if (stored->result == 0)
		idempotency->rival = stored->found;
	if (!idempotency->claimed) {
		on_withdrawn(stored);
	} else if (stored->result == -ENOENT) {
		idempotency->head[0] = CLAIMED;
		stored_put(stored, slice_of(idempotency->head, sizeof(idempotency->head)), TTL_S, replied);
	} else if (stored->result < 0) {
		replied(stored);
	} else if (outranks_rival(stored) && idempotency->rounds < ROUNDS_MAX) {
		stored->scope.hold(stored->scope.user);
		timer_arm(&shard->timers, &idempotency->pause,
			shard_now_ns(shard) + (NS_PER_MS << idempotency->rounds++));
	} else {
		idempotency->claimed = false;
		stored_remove(stored, on_withdrawn);
	}
}

static void ask_peers(struct stored_content *stored)
{
	if (!stored_get_nearby(stored, on_peers_asked))
		on_peers_asked(stored);
}

static void ask_peers_again(struct timer *pause)
{
	struct stored_content *stored = &container_of(pause, struct idempotency, pause)->stored;

	ask_peers(stored);
	stored->scope.release(stored->scope.user);
}

/* If another request has a tentative claim on this node, the response may still be on another node. */
static void on_claimed_tentatively(struct stored_content *stored)
{
	struct idempotency *idempotency = container_of(stored, struct idempotency, stored);

	idempotency->claimed = stored->result == 0;
	idempotency->rival = stored->found;
	timer_init(&idempotency->pause, ask_peers_again);
	if (idempotency->claimed || (stored->result == -EEXIST && idempotency_is_tentative(stored->found)))
		ask_peers(stored);
	else
		replied(stored);
}

/* ---- a request ---- */

/* Skips the multipart boundary, which is random each time that the same form is sent. */
static void hash_body(wc_Sha256 *sha, const struct http_request *request)
{
	struct slice rest = request->body, boundary;
	const char *at;

	if (multipart_boundary(http_header(&request->head, SLICE("content-type")), &boundary))
		while (rest.size && (at = memmem(rest.data, rest.size, boundary.data, boundary.size))) {
			wc_Sha256Update(sha, (const byte *)rest.data, (word32)(at - rest.data));
			rest = slice_after(rest, (size_t)(at - rest.data) + boundary.size);
		}
	wc_Sha256Update(sha, (const byte *)rest.data, (word32)rest.size);
}

void idempotency_hash(struct idempotency *idempotency, const struct http_request *request, uint64_t started_ns)
{
	char *head = idempotency->head;
	wc_Sha256 sha;

	head[0] = CLAIMED;
	memcpy(head + STARTED_AT, &started_ns, sizeof(started_ns));
	wc_InitSha256(&sha);
	wc_Sha256Update(&sha, (const byte *)request->head.path.data, (word32)request->head.path.size);
	wc_Sha256Update(&sha, (const byte *)"", 1);
	hash_body(&sha, request);
	wc_Sha256Final(&sha, (byte *)head + HASH_AT);
	wc_Sha256Free(&sha);
}

static enum stored_progress refuse(struct api_error *refusal, unsigned status, struct slice code, struct slice message)
{
	return stored_refuse(refusal, api_error_of(status, code, message, SLICE("Idempotency-Key")));
}

enum stored_progress idempotency_claim(
	struct idempotency *idempotency, struct slice key, stored_done *done, struct api_error *refusal)
{
	uint64_t oldest_ns = store_oldest_start_ns(idempotency->stored.scope.store);

	if (key.size == 0 || key.size > IDEMPOTENCY_KEY_BYTES_MAX)
		return refuse(
			refusal, 400, SLICE("invalid_value"), SLICE("An Idempotency-Key has 1 to 255 characters."));
	if (!stored_name(&idempotency->stored, SEALED_IDEMPOTENCY, key))
		return stored_refuse(refusal, api_error_no_memory());
	idempotency->sent.bytes_max = STREAM_BYTES_MAX;
	idempotency->done = done;
	memcpy(idempotency->head + IDEMPOTENCY_HEAD_BYTES, &oldest_ns, sizeof(oldest_ns));
	if (idempotency->stored.scope.cluster)
		idempotency->head[0] = TENTATIVE;
	stored_claim(&idempotency->stored, slice_of(idempotency->head, sizeof(idempotency->head)), TTL_S, may_replace,
		CONFIG(CLUSTER) && idempotency->stored.scope.cluster ? on_claimed_tentatively : replied);
	return STORED_WAITING;
}

static enum stored_progress judge_row(
	const struct idempotency *idempotency, struct replay *replay, struct api_error *refusal)
{
	struct slice row = idempotency->stored.found;

	if (memcmp(row.data + HASH_AT, idempotency->head + HASH_AT, WC_SHA256_DIGEST_SIZE) != 0)
		return refuse(refusal, 409, SLICE("idempotency_conflict"),
			SLICE("This Idempotency-Key was already used for a different request. Use a new key for each "
			      "request."));
	if (is_claim(row)) {
		refuse(refusal, 409, SLICE("idempotency_in_progress"),
			SLICE("The first request with this Idempotency-Key is still under way. Try again in a "
			      "moment."));
		refusal->retry_after_s = 1;
		return STORED_REFUSED;
	}
	*replay = (struct replay){slice_after(row, IDEMPOTENCY_HEAD_BYTES), row.data[0] == STREAMED};
	return STORED_READY;
}

enum stored_progress idempotency_judge(
	const struct idempotency *idempotency, struct replay *replay, struct api_error *refusal)
{
	int result = idempotency->stored.result;

	*replay = (struct replay){.body = SLICE_NONE};
	if (result == 0)
		return STORED_READY;
	if (result == -EEXIST)
		return judge_row(idempotency, replay, refusal);
	if (result == -ENOMEM)
		return stored_refuse(refusal, api_error_no_memory());
	return stored_refuse(refusal,
		stored_error_no_room(&idempotency->stored.scope, "an Idempotency-Key", "Try again in a moment."));
}

void idempotency_write_row(struct idempotency *idempotency, const struct iovec *pieces, unsigned count, bool streamed)
{
	struct slice sent = text_slice(&idempotency->sent.events);
	struct text row;

	if (!idempotency->claimed || idempotency->sent.cut)
		return;
	row = arena_text(
		idempotency->stored.scope.arena, IDEMPOTENCY_HEAD_BYTES + sent.size + iovec_bytes(pieces, count));
	if (row.full)
		return;
	idempotency->head[0] = streamed ? STREAMED : ANSWERED;
	text_add(&row, slice_of(idempotency->head, IDEMPOTENCY_HEAD_BYTES));
	text_add(&row, sent);
	text_add_pieces(&row, pieces, count);
	idempotency->row = text_slice(&row);
}

static void on_answer_kept(struct stored_content *stored)
{
	if (CONFIG(CLUSTER) && stored->result == 0 && stored->scope.cluster)
		stored_remote_copy(stored);
	replied(stored);
}

bool idempotency_keep(struct idempotency *idempotency, stored_done *done)
{
	if (!idempotency->row.data)
		return false;
	idempotency->done = done;
	stored_put(&idempotency->stored, idempotency->row, TTL_S, on_answer_kept);
	return true;
}

void idempotency_close(struct idempotency *idempotency)
{
	idempotency->closed = true;
	free_key_if_due(idempotency);
}
