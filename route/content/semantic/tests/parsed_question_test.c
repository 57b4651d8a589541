/* What the vetoes let through for a contextual model, rule by rule, each beside the pairs that it must not let through.
 */
#include "route/content/semantic/vetoes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#define PASSES ""

/* Two texts, and the veto that objects. */
struct example {
	const char *a, *b, *veto;
};

static const char *objection_to(const struct vetoes *vetoes, const char *a, const char *b)
{
	struct terms left, right;
	const char *objection;

	assert_true(terms_read(&left, vetoes->lexicon, slice_of_string(a)));
	assert_true(terms_read(&right, vetoes->lexicon, slice_of_string(b)));
	objection = vetoes_objection(vetoes, &left, &right);
	assert_ptr_equal(objection, vetoes_objection(vetoes, &right, &left));
	if (!objection) /* else the index would not bring them together */
		assert_int_equal(left.literals, right.literals);
	return objection ? objection : PASSES;
}

/* No example passes without a contextual model, so each one is decided by its parsed question. */
static void expect_all(const struct lexicon *lexicon, const struct example *examples, bool english)
{
	const struct vetoes table = {.lexicon = lexicon}, provider = {.lexicon = lexicon, .contextual = true};
	const struct vetoes encoder = {.lexicon = lexicon, .contextual = true, .english_only = true};
	unsigned failures = 0;

	for (const struct example *at = examples; at->a; at++) {
		const char *strict = objection_to(&table, at->a, at->b), *veto = objection_to(&provider, at->a, at->b);

		if (*strict && strcmp(veto, at->veto) == 0 &&
			strcmp(objection_to(&encoder, at->a, at->b), english ? veto : strict) == 0)
			continue;
		print_error("%s | %s: '%s', expected '%s'; by its terms '%s'\n", at->a, at->b, veto, at->veto, strict);
		failures++;
	}
	assert_int_equal(failures, 0);
}

#define EXPECT(english, ...) expect_all(*state, (const struct example[]){__VA_ARGS__, {0}}, english)

static void frames_and_fillers_may_come_and_go(void **state)
{
	EXPECT(true, {"What is the capital of France?", "What's France's capital city?", PASSES},
		{"What is the capital of France?", "Tell me the capital of France", PASSES},
		{"What is a joke?", "Tell me a joke", "question"},
		{"How do I reset my PIN?", "Hi, I'd like to reset my PIN. Thanks!", PASSES},
		{"How do I reset my PIN?", "Is there a way to reset my PIN?", PASSES},
		{"How do I reset my PIN?", "Do I need to reset my PIN?", "antonym"},
		{"How do I reset my PIN?", "When do I reset my PIN?", "question"},
		{"How much does the plan cost?", "What is the price of the plan?", PASSES},
		{"How much is a passport?", "What is a passport?", "word"},
		{"How do tea and coffee differ?", "What is the difference between coffee and tea?", PASSES},
		{"Which editor do you like, and why?", "Which editor do you like?", PASSES},
		{"Which editor is best, and why?", "Which editor is best now?", PASSES},
		{"Why is the flight late?", "Is the flight late?", "question"},
		{"How do I switch off tracking?", "How do I turn tracking off?", PASSES},
		{"How do I switch off tracking?", "How do I turn tracking on?", "word"},
		{"Do you offer refunds?", "Are refunds available?", PASSES},
		{"What does a pilot do?", "What is a pilot?", "word"});
}

static void only_synonyms_and_inflections_replace_a_word(void **state)
{
	EXPECT(true, {"Name a physician", "Name a doctor", PASSES},
		{"What dose suits a child?", "What dose suits a toddler?", "word"},
		{"Can diabetes be treated?", "Can diabetes be cured?", "word"},
		{"Why does my laptop overheat?", "Why is my laptop overheating?", PASSES},
		{"How do I stop hair growing?", "How do I stop hair growth?", PASSES},
		{"Who pays the employer?", "Who pays the employee?", "word"},
		{"Which car is safe?", "Which care is safe?", "word"},
		{"Where is the park?", "Where is the parking?", "word"},
		{"How do I list blocked users?", "How do I list block users?", "word"},
		{"When will my order ship?", "When will my order be delivered?", "word"},
		{"How can I call Andreas?", "How do I call Andrea?", "name"},
		{"When did World War I end?", "When did the World War end?", "word"},
		{"Can I send 5 MB?", "Is it possible to send 5 Mb?", "name"});
}

static void a_light_word_may_be_added_where_it_narrows_nothing(void **state)
{
	EXPECT(true, {"How do I treat pain?", "How do I treat chronic pain?", "word"},
		{"Which are the best places to visit in Rome?", "Which are the best places in Rome?", PASSES},
		{"How do I take a screenshot?", "How do I screenshot?", PASSES},
		{"How do I get a call?", "How do I call?", "word"},
		{"Why did he get a loan?", "Why did he give a loan?", "word"},
		{"What are the main causes of rust?", "What are the causes of rust?", PASSES},
		{"What are the different types of rust?", "What are the types of rust?", PASSES},
		{"How do I close my main account?", "How do I close my account?", "word"},
		{"What do I personally owe?", "What do I owe?", PASSES},
		{"What is a personal loan?", "What is a loan?", "word"},
		{"What are some amazing facts about owls?", "What are interesting facts about owls?", PASSES},
		{"What is a good credit score?", "What is a credit score?", "word"},
		{"Is the router reliable?", "Is the router useful?", "word"},
		{"How do I learn the Turkish language?", "How do I learn Turkish?", PASSES},
		{"How do I learn a card game?", "How do I learn a card?", "word"},
		{"What is a fact sheet?", "What is a sheet?", "word"},
		{"How do I block someone?", "How do I block?", PASSES},
		{"How do I pray for someone?", "How do I pray?", "word"},
		{"How do I stop lying to myself?", "How do I stop lying?", "word"},
		{"How do I learn and use Unix?", "How do I use Unix?", "word"},
		{"Can someone read my mail?", "Can I read my mail?", "word"},
		{"Why do many cats purr?", "Why do cats purr?", PASSES},
		{"Do most plans include support?", "Do plans include support?", "word"},
		{"How do I delete all photos?", "How do I delete photos?", "word"},
		{"Who is the best dentist in town?", "Where is the best dentist in town?", PASSES},
		{"Who is the dentist?", "Where is the dentist?", "question"},
		{"What is a friend of a friend?", "What is a friend?", "word"});
}

static void a_light_word_stays_where_it_makes_a_term_or_a_degree(void **state)
{
	EXPECT(true, {"What is general anesthesia?", "What is anesthesia?", "word"},
		{"Is whole milk healthy?", "Is milk healthy?", "word"},
		{"How do I treat major depression?", "How do I treat depression?", "word"},
		{"What is the real interest rate?", "What is the interest rate?", "word"},
		{"What is the real cause of rust?", "What is the cause of rust?", PASSES},
		{"How do I calculate the ideal weight?", "How do I calculate the weight?", "word"},
		{"Which books are best for film studies?", "Which books are best for film?", "word"},
		{"How do I block phone calls?", "How do I block phones?", "word"},
		{"How do I eat more sugar?", "How do I eat sugar?", "word"},
		{"How do I become more patient?", "How do I become patient?", PASSES},
		{"How do I get fit without practicing?", "How do I get fit?", "word"},
		{"What is tofu, and how is it made?", "What is tofu?", "question"},
		{"Why does the top of my foot hurt?", "Why does my foot hurt?", "word"},
		{"Is the shop still open?", "Is the shop already open?", "word"},
		{"Is my disk slightly damaged?", "Is my disk damaged?", "word"},
		{"Can I take zinc and iron together?", "Can I take zinc and iron?", "word"});
}

static void tense_modal_person_and_negation_stay(void **state)
{
	EXPECT(true, {"Is my booking confirmed?", "Has my booking been confirmed?", PASSES},
		{"Who is the president?", "Who was the president?", "antonym"},
		{"I need to change my address", "I changed my address", "antonym"},
		{"When does my order ship?", "When will my order ship?", PASSES},
		{"Does it rain in Lima?", "Will it rain in Lima?", "antonym"},
		{"Do I have to pay a deposit?", "Must I pay a deposit?", PASSES},
		{"Can I pay a deposit?", "Must I pay a deposit?", "antonym"},
		{"What can I eat today?", "What should I eat today?", "word"},
		{"Can dogs eat grapes?", "Do dogs eat grapes?", "antonym"},
		{"Can you eat eggs raw?", "Can I eat eggs raw?", PASSES},
		{"Can you cancel my order?", "Can I cancel my order?", "antonym"},
		{"Where can I rent my car?", "Where can I rent a car?", "antonym"},
		{"What is my PIN?", "What is a PIN?", "antonym"},
		{"How do I add my card to your wallet?", "How do I add your card to my wallet?", "antonym"},
		{"Why isn't my printer working?", "Why does my printer not work?", PASSES},
		{"Why is my printer working?", "Why does my printer not work?", "negation"},
		{"Why is it safe not to eat?", "Why is it not safe to eat?", "order"},
		{"Is the alarm on?", "Is the alarm set?", "word"});
}

static void words_may_move_but_not_swap_their_roles(void **state)
{
	EXPECT(true, {"Is there a student discount?", "Is there a discount for students?", PASSES},
		{"In Python, how do I sort a list?", "How do I sort a list in Python?", PASSES},
		{"Should I learn French or German?", "Should I learn German or French?", PASSES},
		{"How is milk chocolate made?", "How is chocolate milk made?", "order"},
		{"Who is my father's friend?", "Who is my friend's father?", "order"},
		{"Is Go faster than Java?", "Is Java faster than Go?", "order"},
		{"Do cats eat fish and dogs eat meat?", "Do dogs eat fish and cats eat meat?", "order"},
		{"Was it rejected by Chile and accepted by Peru?", "Was it accepted by Chile and rejected by Peru?",
			"order"},
		{"Trains from Bern to Rome", "Trains to Rome from Bern", PASSES},
		{"Trains from Bern to Rome", "Trains to Bern from Rome", "direction"},
		{"Can my boss read my mail?", "Can I read my boss's mail?", "order"},
		{"Can I keep my number if I switch?", "Can I switch my number?", "order"},
		{"What is the limit for transfers?", "What is the limit on transfers?", PASSES},
		{"Can I pay for delivery?", "Can I pay on delivery?", "direction"},
		{"When do I leave Paris?", "When do I leave for Paris?", "direction"},
		{"Is there a Paris flight?", "Is there a flight from Paris?", "direction"},
		{"Is there a sugar cake?", "Is there a cake without sugar?", "direction"},
		{"How do I get my email and password?", "How do I get my password by email?", "direction"},
		{"Is the item in stock?", "Is the item out of stock?", "direction"});
}

static void two_names_may_not_swap_their_roles(void **state)
{
	EXPECT(true, {"Alice is Bob's manager.", "Alice's manager is Bob.", "order"},
		{"Is Alice Bob's manager?", "Is Bob the manager of Alice?", "order"},
		{"Is Anna Smith the manager of Tom Jones?", "Is Anna Smith's manager Tom Jones?", "order"},
		{"Send Alice the address of Bob", "Send Alice's address to Bob", "order"},
		{"Alice's gift to Bob", "The gift of Bob for Alice", "order"},
		{"Alice can and Bob cannot", "Bob can and Alice cannot", "order"},
		{"Mark wants to marry Will", "Will wants to marry Mark", "order"},
		{"Alice is Bob's manager.", "Alice is the manager of Bob.", PASSES},
		{"Where is Alice's gift for Bob?", "Where is the gift of Alice for Bob?", PASSES},
		{"Should I hire Alice or Bob?", "Should I hire Bob or Alice?", PASSES});
}

static void the_passive_is_read_as_the_active(void **state)
{
	EXPECT(true, {"Why did Rome destroy Carthage?", "Why was Carthage destroyed by Rome?", PASSES},
		{"Why did Rome destroy Carthage?", "Why was Rome destroyed by Carthage?", "order"},
		{"Who wrote Emma?", "By whom was Emma written?", PASSES},
		{"Who invented the radio?", "Who was the radio invented by?", PASSES},
		{"Who killed Caesar?", "Who was killed by Caesar?", "order"},
		{"Who killed Caesar?", "Who did Caesar kill?", "order"},
		{"Which cards do you accept?", "Which cards are accepted?", PASSES},
		{"Can a tenant evict?", "Can a tenant be evicted?", "order"},
		{"How do I pay?", "How do I get paid?", "order"}, {"Did he pay her?", "Was he paid by her?", "order"});
}

static void other_languages_are_reworded_for_a_provider_s_model_only(void **state)
{
	EXPECT(false, {"Wie setze ich mein Passwort zurück?", "Wie kann ich mein Passwort zurücksetzen?", PASSES},
		{"Wie schalte ich das Licht ein?", "Wie kann ich das Licht ausschalten?", "word"},
		{"Wer hat Amerika entdeckt?", "Von wem wurde Amerika entdeckt?", PASSES},
		{"Wer hat den Chef gelobt?", "Wer wurde vom Chef gelobt?", "order"},
		{"Warum jagt der Hund die Katze?", "Warum jagt die Katze den Hund?", "order"},
		{"Warum beißt der Hund den Mann?", "Warum beißt den Hund der Mann?", "antonym"},
		{"Combien coûte l'abonnement ?", "Quel est le tarif de l'abonnement ?", PASSES},
		{"Qui a écrit Candide ?", "Par qui Candide a-t-il été écrit ?", PASSES},
		{"Qui a appelé le directeur ?", "Qui a été appelé par le directeur ?", "order"},
		{"Quel cadeau pour mon ami ?", "Quel cadeau pour mon amie ?", "word"},
		{"¿Cómo cancelo mi pedido?", "¿Qué tengo que hacer para cancelar mi pedido?", PASSES},
		{"¿Por qué el cielo es azul?", "¿Por qué es azul el cielo?", PASSES},
		{"¿Por qué no funciona mi reloj?", "¿Por qué mi reloj no funciona?", PASSES},
		{"¿Quién escribió el Quijote?", "¿Por quién fue escrito el Quijote?", PASSES},
		{"¿Por qué Pablo ama a María?", "¿Por qué Pablo es amado por María?", "order"},
		{"¿Cuánto pago por el seguro?", "¿Cuánto pagó por el seguro?", "word"},
		{"Llama a mi hermano", "Llama a mi hermana", "word"});
}

#define TEN_WORDS "red green blue pink grey black white brown gold silver "

static void long_texts_get_less_freedom(void **state)
{
	EXPECT(true, {TEN_WORDS "doctor", TEN_WORDS "physician", PASSES},
		{TEN_WORDS "student discount", TEN_WORDS "discount for students", "order"},
		{TEN_WORDS TEN_WORDS TEN_WORDS TEN_WORDS TEN_WORDS "doctor",
			TEN_WORDS TEN_WORDS TEN_WORDS TEN_WORDS TEN_WORDS "physician", "word"});
}

static int set_up(void **state)
{
	*state = lexicon_open();
	return !*state;
}

static int tear_down(void **state)
{
	lexicon_close(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(frames_and_fillers_may_come_and_go),
		cmocka_unit_test(only_synonyms_and_inflections_replace_a_word),
		cmocka_unit_test(a_light_word_may_be_added_where_it_narrows_nothing),
		cmocka_unit_test(a_light_word_stays_where_it_makes_a_term_or_a_degree),
		cmocka_unit_test(tense_modal_person_and_negation_stay),
		cmocka_unit_test(words_may_move_but_not_swap_their_roles),
		cmocka_unit_test(two_names_may_not_swap_their_roles),
		cmocka_unit_test(the_passive_is_read_as_the_active),
		cmocka_unit_test(other_languages_are_reworded_for_a_provider_s_model_only),
		cmocka_unit_test(long_texts_get_less_freedom),
	};

	return cmocka_run_group_tests(tests, set_up, tear_down);
}
