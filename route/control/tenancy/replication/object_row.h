/* The kinds of objects, and the conversion of a changed row to its object and back. Pure. */
#ifndef ROUTE_CONTROL_TENANCY_REPLICATION_OBJECT_ROW_H
#define ROUTE_CONTROL_TENANCY_REPLICATION_OBJECT_ROW_H

#include "core/buffer.h"
#include "route/control/tenancy/replication/object.h"
#include "route/control/tenancy/tenant.h"

/*
 * An object's name is a byte for its kind, then the id of its row. The numbers are part of the wire format. Objects are
 * applied in the order of their names, so a workspace comes before its keys.
 */
enum object_kind {
	OBJECT_WORKSPACE = 1,
	OBJECT_TEAM,
	OBJECT_SECTION,
	OBJECT_DEPLOYMENT,
	OBJECT_OVERRIDE,
	OBJECT_TOKEN,
	OBJECT_CONNECTION,
	OBJECT_PROJECT,
	OBJECT_KEY,
	OBJECT_PERSONAL_KEY,
	OBJECT_PERSON,
	OBJECT_SCIM_USER,
	OBJECT_LINK,
	OBJECT_KINDS
};

enum { OBJECT_NAME_BYTES = 1 + TENANT_ID_BYTES_MAX + 1 }; /* with a NUL */

struct object_shape {
	const char *name;
	enum record_table table;
	enum tenant_kind tenant; /* TENANT_KINDS: not a tenant */
	size_t id_bytes_max;
};

extern const struct object_shape object_shapes[OBJECT_KINDS];

static inline const struct object_shape *object_shape_of(const char *name)
{
	return &object_shapes[(unsigned char)name[0]];
}

static inline bool object_may_have_secret(const char *name)
{
	return name[0] == OBJECT_CONNECTION || name[0] == OBJECT_PROJECT;
}

/* Copies an object's name from `bytes`. False: this version does not know such objects. */
bool object_name_read(char name[static OBJECT_NAME_BYTES], struct slice bytes);
bool object_name_of_row(char name[static OBJECT_NAME_BYTES], enum record_table table, struct slice id);

const struct schema *object_settings_schema(const char *name); /* A deployment has none. */

struct object_scratch {
	struct json_parser *json;
	char input[3 * OBJECT_BYTES_MAX + BUFFER_PADDING_BYTES];
	char output[OBJECT_BYTES_MAX + BUFFER_PADDING_BYTES];
};

struct row_change {
	const char *name;
	struct slice before, after; /* NULL data: there is no row */
	uint64_t now_ns;            /* the cluster's time */
	uint64_t created_ns;        /* set for a tenant without `before` */
	bool new_credential;        /* Its sealed text has changed. */
};

/*
 * Merges the fields that differ between the change's two rows into `object`, with new stamps. The result is that of
 * object_merge().
 */
int object_take_change(struct object *object, const struct row_change *change, struct object_scratch *scratch);

struct object_row {
	struct slice bytes; /* padded, in the scratch memory; NULL data: there is no row */
	size_t meta_bytes;  /* the size of a tenant's row up to the value of "settings" */
};

int object_to_row(const char *name, struct slice object, struct object_scratch *scratch, struct object_row *row);

/* Names a declared key's revocation by its secret alone. False: the object is not such a revocation. */
bool object_name_by_revoked_secret(char by_secret[static OBJECT_NAME_BYTES], const char *name, struct slice object);

/* Returns the version of the object's secret, or 0 if it has none. An object never holds the secret itself. */
uint64_t object_credential_version(struct slice object);

#endif
