/*
 * The messages of single-flight: see flight.h. Each section below runs on a different shard.
 *
 * Followers reserve tokens and money like any request, and get both back. A slow follower delays nobody. A stream is
 * shared up to 32 MiB, even if it is too large or unsound to be stored. An error is not shared. If the leader's client
 * leaves, its receipt has the status 499 and the cost.
 */
#include "route/content/cache/flight.h"

#include <assert.h>

static void on_reply(struct letter *message);
static void on_left(struct letter *message);

static struct shard *shard_of(const struct flight *flight)
{
	return flight->scope->shard;
}

/* ---- the leader's shard ---- */

static void reply(struct flight *follower)
{
	list_remove(&follower->link);
	follower->update = follower->leader->update;
	shard_send(shard_of(follower), &follower->message, on_reply, shard_of(follower->leader));
}

static bool has_update(const struct flight *follower)
{
	const struct flight_update *update = &follower->leader->update;

	return update->state != FLIGHT_RUNNING || update->entry.answer.size > follower->seen_bytes;
}

void flight_publish(struct flight *leader)
{
	list_for_each_safe (follower, &leader->polls, struct flight, link)
		if (has_update(follower))
			reply(follower);
}

static void on_follow(struct letter *message)
{
	struct flight *follower = container_of(message, struct flight, message), *leader = follower->leader;

	assert_on_shard(shard_of(leader));
	leader->scope->hold(leader->scope->user);
	reply(follower);
	if (leader->follower_count++ == 0 && !leader->left)
		leader->followers_changed(leader->scope->user);
}

static void on_poll(struct letter *message)
{
	struct flight *follower = container_of(message, struct flight, message);

	if (has_update(follower))
		reply(follower);
	else
		list_append(&follower->leader->polls, &follower->link);
}

static void on_unfollow(struct letter *message)
{
	struct flight *follower = container_of(message, struct flight, leaving), *leader = follower->leader;

	assert_on_shard(shard_of(leader));
	list_remove(&follower->link);
	shard_send(shard_of(follower), message, on_left, shard_of(leader));
	if (--leader->follower_count == 0 && !leader->left)
		leader->followers_changed(leader->scope->user);
	leader->scope->release(leader->scope->user);
}

/* ---- the owner's shard ---- */

void flight_table_init(struct flight_table *table)
{
	for (unsigned i = 0; i < FLIGHT_BUCKETS; i++)
		list_init(&table->buckets[i]);
}

/* Returns the leader of the flight's key, or enters the flight as that leader and returns NULL. */
static struct flight *find_or_enter(struct flight *flight)
{
	struct list *bucket = &flight->table->buckets[cache_key_word(&flight->key, KEY_WORD_FLIGHT) % FLIGHT_BUCKETS];

	list_for_each (leader, bucket, struct flight, link)
		if (cache_key_equal(&leader->key, &flight->key))
			return leader;
	list_append(bucket, &flight->link);
	return NULL;
}

static void on_join(struct letter *message)
{
	struct flight *flight = container_of(message, struct flight, message);

	assert_on_shard(flight->owner);
	flight->leader = find_or_enter(flight);
	if (flight->leader)
		shard_send(shard_of(flight->leader), message, on_follow, flight->owner);
	else
		shard_send(shard_of(flight), message, on_reply, flight->owner);
}

static void on_forget(struct letter *message)
{
	struct flight *leader = container_of(message, struct flight, leaving);

	assert_on_shard(leader->owner);
	list_remove(&leader->link);
	shard_send(shard_of(leader), message, on_left, leader->owner);
}

/* ---- the call's own shard ---- */

void flight_join(struct flight *flight)
{
	list_init(&flight->polls);
	list_init(&flight->link);
	flight->scope->hold(flight->scope->user);
	shard_send(flight->owner, &flight->message, on_join, shard_of(flight));
}

bool flight_lead_at_once(struct flight *flight)
{
	list_init(&flight->polls);
	if (flight->owner != shard_of(flight) || find_or_enter(flight))
		return false;
	flight->scope->hold(flight->scope->user);
	flight->joined = flight->leads = true;
	return true;
}

void flight_poll(struct flight *follower, size_t seen_bytes)
{
	assert(follower->joined && !follower->leads && !follower->polling && !follower->left);
	follower->polling = true;
	follower->seen_bytes = seen_bytes;
	shard_send(shard_of(follower->leader), &follower->message, on_poll, shard_of(follower));
}

/* Notify the owner first, so that followers that retry do not find this leader. */
static void send_leaving(struct flight *flight)
{
	if (!flight->leads) {
		shard_send(shard_of(flight->leader), &flight->leaving, on_unfollow, shard_of(flight));
		return;
	}
	shard_send(flight->owner, &flight->leaving, on_forget, shard_of(flight));
	if (flight->update.state == FLIGHT_RUNNING)
		flight->update.state = FLIGHT_FAILED;
	flight_publish(flight);
}

void flight_leave(struct flight *flight)
{
	if (flight->joined && !flight->left)
		send_leaving(flight);
	flight->left = true;
}

static void on_reply(struct letter *message)
{
	struct flight *flight = container_of(message, struct flight, message);
	bool first = !flight->joined;

	flight->joined = true;
	flight->leads = !flight->leader;
	flight->polling = false;
	if (!flight->left)
		flight->changed(flight->scope->user);
	else if (first)
		send_leaving(flight);
}

static void on_left(struct letter *message)
{
	const struct stored_scope *scope = container_of(message, struct flight, leaving)->scope;

	assert_on_shard(scope->shard);
	scope->release(scope->user);
}
