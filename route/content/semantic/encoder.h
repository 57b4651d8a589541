/*
 * The sentence encoder: it turns a text into a vector that depends on its words and on their order. That takes
 * milliseconds, so the gateway calls it only through encoding.h. One thread at a time may use an encoder.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_ENCODER_H
#define ROUTE_CONTENT_SEMANTIC_ENCODER_H

#include "route/content/semantic/bert.h"
#include "route/content/semantic/vector.h"

#define ENCODER_MAGIC "tollenc2"

enum { ENCODER_DIMENSIONS = BERT_DIMENSIONS };

/* The file as tools/build/embedder/fetch_encoder writes it, little-endian. */
struct encoder_file {
	char magic[8];
	uint64_t checksum; /* the CRC-32 of the rest */
	struct wordpiece wordpiece;
	struct bert_weights weights;
};

struct encoder;

/*
 * Opens the model's file, and reads only its first bytes. A NULL path means the installed one. This and the next return
 * NULL, or why they failed.
 */
const char *encoder_open(struct encoder **encoder, const char *path);
const char *encoder_load(struct encoder *encoder); /* reads and checks the rest, unless it has done so */
void encoder_close(struct encoder *encoder);

/* After encoder_load(). False: another thread has set *cancelled (which may be NULL), or the weights give no number. */
bool encoder_embed(struct encoder *encoder, struct slice text, const atomic_bool *cancelled, struct vector *vector,
	int8_t memory[static ENCODER_DIMENSIONS]);

#endif
