/* Reads a receipt's time without decoding the rest of its record. */
#ifndef STORE_RECEIPT_TIME_H
#define STORE_RECEIPT_TIME_H

#include "core/slice.h"

uint64_t receipt_wall_ns(struct slice record); /* 0 if the record is too short */

#endif
