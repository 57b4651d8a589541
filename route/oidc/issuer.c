#include "route/oidc/issuer.h"

#include <stdlib.h>

void signature_check_start(struct signature_check *check)
{
	shard_send(check->issuer->key_fetch_thread, &check->letter, check->issuer->check, check->shard);
}

void redemption_start(struct redemption *redemption)
{
	struct issuer *issuer = redemption->issuer;

	shard_send(issuer->key_fetch_thread, &redemption->letter, issuer->redeem, redemption->shard);
}

static struct slice lower_case(const char *user, char memory[static PERSON_NAME_BYTES])
{
	size_t size = 0;

	for (; size < PERSON_NAME_BYTES && user[size]; size++)
		memory[size] = (char)tolower((unsigned char)user[size]);
	return slice_of(memory, size);
}

/* Whoever finds no memory here is noted with their next token. */
void issuer_note_sign_in(struct issuer *issuer, const char *user)
{
	enum { SIGNED_IN_MAX = 100000 };
	char memory[PERSON_NAME_BYTES], *copy = issuer->signed_in.count < SIGNED_IN_MAX ? strdup(user) : NULL;

	pthread_mutex_lock(&issuer->lock);
	if (copy)
		(void)trie_put(&issuer->signed_in, lower_case(user, memory), copy, free);
	pthread_mutex_unlock(&issuer->lock);
}

bool issuer_find_signed_in(struct issuer *issuer, const char *user, char spelling[static PERSON_NAME_BYTES])
{
	const char *found;

	pthread_mutex_lock(&issuer->lock);
	found = trie_get(&issuer->signed_in, lower_case(user, spelling));
	if (found)
		memcpy(spelling, found, strlen(found) + 1);
	pthread_mutex_unlock(&issuer->lock);
	return found != NULL;
}

struct trie issuer_signed_in(struct issuer *issuer)
{
	struct trie version;

	pthread_mutex_lock(&issuer->lock);
	version = trie_share(&issuer->signed_in);
	pthread_mutex_unlock(&issuer->lock);
	return version;
}

void issuer_discovery(struct issuer *issuer, struct discovery *copy)
{
	pthread_mutex_lock(&issuer->lock);
	*copy = issuer->discovery;
	pthread_mutex_unlock(&issuer->lock);
}

void issuers_give(const struct caller_settings *callers)
{
	for (unsigned i = 0; i < callers->issuer_count; i++)
		if (callers->issuers[i].state)
			atomic_fetch_sub(&callers->issuers[i].state->users, 1);
}

void issuers_print_metrics(const struct caller_settings *callers, struct text *text)
{
	static const char failing[] = "tollgate_issuer_failing", fetches[] = "tollgate_issuer_fetches_total";
	const struct issuer_settings *issuers = callers->issuers;

	metrics_print_head(text, failing, METRICS_GAUGE, "1 when the latest fetch of the issuer's keys failed.");
	for (unsigned i = 0; i < callers->issuer_count && issuers[i].state; i++)
		metrics_print_labelled(
			text, failing, "issuer", issuers[i].url, atomic_load(&issuers[i].state->failing));
	metrics_print_head(text, fetches, METRICS_COUNTER, "Fetches of the issuer's keys.");
	for (unsigned i = 0; i < callers->issuer_count && issuers[i].state; i++)
		metrics_print_labelled(text, fetches, "issuer", issuers[i].url, metric_get(&issuers[i].state->fetches));
}
