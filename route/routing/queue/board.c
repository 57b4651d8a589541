/* See board.h. A slot holds a line and two flags, or 0. */
#include "route/routing/queue/board.h"

#include <stddef.h>

#define CONTENDED UINT64_C(1)
#define FREED UINT64_C(2)

enum { FLAG_BITS = 2 };

static _Atomic uint64_t *row_of(struct queue_board *board, uint64_t line)
{
	return board->rows[line * UINT64_C(0x9e3779b97f4a7c15) >> (64 - BOARD_ROW_BITS)];
}

/* Line 0 finds a free slot. NULL: there is none. */
static _Atomic uint64_t *find(_Atomic uint64_t *row, uint64_t line, uint64_t *word)
{
	for (unsigned i = 0; i < BOARD_ROW_SLOTS; i++) {
		*word = atomic_load(&row[i]);
		if (*word >> FLAG_BITS == line)
			return &row[i];
	}
	return NULL;
}

enum line_state board_read(struct queue_board *board, uint64_t line)
{
	uint64_t word;

	if (!find(row_of(board, line), line, &word))
		return LINE_EMPTY;
	return word & CONTENDED ? LINE_CONTENDED : LINE_HELD;
}

bool board_mark_freed(struct queue_board *board, uint64_t line)
{
	uint64_t word;
	_Atomic uint64_t *slot = find(row_of(board, line), line, &word);

	while (slot && word >> FLAG_BITS == line && !(word & FREED))
		if (atomic_compare_exchange_weak(slot, &word, word | FREED))
			return true;
	return false;
}

void board_write(struct queue_board *board, uint64_t line, enum line_state state)
{
	uint64_t word, flag = state == LINE_CONTENDED ? CONTENDED : 0;
	_Atomic uint64_t *row = row_of(board, line), *slot = find(row, line, &word);

	if (slot && state == LINE_EMPTY)
		atomic_store(slot, 0);
	else if (slot && (word & CONTENDED) != flag)
		atomic_fetch_xor(slot, CONTENDED);
	else if (!slot && state != LINE_EMPTY && (slot = find(row, 0, &word)))
		atomic_store(slot, line << FLAG_BITS | flag);
}

bool board_take_freed(struct queue_board *board, uint64_t line)
{
	uint64_t word;
	_Atomic uint64_t *slot = find(row_of(board, line), line, &word);

	if (!slot || !(word & FREED))
		return false;
	atomic_fetch_and(slot, ~FREED);
	return true;
}
