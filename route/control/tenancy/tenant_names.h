/* The names that people gave to what has an id of the gateway's making: keys, connections and admin tokens. */
#ifndef ROUTE_CONTROL_TENANCY_TENANT_NAMES_H
#define ROUTE_CONTROL_TENANCY_TENANT_NAMES_H

#include "core/slice.h"

/* Fits a struct namer; `index` is a struct tenant_index. Any thread. NULL data: nothing has this id any more. */
struct slice tenant_name_of(const void *index, struct slice id);

#endif
