/* Every idea needs a partner in the other gist, except for a few light ones, which must be light where they stand. */
#include "route/content/semantic/gist_vetoes.h"

enum { LIGHT_IDEAS_MAX = 3 };

/* The veto that objects to an idea of this kind without a partner. */
static const char *const veto_of_kind[SENSE_KINDS] = {
	[SENSE_WORD] = "word",
	[SENSE_MOVABLE] = "word",
	[SENSE_QUESTION] = "question",
	[SENSE_MODAL] = "antonym",
	[SENSE_NEGATION] = "negation",
	[SENSE_LINK] = "antonym",
};

/* Nouns that only say what kind of answer is wanted, so that no adjective makes a term of them. */
static const char *const answer_nouns[] = {"reason", "cause", "differ", "benefit", "drawback", "purpose", "problem",
	"meaning", "definition", "example", "way", "way_to", "type", "tip", NULL};

/* What one gist has and the other lacks. */
struct surplus {
	int kind;         /* the highest among the ideas that matter, or -1 */
	bool has_name;    /* among those */
	unsigned light;   /* the number of the others */
	unsigned classes; /* a bit for the class of each of those */
};

/* Two inflected words with one stem may be "hermano" and "hermana", so one must be a base form. */
bool ideas_agree(const struct idea *a, const struct idea *b)
{
	return (a->spelling && a->spelling == b->spelling) ||
	       (a->sense == b->sense && ((a->forms | b->forms) & FORM_BASE)) ||
	       (a->may_be_derived && b->may_be_derived && share_a_root(a->text, b->text));
}

static unsigned count_agreeing(const struct gist *gist, const struct idea *idea)
{
	unsigned count = 0;

	for (unsigned i = 0; i < gist->count; i++)
		count += ideas_agree(idea, &gist->ideas[i]);
	return count;
}

/* English repeats words freely: "Which place is the best place?" Negations and names are counted. */
static bool has_partner(const struct gist *gist, const struct gist *other, const struct idea *idea)
{
	bool counted = idea->kind == SENSE_NEGATION ||
		       (idea->kind == SENSE_WORD && (gist->language != LANGUAGE_ENGLISH || !idea->forms ||
							    sense_is(idea->role, "of") || sense_is(idea->role, "to")));

	return count_agreeing(other, idea) >= (counted ? count_agreeing(gist, idea) : 1);
}

/* As in "life insurance". */
static bool describes_next(const struct gist *gist, const struct idea *idea)
{
	const struct idea *next = idea + 1;

	return next < gist->ideas + gist->count && next->kind == SENSE_WORD && !next->has_subject &&
	       slice_equal(idea->role, next->role) && (!next->noun || next->name);
}

/* As in "the top of my foot". */
static bool is_part_of_next(const struct gist *gist, const struct idea *idea)
{
	return idea + 1 < gist->ideas + gist->count && sense_is(idea[1].role, "of") && !sense_is(idea->role, "of");
}

static bool describes_answer(const struct gist *gist, const struct idea *idea)
{
	if (idea + 1 == gist->ideas + gist->count)
		return false;
	for (const char *const *noun = answer_nouns; *noun; noun++)
		if (idea[1].sense == stem_of(LANGUAGE_ENGLISH, slice_of_string(*noun)).hash)
			return true;
	return false;
}

/* "calls" is no verb in "How do I block phone calls?" or in "a plan for phone calls". */
static bool ends_compound(const struct gist *gist, const struct idea *idea)
{
	return idea->light <= LIGHT_HELPER && idea->ends_in_s && idea > gist->ideas && idea[-1].kind == SENSE_WORD &&
	       describes_next(gist, idea - 1) && (gist->has_subject || idea->after_preposition);
}

/* "for someone" narrows a question, and "of things" does not. */
static bool is_own_phrase(const struct gist *gist, const struct idea *idea)
{
	return idea->after_preposition && !sense_is(idea->role, "of") && !describes_next(gist, idea);
}

static bool follows_name(const struct gist *gist, const struct idea *idea)
{
	return idea > gist->ideas && idea[-1].name && slice_equal(idea[-1].role, idea->role) && !idea->noun;
}

static bool has_class(const struct gist *gist, enum light_class class)
{
	for (unsigned i = 0; i < gist->count; i++)
		if (gist->ideas[i].light == class)
			return true;
	return false;
}

static bool asks_for_choice(const struct gist *gist)
{
	return gist_has(gist, "best") && (gist_has(gist, "what") || gist_has(gist, "who") || gist_has(gist, "where"));
}

/* "Who is the best dentist?" is "Where is the best dentist?", and a leading "What is it?" adds nothing. */
static bool is_light_question(const struct gist *gist, const struct gist *other, const struct idea *idea)
{
	if (asks_for_choice(gist) && asks_for_choice(other))
		return !sense_is(idea->text, "how") && !sense_is(idea->text, "why");
	return other->questions && gist->questions > other->questions && sense_is(idea->text, "what");
}

/* It is not in "Do most plans have it?", "How many more can I add?" or "How do I delete all photos?" */
static bool is_light_quantity(const struct gist *gist, const struct gist *other, const struct idea *idea)
{
	if (sense_is(idea->text, "all"))
		return both_have(gist, other, "what") && !gist->has_subject;
	if (sense_is(idea->text, "more") && idea > gist->ideas && idea[-1].kind == SENSE_WORD && !idea[-1].light)
		return false; /* "How do I eat more sugar?", unlike "How do I become more patient?" */
	return gist->questions && !gist_has(gist, "how_many") && !gist_has(gist, "how_much");
}

/* Each case shows a pair that it keeps apart. */
static bool is_light(const struct gist *gist, const struct gist *other, const struct idea *idea)
{
	if (is_lasting_role(idea->role)) /* "How do I get fit without trying?", "How do I get fit?" */
		return false;
	switch (idea->light) {
	case NOT_LIGHT:
		return false;
	case LIGHT_VERB: /* "How do I get a call?", "How do I call?" */
		return !idea->noun && (!idea->has_subject || !(gist_has(gist, "how_to") || gist_has(gist, "can")));
	case LIGHT_MODAL: /* "Can it be blocked?", "Is it blocked?" */
		return both_have(gist, other, "what") || both_have(gist, other, "who");
	case LIGHT_QUESTION:
		return is_light_question(gist, other, idea);
	case LIGHT_QUANTITY:
		return is_light_quantity(gist, other, idea);
	case LIGHT_NOUN:
		return !describes_next(gist, idea) && !is_own_phrase(gist, idea);
	case LIGHT_CATEGORY: /* "a word game", "a word" */
		return follows_name(gist, idea) || (describes_next(gist, idea) && !idea[1].forms && idea[1].spelling);
	case LIGHT_ADJECTIVE: /* "my main account", "my account" */
		return !idea->person.size || idea->has_subject || sense_is(idea->text, "own");
	case LIGHT_EMPHASIS: /* "whole milk", "milk" */
		return describes_answer(gist, idea) && !idea->person.size;
	case LIGHT_PRAISE: /* "What is a good credit score?", "What is a credit score?" */
		return !is_part_of_next(gist, idea) &&
		       (!gist_asks_for_definition(other) || has_class(other, LIGHT_PRAISE));
	case LIGHT_PERSON: /* "Can someone read my mail?", "Can I read my mail?" */
		return !is_own_phrase(gist, idea) &&
		       (gist->has_subject == other->has_subject || either_has(gist, other, "how_to"));
	case LIGHT_ADVERB: /* "How do I stop lying to myself?", "How do I stop lying?" */
		return !sense_is(idea->text, "oneself") || !idea->role.size;
	default:
		return true;
	}
}

/* "How do I learn and use it?" asks for more than "How do I use it?" */
static bool is_one_of_two(const struct gist *gist, const struct idea *idea)
{
	const struct idea *next = idea + 1;

	return idea->light <= LIGHT_HELPER && idea->has_subject && next + 1 < gist->ideas + gist->count &&
	       next->kind == SENSE_LINK && next[1].kind == SENSE_WORD;
}

static struct surplus surplus_of(const struct gist *gist, const struct gist *other)
{
	struct surplus surplus = {.kind = -1};

	for (const struct idea *idea = gist->ideas; idea < gist->ideas + gist->count; idea++) {
		if (idea->optional || has_partner(gist, other, idea))
			continue;
		if (is_light(gist, other, idea) && !is_one_of_two(gist, idea) && !ends_compound(gist, idea)) {
			surplus.classes |= 1u << (idea->light == LIGHT_HELPER ? LIGHT_VERB : idea->light);
			surplus.light++;
			continue;
		}
		surplus.has_name |= idea->name && gist->language != LANGUAGE_GERMAN;
		if ((int)idea->kind > surplus.kind)
			surplus.kind = (int)idea->kind;
	}
	return surplus;
}

/* Other light ideas may be added, but not replaced: "Can I get a loan?", "Can I give a loan?" */
static unsigned replaceable_classes(const struct gist *a, const struct gist *b)
{
	unsigned classes = 1u << LIGHT_QUANTITY | 1u << LIGHT_PERSON | 1u << LIGHT_QUESTION;

	/* "Is it reliable?" is not "Is it useful?" */
	return both_have(a, b, "what") || both_have(a, b, "how_to") ? classes | 1u << LIGHT_PRAISE : classes;
}

const char *gist_ideas_objection(const struct gist *a, const struct gist *b)
{
	struct surplus left = surplus_of(a, b), right = surplus_of(b, a);
	int kind = left.kind > right.kind ? left.kind : right.kind;

	if (left.has_name || right.has_name)
		return "name";
	if (kind >= 0)
		return veto_of_kind[kind];
	if ((left.classes & right.classes & ~replaceable_classes(a, b)) || left.light + right.light > LIGHT_IDEAS_MAX)
		return "word";
	return NULL;
}
