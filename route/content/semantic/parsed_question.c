/* Reads the concepts from left to right. Function words set marks in the clause, and the next concepts take them. */
#include "route/content/semantic/parsed_question.h"

#include "core/seeded_hash.h"

#include <assert.h>

enum { NO_VERB = CONCEPTS_MAX, DEFINITION_CONCEPTS_MAX = 4 };

/* Where a text has the sense `context`, the sense `from` becomes `to`. Without a `to`, it becomes optional. */
static const struct implication {
	const char *context, *from, *to;
} implications[] = {
	{"price", "how_much", "what"},
	{"differ", "how", "what"},
	{"way_to", "what", "how"},
	{"way_to", "way_to", NULL},
	{"how", "can", NULL},
	{"how", "will", NULL},
	{"how", "would", NULL},
	{"how_long", "take", NULL},
	{"how_long", "will", NULL},
	{"when", "will", NULL},
	{"happen", "will", NULL},
	{"happen", "would", NULL},
	{"where", "can", NULL},
	{"where", "should", NULL},
	{"where", "find", "get"},
	{"where", "get", NULL},
	{"how", "find", "get"},
	{"off", "turn", "disable"},
	{"disable", "off", NULL},
	{"on", "turn", "enable"},
	{"enable", "on", NULL},
};

struct clause {
	unsigned first;         /* of its concepts */
	unsigned verb;          /* its passive participle, or NO_VERB */
	struct slice auxiliary; /* the first one, except that "be" replaces any */
	bool past, perfect;
	bool asks_for_agent; /* "Who was it built by?" */

	/* The marks for the next concept. */
	struct slice role, person, article;
	bool subject;                        /* `person` is a subject, not an owner */
	bool determined;                     /* an article or an owner came last */
	bool opens_phrase;                   /* no concept has this role yet */
	bool infinitive;                     /* the last role that a concept took was the "to" of an infinitive */
	bool after_verb;                     /* see struct concept */
	const struct concept_entry *waiting; /* a mark that no concept has taken yet */
};

struct reader {
	struct parsed_question *question;
	struct clause clause;
};

static bool is_listed(const struct concept_entry *entry, const char *sense)
{
	return !entry->name && sense_is(entry->text, sense);
}

static bool has(const struct parsed_question *question, const char *sense, bool even_optional)
{
	for (unsigned i = 0; i < question->count; i++)
		if (is_listed(&question->concepts[i], sense) && (even_optional || !question->concepts[i].optional))
			return true;
	return false;
}

bool question_has(const struct parsed_question *question, const char *sense)
{
	return has(question, sense, true);
}

bool question_asks_for_definition(const struct parsed_question *question)
{
	return !question->has_subject && question->count <= DEFINITION_CONCEPTS_MAX &&
	       (question_has(question, "what") || question_has(question, "who"));
}

static void append(struct parsed_question *question, struct concept_entry entry)
{
	assert(question->count < CONCEPTS_MAX); /* no concept is appended twice */
	question->concepts[question->count++] = entry;
}

static void append_movable(struct parsed_question *question, struct concept_entry entry)
{
	entry.kind = SENSE_MOVABLE;
	append(question, entry);
}

static void make_optional(struct parsed_question *question, unsigned first, const char *sense)
{
	for (unsigned i = first; i < question->count; i++)
		question->concepts[i].optional |= is_listed(&question->concepts[i], sense);
}

static bool clause_has_words(const struct reader *reader)
{
	for (unsigned i = reader->clause.first; i < reader->question->count; i++)
		if (reader->question->concepts[i].kind == SENSE_WORD)
			return true;
	return false;
}

/* "a site to download from", "a book to start with" */
static bool is_stranded(const struct clause *clause)
{
	return clause->infinitive && clause->opens_phrase && !clause->subject &&
	       (sense_is(clause->role, "with") || sense_is(clause->role, "for") || sense_is(clause->role, "from"));
}

/* A mark with nothing to mark is a concept itself: "Is the alarm on?", "Where are you?" */
static void keep_waiting_mark(struct reader *reader)
{
	struct clause *clause = &reader->clause;

	if (clause->waiting && clause->verb != NO_VERB && sense_is(clause->waiting->text, "by"))
		clause->asks_for_agent = true;
	else if (clause->waiting && !is_stranded(clause))
		append_movable(reader->question, *clause->waiting);
	clause->waiting = NULL;
}

/* Moves [middle, end) before [begin, middle). */
static void rotate(struct concept_entry *begin, struct concept_entry *middle, const struct concept_entry *end)
{
	for (; middle < end; begin++, middle++) {
		struct concept_entry moved = *middle;

		memmove(begin + 1, begin, (size_t)(middle - begin) * sizeof(*begin));
		*begin = moved;
	}
}

static bool is_agent(const struct concept_entry *entry)
{
	return sense_is(entry->role, "by");
}

/* Turns "patient verb by agent" into "agent verb patient". */
static void make_active(struct parsed_question *question, const struct clause *clause)
{
	struct concept_entry *first = question->concepts + clause->first, *end = question->concepts + question->count;
	struct concept_entry *verb = question->concepts + clause->verb, *agent = first, *after;
	bool has_patient = false, has_agent = clause->asks_for_agent;

	verb->role = (struct slice){0};
	for (const struct concept_entry *entry = first; entry < end; entry++) {
		has_patient |= entry->kind == SENSE_WORD && entry != verb && !entry->role.size;
		has_agent |= is_agent(entry);
	}
	if (!has_agent) {
		verb->voice = has_patient ? VOICE_NO_AGENT : VOICE_BARE;
		return;
	}
	verb->voice = has_patient ? VOICE_PASSIVE : VOICE_NO_PATIENT;
	rotate(first, verb, verb + 1);
	while (agent < end && !is_agent(agent))
		agent++;
	for (after = agent; after < end && is_agent(after); after++)
		after->role = (struct slice){0};
	rotate(first, agent, after);
}

static void end_clause(struct reader *reader)
{
	struct clause *clause = &reader->clause;
	struct parsed_question *question = reader->question;
	bool has_words = clause_has_words(reader);

	keep_waiting_mark(reader);
	if (clause->verb != NO_VERB)
		make_active(question, clause);
	if (clause->past || clause->perfect)
		question->tenses |= TENSE_PAST;
	/* "has been paid" is "is paid" as well as "was paid". */
	if (has_words && !clause->past && (!clause->perfect || clause->verb != NO_VERB))
		question->tenses |= TENSE_PRESENT;
	question->clauses += has_words;
	*clause = (struct clause){.first = question->count, .verb = NO_VERB};
}

/* Decides what a word's ending is. An ending that is no verb's stays part of the word: "a booking", "saved cards". */
static void read_ending(struct reader *reader, struct concept_entry *entry)
{
	struct clause *clause = &reader->clause;
	bool participle = (entry->forms & FORM_PARTICIPLE) && !clause->determined;

	if (entry->light > LIGHT_CATEGORY) /* "interesting" is no verb */
		return;
	if (participle && sense_is(clause->auxiliary, "be")) {
		entry->forms |= FORM_BASE;
		clause->verb = reader->question->count;
	} else if (participle && sense_is(clause->auxiliary, "have")) {
		entry->forms |= FORM_BASE;
		clause->perfect = true;
		make_optional(reader->question, clause->first, "have");
	} else if ((entry->forms & FORM_PAST) && !clause->determined && !clause->auxiliary.size) {
		clause->past = true;
	} else if ((entry->forms & FORM_PAST) || ((entry->forms & FORM_GERUND) && clause->determined)) {
		entry->sense = seeded_hash(entry->sense, (entry->forms & FORM_PAST) ? SLICE("ed") : SLICE("ing"));
		entry->may_be_derived = false;
		entry->light = NOT_LIGHT;
	} else if ((entry->forms & FORM_GERUND) && clause->opens_phrase && sense_is(clause->role, "for")) {
		clause->role = SLICE("to"); /* "for learning" is "to learn" */
	}
}

/* As far as it shows: a verb with a noun for its subject looks like a noun too. */
static bool follows_noun(const struct reader *reader)
{
	const struct concept_entry *end = reader->question->concepts + reader->question->count;

	return reader->question->count > reader->clause.first && end[-1].kind <= SENSE_MOVABLE && !end[-1].has_subject;
}

static void add_word(struct reader *reader, struct concept_entry entry)
{
	struct clause *clause = &reader->clause;

	read_ending(reader, &entry);
	entry.role = clause->role;
	entry.person = clause->person;
	entry.article = clause->article;
	entry.noun = clause->determined || entry.name;
	entry.has_subject = clause->subject;
	if (clause->opens_phrase) {
		clause->infinitive = sense_is(clause->role, "to") && !entry.noun;
		clause->after_verb = !follows_noun(reader);
	}
	entry.after_verb = clause->after_verb;
	entry.after_preposition = clause->role.size && !clause->infinitive;
	if (sense_is(clause->person, "one")) /* "se instala" is "instalar" */
		entry.forms |= FORM_BASE;
	append(reader->question, entry);
	if (clause->subject)
		clause->person = (struct slice){0};
	clause->subject = clause->determined = clause->opens_phrase = false;
	clause->waiting = NULL;
}

static void begin_role(struct reader *reader, struct slice role, const struct concept_entry *entry)
{
	struct clause *clause = &reader->clause;

	if (reader->question->language == LANGUAGE_ENGLISH ||
		!clause->subject) /* elsewhere a subject may follow its verb */
		keep_waiting_mark(reader);
	if (sense_is(role, "to")) /* what follows is no participle of the clause's verb */
		clause->auxiliary = SLICE("do");
	clause->role = role;
	clause->person = clause->article = (struct slice){0};
	clause->subject = clause->determined = false;
	clause->opens_phrase = true;
	clause->waiting = entry;
}

/* "France's", and all of "New York's" */
static void mark_owner(struct reader *reader)
{
	struct concept_entry *first = reader->question->concepts + reader->clause.first;

	for (struct concept_entry *end = reader->question->concepts + reader->question->count; end > first; end--) {
		end[-1].role = SLICE("owner");
		if (end - 1 == first || !end[-1].name || !end[-2].name)
			break;
	}
	reader->clause.determined = true;
}

static void take_role(struct reader *reader, const struct concept_entry *entry)
{
	if (sense_is(entry->text, "owner"))
		mark_owner(reader);
	else
		begin_role(reader, entry->text, entry);
}

static void set_auxiliary(struct clause *clause, struct slice auxiliary)
{
	if (!clause->auxiliary.size || sense_is(auxiliary, "be"))
		clause->auxiliary = auxiliary;
	if (!clause->waiting)
		clause->role = (struct slice){0};
}

static void take_auxiliary(struct reader *reader, const struct concept_entry *entry)
{
	struct clause *clause = &reader->clause;

	if (sense_is(entry->text, "past")) {
		clause->past = true;
		return;
	}
	if (sense_is(entry->text, "have"))
		append_movable(reader->question, *entry);
	if (sense_is(entry->text, "be") && sense_is(clause->auxiliary, "have")) {
		clause->perfect = true;
		make_optional(reader->question, clause->first, "have");
	}
	set_auxiliary(clause, entry->text);
}

static bool continues_english_clause(const struct reader *reader)
{
	return reader->question->language == LANGUAGE_ENGLISH && clause_has_words(reader) && !reader->clause.waiting;
}

/* A question word may have a preposition before it: "by whom". Inside a clause it may be no question at all. */
static void take_question(struct reader *reader, const struct concept_entry *entry)
{
	bool inside = continues_english_clause(reader);
	struct concept_entry question = *entry;

	if (inside && sense_is(entry->text, "when")) {
		begin_role(reader, SLICE("if"), entry);
		return;
	}
	question.optional = inside && reader->question->questions &&
			    reader->question->concepts[reader->question->count - 1].noun &&
			    (sense_is(entry->text, "who") || sense_is(entry->text, "what")); /* "a friend who smokes" */
	reader->question->questions++;
	if (!reader->clause.waiting || reader->clause.subject)
		end_clause(reader);
	add_word(reader, question);
	reader->clause.role = (struct slice){0};
}

static void take_subject(struct reader *reader, const struct concept_entry *entry)
{
	struct clause *clause = &reader->clause;
	bool anybody = sense_is(entry->text, "one");

	if (!anybody && continues_english_clause(reader) && sense_is(clause->auxiliary, "be"))
		end_clause(reader); /* "What is the best film you have seen?" */
	clause->person = entry->text;
	clause->article = (struct slice){0};
	clause->subject = reader->question->has_subject = true;
	if (!anybody)
		clause->waiting = entry;
}

static void take_determiner(struct reader *reader, const struct concept_entry *entry)
{
	struct clause *clause = &reader->clause;
	bool owner = entry->kind == SENSE_OWNER;

	if (owner || !clause->subject)
		clause->person = clause->article = (struct slice){0};
	if (owner)
		clause->person = entry->text;
	else
		clause->article = entry->text;
	clause->subject = false;
	clause->determined = true;
	reader->question->has_my |= sense_is(entry->text, "my");
	reader->question->has_your |= sense_is(entry->text, "your");
	if (!clause->waiting)
		clause->waiting = entry;
}

static void take_word(struct reader *reader, const struct concept_entry *entry)
{
	add_word(reader, *entry);
}

static void take_modal(struct reader *reader, const struct concept_entry *entry)
{
	set_auxiliary(&reader->clause, SLICE("do"));
	append(reader->question, *entry);
}

static void take_negation(struct reader *reader, const struct concept_entry *entry)
{
	append(reader->question, *entry);
}

static void take_link(struct reader *reader, const struct concept_entry *entry)
{
	end_clause(reader);
	append(reader->question, *entry);
}

static void (*const take_kind[SENSE_KINDS])(struct reader *reader, const struct concept_entry *entry) = {
	[SENSE_WORD] = take_word,
	[SENSE_MOVABLE] = take_word,
	[SENSE_QUESTION] = take_question,
	[SENSE_MODAL] = take_modal,
	[SENSE_NEGATION] = take_negation,
	[SENSE_LINK] = take_link,
	[SENSE_ROLE] = take_role,
	[SENSE_SUBJECT] = take_subject,
	[SENSE_OWNER] = take_determiner,
	[SENSE_ARTICLE] = take_determiner,
	[SENSE_AUXILIARY] = take_auxiliary,
};

/* `next` is NULL at the end of the text. */
static void take(struct reader *reader, const struct concept_entry *entry, const struct concept_entry *next)
{
	bool english = reader->question->language == LANGUAGE_ENGLISH;

	if (entry->begins_clause)
		end_clause(reader);
	if (entry->optional) {
		append_movable(reader->question, *entry);
	} else if (english && is_listed(entry, "get") && next && (next->forms & FORM_PARTICIPLE)) {
		reader->clause.past |= (entry->forms & FORM_PAST) != 0; /* "got paid" is "was paid" */
		set_auxiliary(&reader->clause, SLICE("be"));
	} else if (english && is_listed(entry, "do") && !next && sense_is(reader->clause.auxiliary, "do")) {
		append_movable(reader->question, *entry); /* "What does a pilot do?" is not "What is a pilot?" */
	} else {
		take_kind[entry->kind](reader, entry);
	}
}

/* An answer gives its reasons anyway, so a closing "Why?" or "And how?" adds nothing. */
static void excuse_afterthought(struct parsed_question *question)
{
	for (unsigned i = question->count; i--;) {
		struct concept_entry *entry = &question->concepts[i];

		if (is_listed(entry, "why") || is_listed(entry, "how"))
			entry->optional |= question->clauses > 1 || i + 1 == question->count;
		else if (entry->kind == SENSE_LINK)
			entry->optional |= is_listed(entry, "and") && i + 1 < question->count && entry[1].optional;
		else if (!entry->optional)
			return;
	}
}

static void apply(struct parsed_question *question, const struct implication *rule)
{
	for (struct concept_entry *entry = question->concepts; entry < question->concepts + question->count; entry++) {
		if (!is_listed(entry, rule->from) || !has(question, rule->context, false))
			continue;
		entry->optional |= !rule->to;
		if (!rule->to)
			continue;
		entry->text = slice_of_string(rule->to);
		entry->sense = stem_of(LANGUAGE_ENGLISH, entry->text).hash;
		entry->spelling = 0;
	}
}

bool parsed_question_read(struct parsed_question *question, const struct lexicon *lexicon, struct slice text)
{
	struct reader reader = {.question = question, .clause.verb = NO_VERB};
	struct concepts concepts;

	if (!concepts_read(&concepts, lexicon, text))
		return false;
	memset(question, 0, offsetof(struct parsed_question, concepts));
	question->language = concepts.language;
	for (unsigned i = 0; i < concepts.count; i++)
		take(&reader, &concepts.list[i], i + 1 < concepts.count ? &concepts.list[i + 1] : NULL);
	end_clause(&reader);
	excuse_afterthought(question);
	for (size_t i = 0; i < countof(implications); i++)
		apply(question, &implications[i]);
	return question->clauses > 0;
}
