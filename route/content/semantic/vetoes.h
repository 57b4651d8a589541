/*
 * What a threshold cannot tell: "turn on" is as near to "turn off" as to any paraphrase. The guards compare two texts
 * term by term, and name the first reason why they may not share an answer. Pure and symmetric.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_VETOES_H
#define ROUTE_CONTENT_SEMANTIC_VETOES_H

#include "route/content/semantic/embedder.h"
#include "route/content/semantic/terms.h"

struct guards {
	const struct lexicon *lexicon;
	const struct embedder *embedder; /* finds synonyms; NULL: only those of the lexicon count */
	bool contextual;                 /* the similarity comes from a model that reads whole sentences */
};

/* The name of the guard that objects; NULL: none does. */
const char *guards_objection(const struct guards *guards, const struct terms *a, const struct terms *b);

/* Whether two answers to one question seem to say the same. It is an estimate from their words. */
bool guards_answers_agree(const struct guards *guards, struct slice a, struct slice b);

#endif
