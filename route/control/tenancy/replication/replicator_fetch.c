/*
 * Requests for single objects: the key of an unknown secret, and a connection or a project with its secret. That is
 * in no record. It travels only here, over TLS, and each node encrypts it with its own key.
 *
 * If a fetch fails, the node confirms the rest of the change and retries every second. Meanwhile it uses the old
 * secret, or does not serve the connection, server or route if it has none. Header values can go missing, and must be
 * set again, if one node changes a URL while another changes the same list.
 */
#include "route/control/tenancy/replication/replicator_internal.h"

#include "core/clock.h"
#include "route/cluster/record_classes.h"
#include "store/sealed.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define FETCH_TIMEOUT_NS (2 * NS_PER_S)
#define SECRETS_RETRY_NS NS_PER_S

enum { SECRET_FETCHES_MAX = 32 };

struct fetch_call {
	struct cluster_call call;
	struct fetch *fetch;
};

struct fetch {
	struct replicator *replicator;
	struct replicator_lookup *lookup; /* NULL once it has its reply */
	char wanted[OBJECT_NAME_BYTES];
	bool first;       /* the first attempt at an object's secret */
	bool found, done; /* found: a reply is being applied; done: it had what was wanted */
	unsigned silent;  /* members that may have the object */
	unsigned holds, count;
	struct fetch_call calls[];
};

/* ---- serving ---- */

static void on_found(struct tenancy_job *job)
{
	struct batch *batch = batch_of(job);
	size_t size = 0;
	char *reply = job->result == 0 ? batch_encode(batch, &size) : NULL;

	cluster_reply(batch->user, job->shard, reply ? 0 : -EIO, reply, size);
	replicator_end_job(job->tenancy->replicator, batch);
}

void replicator_serve(void *context, struct cluster_request *request)
{
	struct replicator *replicator = context;
	struct batch *batch = replicator->running ? calloc(1, sizeof(*batch)) : NULL;

	assert_on_shard(cluster_thread(replicator->cluster));
	if (!batch) {
		cluster_reply(request, cluster_thread(replicator->cluster), -EAGAIN, NULL, 0);
		return;
	}
	batch->wanted = request->body;
	batch->user = request;
	replicator_start_job(replicator, batch, batch_find, on_found);
}

/* ---- fetching ---- */

DEFINE_REPLY(on_lookup_reply, struct replicator_lookup, message)

static void reply_to_lookup(struct replicator_lookup *lookup, enum lookup_outcome outcome)
{
	lookup->outcome = outcome;
	shard_send(lookup->shard, &lookup->message, on_lookup_reply, cluster_thread(lookup->replicator->cluster));
}

static void release(struct fetch *fetch)
{
	struct replicator *replicator = fetch->replicator;

	assert(fetch->holds > 0);
	if (--fetch->holds)
		return;
	if (fetch->lookup)
		reply_to_lookup(fetch->lookup, fetch->silent ? LOOKUP_UNSURE : LOOKUP_DENIED);
	if (object_may_have_secret(fetch->wanted)) {
		assert(replicator->secret_fetches > 0 && replicator->first_fetches >= fetch->first);
		replicator->secret_fetches--;
		replicator->first_fetches -= fetch->first;
		if (!fetch->done)
			replicator_add_name(replicator, &replicator->secrets_later, slice_of_string(fetch->wanted));
	} else {
		replicator->lookups--;
	}
	free(fetch);
}

/*
 * Ends a fetch whose objects have been applied. Also publishes the fetched objects, in case their only other holder is
 * lost before it has gossiped them.
 */
static void on_applied(struct tenancy_job *job)
{
	struct batch *batch = batch_of(job);
	struct fetch *fetch = batch->user;
	enum object_state state = batch->items[batch->count - 1].state; /* the wanted object comes last */

	for (unsigned i = 0; i < batch->count; i++)
		replicator_publish(
			fetch->replicator, batch->items[i].name, object_bytes(&batch->items[i].object), NULL);
	fetch->done = job->result == 0 && state != OBJECT_LACKS_SECRET;
	if (fetch->lookup)
		reply_to_lookup(
			fetch->lookup, fetch->done && state != OBJECT_UNREADABLE ? LOOKUP_FOUND : LOOKUP_UNSURE);
	fetch->lookup = NULL;
	release(fetch);
	replicator_end_job(job->tenancy->replicator, batch);
}

static bool apply_reply(struct fetch *fetch, struct slice reply)
{
	struct batch *batch = fetch->replicator->running ? calloc(1, sizeof(*batch)) : NULL;

	if (!batch || batch_decode(batch, reply) < 0 || !batch->count) {
		batch_free(batch);
		return false;
	}
	batch->user = fetch;
	fetch->holds++;
	replicator_start_job(fetch->replicator, batch, batch_apply, on_applied);
	return true;
}

static void on_reply(struct cluster_call *call)
{
	struct fetch *fetch = container_of(call, struct fetch_call, call)->fetch;
	struct replicator *replicator = fetch->replicator;

	assert_on_shard(cluster_thread(replicator->cluster));
	if (call->result == 0 && !call->reply_bytes)
		fetch->silent--;
	else if (call->result == 0 && !fetch->found)
		fetch->found = apply_reply(fetch, slice_of(call->reply, call->reply_bytes));
	if (call->reply)
		sealed_free(call->reply, call->reply_bytes);
	release(fetch);
	replicator_work(replicator);
}

static struct fetch *make_fetch(struct replicator *replicator, size_t call_count)
{
	struct fetch *fetch = calloc(1, sizeof(*fetch) + call_count * sizeof(fetch->calls[0]));

	if (fetch) {
		fetch->replicator = replicator;
		fetch->holds = 1;
	}
	return fetch;
}

static void ask(struct fetch *fetch, const struct gossip_member *member, size_t wanted_bytes)
{
	struct fetch_call *own = &fetch->calls[fetch->count++];

	fetch->silent += member->state != GOSSIP_LEFT;
	if (!gossip_is_live(member))
		return;
	own->fetch = fetch;
	own->call = (struct cluster_call){.shard = cluster_thread(fetch->replicator->cluster),
		.done = on_reply,
		.node = member->is.id,
		.service = CLUSTER_SERVICE_OBJECTS,
		.body = slice_of(fetch->wanted, wanted_bytes),
		.timeout_ns = FETCH_TIMEOUT_NS};
	fetch->holds++;
	cluster_call_start(fetch->replicator->cluster, &own->call);
}

static void on_lookup(struct letter *message)
{
	struct replicator_lookup *lookup = container_of(message, struct replicator_lookup, message);
	struct replicator *replicator = lookup->replicator;
	const struct gossip *gossip = cluster_gossip(replicator->cluster);
	struct fetch *fetch = replicator->running ? make_fetch(replicator, gossip_member_count(gossip)) : NULL;

	assert_on_shard(cluster_thread(replicator->cluster));
	if (!fetch) {
		reply_to_lookup(lookup, LOOKUP_UNSURE);
		return;
	}
	replicator->lookups++;
	fetch->lookup = lookup;
	fetch->silent = atomic_load(&replicator->joining); /* a joining node may not know all members */
	memcpy(fetch->wanted + 1, lookup->sha256, SECRET_HASH_BYTES);
	for (size_t i = 1; i < gossip_member_count(gossip); i++)
		ask(fetch, gossip_member_at(gossip, i), 1 + SECRET_HASH_BYTES);
	release(fetch);
}

void replicator_lookup_start(struct tenancy *tenancy, struct replicator_lookup *lookup)
{
	lookup->replicator = tenancy->replicator;
	shard_send(cluster_thread(tenancy->replicator->cluster), &lookup->message, on_lookup, lookup->shard);
}

/* Chooses the object's last writer for the first attempt, else any live member. NULL: there is none. */
static const struct gossip_member *choose_member(struct replicator *replicator, struct slice name, bool first)
{
	const struct gossip *gossip = cluster_gossip(replicator->cluster);
	const struct gossip_record *latest = first ? gossip_latest(gossip, RECORD_CLASS_OBJECT, name) : NULL;
	const struct gossip_member *member = latest ? gossip_member(gossip, latest->origin) : NULL;
	size_t count = gossip_member_count(gossip),
	       start = rand_u64(&cluster_thread(replicator->cluster)->rand) % count;

	for (size_t i = 0; i <= count; i++) {
		if (member && !member->self && gossip_is_live(member))
			return member;
		member = gossip_member_at(gossip, (start + i) % count);
	}
	return NULL;
}

static bool fetch_next_secret(struct replicator *replicator)
{
	bool first = replicator->secrets_new.count > 0;
	struct trie *names = first ? &replicator->secrets_new : &replicator->secrets_due;
	struct fetch *fetch = names->count ? make_fetch(replicator, 1) : NULL;
	const struct gossip_member *member;

	if (!fetch || !object_name_read(fetch->wanted, trie_first(names)->name) ||
		!trie_remove(names, slice_of_string(fetch->wanted))) {
		free(fetch);
		return false;
	}
	fetch->first = first;
	replicator->first_fetches += first;
	replicator->secret_fetches++;
	member = choose_member(replicator, slice_of_string(fetch->wanted), first);
	if (member)
		ask(fetch, member, strlen(fetch->wanted));
	release(fetch);
	return true;
}

void replicator_fetch_secrets(struct replicator *replicator)
{
	if (!replicator->secrets_due.count && replicator_now_ns(replicator) >= replicator->secrets_due_at_ns) {
		trie_fini(&replicator->secrets_due);
		replicator->secrets_due = replicator->secrets_later;
		replicator->secrets_later = (struct trie){0};
		replicator->secrets_due_at_ns = replicator_now_ns(replicator) + SECRETS_RETRY_NS;
	}
	for (bool more = true; more && replicator->secret_fetches < SECRET_FETCHES_MAX;)
		more = fetch_next_secret(replicator);
}
