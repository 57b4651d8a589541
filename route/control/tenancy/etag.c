#include "route/control/tenancy/etag.h"

#include "route/settings/sections.h"
#include "route/settings/tables.h"
#include "store/receipt_block.h"

#include <stdlib.h>

#define UNKNOWN_TAG "\"unknown\""

static struct text begin(void)
{
	struct text shown = text_over(malloc(TENANT_ROW_BYTES_MAX), TENANT_ROW_BYTES_MAX);

	shown.full = !shown.data;
	return shown;
}

/* What does not fit into a row is judged by its beginning. */
static void end(struct text *shown, char etag[static ETAG_BYTES])
{
	struct text tag = text_over(etag, ETAG_BYTES - 1);

	if (shown->data) {
		const struct hash hash = hash_of(text_slice(shown));

		text_char(&tag, '"');
		text_hex(&tag, hash.bytes, (ETAG_BYTES - 3) / 2);
		text_char(&tag, '"');
	} else {
		text_literal(&tag, UNKNOWN_TAG);
	}
	etag[tag.size] = '\0';
	free(shown->data);
}

/* A change of a secret shows in the time of the last change. */
void etag_of_tenant(enum tenant_kind kind, const void *item, char etag[static ETAG_BYTES])
{
	const struct tenant *tenant = container_of(item, struct tenant, item);
	struct text shown = begin();

	tenant_print(kind, item, tenant->declared ? NULL : tenant, 0, &shown);
	end(&shown, etag);
}

void etag_of_section(const struct settings *settings, enum section section, char etag[static ETAG_BYTES])
{
	struct text shown = begin();

	section_print(section, settings, &shown);
	end(&shown, etag);
}

void etag_of_person(const struct person_settings *person, char etag[static ETAG_BYTES])
{
	struct text shown = begin();

	tenant_print_person_settings(person, 0, &shown);
	end(&shown, etag);
}

void etag_of_endpoint(const struct project_settings *project, struct slice slug, char etag[static ETAG_BYTES])
{
	etag[0] = '\0';
	for (unsigned i = 0; i < project->endpoint_count; i++) {
		struct text shown;

		if (!slice_equal(slug, slice_of_string(project->endpoints[i].slug)))
			continue;
		shown = begin();
		schema_print_members(&endpoint_schema, &project->endpoints[i], &shown);
		end(&shown, etag);
	}
}

bool etag_matches(struct slice if_match, const char *etag)
{
	return slice_equal(if_match, SLICE("*")) ||
	       (strcmp(etag, UNKNOWN_TAG) != 0 && slice_contains(if_match, slice_of_string(etag)));
}
