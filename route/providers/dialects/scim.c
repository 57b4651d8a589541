#include "route/providers/dialects/scim.h"

#include "core/json_write.h"

static void print_error(const struct api_error *error, struct slice, struct text *json)
{
	text_append(json, "{\"schemas\":[\"urn:ietf:params:scim:api:messages:2.0:Error\"],\"status\":\"", error->status,
		"\"");
	if (error->kind.size)
		json_put_text(json, "scimType", error->kind);
	json_put_text(json, "detail", error->message);
	text_char(json, '}');
}

const struct dialect dialect_scim = {.name = "scim", .print_error = print_error};
