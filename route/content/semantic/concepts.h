/*
 * Turns the words of a short text into concepts: it takes off inflections, and replaces phrases and synonyms by their
 * senses. parsed_question.h then reads the grammar. Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_CONCEPTS_H
#define ROUTE_CONTENT_SEMANTIC_CONCEPTS_H

#include "route/content/semantic/stems.h"

/* In a longer text, one word hardly moves a model's vector. */
enum { CONCEPTS_MAX = 48 };

enum voice {
	VOICE_ACTIVE,
	VOICE_PASSIVE,    /* "Was Rome sacked by the Goths?" */
	VOICE_NO_AGENT,   /* "Was Rome sacked?" */
	VOICE_NO_PATIENT, /* "Who was sacked by the Goths?" */
	VOICE_BARE,       /* "Who was sacked?" */
};

struct concept_entry {
	struct slice text; /* borrowed: the word, or the name of its sense */
	uint64_t spelling; /* of the word; 0 for a phrase */
	uint64_t sense;    /* the stem of `text` */
	enum sense_kind kind;
	enum light_class light;
	unsigned forms;
	bool optional; /* the other text may lack it */
	bool name;
	bool ends_in_s;      /* as a plural does */
	bool may_be_derived; /* an English word that the lexicon does not list */
	bool begins_clause;

	/* parsed_question.h sets the rest. */
	struct slice role, person, article; /* the senses that mark it, or empty */
	enum voice voice;
	bool noun;              /* it is a name, or follows an article or an owner */
	bool after_preposition; /* it has a role, and that is not the "to" of an infinitive */
	bool after_verb;        /* its preposition follows the verb of a pronoun, or begins the clause */
	bool has_subject;       /* a pronoun does it */
};

struct concepts {
	enum language language;
	unsigned count;
	struct concept_entry list[CONCEPTS_MAX];
};

/* False: the text is too long. */
bool concepts_read(struct concepts *concepts, const struct lexicon *lexicon, struct slice text);

static inline bool sense_is(struct slice sense, const char *name)
{
	return slice_equal(sense, slice_of_string(name));
}

#endif
