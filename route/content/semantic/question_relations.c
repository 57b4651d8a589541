/* Pairs the concepts of two parsed questions. No two pairs may have swapped places, and the marks of each must be
 * compatible. */
#include "route/content/semantic/question_vetoes.h"

#include "route/content/semantic/letters.h"

/* A longer text has too many ways to be misread, so nothing may move in it. */
enum { MOVING_PAIRS_MAX = 10 };

/* Prepositions that may replace each other in English. The empty one is none. */
static const struct like_roles {
	const char *role, *others;
} like_roles[] = {
	{"owner", ",of,for,in,on"},
	{"of", ",for,in,on,about,to,from,with,during"},
	{"on", "in,about,through,with"},
	{"in", ",about,during"},
	{"about", ",for"},
	{"through", "by,with"},
	{"as", ",like,if,during"},
	{"if", ",during"},
};

/* What may replace the "to" of an infinitive: "a book to learn Java", "a book for Java". */
static const char like_infinitive[] = ",for,on,in,about";

struct pair {
	const struct concept_entry *a, *b;
	bool moved; /* it has changed sides with another pair */
};

struct comparison {
	const struct parsed_question *a, *b;
	bool english, voices_differ;
	unsigned count;
	struct pair pairs[CONCEPTS_MAX]; /* in the order of `a` */
};

/* A repeated word pairs with its repetitions in turn. */
static void make_pairs(struct comparison *comparison)
{
	const struct parsed_question *a = comparison->a, *b = comparison->b;
	bool taken[CONCEPTS_MAX] = {0};

	for (const struct concept_entry *entry = a->concepts; entry < a->concepts + a->count; entry++) {
		for (unsigned i = 0; i < b->count && !entry->optional; i++) {
			if (taken[i] || b->concepts[i].optional || !concepts_agree(entry, &b->concepts[i]))
				continue;
			taken[i] = true;
			comparison->pairs[comparison->count++] = (struct pair){entry, &b->concepts[i], false};
			comparison->voices_differ |= entry->voice != b->concepts[i].voice;
			break;
		}
	}
}

static bool is_kind(const struct pair *pair, enum sense_kind kind)
{
	return pair->a->kind == kind && pair->b->kind == kind;
}

/* "Which cards are accepted?" and "Which cards do you accept?" */
static bool has_pronoun_for_agent(const struct pair *pair)
{
	return (pair->a->voice == VOICE_NO_AGENT && pair->b->voice == VOICE_ACTIVE && pair->b->has_subject) ||
	       (pair->b->voice == VOICE_NO_AGENT && pair->a->voice == VOICE_ACTIVE && pair->a->has_subject);
}

/* Only English shows by its order whether a question word is the agent or the patient. */
static bool voices_agree(const struct comparison *comparison, const struct pair *pair)
{
	enum voice passive = pair->a->voice > pair->b->voice ? pair->a->voice : pair->b->voice;

	if (pair->a->voice == pair->b->voice || has_pronoun_for_agent(pair))
		return true;
	return passive == VOICE_PASSIVE || (passive == VOICE_NO_PATIENT && comparison->english);
}

/* An unlisted word keeps its capital, which may be a name's even at the start of a sentence. */
static bool may_be_name(const struct concept_entry *entry)
{
	return entry->kind == SENSE_WORD &&
	       (entry->name || (entry->text.size && lower_byte(entry->text, 0) != entry->text.data[0]));
}

static bool is_named(const struct pair *pair)
{
	return may_be_name(pair->a) || may_be_name(pair->b);
}

/* A name has its place even if the other text begins with it, where "Will" reads as a verb. */
static bool has_place(const struct pair *pair)
{
	return ((is_kind(pair, SENSE_WORD) || is_named(pair)) && !has_pronoun_for_agent(pair)) ||
	       is_kind(pair, SENSE_LINK);
}

static bool is_noun(const struct pair *pair)
{
	return pair->a->noun || pair->b->noun;
}

static bool is_light_modifier(const struct pair *pair)
{
	enum light_class class = pair->a->light;

	return class == pair->b->light && class >= LIGHT_ADJECTIVE && class <= LIGHT_ADVERB;
}

static bool ever_has_role(const struct pair *pair)
{
	return pair->a->role.size || pair->b->role.size;
}

static bool always_has_role(const struct pair *pair)
{
	return pair->a->role.size && pair->b->role.size;
}

/* "Can I keep my number if I switch?", "Can I switch my number?" */
static bool enters_condition(const struct pair *pair)
{
	return sense_is(pair->a->role, "if") != sense_is(pair->b->role, "if") && !always_has_role(pair);
}

/* "Can my boss read my mail?", "Can I read my boss's mail?" */
static bool changes_subject(const struct pair *verb, const struct pair *noun)
{
	const struct concept_entry *without_pronoun = verb->a->has_subject ? noun->b : noun->a;

	return verb->a->has_subject != verb->b->has_subject && verb->a->voice == verb->b->voice &&
	       without_pronoun->noun && !without_pronoun->role.size && !is_noun(verb) && ever_has_role(noun);
}

/* Other languages than English move the verb, but after "qui" or "quién" its place tells who acts. */
static bool verb_may_move(const struct comparison *comparison)
{
	return !comparison->english &&
	       (comparison->a->language == LANGUAGE_GERMAN || !both_have(comparison->a, comparison->b, "who"));
}

/* Whether two words that have changed sides relate as before: "student discount", "discount for students". */
static bool may_change_sides(const struct comparison *comparison, const struct pair *x, const struct pair *y)
{
	if (is_kind(x, SENSE_LINK) || is_kind(y, SENSE_LINK))
		return false;
	if (enters_condition(x) || enters_condition(y) || changes_subject(x, y) || changes_subject(y, x))
		return false;
	if (is_light_modifier(x) || is_light_modifier(y) || (verb_may_move(comparison) && is_noun(x) != is_noun(y)))
		return true;
	if (slice_equal(x->a->role, y->a->role) && slice_equal(x->b->role, y->b->role))
		return false;
	if (slice_equal(x->a->role, y->b->role) && slice_equal(x->b->role, y->a->role))
		return false;
	if (always_has_role(x) || always_has_role(y))
		return true;
	/* The same one must depend on the other in both texts. */
	return !comparison->voices_differ && !(ever_has_role(x) && ever_has_role(y));
}

/* All that follows the link must cross it: "rejected by A and accepted by B" is not "accepted by A and rejected by B".
 */
static bool is_turned_around(const struct comparison *comparison, const struct pair *link)
{
	if (!is_kind(link, SENSE_LINK) || !(sense_is(link->a->text, "or") || sense_is(link->a->text, "and")))
		return false;
	for (const struct pair *pair = link + 1; pair < comparison->pairs + comparison->count; pair++)
		if ((has_place(pair) || is_kind(pair, SENSE_NEGATION)) && pair->b > link->b)
			return false;
	return true;
}

/* "tea or coffee" and "coffee or tea": `x` and `y` have both crossed the link, or one of them is the link. */
static bool are_alternatives(const struct comparison *comparison, const struct pair *x, const struct pair *y)
{
	for (const struct pair *link = x; link <= y; link++)
		if (y->b <= link->b && link->b <= x->b && is_turned_around(comparison, link))
			return true;
	return false;
}

/* In a text of one clause, a contraction before all words stands for any place: "Why isn't it on?", "Why is it not on?"
 */
static bool negates_all(const struct parsed_question *question, const struct concept_entry *negation)
{
	for (const struct concept_entry *entry = question->concepts; entry < negation; entry++)
		if (entry->kind == SENSE_WORD)
			return false;
	return question->clauses == 1 && !negation->spelling;
}

/* Outside English the negation moves with the verb, past the nouns of its clause. */
static bool changes_scope(const struct comparison *comparison, const struct pair *negation, const struct pair *other)
{
	if (!is_kind(negation, SENSE_NEGATION) || !has_place(other))
		return false;
	if (!comparison->english)
		return !is_noun(other) || comparison->a->clauses > 1 || comparison->b->clauses > 1;
	return !negates_all(comparison->a, negation->a) && !negates_all(comparison->b, negation->b);
}

/* `x` is before `y` in the first text, and after it in the second. */
static bool is_harmless_move(const struct comparison *comparison, const struct pair *x, const struct pair *y)
{
	if (has_place(x) && has_place(y))
		return are_alternatives(comparison, x, y) || may_change_sides(comparison, x, y);
	if (changes_scope(comparison, x, y) || changes_scope(comparison, y, x))
		return false;
	return !(is_kind(x, SENSE_MODAL) && is_kind(y, SENSE_MODAL)) &&
	       !(is_kind(x, SENSE_QUESTION) && is_kind(y, SENSE_QUESTION));
}

/* One moved phrase never reverses three words. Two that are swapped around a third do. */
static bool are_swapped(const struct pair *x, const struct pair *y)
{
	for (const struct pair *between = x + 1; between < y; between++)
		if (is_kind(between, SENSE_WORD) && has_place(between) && y->b < between->b && between->b < x->b)
			return has_place(x) && has_place(y) && !is_kind(x, SENSE_LINK) && !is_kind(y, SENSE_LINK);
	return false;
}

static bool order_agrees(struct comparison *comparison)
{
	struct pair *end = comparison->pairs + comparison->count;

	for (struct pair *x = comparison->pairs; x < end; x++) {
		if (!voices_agree(comparison, x))
			return false;
		for (struct pair *y = x + 1; y < end; y++) {
			if (y->b > x->b)
				continue;
			if (comparison->count > MOVING_PAIRS_MAX || are_swapped(x, y) ||
				!is_harmless_move(comparison, x, y))
				return false;
			if (has_place(x) && has_place(y))
				x->moved = y->moved = true;
		}
	}
	return true;
}

static bool is_among(struct slice role, const char *roles)
{
	return slice_lists(slice_of_string(roles), ',', role);
}

bool is_lasting_role(struct slice role)
{
	return is_among(role, "without,before,after,than,against,under,over,until,since,out_of");
}

static bool has_like_role(const struct concept_entry *entry, const struct concept_entry *other)
{
	/* "the limit for cards" is "the limit on cards", but "I pay for delivery" is not "I pay on delivery". */
	if (sense_is(entry->role, "for") && is_among(other->role, "in,on") && !entry->after_verb && !other->after_verb)
		return true;
	if (sense_is(entry->role, "to") && !entry->after_preposition && is_among(other->role, like_infinitive))
		return true;
	for (size_t i = 0; i < countof(like_roles); i++)
		if (sense_is(entry->role, like_roles[i].role))
			return is_among(other->role, like_roles[i].others);
	return false;
}

/* A preposition may go where a compound or a verb takes its place, but "leave Paris" is not "leave for Paris". */
static bool may_lose_role(const struct comparison *comparison, const struct pair *pair)
{
	if (is_lasting_role(pair->a->role) || is_lasting_role(pair->b->role))
		return false;
	if (sense_is(pair->a->role, "from") || sense_is(pair->b->role, "from")) /* "a Paris flight" may go there */
		return false;
	if (is_kind(pair, SENSE_MOVABLE))
		return !pair->a->noun || !pair->b->noun;
	return comparison->voices_differ || (pair->moved && comparison->a->clauses == comparison->b->clauses);
}

static bool roles_agree(const struct comparison *comparison, const struct pair *pair)
{
	if (slice_equal(pair->a->role, pair->b->role) || (!always_has_role(pair) && may_lose_role(comparison, pair)))
		return true;
	return comparison->english && (has_like_role(pair->a, pair->b) || has_like_role(pair->b, pair->a));
}

static struct slice plain_role(const struct concept_entry *entry)
{
	return sense_is(entry->role, "owner") ? SLICE("of") : entry->role;
}

/* Whether a word that was `before` has, as `after`, the role that `other` had. */
static bool takes_role(
	const struct concept_entry *before, const struct concept_entry *after, const struct concept_entry *other)
{
	return after->role.size && slice_equal(plain_role(after), plain_role(other)) &&
	       !slice_equal(plain_role(after), plain_role(before));
}

/* Like roles let two English names swap their roles and keep their order: "Ann is Bob's boss", "Ann's boss is Bob". */
static bool names_trade_roles(const struct comparison *comparison)
{
	const struct pair *end = comparison->pairs + comparison->count;

	for (const struct pair *x = comparison->pairs; x < end; x++)
		for (const struct pair *y = comparison->pairs; y < end && is_named(x); y++)
			if (is_named(y) && (takes_role(x->a, x->b, y->a) || takes_role(x->b, x->a, y->b)))
				return true;
	return false;
}

static bool is_speaker_for_listener(const struct concept_entry *entry, const struct concept_entry *other)
{
	return is_among(entry->person, "i,my") && is_among(other->person, "you,your");
}

/* "What is my PIN?" and "What is your policy?" ask for no definition. */
static bool loses_owner(const struct concept_entry *entry, const struct concept_entry *other)
{
	return !other->person.size &&
	       (sense_is(entry->person, "my") || (sense_is(entry->person, "your") && sense_is(other->article, "a")));
}

/* Instructions are the same for everybody, and so is the answer to "Can you eat it raw?" */
static bool is_about_anybody(const struct parsed_question *a, const struct parsed_question *b)
{
	if (either_has(a, b, "how_to"))
		return !(a->has_my && a->has_your) && !(b->has_my && b->has_your);
	return both_have(a, b, "can") && !a->has_my && !a->has_your && !b->has_my && !b->has_your;
}

/* "Where can I rent my car?", "Where can I rent a car?" */
static bool is_mine_for_any(const struct concept_entry *entry, const struct concept_entry *other)
{
	return sense_is(entry->person, "my") && sense_is(other->article, "a");
}

static bool persons_agree(
	const struct comparison *comparison, const struct concept_entry *a, const struct concept_entry *b)
{
	if (is_mine_for_any(a, b) || is_mine_for_any(b, a))
		return either_has(comparison->a, comparison->b, "how_to");
	if (is_speaker_for_listener(a, b) || is_speaker_for_listener(b, a))
		return is_about_anybody(comparison->a, comparison->b);
	return !(loses_owner(a, b) || loses_owner(b, a)) || !question_asks_for_definition(comparison->a) ||
	       !question_asks_for_definition(comparison->b);
}

/* Outside English an article tells gender and case: "le livre" and "la livre", "der Hund" and "den Hund". */
static bool articles_agree(
	const struct comparison *comparison, const struct concept_entry *a, const struct concept_entry *b)
{
	return comparison->english || comparison->voices_differ || is_among(a->article, ",a") ||
	       is_among(b->article, ",a") || slice_equal(a->article, b->article) || a->spelling != b->spelling ||
	       !slice_equal(a->role, b->role);
}

/* "What was your best trip?" is "What is your best trip?" */
static bool tenses_agree(const struct parsed_question *a, const struct parsed_question *b)
{
	return (a->tenses & b->tenses) ||
	       (both_have(a, b, "what") && (both_have(a, b, "best") || both_have(a, b, "most")));
}

const char *question_relations_objection(const struct parsed_question *a, const struct parsed_question *b)
{
	struct comparison comparison = {.a = a, .b = b, .english = a->language == LANGUAGE_ENGLISH};
	const struct pair *pairs = comparison.pairs;

	if (!tenses_agree(a, b))
		return "antonym";
	make_pairs(&comparison);
	if (!order_agrees(&comparison))
		return "order";
	for (unsigned i = 0; i < comparison.count; i++)
		if (!roles_agree(&comparison, &pairs[i]))
			return "direction";
	if (comparison.english && names_trade_roles(&comparison))
		return "order";
	for (unsigned i = 0; i < comparison.count; i++)
		if (!persons_agree(&comparison, pairs[i].a, pairs[i].b) ||
			!articles_agree(&comparison, pairs[i].a, pairs[i].b))
			return "antonym";
	return NULL;
}
