/* All live nodes remember a legacy client's subscriptions, until it has had no stream for a day. */
#include "route/serve/mcp_servers/subscribers.h"

#include "core/clock.h"
#include "core/seeded_hash.h"
#include "core/tally.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define IDLE_NS (24 * 3600 * NS_PER_S) /* how long subscriptions wait for a stream */

/* The subscribers of one project. */
struct mcp_audience {
	struct list link;
	struct list idle;      /* those without a stream, the oldest first */
	struct list streaming; /* those with one, likewise */
	unsigned count, idle_count, stream_count;
	struct tally streams_by_key, streams_by_team, idle_by_team;
	char project[];
};

/* ---- These need the lock. ---- */

static uint64_t team_of(const struct mcp_subscriber_key *client)
{
	return seeded_hash(1, slice_of_string(client->team));
}

static struct slice team_name(const uint64_t *team)
{
	return slice_of(team, sizeof(*team));
}

static struct list *bucket_of(const struct mcp_subscriber_key *client)
{
	uint64_t hash = seeded_hash(0, slice_of(client->caller->name, MCP_CLIENT_NAME_BYTES));

	hash = seeded_hash(hash, slice_of_string(client->caller->key_id));
	return &client->registry->subscribers[hash % MCP_SUBSCRIBER_BUCKETS];
}

static struct mcp_subscriber *find(const struct mcp_subscriber_key *client)
{
	struct list *bucket = bucket_of(client);

	list_for_each (subscriber, bucket, struct mcp_subscriber, bucket_link)
		if (memcmp(subscriber->name, client->caller->name, MCP_CLIENT_NAME_BYTES) == 0 &&
			strcmp(subscriber->key_id, client->caller->key_id) == 0 &&
			strcmp(subscriber->audience->project, client->project->id) == 0)
			return subscriber;
	return NULL;
}

static void leave_idle(struct mcp_subscriber *subscriber)
{
	if (list_empty(&subscriber->idle_link))
		return;
	subscriber->audience->idle_count--;
	tally_subtract(&subscriber->audience->idle_by_team, team_name(&subscriber->team), 1);
	list_remove(&subscriber->idle_link);
}

static void drop(struct mcp_subscriber *subscriber)
{
	struct mcp_audience *audience = subscriber->audience;

	leave_idle(subscriber);
	list_remove(&subscriber->bucket_link);
	free(subscriber->uris);
	free(subscriber);
	assert(audience->count > audience->idle_count);
	if (--audience->count == 0) {
		list_remove(&audience->link);
		free(audience);
	}
}

/* Drops a subscriber that has nothing left, and else notes whether it is idle. */
static void settle(struct mcp_subscriber *subscriber, uint64_t now_ns)
{
	leave_idle(subscriber);
	if (subscriber->holds)
		return;
	if (!subscriber->uri_bytes ||
		!tally_add(&subscriber->audience->idle_by_team, team_name(&subscriber->team), 1)) {
		drop(subscriber);
		return;
	}
	subscriber->idle_since_ns = now_ns;
	subscriber->audience->idle_count++;
	list_append(&subscriber->audience->idle, &subscriber->idle_link);
}

/* The oldest idle subscriber of the client's team, or of one that has at least as many. There must be an idle one. */
static struct mcp_subscriber *idle_surplus(struct mcp_audience *audience, const struct mcp_subscriber_key *client)
{
	const uint64_t team = team_of(client), own = tally_get(&audience->idle_by_team, team_name(&team));

	list_for_each (idle, &audience->idle, struct mcp_subscriber, idle_link)
		if (tally_get(&audience->idle_by_team, team_name(&idle->team)) >= own)
			return idle;
	return NULL;
}

/* Each new subscriber pays for one that is too old in each project, and for one too many in its own. */
static void prune(const struct mcp_subscriber_key *client)
{
	list_for_each_safe (audience, &client->registry->audiences, struct mcp_audience, link) {
		struct mcp_subscriber *oldest =
			audience->idle_count ? container_of(audience->idle.next, struct mcp_subscriber, idle_link)
					     : NULL;

		if (oldest && oldest->idle_since_ns + IDLE_NS <= client->now_ns)
			drop(oldest);
		else if (oldest && audience->idle_count >= client->project->max_streams &&
			 strcmp(audience->project, client->project->id) == 0)
			drop(idle_surplus(audience, client));
	}
}

static struct mcp_audience *audience_of(const struct mcp_subscriber_key *client)
{
	struct list *audiences = &client->registry->audiences;
	size_t id_bytes = strlen(client->project->id) + 1;
	struct mcp_audience *audience;

	list_for_each (known, audiences, struct mcp_audience, link)
		if (strcmp(known->project, client->project->id) == 0)
			return known;
	audience = calloc(1, sizeof(*audience) + id_bytes);
	if (!audience)
		return NULL;
	memcpy(audience->project, client->project->id, id_bytes);
	list_init(&audience->idle);
	list_init(&audience->streaming);
	list_append(audiences, &audience->link);
	return audience;
}

/* The caller settles it afterwards. NULL: out of memory. */
static struct mcp_subscriber *find_or_add(const struct mcp_subscriber_key *client)
{
	struct mcp_subscriber *subscriber = find(client);

	if (subscriber)
		return subscriber;
	prune(client);
	subscriber = calloc(1, sizeof(*subscriber));
	if (!subscriber || !(subscriber->audience = audience_of(client))) {
		free(subscriber);
		return NULL;
	}
	subscriber->audience->count++;
	memcpy(subscriber->key_id, client->caller->key_id,
		strnlen(client->caller->key_id, sizeof(subscriber->key_id) - 1));
	memcpy(subscriber->name, client->caller->name, MCP_CLIENT_NAME_BYTES);
	subscriber->team = team_of(client);
	list_init(&subscriber->idle_link);
	list_append(bucket_of(client), &subscriber->bucket_link);
	return subscriber;
}

static void end_stream(struct mcp_registry *registry, struct mcp_subscriber *subscriber)
{
	assert(subscriber->audience->stream_count > 0 && registry->stream_count > 0);
	subscriber->stream = 0;
	tally_subtract(&subscriber->audience->streams_by_key, slice_of_string(subscriber->key_id), 1);
	tally_subtract(&subscriber->audience->streams_by_team, team_name(&subscriber->team), 1);
	list_remove(&subscriber->stream_link);
	subscriber->audience->stream_count--;
	registry->stream_count--;
}

/* The newest stream of the team that has most, if that has at least two more than the subscriber's. NULL: none. */
static struct mcp_subscriber *stream_of_larger_team(const struct mcp_subscriber *subscriber)
{
	struct mcp_audience *audience = subscriber->audience;
	const uint64_t own = tally_get(&audience->streams_by_team, team_name(&subscriber->team));
	struct mcp_subscriber *found = NULL;
	uint64_t most = own + 1;

	list_for_each_reverse (other, &audience->streaming, struct mcp_subscriber, stream_link) {
		uint64_t count = tally_get(&audience->streams_by_team, team_name(&other->team));

		if (count > most) {
			most = count;
			found = other;
		}
		if (own + most >= audience->stream_count) /* no team can have more */
			break;
	}
	return found;
}

/*
 * A key gets no more streams than are left, so it leaves room for the others. Many keys can still take all, so a
 * smaller team may go further, and in a full project it takes a place from the largest.
 */
static int take_place(const struct mcp_subscriber_key *client, struct mcp_subscriber *subscriber)
{
	struct mcp_audience *audience = subscriber->audience;
	struct slice key_id = slice_of_string(subscriber->key_id);
	bool has_room =
		tally_get(&audience->streams_by_key, key_id) + audience->stream_count < client->project->max_streams;
	struct mcp_subscriber *other = has_room ? NULL : stream_of_larger_team(subscriber);

	if (!has_room && !other)
		return -EMFILE;
	if (!tally_add(&audience->streams_by_key, key_id, 1))
		return -ENOMEM;
	if (!tally_add(&audience->streams_by_team, team_name(&subscriber->team), 1)) {
		tally_subtract(&audience->streams_by_key, key_id, 1);
		return -ENOMEM;
	}
	if (other && audience->stream_count >= client->project->max_streams)
		end_stream(client->registry, other);
	list_append(&audience->streaming, &subscriber->stream_link);
	audience->stream_count++;
	client->registry->stream_count++;
	return 0;
}

static int attach(const struct mcp_subscriber_key *client, bool replaces, struct mcp_subscriber *subscriber)
{
	int rc = 0;

	if (subscriber->stream && !replaces)
		return -EBUSY;
	if (!subscriber->stream)
		rc = take_place(client, subscriber);
	if (rc < 0)
		return rc;
	subscriber->stream = ++subscriber->stream_count;
	subscriber->holds++;
	return 0;
}

static int change(struct mcp_subscriber *subscriber, struct slice uri, bool subscribe)
{
	struct slice rest = slice_of(subscriber->uris, subscriber->uri_bytes);
	unsigned count = 0;
	char *grown;

	for (; rest.size; count++) {
		if (!slice_equal(slice_cut(&rest, '\0'), uri))
			continue;
		if (!subscribe) {
			subscriber->uri_bytes -= uri.size + 1;
			memmove(subscriber->uris + subscriber->uri_bytes - rest.size, rest.data, rest.size);
		}
		return 0;
	}
	if (!subscribe)
		return 0;
	if (count == MCP_URIS_MAX || subscriber->uri_bytes + uri.size >= MCP_URIS_BYTES_MAX)
		return -E2BIG;
	grown = realloc(subscriber->uris, subscriber->uri_bytes + uri.size + 1);
	if (!grown)
		return -ENOMEM;
	memcpy(grown + subscriber->uri_bytes, uri.data, uri.size);
	subscriber->uris = grown;
	subscriber->uri_bytes += uri.size + 1;
	grown[subscriber->uri_bytes - 1] = '\0';
	return 0;
}

/* ---- These take it. ---- */

int mcp_subscriber_attach(const struct mcp_subscriber_key *client, const struct ulid *request_id, bool replaces,
	struct mcp_subscriber **subscriber, uint64_t *stream)
{
	struct mcp_subscriber *found;
	int rc = -ENOMEM;

	pthread_mutex_lock(&client->registry->lock);
	found = find_or_add(client);
	if (found) {
		rc = attach(client, replaces, found);
		if (rc == 0)
			found->opened_by = *request_id;
		*subscriber = rc == 0 ? found : NULL;
		*stream = found->stream;
		settle(found, client->now_ns);
	}
	pthread_mutex_unlock(&client->registry->lock);
	return rc;
}

void mcp_subscriber_detach(
	struct mcp_registry *registry, struct mcp_subscriber *subscriber, uint64_t stream, uint64_t now_ns)
{
	pthread_mutex_lock(&registry->lock);
	if (subscriber->stream == stream)
		end_stream(registry, subscriber);
	assert(subscriber->holds > 0);
	subscriber->holds--;
	settle(subscriber, now_ns);
	pthread_mutex_unlock(&registry->lock);
}

uint64_t mcp_subscriber_read(struct mcp_registry *registry, const struct mcp_subscriber *subscriber, struct text *uris)
{
	uint64_t version;

	pthread_mutex_lock(&registry->lock);
	text_add(uris, slice_of(subscriber->uris, subscriber->uri_bytes));
	version = subscriber->version;
	pthread_mutex_unlock(&registry->lock);
	return version;
}

int mcp_subscriber_change(const struct mcp_subscriber_key *client, struct slice uri, bool subscribe)
{
	struct mcp_subscriber *subscriber;
	int rc = subscribe ? -ENOMEM : 0;

	pthread_mutex_lock(&client->registry->lock);
	subscriber = subscribe ? find_or_add(client) : find(client);
	if (subscriber) {
		size_t old_bytes = subscriber->uri_bytes;

		rc = change(subscriber, uri, subscribe);
		subscriber->version += subscriber->uri_bytes != old_bytes;
		settle(subscriber, client->now_ns);
	}
	pthread_mutex_unlock(&client->registry->lock);
	return rc;
}

bool mcp_subscriber_is_served(const struct mcp_subscriber_key *client)
{
	const struct mcp_subscriber *subscriber;
	bool is_served;

	pthread_mutex_lock(&client->registry->lock);
	subscriber = find(client);
	is_served = !subscriber || !subscriber->stream || subscriber->applied == subscriber->version;
	pthread_mutex_unlock(&client->registry->lock);
	return is_served;
}

void mcp_subscriber_supersede(const struct mcp_subscriber_key *client, const struct ulid *request_id)
{
	struct mcp_subscriber *subscriber;

	pthread_mutex_lock(&client->registry->lock);
	subscriber = find(client);
	if (subscriber && subscriber->stream && memcmp(&subscriber->opened_by, request_id, sizeof(*request_id)) < 0)
		end_stream(client->registry, subscriber);
	pthread_mutex_unlock(&client->registry->lock);
}

void mcp_subscriber_end(const struct mcp_subscriber_key *client)
{
	struct mcp_subscriber *subscriber;

	pthread_mutex_lock(&client->registry->lock);
	subscriber = find(client);
	if (subscriber) {
		if (subscriber->stream)
			end_stream(client->registry, subscriber);
		subscriber->uri_bytes = 0;
		settle(subscriber, client->now_ns);
	}
	pthread_mutex_unlock(&client->registry->lock);
}

void mcp_subscribers_free(struct mcp_registry *registry)
{
	for (unsigned i = 0; i < MCP_SUBSCRIBER_BUCKETS; i++)
		list_for_each_safe (subscriber, &registry->subscribers[i], struct mcp_subscriber, bucket_link)
			drop(subscriber);
}
