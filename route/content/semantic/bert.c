/* Each layer is a graph of its own in the same memory, which so stays in the processor's cache: see bert.h. */
#include "route/content/semantic/bert.h"

#include <assert.h>
#include <ggml-cpu.h>
#include <math.h>
#include <stdlib.h>

#ifdef __x86_64__
#include <cpuid.h>
#endif

enum { HEAD_DIMENSIONS = BERT_DIMENSIONS / BERT_HEADS, GRAPH_NODES_MAX = 64 };
enum { GRAPH_BYTES = 12 << 20 }; /* A layer needs 9 MiB for the longest text. Only what is used takes memory. */

#define NORM_EPSILON 1e-12f

struct bert {
	const struct bert_weights *weights;
	struct ggml_context *context;
	void *graph_memory;
	float states[WORDPIECE_TOKENS_MAX][BERT_DIMENSIONS]; /* one layer's output, and the next one's input */
};

typedef struct ggml_tensor *tensor;

/* tools/build/setup/ggml.mk compiles the library for these, and product.c uses them too. */
const char *bert_obstacle(void)
{
#ifdef __x86_64__
	unsigned a, b, c, d;

	if (!__builtin_cpu_supports("avx2") || !__get_cpuid(1, &a, &b, &c, &d) || !(c & bit_FMA) || !(c & bit_F16C))
		return "this processor lacks AVX2, FMA or F16C";
#endif
	return NULL;
}

struct bert *bert_open(const struct bert_weights *weights)
{
	struct bert *bert = malloc(sizeof(*bert));
	void *memory = aligned_alloc(GGML_MEM_ALIGN, GRAPH_BYTES);

	if (!bert || !memory) {
		free(bert);
		free(memory);
		return NULL;
	}
	bert->weights = weights;
	bert->graph_memory = memory;
	bert->context = ggml_init((struct ggml_init_params){.mem_size = GRAPH_BYTES, .mem_buffer = memory});
	return bert;
}

void bert_close(struct bert *bert)
{
	if (!bert)
		return;
	ggml_free(bert->context);
	free(bert->graph_memory);
	free(bert);
}

/* A tensor over memory that the graph only reads. */
static tensor over(struct ggml_context *g, enum ggml_type type, const void *data, int64_t columns, int64_t rows)
{
	tensor made;

	ggml_set_no_alloc(g, true);
	made = ggml_new_tensor_2d(g, type, columns, rows);
	ggml_set_no_alloc(g, false);
	made->data = (void *)(uintptr_t)data;
	return made;
}

static tensor add_row(struct ggml_context *g, tensor x, const float *row)
{
	return ggml_add_inplace(g, x, over(g, GGML_TYPE_F32, row, x->ne[0], 1));
}

#ifdef __x86_64__
static void compute_product(tensor result, int thread, int threads, void *row_sums)
{
	tensor matrix = result->src[0], x = result->src[1], scratch = result->src[2];

	assert(thread == 0 && threads == 1);
	product_compute(&(struct product){.matrix = matrix->data,
		.row_sums = row_sums,
		.rows = matrix->ne[1],
		.columns = matrix->ne[0],
		.count = x->ne[1],
		.inputs = x->data,
		.outputs = result->data,
		.scratch = scratch->data});
}

static tensor multiply(struct ggml_context *g, tensor matrix, const float *row_sums, tensor x)
{
	size_t scratch_bytes = product_scratch_bytes(x->ne[1], x->ne[0]);
	tensor sources[] = {matrix, x, ggml_new_tensor_2d(g, GGML_TYPE_I8, scratch_bytes, 1)};

	return ggml_custom_4d(g, GGML_TYPE_F32, matrix->ne[1], x->ne[1], 1, 1, sources, 3, compute_product, 1,
		(void *)(uintptr_t)row_sums);
}
#else
static tensor multiply(struct ggml_context *g, tensor matrix, const float *, tensor x)
{
	return ggml_mul_mat(g, matrix, x);
}
#endif

static tensor dense(struct ggml_context *g, tensor x, const void *weights, const float *row_sums, const float *biases,
	int64_t outputs)
{
	return add_row(g, multiply(g, over(g, GGML_TYPE_Q8_0, weights, x->ne[0], outputs), row_sums, x), biases);
}

#define DENSE(g, x, part)                                                                                              \
	dense(g, x, (part).weights, (part).row_sums, (part).biases, sizeof((part).biases) / sizeof(float))

/* Overwrites `x`. */
static tensor add_and_normalise(struct ggml_context *g, tensor x, tensor added, const struct bert_norm *norm)
{
	x = ggml_norm_inplace(g, ggml_add_inplace(g, x, added), NORM_EPSILON);
	x = ggml_mul_inplace(g, x, over(g, GGML_TYPE_F32, norm->weights, BERT_DIMENSIONS, 1));
	return add_row(g, x, norm->biases);
}

/* The queries (0), keys (1) or values (2), by head, then by token. */
static tensor heads(struct ggml_context *g, tensor all, unsigned part)
{
	return ggml_view_3d(g, all, HEAD_DIMENSIONS, all->ne[1], BERT_HEADS, all->nb[1],
		HEAD_DIMENSIONS * sizeof(float), part * BERT_DIMENSIONS * sizeof(float));
}

static tensor attend(struct ggml_context *g, tensor all)
{
	tensor scores = ggml_mul_mat(g, heads(g, all, 1), ggml_cont(g, heads(g, all, 0)));
	tensor shares = ggml_soft_max_ext_inplace(g, scores, NULL, 1 / sqrtf(HEAD_DIMENSIONS), 0);
	tensor mixed = ggml_mul_mat(g, ggml_cont(g, ggml_permute(g, heads(g, all, 2), 1, 0, 2, 3)), shares);

	return ggml_cont_2d(g, ggml_permute(g, mixed, 0, 2, 1, 3), BERT_DIMENSIONS, all->ne[1]);
}

static tensor transform(struct ggml_context *g, tensor x, const struct bert_layer *layer)
{
	tensor attended = DENSE(g, attend(g, DENSE(g, x, layer->query_key_value)), layer->attended), inner;

	x = add_and_normalise(g, attended, x, &layer->attended_norm);
	inner = ggml_gelu_inplace(g, DENSE(g, x, layer->inner));
	return add_and_normalise(g, DENSE(g, inner, layer->output), x, &layer->output_norm);
}

static tensor embed(struct ggml_context *g, const struct bert_weights *weights, const int32_t *tokens, unsigned count)
{
	tensor pieces = over(g, GGML_TYPE_Q8_0, weights->pieces, BERT_DIMENSIONS, WORDPIECE_PIECES);
	tensor positions = over(g, GGML_TYPE_F32, weights->positions, BERT_DIMENSIONS, count);

	return add_and_normalise(
		g, ggml_get_rows(g, pieces, over(g, GGML_TYPE_I32, tokens, count, 1)), positions, &weights->norm);
}

static void compute_states(struct bert *bert, tensor result)
{
	struct ggml_cgraph *graph = ggml_new_graph_custom(bert->context, GRAPH_NODES_MAX, false);
	enum ggml_status status;

	ggml_build_forward_expand(graph, result);
	status = ggml_graph_compute_with_ctx(bert->context, graph, 1);
	assert(status == GGML_STATUS_SUCCESS);
	memcpy(bert->states, result->data, result->ne[1] * sizeof(bert->states[0]));
	ggml_reset(bert->context);
}

bool bert_run(struct bert *bert, const int32_t *tokens, unsigned count, const atomic_bool *cancelled,
	float sum[static BERT_DIMENSIONS])
{
	struct ggml_context *g = bert->context;

	assert(count > 0 && count <= WORDPIECE_TOKENS_MAX);
	compute_states(bert, embed(g, bert->weights, tokens, count));
	for (unsigned i = 0; i < BERT_LAYERS; i++) {
		tensor states;

		if (cancelled && atomic_load(cancelled))
			return false;
		states = over(g, GGML_TYPE_F32, bert->states, BERT_DIMENSIONS, count);
		compute_states(bert, transform(g, states, &bert->weights->layers[i]));
	}
	for (unsigned token = 0; token < count; token++)
		for (unsigned i = 0; i < BERT_DIMENSIONS; i++)
			sum[i] += bert->states[token][i];
	return true;
}
