/*
 * Catches what a threshold cannot: "turn on" is as near to "turn off" as to any paraphrase. The vetoes compare two
 * texts, and name the first reason why they must not share a response. The texts pass if their terms are the same. With
 * a contextual model they also pass if their parsed questions are. Pure and symmetric.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_VETOES_H
#define ROUTE_CONTENT_SEMANTIC_VETOES_H

#include "route/content/semantic/embedder.h"
#include "route/content/semantic/terms.h"

struct vetoes {
	const struct lexicon *lexicon;
	const struct embedder *embedder; /* finds synonyms; NULL: only those of the lexicon count */
	bool contextual;                 /* the similarity comes from a model that reads whole sentences */
	bool english_only;               /* that model reads no other language */
};

/* The name of the veto that objects; NULL: none does. */
const char *vetoes_objection(const struct vetoes *vetoes, const struct terms *a, const struct terms *b);

/* Estimates from their words whether two responses to one question say the same. */
bool vetoes_answers_agree(const struct vetoes *vetoes, struct slice a, struct slice b);

#endif
