/*
 * The sentence encoder's thread, and the queues in front of it. Each index thread has a queue, and hands the encoder
 * one text at a time. Workspaces take turns, so one that floods the queue delays each text of another by one of its
 * own.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_ENCODING_H
#define ROUTE_CONTENT_SEMANTIC_ENCODING_H

#include "core/offload.h"
#include "route/content/semantic/encoder.h"
#include "route/content/semantic/index.h"

enum { ENCODING_WAITERS_MAX = 64 };  /* per workspace */
enum { ENCODING_BACKLOG_MAX = 256 }; /* per queue */

/* Its thread starts, and reads the model, when the first text comes. */
struct encoding_service {
	struct encoder *encoder;       /* NULL: there is none */
	_Atomic(const char *) problem; /* why it cannot be used; NULL: it can */
	atomic_bool hurry;             /* a lookup waits, so work that is done ahead gives way */
	struct shard thread;
};

/* The part of a workspace. */
struct encoding_line {
	struct semantic_index *index;
	struct list waiters, turn;
	unsigned count;
};

/* The part of a lookup. Set the members up to `given_up`. Both callbacks run on the index thread. */
struct encoding_waiter {
	struct question *question;
	size_t position; /* the entry that needs a vector, once the question has one */
	uint64_t deadline_ns;
	void (*progress)(struct encoding_waiter *waiter); /* It stays first in its line, or calls encoding_leave(). */
	void (*given_up)(struct encoding_waiter *waiter); /* It has left the line. */
	struct encoding_queue *queue;
	struct encoding_line *line; /* NULL: it is not waiting */
	struct list link;
	struct timer deadline;
	int8_t memory[ENCODER_DIMENSIONS]; /* of the question's vector */
};

struct encoding_queue {
	struct encoding_service *service;
	struct shard *shard;
	struct list turns;              /* the lines that have waiters */
	uint64_t ahead_due_ns;          /* paces the work that is done ahead */
	struct encoding_waiter *waiter; /* whose text the encoder has; NULL: nobody waits for it */
	struct encoding_line *line;     /* NULL: the encoder has no text of this queue */
	struct encoding_task {
		struct offload_job offload;
		bool ahead, of_question, succeeded, gave_way;
		size_t position, text_bytes;
		struct vector vector;
		char text[TERMS_TEXT_BYTES_MAX];
		int8_t memory[ENCODER_DIMENSIONS];
	} task;
	size_t backlog_first, backlog_end; /* They only rise. */
	struct encoding_entry {
		struct encoding_line *line;
		size_t position;
	} backlog[ENCODING_BACKLOG_MAX]; /* a ring of the entries to encode ahead */
};

/* `service` must be zeroed, and owns the encoder even if this fails. */
int encoding_open(struct encoding_service *service, struct encoder *encoder, struct spawner *spawner,
	unsigned ring_without, char *why, size_t why_bytes);
/* The caller first ends `thread` with shard_end(): after the index threads have stopped, and before they close. */
void encoding_close(struct encoding_service *service);

void encoding_queue_init(struct encoding_queue *queue, struct encoding_service *service, struct shard *shard);
void encoding_line_init(struct encoding_line *line, struct semantic_index *index);

/* False: the line is full. */
bool encoding_join(struct encoding_queue *queue, struct encoding_line *line, struct encoding_waiter *waiter);
void encoding_leave(struct encoding_waiter *waiter); /* accepts one that is not waiting */

/* Encodes the entry when no lookup waits, so that its first hit need not wait for two texts. */
void encoding_do_ahead(struct encoding_queue *queue, struct encoding_line *line, size_t position);

#endif
