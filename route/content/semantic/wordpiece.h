/* BERT's uncased tokenizer: it cleans a text, cuts it into words, and spells each with the longest known pieces. Pure.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_WORDPIECE_H
#define ROUTE_CONTENT_SEMANTIC_WORDPIECE_H

#include "core/slice.h"

enum { WORDPIECE_PIECES = 30522, WORDPIECE_TOKENS_MAX = 256, WORDPIECE_SLOTS = 65536, WORDPIECE_RULES = 16384 };

struct wordpiece {
	/* Linear probing by seeded_hash(1, piece): the hash's upper 48 bits, then the piece's number. 0: free. */
	uint64_t slots[WORDPIECE_SLOTS];
	/* Sorted. Each says what replaces the characters from `first` up to the next rule's. */
	struct wordpiece_rule {
		uint32_t first;
		char text[12]; /* padded with 0; a space separates words, and 1 stands for the character itself */
	} rules[WORDPIECE_RULES];
};

/*
 * Returns the number of tokens, with [CLS] and [SEP]. It leaves out what does not fit, and bytes that are not UTF-8.
 * Every token is below WORDPIECE_PIECES, whatever the tables hold.
 */
unsigned wordpiece_tokenize(
	const struct wordpiece *wordpiece, struct slice text, int32_t tokens[static WORDPIECE_TOKENS_MAX]);

#endif
