/* Every concept needs a partner in the other parsed question, except for a few light ones, which must be light where
 * they stand. */
#include "route/content/semantic/question_vetoes.h"

enum { LIGHT_CONCEPTS_MAX = 3 };

/* The veto that objects to a concept of this kind without a partner. */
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

/* What one parsed question has and the other lacks. */
struct surplus {
	int kind;         /* the highest among the concepts that matter, or -1 */
	bool has_name;    /* among those */
	unsigned light;   /* the number of the others */
	unsigned classes; /* a bit for the class of each of those */
};

/* Two inflected words with one stem may be "hermano" and "hermana", so one must be a base form. */
bool concepts_agree(const struct concept_entry *a, const struct concept_entry *b)
{
	return (a->spelling && a->spelling == b->spelling) ||
	       (a->sense == b->sense && ((a->forms | b->forms) & FORM_BASE)) ||
	       (a->may_be_derived && b->may_be_derived && share_a_root(a->text, b->text));
}

static unsigned count_agreeing(const struct parsed_question *question, const struct concept_entry *entry)
{
	unsigned count = 0;

	for (unsigned i = 0; i < question->count; i++)
		count += concepts_agree(entry, &question->concepts[i]);
	return count;
}

/* English repeats words freely: "Which place is the best place?" Negations and names are counted. */
static bool has_partner(
	const struct parsed_question *question, const struct parsed_question *other, const struct concept_entry *entry)
{
	bool counted =
		entry->kind == SENSE_NEGATION ||
		(entry->kind == SENSE_WORD && (question->language != LANGUAGE_ENGLISH || !entry->forms ||
						      sense_is(entry->role, "of") || sense_is(entry->role, "to")));

	return count_agreeing(other, entry) >= (counted ? count_agreeing(question, entry) : 1);
}

/* As in "life insurance". */
static bool describes_next(const struct parsed_question *question, const struct concept_entry *entry)
{
	const struct concept_entry *next = entry + 1;

	return next < question->concepts + question->count && next->kind == SENSE_WORD && !next->has_subject &&
	       slice_equal(entry->role, next->role) && (!next->noun || next->name);
}

/* As in "the top of my foot". */
static bool is_part_of_next(const struct parsed_question *question, const struct concept_entry *entry)
{
	return entry + 1 < question->concepts + question->count && sense_is(entry[1].role, "of") &&
	       !sense_is(entry->role, "of");
}

static bool describes_answer(const struct parsed_question *question, const struct concept_entry *entry)
{
	if (entry + 1 == question->concepts + question->count)
		return false;
	for (const char *const *noun = answer_nouns; *noun; noun++)
		if (entry[1].sense == stem_of(LANGUAGE_ENGLISH, slice_of_string(*noun)).hash)
			return true;
	return false;
}

/* "calls" is no verb in "How do I block phone calls?" or in "a plan for phone calls". */
static bool ends_compound(const struct parsed_question *question, const struct concept_entry *entry)
{
	return entry->light <= LIGHT_HELPER && entry->ends_in_s && entry > question->concepts &&
	       entry[-1].kind == SENSE_WORD && describes_next(question, entry - 1) &&
	       (question->has_subject || entry->after_preposition);
}

/* "for someone" narrows a question, and "of things" does not. */
static bool is_own_phrase(const struct parsed_question *question, const struct concept_entry *entry)
{
	return entry->after_preposition && !sense_is(entry->role, "of") && !describes_next(question, entry);
}

static bool follows_name(const struct parsed_question *question, const struct concept_entry *entry)
{
	return entry > question->concepts && entry[-1].name && slice_equal(entry[-1].role, entry->role) && !entry->noun;
}

static bool has_class(const struct parsed_question *question, enum light_class class)
{
	for (unsigned i = 0; i < question->count; i++)
		if (question->concepts[i].light == class)
			return true;
	return false;
}

static bool asks_for_choice(const struct parsed_question *question)
{
	return question_has(question, "best") &&
	       (question_has(question, "what") || question_has(question, "who") || question_has(question, "where"));
}

/* "Who is the best dentist?" is "Where is the best dentist?", and a leading "What is it?" adds nothing. */
static bool is_light_question(
	const struct parsed_question *question, const struct parsed_question *other, const struct concept_entry *entry)
{
	if (asks_for_choice(question) && asks_for_choice(other))
		return !sense_is(entry->text, "how") && !sense_is(entry->text, "why");
	return other->questions && question->questions > other->questions && sense_is(entry->text, "what");
}

/* It is not in "Do most plans have it?", "How many more can I add?" or "How do I delete all photos?" */
static bool is_light_quantity(
	const struct parsed_question *question, const struct parsed_question *other, const struct concept_entry *entry)
{
	if (sense_is(entry->text, "all"))
		return both_have(question, other, "what") && !question->has_subject;
	if (sense_is(entry->text, "more") && entry > question->concepts && entry[-1].kind == SENSE_WORD &&
		!entry[-1].light)
		return false; /* "How do I eat more sugar?", unlike "How do I become more patient?" */
	return question->questions && !question_has(question, "how_many") && !question_has(question, "how_much");
}

/* Each case shows a pair that it keeps apart. */
static bool is_light(
	const struct parsed_question *question, const struct parsed_question *other, const struct concept_entry *entry)
{
	if (is_lasting_role(entry->role)) /* "How do I get fit without trying?", "How do I get fit?" */
		return false;
	switch (entry->light) {
	case NOT_LIGHT:
		return false;
	case LIGHT_VERB: /* "How do I get a call?", "How do I call?" */
		return !entry->noun &&
		       (!entry->has_subject || !(question_has(question, "how_to") || question_has(question, "can")));
	case LIGHT_MODAL: /* "Can it be blocked?", "Is it blocked?" */
		return both_have(question, other, "what") || both_have(question, other, "who");
	case LIGHT_QUESTION:
		return is_light_question(question, other, entry);
	case LIGHT_QUANTITY:
		return is_light_quantity(question, other, entry);
	case LIGHT_NOUN:
		return !describes_next(question, entry) && !is_own_phrase(question, entry);
	case LIGHT_CATEGORY: /* "a word game", "a word" */
		return follows_name(question, entry) ||
		       (describes_next(question, entry) && !entry[1].forms && entry[1].spelling);
	case LIGHT_ADJECTIVE: /* "my main account", "my account" */
		return !entry->person.size || entry->has_subject || sense_is(entry->text, "own");
	case LIGHT_EMPHASIS: /* "whole milk", "milk" */
		return describes_answer(question, entry) && !entry->person.size;
	case LIGHT_PRAISE: /* "What is a good credit score?", "What is a credit score?" */
		return !is_part_of_next(question, entry) &&
		       (!question_asks_for_definition(other) || has_class(other, LIGHT_PRAISE));
	case LIGHT_PERSON: /* "Can someone read my mail?", "Can I read my mail?" */
		return !is_own_phrase(question, entry) &&
		       (question->has_subject == other->has_subject || either_has(question, other, "how_to"));
	case LIGHT_ADVERB: /* "How do I stop lying to myself?", "How do I stop lying?" */
		return !sense_is(entry->text, "oneself") || !entry->role.size;
	default:
		return true;
	}
}

/* "How do I learn and use it?" asks for more than "How do I use it?" */
static bool is_one_of_two(const struct parsed_question *question, const struct concept_entry *entry)
{
	const struct concept_entry *next = entry + 1;

	return entry->light <= LIGHT_HELPER && entry->has_subject && next + 1 < question->concepts + question->count &&
	       next->kind == SENSE_LINK && next[1].kind == SENSE_WORD;
}

static struct surplus surplus_of(const struct parsed_question *question, const struct parsed_question *other)
{
	struct surplus surplus = {.kind = -1};

	for (const struct concept_entry *entry = question->concepts; entry < question->concepts + question->count;
		entry++) {
		if (entry->optional || has_partner(question, other, entry))
			continue;
		if (is_light(question, other, entry) && !is_one_of_two(question, entry) &&
			!ends_compound(question, entry)) {
			surplus.classes |= 1u << (entry->light == LIGHT_HELPER ? LIGHT_VERB : entry->light);
			surplus.light++;
			continue;
		}
		surplus.has_name |= entry->name && question->language != LANGUAGE_GERMAN;
		if ((int)entry->kind > surplus.kind)
			surplus.kind = (int)entry->kind;
	}
	return surplus;
}

/* Other light concepts may be added, but not replaced: "Can I get a loan?", "Can I give a loan?" */
static unsigned replaceable_classes(const struct parsed_question *a, const struct parsed_question *b)
{
	unsigned classes = 1u << LIGHT_QUANTITY | 1u << LIGHT_PERSON | 1u << LIGHT_QUESTION;

	/* "Is it reliable?" is not "Is it useful?" */
	return both_have(a, b, "what") || both_have(a, b, "how_to") ? classes | 1u << LIGHT_PRAISE : classes;
}

const char *question_concepts_objection(const struct parsed_question *a, const struct parsed_question *b)
{
	struct surplus left = surplus_of(a, b), right = surplus_of(b, a);
	int kind = left.kind > right.kind ? left.kind : right.kind;

	if (left.has_name || right.has_name)
		return "name";
	if (kind >= 0)
		return veto_of_kind[kind];
	if ((left.classes & right.classes & ~replaceable_classes(a, b)) ||
		left.light + right.light > LIGHT_CONCEPTS_MAX)
		return "word";
	return NULL;
}
