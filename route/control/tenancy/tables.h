/* What the store holds of tenants, in memory. It belongs to the tenancy's thread. */
#ifndef ROUTE_CONTROL_TENANCY_TABLES_H
#define ROUTE_CONTROL_TENANCY_TABLES_H

#include "core/trie.h"
#include "route/control/tenancy/stored_section.h"
#include "route/control/tenancy/tenant.h"

/* What an operator said of a declared key. It overrides the file, and holds to the key's id and to its secret. */
struct tenant_override {
	char id[sizeof(((struct key_settings *)NULL)->id)];
	bool disabled;
	uint64_t revoked_ns, updated_ns;
	uint8_t secret_sha256[SECRET_HASH_BYTES]; /* zeroes in a row of release 0.1.0 */
};

struct tenant_tables {                /* zeroed: empty */
	struct trie of[TENANT_KINDS]; /* by id */
	struct trie overrides, overrides_by_secret;
	struct stored_section *sections[SECTION_COUNT]; /* NULL: nothing was ever said */
};

int tenant_tables_load(
	struct tenant_tables *tables, const struct store *store, struct json_parser *json, char *why, size_t why_bytes);
struct tenant_tables tenant_tables_share(const struct tenant_tables *tables); /* another version, in constant time */
void tenant_tables_fini(struct tenant_tables *tables);

/* False: memory is out. */
bool tenant_tables_put(struct tenant_tables *tables, struct tenant *tenant); /* borrows it */
bool tenant_tables_set_override(struct tenant_tables *tables, const struct tenant_override *override);

const struct tenant_override *tenant_tables_override(
	const struct tenant_tables *tables, const struct key_settings *key); /* or NULL */
/* The key was revoked while it had another secret. */
bool tenant_tables_revokes_name_only(const struct tenant_tables *tables, const struct key_settings *key);
void tenant_override_identify(struct tenant_override *override, const struct key_settings *key); /* id and secret */
void tenant_override_print(const struct tenant_override *override, struct text *json);
bool tenant_override_read(
	struct tenant_override *override, struct slice id, struct json_parser *json, struct slice row);
extern const struct schema tenant_override_schema;

#endif
