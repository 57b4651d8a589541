/*
 * The short notation of data/, and its translation into JSON Schema.
 *
 *   string, integer, number, boolean, null, time, binary, object (any), any
 *   Name                      another schema; tables.c adds those that come from the gateway's own tables
 *   =word                     that string
 *   A | B -- Text.            one of these, with a description
 *   [A]                       an array
 *   { a: A, b?: B }           an object; b may be absent
 *   { $with: Name, ... }      and the members of that object; it may be a list of names
 *   { $others: A, ... }       and any further members
 *   { $or: [A, B] }           one of these
 *   { $is: A, minimum: 1 }    with further keywords of JSON Schema
 */
#ifndef ROUTE_ADMIN_OPENAPI_NOTATION_H
#define ROUTE_ADMIN_OPENAPI_NOTATION_H

#include "core/config_tree.h"
#include "core/text.h"
#include "store/search/names.h"

/* Appends a section with the schemas of the settings, the receipt, the receipts' filters and the error codes. */
void notation_print_tables(struct text *yaml);

struct notation {
	const struct config_node *sections; /* each may have `about`, `operations` and `schemas` */
	struct config_memory *memory;
	struct text *json;
	struct names used; /* the schemas that were referenced */
};

/* Begins a member or an item, with a comma where one is due. */
void put(struct text *json, const char *opening);

void notation_print(struct notation *notation, const struct config_node *type);
void notation_print_used(struct notation *notation); /* as members */

struct notation_member {
	struct slice name;
	bool required;
	const struct config_node *type;
};

/* `object` is a map, a name, a list of these, or NULL. */
typedef void notation_visit(struct notation *notation, struct notation_member member);
void notation_each_member(struct notation *notation, const struct config_node *object, notation_visit *visit);

#endif
