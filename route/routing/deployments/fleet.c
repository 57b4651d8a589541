/* The registry of deployments: see fleet.h and registry.h. */
#include "route/routing/deployments/registry.h"

#include <errno.h>
#include <stdlib.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#define REGISTRY_OF(type) ((struct registry){.name_offset = offsetof(type, name), .item_bytes = sizeof(type)})

enum { FIRST_CAPACITY = 16 };

static struct slice name_of(const struct registry *registry, const void *item)
{
	return slice_of_string((const char *)item + registry->name_offset);
}

/* Where the item of this name is, or would go. */
static void **slot_of(const struct registry *registry, struct slice name)
{
	size_t mask = registry->capacity - 1, at = XXH3_64bits(name.data, name.size) & mask;

	while (registry->slots[at] && !slice_equal(name_of(registry, registry->slots[at]), name))
		at = (at + 1) & mask;
	return &registry->slots[at];
}

static bool grow(struct registry *registry)
{
	struct registry grown = *registry;

	grown.capacity = registry->capacity ? 2 * registry->capacity : FIRST_CAPACITY;
	grown.slots = calloc(grown.capacity, sizeof(*grown.slots));
	if (!grown.slots)
		return false;
	for (size_t i = 0; i < registry->capacity; i++)
		if (registry->slots[i])
			*slot_of(&grown, name_of(registry, registry->slots[i])) = registry->slots[i];
	free(registry->slots);
	*registry = grown;
	return true;
}

/* A new item is zero but for its name. NULL: memory is out. */
static void *find_or_add(struct registry *registry, struct slice name)
{
	void **slot;

	if (2 * registry->count >= registry->capacity && !grow(registry))
		return NULL;
	slot = slot_of(registry, name);
	if (!*slot) {
		*slot = calloc(1, registry->item_bytes + name.size + 1);
		if (!*slot)
			return NULL;
		memcpy((char *)*slot + registry->name_offset, name.data, name.size);
		registry->count++;
	}
	return *slot;
}

static void free_registry(struct registry *registry, void (*free_item)(void *item))
{
	for (size_t i = 0; i < registry->capacity; i++)
		if (registry->slots[i])
			free_item(registry->slots[i]);
	free(registry->slots);
}

int fleet_open(struct fleet **fleet, unsigned shard_count)
{
	*fleet = calloc(1, sizeof(**fleet));
	if (!*fleet)
		return -ENOMEM;
	(*fleet)->health = (struct health_group){.shard_count = shard_count, .shards = (*fleet)->shards};
	(*fleet)->providers = REGISTRY_OF(struct fleet_provider);
	(*fleet)->credentials = REGISTRY_OF(struct fleet_credential);
	(*fleet)->deployments = REGISTRY_OF(struct fleet_deployment);
	pthread_mutex_init(&(*fleet)->making, NULL);
	return 0;
}

static void free_credential(void *item)
{
	free(((struct fleet_credential *)item)->states);
	free(item);
}

static void free_deployment(void *item)
{
	health_fini(&((struct fleet_deployment *)item)->health);
	free(((struct fleet_deployment *)item)->states);
	free(item);
}

void fleet_close(struct fleet *fleet)
{
	if (!fleet)
		return;
	free_registry(&fleet->deployments, free_deployment);
	free_registry(&fleet->credentials, free_credential);
	free_registry(&fleet->providers, free);
	pthread_mutex_destroy(&fleet->making);
	free(fleet);
}

struct health_group *fleet_health(struct fleet *fleet)
{
	return &fleet->health;
}

static struct fleet_credential *credential_named(struct fleet *fleet, struct slice name)
{
	struct fleet_credential *c = find_or_add(&fleet->credentials, name);

	if (!c || c->states)
		return c;
	if (!c->number)
		c->number = (uint32_t)fleet->credentials.count;
	c->states = calloc(fleet->health.shard_count, sizeof(*c->states));
	return c->states ? c : NULL;
}

static struct fleet_deployment *deployment_named(struct fleet *fleet, struct slice name)
{
	struct fleet_deployment *d = find_or_add(&fleet->deployments, name);

	if (!d || d->states)
		return d;
	if (!d->health.states && !health_init(&d->health, d->name, fleet->deployments.count - 1, &fleet->health))
		return NULL;
	d->states = calloc(fleet->health.shard_count, sizeof(*d->states));
	return d->states ? d : NULL;
}

struct fleet_deployment *fleet_register(
	struct fleet *fleet, const char *provider, const char *credential, const char *model)
{
	size_t credential_bytes = strlen(provider) + 1 + strlen(credential),
	       bytes = credential_bytes + 1 + strlen(model);
	char *memory = malloc(bytes);
	struct text name = text_over(memory, bytes);
	struct fleet_deployment *d;

	if (!memory)
		return NULL;
	text_string(&name, provider);
	text_char(&name, '/');
	text_string(&name, credential);
	text_char(&name, '/');
	text_string(&name, model);
	d = deployment_named(fleet, text_slice(&name));
	free(memory);
	if (!d)
		return NULL;
	if (!d->provider)
		d->provider = find_or_add(&fleet->providers, slice_of_string(provider));
	if (!d->credential)
		d->credential = credential_named(fleet, slice_of(d->name, credential_bytes));
	return d->provider && d->credential ? d : NULL;
}

struct fleet_deployment *fleet_find(struct fleet *fleet, struct slice name)
{
	struct fleet_deployment *d;

	pthread_mutex_lock(&fleet->making);
	d = fleet->deployments.count ? *slot_of(&fleet->deployments, name) : NULL;
	if (d && !d->credential) /* it was only disabled */
		d = NULL;
	pthread_mutex_unlock(&fleet->making);
	return d;
}

int fleet_set_disabled(struct fleet *fleet, struct slice name, bool disabled)
{
	struct fleet_deployment *d;

	pthread_mutex_lock(&fleet->making);
	d = deployment_named(fleet, name);
	pthread_mutex_unlock(&fleet->making);
	if (!d)
		return -ENOMEM;
	atomic_store(&d->disabled, disabled);
	return 0;
}

void fleet_deployment_id(const char *name, char id[static FLEET_ID_BYTES])
{
	static const char digits[] = "0123456789abcdef";
	XXH128_canonical_t hash;

	XXH128_canonicalFromHash(&hash, XXH3_128bits(name, strlen(name)));
	for (unsigned i = 0; i < FLEET_ID_BYTES / 2; i++) {
		id[2 * i] = digits[hash.digest[i] >> 4];
		id[2 * i + 1] = digits[hash.digest[i] & 15];
	}
}
