/*
 * Shows all shards in which lines calls wait, and lets them mark that room was freed there. The queue's owner writes
 * it, and no reader takes a lock. A line whose row is full stays off the board: new calls may then overtake its waiting
 * ones, which find room only when they try again.
 */
#ifndef ROUTE_ROUTING_QUEUE_BOARD_H
#define ROUTE_ROUTING_QUEUE_BOARD_H

#include <stdatomic.h>
#include <stdint.h>

enum { BOARD_ROW_BITS = 11, BOARD_ROW_SLOTS = 8 };

/* Zeroed is empty. A line is any number from 1 to 2^62 - 1. */
struct queue_board {
	_Atomic uint64_t rows[1 << BOARD_ROW_BITS][BOARD_ROW_SLOTS];
};

enum line_state {
	LINE_EMPTY,
	LINE_HELD,     /* calls keep their seats here, but wait for something else */
	LINE_CONTENDED /* a call waits for room here */
};

/* Any thread. */
enum line_state board_read(struct queue_board *board, uint64_t line);
bool board_mark_freed(struct queue_board *board, uint64_t line); /* true: the owner has to be told */

/* The owner's thread. */
void board_write(struct queue_board *board, uint64_t line, enum line_state state);
bool board_take_freed(struct queue_board *board, uint64_t line);

#endif
