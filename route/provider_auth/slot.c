/* See slot.h. A reader that the writer has overtaken sees another generation after copying, and copies again. */
#include "route/provider_auth/slot.h"

#include "core/clock.h"
#include "route/settings/settings.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#define ASK_INTERVAL_NS NS_PER_S
#define RENEW_EARLY_NS (300 * NS_PER_S)

static size_t words_of(size_t bytes)
{
	return (bytes + 7) / 8;
}

static uint64_t *read_words(const struct token_slot *slot, struct arena *arena, uint64_t *generation)
{
	for (;;) {
		const struct token_copy *copy;
		uint64_t *words;
		size_t count;

		*generation = atomic_load_explicit(&slot->generation, memory_order_acquire);
		copy = &slot->copies[*generation & 1];
		count = words_of(atomic_load_explicit(&copy->bytes, memory_order_acquire));
		words = arena_alloc(arena, count * sizeof(*words));
		if (!words)
			return NULL;
		for (size_t i = 0; i < count; i++)
			words[i] = atomic_load_explicit(&copy->words[i], memory_order_acquire);
		if (atomic_load_explicit(&slot->generation, memory_order_acquire) == *generation)
			return words;
	}
}

const struct credential_settings *token_slot_read(
	const struct credential_settings *credential, struct arena *arena, uint64_t *generation)
{
	struct credential_settings *copy = arena_alloc(arena, sizeof(*copy));
	char *text = copy ? (char *)read_words(credential->slot, arena, generation) : NULL, *parts[TOKEN_PARTS];

	if (!text)
		return NULL;
	assert(*generation);
	for (unsigned i = 0; i < TOKEN_PARTS; i++, text += strlen(text) + 1)
		parts[i] = *text ? text : NULL;
	*copy = *credential;
	token_apply(parts, copy);
	return copy;
}

void token_slot_ask(struct token_slot *slot, struct shard *from)
{
	if (!atomic_exchange(&slot->asked, true) && slot->renewal_thread)
		shard_post(slot->renewal_thread, &slot->ask, from);
}

bool token_slot_reject(struct token_slot *slot, uint64_t generation, struct shard *from)
{
	uint64_t now_ns = shard_now_ns(from);
	bool due = now_ns >= atomic_load(&slot->next_ask_ns); /* first: it is written after `asked` */

	if (atomic_load(&slot->asked) || atomic_load(&slot->generation) != generation)
		return true;
	if (!due)
		return false;
	token_slot_ask(slot, from);
	atomic_store(&slot->next_ask_ns, now_ns + ASK_INTERVAL_NS);
	return true;
}

void token_slot_why(struct token_slot *slot, char why[static TOKEN_EXCHANGE_WHY_BYTES])
{
	pthread_mutex_lock(&slot->why_lock);
	memcpy(why, slot->why, TOKEN_EXCHANGE_WHY_BYTES);
	pthread_mutex_unlock(&slot->why_lock);
}

void token_slots_give(const struct settings *settings)
{
	const struct upstream_settings *upstream;

	for (unsigned i = 0; i < settings->provider_count; i++)
		for (unsigned k = 0; k < settings->providers[i].credential_count; k++)
			if (settings->providers[i].credentials[k].slot)
				atomic_fetch_sub(&settings->providers[i].credentials[k].slot->users, 1);
	for (unsigned i = 0; i < settings->project_count; i++)
		for (unsigned k = 0; (upstream = project_upstream(&settings->projects[i], k)); k++)
			if (upstream->credential.slot)
				atomic_fetch_sub(&upstream->credential.slot->users, 1);
}

static bool holds(const struct token_copy *copy, const uint64_t *words, size_t bytes)
{
	bool same = atomic_load(&copy->bytes) == bytes;

	for (size_t i = 0; same && i < words_of(bytes); i++)
		same = atomic_load(&copy->words[i]) == words[i];
	return same;
}

bool token_slot_write(struct token_slot *slot, const struct token *token, uint64_t expires_ns)
{
	uint64_t words[TOKEN_BYTES_MAX / 8] = {0}, generation = atomic_load(&slot->generation);
	struct token_copy *next = &slot->copies[(generation + 1) & 1];
	struct text text = text_over(words, sizeof(words));
	bool differs;

	for (unsigned i = 0; i < TOKEN_PARTS; i++) {
		text_add(&text, slice_of_string(token->parts[i]));
		text_char(&text, '\0');
	}
	assert(!text.full);
	differs = !holds(&slot->copies[generation & 1], words, text.size);
	if (differs) {
		atomic_store_explicit(&next->bytes, text.size, memory_order_release);
		for (size_t i = 0; i < words_of(text.size); i++)
			atomic_store_explicit(&next->words[i], words[i], memory_order_release);
		atomic_store(&slot->generation, generation + 1);
		metric_add(&slot->renewals, 1);
	}
	explicit_bzero(words, text.size);
	atomic_store(&slot->expires_ns, expires_ns);
	atomic_store(&slot->given_up, false);
	atomic_store(&slot->failing, false);
	return differs;
}

bool token_slot_fail(struct token_slot *slot, const char *why, bool give_up)
{
	bool differs = !atomic_load(&slot->failing) || strcmp(slot->why, why) != 0;

	pthread_mutex_lock(&slot->why_lock);
	snprintf(slot->why, sizeof(slot->why), "%s", why);
	pthread_mutex_unlock(&slot->why_lock);
	metric_add(&slot->failures, 1);
	atomic_store(&slot->failing, true);
	if (give_up)
		atomic_store(&slot->given_up, true);
	return differs;
}

uint64_t token_renew_after_ns(uint64_t life_ns)
{
	return life_ns - MIN(RENEW_EARLY_NS, life_ns / 2);
}
