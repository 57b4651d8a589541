/* Which dearer rates a request asks for, in any client's dialect. Pure. */
#ifndef ROUTE_METERING_MONEY_PRICE_EXTRAS_H
#define ROUTE_METERING_MONEY_PRICE_EXTRAS_H

#include "proto/json/json.h"

/* Returns the bits of enum price_extra for the request that `json` has parsed. */
uint32_t price_extras_read(const struct json_parser *json);

#endif
