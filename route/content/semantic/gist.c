/* Reads the ideas from left to right. Function words set marks in the clause, and the next ideas take them. */
#include "route/content/semantic/gist.h"

#include "core/seeded_hash.h"

#include <assert.h>

enum { NO_VERB = IDEAS_MAX, DEFINITION_IDEAS_MAX = 4 };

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
	unsigned first;         /* of its ideas */
	unsigned verb;          /* its passive participle, or NO_VERB */
	struct slice auxiliary; /* the first one, except that "be" replaces any */
	bool past, perfect;
	bool asks_for_agent; /* "Who was it built by?" */

	/* The marks for the next idea. */
	struct slice role, person, article;
	bool subject;               /* `person` is a subject, not an owner */
	bool determined;            /* an article or an owner came last */
	bool opens_phrase;          /* no idea has this role yet */
	bool infinitive;            /* the last role that an idea took was the "to" of an infinitive */
	bool after_verb;            /* see struct idea */
	const struct idea *waiting; /* a mark that no idea has taken yet */
};

struct reader {
	struct gist *gist;
	struct clause clause;
};

static bool is_listed(const struct idea *idea, const char *sense)
{
	return !idea->name && sense_is(idea->text, sense);
}

static bool has(const struct gist *gist, const char *sense, bool even_optional)
{
	for (unsigned i = 0; i < gist->count; i++)
		if (is_listed(&gist->ideas[i], sense) && (even_optional || !gist->ideas[i].optional))
			return true;
	return false;
}

bool gist_has(const struct gist *gist, const char *sense)
{
	return has(gist, sense, true);
}

bool gist_asks_for_definition(const struct gist *gist)
{
	return !gist->has_subject && gist->count <= DEFINITION_IDEAS_MAX &&
	       (gist_has(gist, "what") || gist_has(gist, "who"));
}

static void append(struct gist *gist, struct idea idea)
{
	assert(gist->count < IDEAS_MAX); /* no idea is appended twice */
	gist->ideas[gist->count++] = idea;
}

static void append_movable(struct gist *gist, struct idea idea)
{
	idea.kind = SENSE_MOVABLE;
	append(gist, idea);
}

static void make_optional(struct gist *gist, unsigned first, const char *sense)
{
	for (unsigned i = first; i < gist->count; i++)
		gist->ideas[i].optional |= is_listed(&gist->ideas[i], sense);
}

static bool clause_has_words(const struct reader *reader)
{
	for (unsigned i = reader->clause.first; i < reader->gist->count; i++)
		if (reader->gist->ideas[i].kind == SENSE_WORD)
			return true;
	return false;
}

/* "a site to download from", "a book to start with" */
static bool is_stranded(const struct clause *clause)
{
	return clause->infinitive && clause->opens_phrase && !clause->subject &&
	       (sense_is(clause->role, "with") || sense_is(clause->role, "for") || sense_is(clause->role, "from"));
}

/* A mark with nothing to mark is an idea itself: "Is the alarm on?", "Where are you?" */
static void keep_waiting_mark(struct reader *reader)
{
	struct clause *clause = &reader->clause;

	if (clause->waiting && clause->verb != NO_VERB && sense_is(clause->waiting->text, "by"))
		clause->asks_for_agent = true;
	else if (clause->waiting && !is_stranded(clause))
		append_movable(reader->gist, *clause->waiting);
	clause->waiting = NULL;
}

/* Moves [middle, end) before [begin, middle). */
static void rotate(struct idea *begin, struct idea *middle, const struct idea *end)
{
	for (; middle < end; begin++, middle++) {
		struct idea moved = *middle;

		memmove(begin + 1, begin, (size_t)(middle - begin) * sizeof(*begin));
		*begin = moved;
	}
}

static bool is_agent(const struct idea *idea)
{
	return sense_is(idea->role, "by");
}

/* Turns "patient verb by agent" into "agent verb patient". */
static void make_active(struct gist *gist, const struct clause *clause)
{
	struct idea *first = gist->ideas + clause->first, *end = gist->ideas + gist->count;
	struct idea *verb = gist->ideas + clause->verb, *agent = first, *after;
	bool has_patient = false, has_agent = clause->asks_for_agent;

	verb->role = (struct slice){0};
	for (const struct idea *idea = first; idea < end; idea++) {
		has_patient |= idea->kind == SENSE_WORD && idea != verb && !idea->role.size;
		has_agent |= is_agent(idea);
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
	struct gist *gist = reader->gist;
	bool has_words = clause_has_words(reader);

	keep_waiting_mark(reader);
	if (clause->verb != NO_VERB)
		make_active(gist, clause);
	if (clause->past || clause->perfect)
		gist->tenses |= TENSE_PAST;
	/* "has been paid" is "is paid" as well as "was paid". */
	if (has_words && !clause->past && (!clause->perfect || clause->verb != NO_VERB))
		gist->tenses |= TENSE_PRESENT;
	gist->clauses += has_words;
	*clause = (struct clause){.first = gist->count, .verb = NO_VERB};
}

/* Decides what a word's ending is. An ending that is no verb's stays part of the word: "a booking", "saved cards". */
static void read_ending(struct reader *reader, struct idea *idea)
{
	struct clause *clause = &reader->clause;
	bool participle = (idea->forms & FORM_PARTICIPLE) && !clause->determined;

	if (idea->light > LIGHT_CATEGORY) /* "interesting" is no verb */
		return;
	if (participle && sense_is(clause->auxiliary, "be")) {
		idea->forms |= FORM_BASE;
		clause->verb = reader->gist->count;
	} else if (participle && sense_is(clause->auxiliary, "have")) {
		idea->forms |= FORM_BASE;
		clause->perfect = true;
		make_optional(reader->gist, clause->first, "have");
	} else if ((idea->forms & FORM_PAST) && !clause->determined && !clause->auxiliary.size) {
		clause->past = true;
	} else if ((idea->forms & FORM_PAST) || ((idea->forms & FORM_GERUND) && clause->determined)) {
		idea->sense = seeded_hash(idea->sense, (idea->forms & FORM_PAST) ? SLICE("ed") : SLICE("ing"));
		idea->may_be_derived = false;
		idea->light = NOT_LIGHT;
	} else if ((idea->forms & FORM_GERUND) && clause->opens_phrase && sense_is(clause->role, "for")) {
		clause->role = SLICE("to"); /* "for learning" is "to learn" */
	}
}

/* As far as it shows: a verb with a noun for its subject looks like a noun too. */
static bool follows_noun(const struct reader *reader)
{
	const struct idea *end = reader->gist->ideas + reader->gist->count;

	return reader->gist->count > reader->clause.first && end[-1].kind <= SENSE_MOVABLE && !end[-1].has_subject;
}

static void add_word(struct reader *reader, struct idea idea)
{
	struct clause *clause = &reader->clause;

	read_ending(reader, &idea);
	idea.role = clause->role;
	idea.person = clause->person;
	idea.article = clause->article;
	idea.noun = clause->determined || idea.name;
	idea.has_subject = clause->subject;
	if (clause->opens_phrase) {
		clause->infinitive = sense_is(clause->role, "to") && !idea.noun;
		clause->after_verb = !follows_noun(reader);
	}
	idea.after_verb = clause->after_verb;
	idea.after_preposition = clause->role.size && !clause->infinitive;
	if (sense_is(clause->person, "one")) /* "se instala" is "instalar" */
		idea.forms |= FORM_BASE;
	append(reader->gist, idea);
	if (clause->subject)
		clause->person = (struct slice){0};
	clause->subject = clause->determined = clause->opens_phrase = false;
	clause->waiting = NULL;
}

static void begin_role(struct reader *reader, struct slice role, const struct idea *idea)
{
	struct clause *clause = &reader->clause;

	if (reader->gist->language == LANGUAGE_ENGLISH ||
		!clause->subject) /* elsewhere a subject may follow its verb */
		keep_waiting_mark(reader);
	if (sense_is(role, "to")) /* what follows is no participle of the clause's verb */
		clause->auxiliary = SLICE("do");
	clause->role = role;
	clause->person = clause->article = (struct slice){0};
	clause->subject = clause->determined = false;
	clause->opens_phrase = true;
	clause->waiting = idea;
}

/* "France's", and all of "New York's" */
static void mark_owner(struct reader *reader)
{
	struct idea *first = reader->gist->ideas + reader->clause.first;

	for (struct idea *end = reader->gist->ideas + reader->gist->count; end > first; end--) {
		end[-1].role = SLICE("owner");
		if (end - 1 == first || !end[-1].name || !end[-2].name)
			break;
	}
	reader->clause.determined = true;
}

static void take_role(struct reader *reader, const struct idea *idea)
{
	if (sense_is(idea->text, "owner"))
		mark_owner(reader);
	else
		begin_role(reader, idea->text, idea);
}

static void set_auxiliary(struct clause *clause, struct slice auxiliary)
{
	if (!clause->auxiliary.size || sense_is(auxiliary, "be"))
		clause->auxiliary = auxiliary;
	if (!clause->waiting)
		clause->role = (struct slice){0};
}

static void take_auxiliary(struct reader *reader, const struct idea *idea)
{
	struct clause *clause = &reader->clause;

	if (sense_is(idea->text, "past")) {
		clause->past = true;
		return;
	}
	if (sense_is(idea->text, "have"))
		append_movable(reader->gist, *idea);
	if (sense_is(idea->text, "be") && sense_is(clause->auxiliary, "have")) {
		clause->perfect = true;
		make_optional(reader->gist, clause->first, "have");
	}
	set_auxiliary(clause, idea->text);
}

static bool continues_english_clause(const struct reader *reader)
{
	return reader->gist->language == LANGUAGE_ENGLISH && clause_has_words(reader) && !reader->clause.waiting;
}

/* A question word may have a preposition before it: "by whom". Inside a clause it may be no question at all. */
static void take_question(struct reader *reader, const struct idea *idea)
{
	bool inside = continues_english_clause(reader);
	struct idea question = *idea;

	if (inside && sense_is(idea->text, "when")) {
		begin_role(reader, SLICE("if"), idea);
		return;
	}
	question.optional = inside && reader->gist->questions && reader->gist->ideas[reader->gist->count - 1].noun &&
			    (sense_is(idea->text, "who") || sense_is(idea->text, "what")); /* "a friend who smokes" */
	reader->gist->questions++;
	if (!reader->clause.waiting || reader->clause.subject)
		end_clause(reader);
	add_word(reader, question);
	reader->clause.role = (struct slice){0};
}

static void take_subject(struct reader *reader, const struct idea *idea)
{
	struct clause *clause = &reader->clause;
	bool anybody = sense_is(idea->text, "one");

	if (!anybody && continues_english_clause(reader) && sense_is(clause->auxiliary, "be"))
		end_clause(reader); /* "What is the best film you have seen?" */
	clause->person = idea->text;
	clause->article = (struct slice){0};
	clause->subject = reader->gist->has_subject = true;
	if (!anybody)
		clause->waiting = idea;
}

static void take_determiner(struct reader *reader, const struct idea *idea)
{
	struct clause *clause = &reader->clause;
	bool owner = idea->kind == SENSE_OWNER;

	if (owner || !clause->subject)
		clause->person = clause->article = (struct slice){0};
	if (owner)
		clause->person = idea->text;
	else
		clause->article = idea->text;
	clause->subject = false;
	clause->determined = true;
	reader->gist->has_my |= sense_is(idea->text, "my");
	reader->gist->has_your |= sense_is(idea->text, "your");
	if (!clause->waiting)
		clause->waiting = idea;
}

static void take_word(struct reader *reader, const struct idea *idea)
{
	add_word(reader, *idea);
}

static void take_modal(struct reader *reader, const struct idea *idea)
{
	set_auxiliary(&reader->clause, SLICE("do"));
	append(reader->gist, *idea);
}

static void take_negation(struct reader *reader, const struct idea *idea)
{
	append(reader->gist, *idea);
}

static void take_link(struct reader *reader, const struct idea *idea)
{
	end_clause(reader);
	append(reader->gist, *idea);
}

static void (*const take_kind[SENSE_KINDS])(struct reader *reader, const struct idea *idea) = {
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
static void take(struct reader *reader, const struct idea *idea, const struct idea *next)
{
	bool english = reader->gist->language == LANGUAGE_ENGLISH;

	if (idea->begins_clause)
		end_clause(reader);
	if (idea->optional) {
		append_movable(reader->gist, *idea);
	} else if (english && is_listed(idea, "get") && next && (next->forms & FORM_PARTICIPLE)) {
		reader->clause.past |= (idea->forms & FORM_PAST) != 0; /* "got paid" is "was paid" */
		set_auxiliary(&reader->clause, SLICE("be"));
	} else if (english && is_listed(idea, "do") && !next && sense_is(reader->clause.auxiliary, "do")) {
		append_movable(reader->gist, *idea); /* "What does a pilot do?" is not "What is a pilot?" */
	} else {
		take_kind[idea->kind](reader, idea);
	}
}

/* An answer gives its reasons anyway, so a closing "Why?" or "And how?" adds nothing. */
static void excuse_afterthought(struct gist *gist)
{
	for (unsigned i = gist->count; i--;) {
		struct idea *idea = &gist->ideas[i];

		if (is_listed(idea, "why") || is_listed(idea, "how"))
			idea->optional |= gist->clauses > 1 || i + 1 == gist->count;
		else if (idea->kind == SENSE_LINK)
			idea->optional |= is_listed(idea, "and") && i + 1 < gist->count && idea[1].optional;
		else if (!idea->optional)
			return;
	}
}

static void apply(struct gist *gist, const struct implication *rule)
{
	for (struct idea *idea = gist->ideas; idea < gist->ideas + gist->count; idea++) {
		if (!is_listed(idea, rule->from) || !has(gist, rule->context, false))
			continue;
		idea->optional |= !rule->to;
		if (!rule->to)
			continue;
		idea->text = slice_of_string(rule->to);
		idea->sense = stem_of(LANGUAGE_ENGLISH, idea->text).hash;
		idea->spelling = 0;
	}
}

bool gist_read(struct gist *gist, const struct lexicon *lexicon, struct slice text)
{
	struct reader reader = {.gist = gist, .clause.verb = NO_VERB};
	struct ideas ideas;

	if (!ideas_read(&ideas, lexicon, text))
		return false;
	memset(gist, 0, offsetof(struct gist, ideas));
	gist->language = ideas.language;
	for (unsigned i = 0; i < ideas.count; i++)
		take(&reader, &ideas.list[i], i + 1 < ideas.count ? &ideas.list[i + 1] : NULL);
	end_clause(&reader);
	excuse_afterthought(gist);
	for (size_t i = 0; i < sizeof(implications) / sizeof(implications[0]); i++)
		apply(gist, &implications[i]);
	return gist->clauses > 0;
}
