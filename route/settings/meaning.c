#include "route/settings/meaning.h"

#include "route/settings/catalog.h"
#include "route/settings/load.h"
#include "route/settings/tables.h"

#include <xxhash.h>

static uint64_t hash_string(const char *text, uint64_t hash)
{
	return XXH64(text ? text : "", text ? strlen(text) + 1 : 0, hash);
}

static uint64_t hash_struct(const struct schema *schema, const char *base, uint64_t hash);

static uint64_t hash_field(const struct schema_field *field, const char *base, uint64_t hash)
{
	const void *place = base + field->offset, *count = base + field->count_offset;
	const struct strings *strings = place;

	switch (field->type) {
	case SCHEMA_STRING:
	case SCHEMA_ANY:
		return hash_string(*(char *const *)place, hash);
	case SCHEMA_ROW:
		return hash_string(*(char *const *const *)place ? **(char *const *const *)place : NULL, hash);
	case SCHEMA_STRINGS:
		for (unsigned i = 0; i < strings->count; i++)
			hash = hash_string(strings->list[i], hash);
		return hash_string(NULL, hash);
	case SCHEMA_OBJECT:
		return hash_struct(field->object, place, hash);
	case SCHEMA_LIST:
		for (size_t i = 0; i < *(const unsigned *)count; i++)
			hash = hash_struct(field->object, *(char *const *)place + i * field->item_size, hash);
		return hash;
	case SCHEMA_PAIRS:
	case SCHEMA_NAMED: /* These tables have only secret ones. */
		return hash;
	default:
		return XXH64(place, field->size, hash);
	}
}

/* Its names hold the addresses of their texts, which differ between nodes. */
static uint64_t hash_variant(const struct price_variant *variant, uint64_t hash)
{
	const uint64_t when[] = {way_pack(price_variant_way(variant)), variant->since_s, variant->hours.from_minute,
		variant->hours.until_minute};

	return hash_struct(&price_schema, (const char *)&variant->price, XXH64(when, sizeof(when), hash));
}

static uint64_t hash_struct(const struct schema *schema, const char *base, uint64_t hash)
{
	if (schema == &price_variant_schema)
		return hash_variant((const void *)base, hash);
	for (const struct schema_field *field = schema->fields; field < schema->fields + schema->count; field++) {
		if (field->secret)
			continue;
		hash = hash_field(field, base, hash);
		if (field->present_at)
			hash = XXH64(base + field->present_at - 1, sizeof(bool), hash);
	}
	return hash;
}

/* One address can be written in several ways, so its parts count. */
static uint64_t hash_provider(struct provider_settings provider)
{
	uint64_t address =
		hash_string(provider.host, hash_string(provider.path_prefix, 2u * provider.port + provider.tls));

	provider.base_url = NULL;
	return hash_struct(&provider_schema, (const char *)&provider, address);
}

/* The deployments hold what the short form says. */
static uint64_t hash_model(struct model_settings model)
{
	model.provider_name = model.upstream_model = NULL;
	return hash_struct(&model_schema, (const char *)&model, 0);
}

/* Only the rows of a file have a tree. */
static uint64_t hash_rows(const struct catalog_section *section, struct schema_walk *walk, uint64_t hash)
{
	for (const struct catalog_row *row = section->rows; row->node; row++) {
		struct catalog_model facts = {0};

		schema_read(walk, &catalog_fact_schema, row->node, NULL, &facts);
		hash = hash_struct(&catalog_fact_schema, (const char *)&facts, hash_string(section->providers, hash));
	}
	return hash;
}

static uint64_t hash_table(const struct schema *schema, uint64_t hash)
{
	for (const struct schema_field *field = schema->fields; field < schema->fields + schema->count; field++) {
		hash = hash_string(field->name, hash_string(field->fallback, hash + field->size));
		hash += field->present_at != 0; /* hash_struct() then also counts whether the field was written */
		for (const char *const *name = field->names; name && *name; name++)
			hash = hash_string(*name, hash);
		if (field->object)
			hash = hash_table(field->object, hash);
	}
	return hash;
}

bool settings_section_is_own(struct slice section)
{
	static const char *const own[] = {"listen", "admin", "data_dir", "disk_reserve_bytes", "durability", "region",
		"memory_limit_bytes", "shards", "io", "log", "proxy", "alerts", "telemetry", "receipt_sinks", "cluster",
		NULL};

	return slice_is_among(section, own);
}

/* The secrets of `schema` are left out; it may be null. */
/* NOLINTNEXTLINE(misc-no-recursion): as deep as a configuration may be */
static uint64_t hash_written(const struct config_node *node, const struct schema *schema, bool has_order)
{
	uint64_t hash = 0;

	if (node->kind == CONFIG_SCALAR)
		return config_is_null(node) ? 1 : hash_string(node->text.data, 0);
	for (const struct config_entry *entry = node->first; entry; entry = entry->next) {
		const struct schema_field *field =
			schema && entry->key ? schema_find(schema, entry->key->text) : nullptr;
		const uint64_t value = hash_written(entry->value,
			field        ? field->object
			: entry->key ? nullptr
				     : schema,
			true);

		if (!field || !field->secret)
			hash += hash_string(
				entry->key ? entry->key->text.data : "", value + (has_order && !entry->key ? hash : 0));
	}
	return hash;
}

static void hash_sections(const struct config_node *root, uint64_t written[static WRITTEN_PARTS])
{
	static const char *const of_models[] = {"providers", "models", "catalog", nullptr};

	for (const struct config_entry *entry = root->first; entry; entry = entry->next) {
		const struct slice name = entry->key->text;
		const enum written_part part = slice_is_among(name, of_models)    ? WRITTEN_MODELS
					       : slice_equal(name, SLICE("keys")) ? WRITTEN_KEYS
										  : WRITTEN_OTHERS;
		const bool is_empty =
			entry->value->kind == CONFIG_SCALAR ? config_is_null(entry->value) : !entry->value->count;

		/* The rows of the catalog count, and not where a node keeps them. */
		if (!is_empty && !settings_section_is_own(name) && !slice_equal(name, SLICE("catalog")))
			written[part] += hash_string(name.data,
				hash_written(entry->value,
					slice_equal(name, SLICE("providers")) ? &provider_schema : nullptr, false));
	}
}

struct settings_meaning settings_meaning_make(const struct settings_load *load, const struct catalog_source *catalog)
{
	const struct settings *settings = load->settings;
	struct config_report ignored; /* The rows were checked when their file was read. */
	struct schema_walk walk = {.memory = load->scratch, .errors = &ignored, .warnings = &ignored};
	struct settings_meaning meaning = {.estimates = settings_estimate(settings),
		.written = {1, 1, 1},
		.tables = hash_table(&provider_schema, hash_table(&model_schema, hash_table(&catalog_fact_schema, 0)))};

	config_report_init(&ignored, load->scratch);
	for (unsigned i = 0; i < settings->provider_count; i++)
		meaning.of[MEANING_PROVIDERS] += hash_provider(settings->providers[i]);
	for (unsigned i = 0; i < settings->model_count; i++)
		meaning.of[MEANING_MODELS] += hash_model(settings->models[i]);
	for (; catalog->name; catalog++)
		for (const struct catalog_section *section = catalog->sections; section->providers; section++) {
			meaning.of[MEANING_PRICES] = hash_rows(section, &walk, meaning.of[MEANING_PRICES]);
			for (const struct catalog_row *row = section->rows; row->node; row++)
				meaning.written[WRITTEN_MODELS] += hash_written(row->node, nullptr, true);
		}
	hash_sections(load->root, meaning.written);
	return meaning;
}
