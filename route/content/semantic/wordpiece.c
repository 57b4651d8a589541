/* One pass over the characters, which gathers a word at a time: see wordpiece.h. */
#include "route/content/semantic/wordpiece.h"

#include "core/seeded_hash.h"
#include "core/text.h"
#include "core/utf8.h"

enum { NO_PIECE = -1, PAD = 0, UNK = 100, CLS, SEP, MASK };
enum { WORD_CHARACTERS_MAX = 100, ITSELF = 1 };

struct reader {
	const struct wordpiece *wordpiece;
	int32_t *tokens;
	unsigned count;
	size_t word_bytes, word_characters;
	char word[4 * WORD_CHARACTERS_MAX];
};

static bool is_full(const struct reader *reader)
{
	return reader->count == WORDPIECE_TOKENS_MAX - 1;
}

static void add_token(struct reader *reader, int32_t token)
{
	if (!is_full(reader))
		reader->tokens[reader->count++] = token;
}

static int32_t find_piece(const struct wordpiece *wordpiece, uint64_t hash)
{
	for (unsigned i = 0; i < WORDPIECE_SLOTS; i++) {
		uint64_t slot = wordpiece->slots[(hash + i) % WORDPIECE_SLOTS];

		if (!slot)
			break;
		if (slot / WORDPIECE_SLOTS == hash / WORDPIECE_SLOTS && slot % WORDPIECE_SLOTS < WORDPIECE_PIECES)
			return (int32_t)(slot % WORDPIECE_SLOTS);
	}
	return NO_PIECE;
}

/* Finds the longest piece of the word at *at, and moves *at behind it. */
static int32_t take_piece(const struct reader *reader, size_t *at)
{
	uint64_t hash = *at ? seeded_hash(1, SLICE("##")) : 1;
	int32_t longest = NO_PIECE;

	for (size_t end = *at; end < reader->word_bytes;) {
		int32_t piece;

		hash = seeded_hash(hash, slice_of(&reader->word[end++], 1));
		piece = find_piece(reader->wordpiece, hash);
		if (piece == NO_PIECE)
			continue;
		longest = piece;
		*at = end;
	}
	return longest;
}

/* A word that is too long, or that the pieces cannot spell to its end, is unknown as a whole. */
static void end_word(struct reader *reader)
{
	bool known = reader->word_characters <= WORD_CHARACTERS_MAX;
	unsigned count_before = reader->count;

	for (size_t at = 0; known && at < reader->word_bytes;) {
		int32_t piece = take_piece(reader, &at);

		known = piece != NO_PIECE;
		add_token(reader, piece);
	}
	if (!known) {
		reader->count = count_before;
		add_token(reader, UNK);
	}
	reader->word_bytes = reader->word_characters = 0;
}

static void extend_word(struct reader *reader, struct slice bytes)
{
	for (size_t i = 0; i < bytes.size; i++) {
		reader->word_characters += !utf8_continues(bytes.data[i]);
		if (reader->word_bytes < sizeof(reader->word))
			reader->word[reader->word_bytes++] = bytes.data[i];
	}
}

static const struct wordpiece_rule *rule_of(const struct wordpiece *wordpiece, struct slice character)
{
	uint32_t code = (unsigned char)character.data[0] & (0xff >> character.size);
	unsigned at = 0;

	for (size_t i = 1; i < character.size; i++)
		code = code << 6 | (character.data[i] & 0x3f);
	for (unsigned step = WORDPIECE_RULES / 2; step; step /= 2)
		at += wordpiece->rules[at + step].first <= code ? step : 0;
	return &wordpiece->rules[at];
}

/* This and the next return how many bytes they have read. */
static size_t read_character(struct reader *reader, struct slice text)
{
	struct slice character = slice_of(text.data, text_utf8_bytes(text.data, text.size));
	const struct wordpiece_rule *rule;

	if (!character.size)
		return 1;
	rule = rule_of(reader->wordpiece, character);
	for (size_t i = 0; i < sizeof(rule->text) && rule->text[i]; i++) {
		if (rule->text[i] == ' ')
			end_word(reader);
		else
			extend_word(reader, rule->text[i] == ITSELF ? character : slice_of(&rule->text[i], 1));
	}
	return character.size;
}

static size_t read_special_token(struct reader *reader, struct slice text)
{
	static const struct {
		struct slice name;
		int32_t token;
	} specials[] = {{SLICE_INIT("[PAD]"), PAD}, {SLICE_INIT("[UNK]"), UNK}, {SLICE_INIT("[CLS]"), CLS},
		{SLICE_INIT("[SEP]"), SEP}, {SLICE_INIT("[MASK]"), MASK}};

	for (size_t i = 0; i < countof(specials); i++) {
		if (!slice_starts_with(text, specials[i].name))
			continue;
		end_word(reader);
		add_token(reader, specials[i].token);
		return specials[i].name.size;
	}
	return 0;
}

unsigned wordpiece_tokenize(
	const struct wordpiece *wordpiece, struct slice text, int32_t tokens[static WORDPIECE_TOKENS_MAX])
{
	struct reader reader = {.wordpiece = wordpiece, .tokens = tokens};

	add_token(&reader, CLS);
	while (text.size && !is_full(&reader)) {
		size_t bytes = read_special_token(&reader, text);

		text = slice_after(text, bytes ? bytes : read_character(&reader, text));
	}
	end_word(&reader);
	tokens[reader.count] = SEP;
	return reader.count + 1;
}
