/* Any JSON as an indented outline for people. */
#ifndef TOOLS_TOLLGATE_CLI_OUTLINE_H
#define TOOLS_TOLLGATE_CLI_OUTLINE_H

#include "proto/json/json.h"

#include <stdio.h>

/* Prints only what is set: no null, and of a key, a team and the like no setting that has its default. */
void outline_print(const struct json_parser *p, json_ref container, FILE *to);

/* Prints "path: old -> new" for each setting of a changed object that differed before. Returns their count. */
unsigned outline_print_changes(const struct json_parser *before, const struct json_parser *after, FILE *to);

#endif
