/*
 * A summary that a provider has encrypted keeps the placeholders of the turns that it replaces, while their values
 * leave the conversation. So the client gets the summary sealed, followed by a dot and the sealed table of
 * placeholders. stored/compaction.c opens the summary in later requests, with or without guardrails.
 */
#ifndef ROUTE_CONTENT_GUARDRAILS_SUMMARIES_H
#define ROUTE_CONTENT_GUARDRAILS_SUMMARIES_H

#include "route/content/guardrails/walk.h"

#define SUMMARY_SEAL_PURPOSE "sealed summary"
enum { SUMMARY_TABLE_SEPARATOR = '.' };

/* Implements `takes` for the restorer of a response of the Responses API. */
bool summary_seal(struct walk *walk, const struct place *place);

/* Gives the guard the placeholders of `table`, before it searches the request. 0; -EBADMSG; -ENOMEM. */
int summary_open_table(struct guard *guard, struct slice table);

#endif
