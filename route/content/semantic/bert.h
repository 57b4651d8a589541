/*
 * The transformer of all-MiniLM-L6-v2, computed by ggml on the calling thread. Its shapes are fixed here, so no file
 * can give the library one that it would abort on. A program without ggml links bert_absent.c instead.
 */
#ifndef ROUTE_CONTENT_SEMANTIC_BERT_H
#define ROUTE_CONTENT_SEMANTIC_BERT_H

#include "route/content/semantic/product.h"
#include "route/content/semantic/wordpiece.h"

#include <stdatomic.h>

enum { BERT_DIMENSIONS = 384, BERT_INNER_DIMENSIONS = 1536, BERT_LAYERS = 6, BERT_HEADS = 12 };

#define BERT_MATRIX(name, outputs, inputs) struct product_block name[outputs][(inputs) / PRODUCT_BLOCK]
#define BERT_DENSE(outputs, inputs)                                                                                    \
	struct {                                                                                                       \
		BERT_MATRIX(weights, outputs, inputs);                                                                 \
		float row_sums[outputs], biases[outputs];                                                              \
	}

struct bert_norm {
	float weights[BERT_DIMENSIONS], biases[BERT_DIMENSIONS];
};

struct bert_weights {
	float positions[WORDPIECE_TOKENS_MAX][BERT_DIMENSIONS]; /* with the first segment's embedding added */
	struct bert_norm norm;
	struct bert_layer {
		BERT_DENSE(3 * BERT_DIMENSIONS, BERT_DIMENSIONS) query_key_value;
		BERT_DENSE(BERT_DIMENSIONS, BERT_DIMENSIONS) attended;
		struct bert_norm attended_norm;
		BERT_DENSE(BERT_INNER_DIMENSIONS, BERT_DIMENSIONS) inner;
		BERT_DENSE(BERT_DIMENSIONS, BERT_INNER_DIMENSIONS) output;
		struct bert_norm output_norm;
	} layers[BERT_LAYERS];
	BERT_MATRIX(pieces, WORDPIECE_PIECES, BERT_DIMENSIONS);
};

struct bert;

/* Says why this program cannot run the model on this processor; NULL: it can. Ask before any other call. */
const char *bert_obstacle(void);

struct bert *bert_open(const struct bert_weights *weights); /* borrows them; NULL: out of memory */
void bert_close(struct bert *bert);

/* Adds the output of each token to `sum`. False: another thread has set *cancelled, which is read after each layer. */
bool bert_run(struct bert *bert, const int32_t *tokens, unsigned count, const atomic_bool *cancelled,
	float sum[static BERT_DIMENSIONS]);

#endif
