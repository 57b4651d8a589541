#include "route/control/tenancy/abridged.h"

#include "core/schema.h"
#include "route/control/tenancy/kept.h"

#include <stdlib.h>

enum { WHOLE_BYTES_MAX = 12 * 1024, TAGS_BYTES_MAX = 2048, COPY_BYTES_MAX = 64 * 1024 };

static char *copy_text(struct tenant *copy, const char *text)
{
	return text ? config_copy(&copy->memory, slice_of_string(text)) : NULL;
}

static void copy_budget(struct tenant *copy, const struct budget_settings *from)
{
	struct budget_settings *budget = &copy->item.key.budget;

	*budget = *from;
	budget->time_zone = copy_text(copy, from->time_zone);
	tenant_copy_models(copy, budget);
}

/* Copies the key's tags, up to TAGS_BYTES_MAX. No receipt has room for more of them. */
static void copy_tags(struct tenant *copy, const struct key_settings *from)
{
	struct key_settings *key = &copy->item.key;
	size_t bytes = 0;

	while (key->tag_count < from->tag_count &&
		(bytes += sizeof(*key->tags) + strlen(from->tags[key->tag_count].name) +
			  strlen(from->tags[key->tag_count].value)) <= TAGS_BYTES_MAX)
		key->tag_count++;
	key->tags = key->tag_count ? config_alloc(&copy->memory, key->tag_count, sizeof(*key->tags)) : NULL;
	for (unsigned i = 0; key->tags && i < key->tag_count; i++)
		key->tags[i] =
			(struct named_value){copy_text(copy, from->tags[i].name), copy_text(copy, from->tags[i].value)};
}

static void copy_key(struct tenant *copy, const struct key_settings *from)
{
	struct key_settings *key = &copy->item.key;
	struct schema_walk walk = {.memory = &copy->memory, .quiet = true};

	schema_read(&walk, tenant_shapes[TENANT_KEY].schema, NULL, NULL, key);
	key->name = copy_text(copy, from->name);
	key->workspace = copy_text(copy, from->workspace);
	key->team = copy_text(copy, from->team);
	key->user = copy_text(copy, from->user);
	key->environment = copy_text(copy, from->environment);
	key->scopes = from->scopes;
	key->limits = from->limits;
	key->runs = from->runs;
	key->expires_at_ns = from->expires_at_ns;
	key->kept_bytes = from->kept_bytes;
	key->storing = from->storing;
	key->disabled = from->disabled;
	copy_budget(copy, &from->budget);
	copy_tags(copy, from);
}

struct tenant *tenant_abridge(struct tenant *tenant)
{
	struct tenant *copy;

	/* A tenant without memory of its own borrows another's settings. */
	if (tenant->kind != TENANT_KEY || !tenant->meta.revoked_ns || !tenant->memory.pieces ||
		kept_bytes_of(tenant) <= WHOLE_BYTES_MAX)
		return tenant_borrow(tenant);
	copy = calloc(1, sizeof(*copy));
	if (!copy)
		return NULL;
	*copy = (struct tenant){.kind = TENANT_KEY, .references = 1, .abridged = true, .meta = tenant->meta};
	memcpy(copy->id, tenant->id, sizeof(copy->id));
	config_memory_init(&copy->memory, COPY_BYTES_MAX);
	copy->meta.secret_prefix = copy_text(copy, tenant->meta.secret_prefix);
	copy->meta.maker = copy->meta.maker_name = NULL;
	copy_key(copy, &tenant->item.key);
	if (copy->memory.failed)
		tenant_give(&copy);
	else
		tenant_settle(copy);
	return copy;
}

struct tenant *tenant_read_whole(const struct tenant *tenant, const struct store *store, struct json_parser *json)
{
	struct slice id = slice_of_string(tenant->id);
	char *row = NULL, *padded = NULL;
	struct tenant *whole = NULL;
	size_t size = 0;

	if (!tenant->abridged)
		return tenant_borrow((struct tenant *)(uintptr_t)tenant);
	if (records_get(store, RECORDS_KEYS, id, &row, &size) == 0)
		padded = json_config_pad(slice_of(row, size));
	if (padded)
		whole = tenant_read_row(TENANT_KEY, id, json, slice_of(padded, size));
	free(padded);
	free(row);
	return whole;
}
