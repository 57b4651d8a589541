/* The file of reservations with fewer slots. Copying its 2 MiB at each start and crash would be half of a history. */
#include "store/reservations.h"

#define RESERVATIONS_MAX 256
#include "store/reservations.c" /* NOLINT(bugprone-suspicious-include) */
