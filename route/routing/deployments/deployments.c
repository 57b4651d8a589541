/* The registry of deployments: see deployments.h and registry.h. */
#include "route/routing/deployments/registry.h"

#include "core/heap.h"
#include "route/routing/deployments/named_health.h"

#include <errno.h>
#include <stdlib.h>

#include <xxhash.h>

#define LAYOUT_OF(type) sizeof(type), offsetof(type, name)

/* A new item is zero but for its name. NULL: memory is out. */
static void *find_or_add(
	struct trie *registry, struct slice name, size_t item_bytes, size_t name_offset, void (*release)(void *item))
{
	char *item = trie_get(registry, name);

	if (item)
		return item;
	item = calloc(1, item_bytes + name.size + 1);
	if (!item)
		return NULL;
	memcpy(item + name_offset, name.data, name.size);
	return trie_put(registry, name, item, release) ? item : NULL;
}

int deployments_open(struct deployments **deployments, unsigned shard_count)
{
	*deployments = heap_table(sizeof(**deployments));
	if (!*deployments)
		return -ENOMEM;
	(*deployments)->health = (struct health_group){.shard_count = shard_count, .shards = (*deployments)->shards};
	pthread_mutex_init(&(*deployments)->making, NULL);
	return 0;
}

static void free_credential(void *item)
{
	free(((struct deployment_credential *)item)->states);
	free(item);
}

static void free_deployment(void *item)
{
	struct deployment *d = item;

	for (unsigned family = FAMILY_CHAT + 1; family < FAMILY_COUNT; family++)
		if (d->branches[family])
			free_deployment(d->branches[family]);
	health_fini(&d->health);
	free(d->states);
	free(d);
}

static void free_named_health(void *item)
{
	health_fini(&((struct named_health *)item)->health);
	free(((struct named_health *)item)->latencies);
	free(item);
}

void deployments_close(struct deployments *deployments)
{
	if (!deployments)
		return;
	trie_fini(&deployments->named_healths);
	trie_fini(&deployments->by_name);
	trie_fini(&deployments->credentials);
	trie_fini(&deployments->providers);
	pthread_mutex_destroy(&deployments->making);
	free(deployments);
}

struct health_group *deployments_health(struct deployments *deployments)
{
	return &deployments->health;
}

static struct provider_load *provider_named(struct deployments *deployments, struct slice name)
{
	return find_or_add(&deployments->providers, name, LAYOUT_OF(struct provider_load), free);
}

static struct deployment_credential *credential_named(struct deployments *deployments, struct slice name)
{
	struct deployment_credential *c =
		find_or_add(&deployments->credentials, name, LAYOUT_OF(struct deployment_credential), free_credential);

	if (!c || c->states)
		return c;
	if (!c->number)
		c->number = (uint32_t)deployments->credentials.count;
	c->states = calloc((size_t)FAMILY_COUNT * deployments->health.shard_count, sizeof(*c->states));
	return c->states ? c : NULL;
}

static struct deployment *deployment_named(struct deployments *deployments, struct slice name)
{
	struct deployment *d = find_or_add(&deployments->by_name, name, LAYOUT_OF(struct deployment), free_deployment);

	if (!d || d->states)
		return d;
	if (!d->health.states &&
		!health_init(&d->health, d->name, deployments->by_name.count - 1, &deployments->health))
		return NULL;
	d->branches[FAMILY_CHAT] = d->trunk = d;
	d->group = &deployments->health;
	d->states = calloc(deployments->health.shard_count, sizeof(*d->states));
	return d->states ? d : NULL;
}

/* NULL: out of memory. */
static struct deployment *make_branch(struct deployment *trunk, enum api_family family)
{
	size_t name_bytes = strlen(family_names[family]) + 1 + strlen(trunk->name);
	struct deployment *d = calloc(1, sizeof(*d) + name_bytes + 1);
	struct text name;

	if (!d)
		return NULL;
	name = text_over(d->name, name_bytes);
	text_append(&name, family_names[family], ":", trunk->name);
	d->provider = trunk->provider;
	d->credential = trunk->credential;
	d->credential_states = trunk->credential->states + (size_t)family * trunk->group->shard_count;
	d->family = family;
	d->trunk = trunk;
	d->group = trunk->group;
	d->states = calloc(d->group->shard_count, sizeof(*d->states));
	if (d->states && health_init(&d->health, d->name, trunk->health.owner, d->group))
		return d;
	free_deployment(d);
	return NULL;
}

struct deployment *deployment_branch(struct deployment *trunk, enum api_family family)
{
	struct deployment *known = atomic_load_explicit(&trunk->branches[family], memory_order_acquire), *made;

	if (known)
		return known;
	made = make_branch(trunk, family);
	if (!made)
		return trunk;
	if (atomic_compare_exchange_strong(&trunk->branches[family], &known, made))
		return made;
	free_deployment(made); /* another thread was first */
	return known;
}

struct deployment *deployments_register(
	struct deployments *deployments, const char *provider, const char *credential, const char *model)
{
	size_t credential_bytes = strlen(provider) + 1 + strlen(credential),
	       bytes = credential_bytes + 1 + strlen(model);
	char *memory = malloc(bytes + 1);
	struct text name = text_over(memory, bytes + 1);
	struct deployment *d;

	if (!memory)
		return NULL;
	text_format(&name, "%s/%s/%s", provider, credential, model);
	d = deployment_named(deployments, text_slice(&name));
	free(memory);
	if (!d)
		return NULL;
	if (!d->provider)
		d->provider = provider_named(deployments, slice_of_string(provider));
	if (!d->credential)
		d->credential = credential_named(deployments, slice_of(d->name, credential_bytes));
	if (d->credential && !d->credential_states)
		d->credential_states = d->credential->states;
	return d->provider && d->credential ? d : NULL;
}

/* Takes the family off a branch's name. */
static enum api_family take_family(struct slice *name)
{
	struct slice rest = *name, first = slice_cut(&rest, ':');

	for (enum api_family family = FAMILY_CHAT + 1; family < FAMILY_COUNT; family++)
		if (slice_equal(first, slice_of_string(family_names[family]))) {
			*name = rest;
			return family;
		}
	return FAMILY_CHAT;
}

struct deployment *deployments_find(struct deployments *deployments, struct slice name)
{
	enum api_family family = take_family(&name);
	struct deployment *d;

	pthread_mutex_lock(&deployments->making);
	d = trie_get(&deployments->by_name, name);
	if (d && !d->credential) /* it was only disabled */
		d = NULL;
	pthread_mutex_unlock(&deployments->making);
	if (d)
		d = deployment_branch(d, family);
	return d && d->family == family ? d : NULL;
}

struct named_health *named_health_of(struct deployments *deployments, struct slice name)
{
	struct trie *registry = &deployments->named_healths;
	struct named_health *named;

	pthread_mutex_lock(&deployments->making);
	named = find_or_add(registry, name, LAYOUT_OF(struct named_health), free_named_health);
	if (named && !named->health.states)
		health_init(&named->health, named->name, registry->count - 1, &deployments->health);
	if (named && !named->latencies)
		named->latencies = calloc(deployments->health.shard_count, sizeof(*named->latencies));
	pthread_mutex_unlock(&deployments->making);
	return named && named->health.states && named->latencies ? named : NULL;
}

struct health *deployments_find_health(struct deployments *deployments, struct slice name)
{
	struct deployment *d = deployments_find(deployments, name);
	struct named_health *named;

	if (d)
		return &d->health;
	pthread_mutex_lock(&deployments->making);
	named = trie_get(&deployments->named_healths, name);
	pthread_mutex_unlock(&deployments->making);
	return named ? &named->health : NULL;
}

int deployments_set_disabled(struct deployments *deployments, struct slice name, bool disabled)
{
	struct provider_load *provider = NULL;
	struct deployment *d = NULL;

	pthread_mutex_lock(&deployments->making);
	if (memchr(name.data, '/', name.size))
		d = deployment_named(deployments, name);
	else
		provider = provider_named(deployments, name);
	pthread_mutex_unlock(&deployments->making);
	if (!d && !provider)
		return -ENOMEM;
	atomic_store(d ? &d->disabled : &provider->disabled, disabled);
	return 0;
}

void deployment_id(const char *name, char id[static DEPLOYMENT_ID_BYTES])
{
	struct text digits = text_over(id, DEPLOYMENT_ID_BYTES);
	XXH128_canonical_t hash;

	XXH128_canonicalFromHash(&hash, XXH3_128bits(name, strlen(name)));
	text_hex(&digits, hash.digest, DEPLOYMENT_ID_BYTES / 2);
}
