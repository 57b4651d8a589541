/* Splits a text into words and literals. The words vote for a language, whose lexicon then classifies them. */
#include "route/content/semantic/terms.h"

#include "core/seeded_hash.h"
#include "route/content/semantic/letters.h"
#include "route/content/semantic/stems.h"

enum { UNIT_SYMBOL_BYTES_MAX = 4 };

static const struct quotation {
	struct slice open, close;
	enum term_kind kind;
} quotations[] = {
	{SLICE_INIT("```"), SLICE_INIT("```"), TERM_CODE},
	{SLICE_INIT("`"), SLICE_INIT("`"), TERM_CODE},
	{SLICE_INIT("\"\"\""), SLICE_INIT("\"\"\""), TERM_QUOTE},
	{SLICE_INIT("\""), SLICE_INIT("\""), TERM_QUOTE},
	{SLICE_INIT("'"), SLICE_INIT("'"), TERM_QUOTE},
	{SLICE_INIT("“"), SLICE_INIT("”"), TERM_QUOTE},
	{SLICE_INIT("‘"), SLICE_INIT("’"), TERM_QUOTE},
	{SLICE_INIT("„"), SLICE_INIT("“"), TERM_QUOTE},
	{SLICE_INIT("«"), SLICE_INIT("»"), TERM_QUOTE},
	{SLICE_INIT("»"), SLICE_INIT("«"), TERM_QUOTE},
};

struct splitter {
	struct terms *terms;
	bool in_sentence, in_clause;
};

static bool is_one_of(char c, const char *set)
{
	return c && strchr(set, c);
}

static bool has_one_of(struct slice text, const char *set)
{
	for (; *set; set++)
		if (memchr(text.data, *set, text.size))
			return true;
	return false;
}

static struct term literal(enum term_kind kind, struct slice text)
{
	return (struct term){.text = text, .meaning = seeded_hash(1, text), .kind = kind};
}

static void digest(uint64_t *hash, const struct term *term)
{
	*hash = seeded_hash(*hash, slice_of(&term->meaning, sizeof(term->meaning)));
}

static void add(struct splitter *splitter, struct term term)
{
	term.begins_clause = !splitter->in_clause;
	if (term.kind != TERM_WORD)
		digest(&splitter->terms->literals, &term);
	if (splitter->terms->count < TERMS_MAX)
		splitter->terms->list[splitter->terms->count++] = term;
	splitter->in_sentence = splitter->in_clause = true;
}

static void add_word(struct splitter *splitter, struct slice word)
{
	struct term term = {.text = word, .meaning = word_hash(word), .kind = TERM_WORD};
	size_t capitals = 0;

	for (size_t i = 0; i < word.size; i++)
		capitals += lower_byte(word, i) != word.data[i];
	term.name = capitals > (splitter->in_sentence ? 0 : 1) && !slice_equal(word, SLICE("I"));
	term.acronym = term.name && capitals == word.size;
	add(splitter, term);
}

/* Cuts a word from `rest`, and skips an apostrophe or hyphen that joins it to the next. Empty: no letter is next. */
static struct slice cut_word(struct slice *rest)
{
	struct slice word = slice_of(rest->data, 0);
	size_t joint;

	for (size_t bytes; (bytes = letter_bytes(*rest, word.size));)
		word.size += bytes;
	*rest = slice_after(*rest, word.size);
	joint = slice_starts_with(*rest, SLICE("’")) ? SLICE("’").size : rest->size && is_one_of(rest->data[0], "'-");
	if (letter_bytes(*rest, joint))
		*rest = slice_after(*rest, joint);
	return word;
}

static enum term_kind kind_of_chunk(struct slice chunk)
{
	for (struct slice rest = chunk; cut_word(&rest).size;)
		if (!rest.size)
			return TERM_WORD;
	if (memmem(chunk.data, chunk.size, "://", 3) || slice_starts_with(chunk, SLICE("www.")) ||
		has_one_of(chunk, "@"))
		return TERM_URL;
	return has_one_of(chunk, "0123456789") ? TERM_NUMBER : TERM_CODE;
}

/* The mark counts in a factorial, in "cd ..", and after "no": "No, quiero" is the opposite of "No quiero". */
static bool ends_in_punctuation(struct slice chunk)
{
	const char *last = chunk.data + chunk.size - 1;

	if (chunk.size > 1 && ((*last == '!' && is_digit(last[-1])) || (*last == '.' && last[-1] == '.')))
		return false;
	return is_one_of(*last, ".,;:!?") && !slice_equal_nocase(slice_of(chunk.data, chunk.size - 1), SLICE("no"));
}

/* Each take_ function returns the bytes that it took; 0: something else begins here. */
static size_t take_chunk(struct splitter *splitter, struct slice rest)
{
	struct slice chunk = slice_of(rest.data, 1);
	enum term_kind kind;
	size_t taken;

	while (chunk.size < rest.size && (unsigned char)rest.data[chunk.size] > ' ' && rest.data[chunk.size] != '"')
		chunk.size++;
	taken = chunk.size;
	while (chunk.size && ends_in_punctuation(chunk))
		chunk.size--;
	kind = chunk.size ? kind_of_chunk(chunk) : TERM_WORD;
	if (kind != TERM_WORD)
		add(splitter, literal(kind, chunk));
	while (kind == TERM_WORD && chunk.size)
		add_word(splitter, cut_word(&chunk));
	if (is_one_of(rest.data[taken - 1], ".!?"))
		splitter->in_sentence = false;
	if (is_one_of(rest.data[taken - 1], ".!?,;:"))
		splitter->in_clause = false;
	return taken;
}

/* A quotation that is never closed runs to the end. A closing mark before a letter is an apostrophe. */
static size_t take_quotation(struct splitter *splitter, struct slice rest)
{
	for (const struct quotation *marks = quotations; marks < quotations + countof(quotations); marks++) {
		size_t end = marks->open.size;

		if (!slice_starts_with(rest, marks->open))
			continue;
		while (end < rest.size && (!slice_starts_with(slice_after(rest, end), marks->close) ||
						  letter_bytes(rest, end + marks->close.size)))
			end++;
		add(splitter, literal(marks->kind, slice_after(slice_of(rest.data, end), marks->open.size)));
		return end + marks->close.size;
	}
	return 0;
}

/* Returns the size of a guardrail placeholder such as <EMAIL_1> or [REDACTED_EMAIL]. 0: none begins here. */
static size_t placeholder_bytes(struct slice rest)
{
	size_t end = 1;

	if (!is_one_of(rest.data[0], "<["))
		return 0;
	while (end < rest.size && is_one_of(rest.data[end], "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"))
		end++;
	return end < rest.size && is_one_of(rest.data[end], ">]") && memchr(rest.data, '_', end) ? end + 1 : 0;
}

static bool has_code_symbol(struct slice line)
{
	for (size_t at = 0, taken; at < line.size; at += taken ? taken : 1) {
		taken = placeholder_bytes(slice_after(line, at));
		if (!taken && is_one_of(line.data[at], "[]<>"))
			return true;
	}
	return has_one_of(line, "={}|\\*^");
}

/* In a formula or a line of a program every byte counts. */
static size_t take_code_line(struct splitter *splitter, struct slice rest)
{
	struct slice line = slice_cut(&rest, '\n');
	bool indented = slice_starts_with(line, SLICE("  ")) || slice_starts_with(line, SLICE("\t"));

	if (has_one_of(line, "`") || (!indented && !has_code_symbol(line)))
		return 0;
	add(splitter, literal(TERM_CODE, line));
	return line.size;
}

static size_t take_space(struct slice rest)
{
	if (slice_starts_with(rest, SLICE("¿")) || slice_starts_with(rest, SLICE("¡")))
		return SLICE("¿").size;
	return (unsigned char)rest.data[0] <= ' ';
}

static void split(struct terms *terms, struct slice text)
{
	struct splitter splitter = {.terms = terms};

	for (size_t at = 0; at < text.size;) {
		struct slice rest = slice_after(text, at);
		size_t taken = !at || text.data[at - 1] == '\n' ? take_code_line(&splitter, rest) : 0;

		if (!taken)
			taken = take_space(rest);
		if (!taken && !letter_bytes(rest, 0))
			taken = take_quotation(&splitter, rest);
		at += taken ? taken : take_chunk(&splitter, rest);
	}
}

static enum language vote(const struct terms *terms, const struct lexicon *lexicon, enum lexicon_list list)
{
	unsigned votes[LANGUAGES] = {0}, winner = LANGUAGE_ENGLISH;

	for (unsigned language = 0; language < LANGUAGES; language++) {
		for (unsigned i = 0; i < terms->count; i++)
			votes[language] += lexicon_find(lexicon, LIST_TERMS, language, terms->list[i].meaning)->head ||
					   lexicon_find(lexicon, list, language, terms->list[i].meaning)->head;
		winner = votes[language] > votes[winner] ? language : winner;
	}
	return winner;
}

bool terms_split(struct terms *terms, const struct lexicon *lexicon, enum lexicon_list list, struct slice text)
{
	memset(terms, 0, offsetof(struct terms, list));
	if (text.size > TERMS_TEXT_BYTES_MAX)
		return false;
	terms->text = text;
	split(terms, text);
	terms->language = vote(terms, lexicon, list);
	return terms->count < TERMS_MAX;
}

/* Gives `term` the meaning of the longest phrase at `at`, and returns its word count. 0: not in the lexicon. */
static unsigned look_up(const struct terms *terms, const struct lexicon *lexicon, unsigned at, struct term *term)
{
	const struct lexeme *lexeme = NULL;
	unsigned words = 0;

	for (unsigned i = at; i < terms->count && terms->list[i].kind == TERM_WORD && !terms->list[i].acronym; i++) {
		lexeme = lexeme ? lexicon_follow(lexicon, lexeme, terms->list[i].meaning)
				: lexicon_find(lexicon, LIST_TERMS, terms->language, terms->list[i].meaning);
		if (lexeme->head) {
			term->text = lexeme_head(lexeme);
			term->meaning = seeded_hash(0, term->text);
			term->kind = lexeme->kind;
			words = i - at + 1;
		}
		if (!lexeme->begins_phrase)
			break;
	}
	return words;
}

/* The strictest kind that any language gives a word, since texts mix languages and the guess can be wrong. */
static enum term_kind terms_kind_of_word(const struct lexicon *lexicon, uint64_t word)
{
	enum term_kind kind = TERM_WORD;

	for (unsigned language = 0; language < LANGUAGES; language++) {
		const struct lexeme *lexeme = lexicon_find(lexicon, LIST_TERMS, language, word);

		if (lexeme->head && lexeme->kind < kind)
			kind = lexeme->kind;
	}
	return kind;
}

static unsigned classify_word(const struct terms *terms, const struct lexicon *lexicon, unsigned at, struct term *term)
{
	unsigned words = look_up(terms, lexicon, at, term);

	if (!words)
		term->kind = terms_kind_of_word(lexicon, term->meaning);
	return words ? words : 1;
}

static bool spells(const struct term *term, struct slice word)
{
	return slice_equal_nocase(term->text, word);
}

/* Instructions are the same for "my router" as for "a router". "What is my PIN" is not "What is a PIN". */
static bool is_filler(const struct terms *terms, const struct term *term)
{
	return term->kind == TERM_FILLER ||
	       (term->kind == TERM_CONTRAST && spells(term, SLICE("my")) && spells(terms->list, SLICE("how_to")));
}

/* False: the text is about its own wording. */
static bool classify(struct terms *terms, const struct lexicon *lexicon)
{
	bool after_number = false;
	unsigned kept = 0;

	for (unsigned at = 0; at < terms->count;) {
		struct term term = terms->list[at];
		bool is_word = term.kind == TERM_WORD;

		at += is_word ? classify_word(terms, lexicon, at, &term) : 1;
		if (is_word && term.kind == TERM_QUOTE)
			return false;
		if (after_number && term.kind == TERM_WORD && term.text.size <= UNIT_SYMBOL_BYTES_MAX)
			term = literal(TERM_UNIT, term.text); /* case matters: 5 Mb is not 5 MB */
		after_number = !is_word && term.kind == TERM_NUMBER;
		if (!is_filler(terms, &term))
			terms->list[kept++] = term;
	}
	terms->count = kept;
	return true;
}

static void reverse(struct term *begin, struct term *end)
{
	for (; end - begin > 1; begin++) {
		struct term last = *--end;

		*end = *begin;
		*begin = last;
	}
}

/* "... difference between A and B" asks the same in either order, where A and B are plain words. */
static void sort_comparison(struct terms *terms)
{
	struct term *end = terms->list + terms->count, *conjunction = NULL, *first = end;

	for (; first > terms->list + 1 && !spells(first - 1, SLICE("between")); first--) {
		if (!conjunction && spells(first - 1, SLICE("and")))
			conjunction = first - 1;
		else if (first[-1].kind != TERM_WORD)
			return;
	}
	if (!conjunction || conjunction + 1 == end || first < terms->list + 2 ||
		!slice_starts_with(first[-2].text, SLICE("difference")) || first->meaning <= conjunction[1].meaning)
		return;
	reverse(first, conjunction);
	reverse(conjunction + 1, end);
	reverse(first, end);
}

bool terms_read(struct terms *terms, const struct lexicon *lexicon, struct slice text)
{
	if (!terms_split(terms, lexicon, LIST_TERMS, text))
		return false;
	if (!classify(terms, lexicon)) {
		terms->list[0] = literal(TERM_QUOTE, text);
		terms->count = 1;
	}
	sort_comparison(terms);
	for (const struct term *term = terms->list; term < terms->list + terms->count; term++)
		if (term->kind < TERM_WORD)
			digest(&terms->digests[term->kind], term);
	return terms->count > 0;
}
