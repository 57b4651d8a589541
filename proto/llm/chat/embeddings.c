/* Embeddings between OpenAI's dialect and others: see embeddings.h. */
#include "proto/llm/chat/embeddings.h"

#include "core/base64.h"
#include "proto/json/vectors.h"

#include <endian.h>
#include <float.h>
#include <math.h>

#define INVALID SLICE("invalid_value")

/* ---- requests ----------------------------------------------------------------------------------------------- */

json_ref embeddings_input(const struct json_parser *p, uint32_t number)
{
	json_ref inputs = json_member(p, 0, SLICE("input")), input = inputs;

	if (json_type(p, inputs) == JSON_ARRAY)
		input = json_first(p, inputs);
	for (uint32_t i = 0; i < number; i++)
		input = json_next(p, input);
	return input;
}

static int read_input(const struct json_parser *p, struct embeddings *request, struct api_problem *problem)
{
	json_ref value = json_member(p, 0, SLICE("input"));

	if (!chat_given(p, value) || (json_type(p, value) != JSON_STRING && json_type(p, value) != JSON_ARRAY))
		return chat_refuse(problem, SLICE("invalid_type"),
			SLICE("'input' has to be a string or an array of strings."), SLICE("input"));
	request->input_count = json_type(p, value) == JSON_ARRAY ? json_count(p, value) : 1;
	if (!request->input_count)
		return chat_refuse(
			problem, INVALID, SLICE("'input' is empty. Send at least one text."), SLICE("input"));
	value = embeddings_input(p, 0);
	for (uint32_t i = 0; i < request->input_count; i++, value = json_next(p, value))
		if (json_type(p, value) != JSON_STRING)
			return chat_refuse(problem, SLICE("unsupported_feature"),
				SLICE("This model's provider accepts only text, not tokens: send strings in 'input'."),
				SLICE("input"));
	request->count = request->input_count;
	return 0;
}

static int read_format(const struct json_parser *p, struct embeddings *request, struct api_problem *problem)
{
	json_ref value = json_member(p, 0, SLICE("encoding_format"));
	struct slice word = chat_member_text(p, 0, SLICE("encoding_format"));

	request->base64 = slice_equal(word, SLICE("base64"));
	if (!chat_given(p, value) || request->base64 || slice_equal(word, SLICE("float")))
		return 0;
	return chat_refuse(
		problem, INVALID, SLICE("'encoding_format' has to be float or base64."), SLICE("encoding_format"));
}

/* Google's task types, and the input types of Cohere, Voyage and NVIDIA. The first row that fits holds. */
enum { TASK_TYPE, INPUT_TYPE };
/*
 * Google's task type and Cohere's input type are translated into each other for queries, documents, classification and
 * clustering. Cohere's default is search_document.
 */
static const struct slice purposes[][2] = {
	{SLICE_INIT("RETRIEVAL_QUERY"), SLICE_INIT("search_query")},
	{SLICE_INIT("RETRIEVAL_DOCUMENT"), SLICE_INIT("search_document")},
	{SLICE_INIT("CLASSIFICATION"), SLICE_INIT("classification")},
	{SLICE_INIT("CLUSTERING"), SLICE_INIT("clustering")},
	{SLICE_INIT("RETRIEVAL_QUERY"), SLICE_INIT("query")},
	{SLICE_INIT("RETRIEVAL_DOCUMENT"), SLICE_INIT("document")},
	{SLICE_INIT("RETRIEVAL_DOCUMENT"), SLICE_INIT("passage")},
};

/* Returns the purpose in the words of that column. NULL data: it has none. */
static struct slice purpose_as(unsigned column, struct slice purpose)
{
	for (size_t i = 0; i < sizeof(purposes) / sizeof(purposes[0]); i++)
		if (slice_equal_nocase(purpose, purposes[i][TASK_TYPE]) ||
			slice_equal_nocase(purpose, purposes[i][INPUT_TYPE]))
			return purposes[i][column];
	return SLICE_NONE;
}

/* What some dialect has among its `options`, and the names of `dimensions` at OpenAI, Google, Cohere and Mistral. */
static const char *const own_options[] = {"title", "auto_truncate", "truncate", "max_tokens", "normalize", NULL};
/*
 * `output_dimensionality` and `output_dimension` are other names of `dimensions`. Only Google takes `title`, Vertex AI
 * `auto_truncate`, Cohere `truncate` and (except at Bedrock) `max_tokens`, and Titan `normalize`.
 */
static const char *const size_names[] = {"dimensions", "output_dimensionality", "output_dimension", NULL};

bool embeddings_takes_option(const struct embeddings_dialect *dialect, struct slice name)
{
	if (slice_equal(name, SLICE("task_type")))
		return dialect->takes_input_type || dialect->takes_gemini_options;
	return slice_is_among(name, dialect->options) || slice_is_among(name, size_names);
}

/* The provider's own member wins. A purpose that has no equal there is dropped. */
static void fit_purpose(const struct embeddings_dialect *dialect, struct embeddings *request, struct chat *dropped)
{
	const struct slice task = request->task_type, input = request->input_type;
	bool uses_task = dialect->takes_gemini_options, uses_input = dialect->takes_input_type;

	if (dialect->takes_gemini_options && !task.data) {
		request->task_type = purpose_as(TASK_TYPE, input);
		uses_input = request->task_type.data;
	} else if (dialect->takes_input_type && !input.data) {
		request->input_type = purpose_as(INPUT_TYPE, task);
		uses_task = request->input_type.data;
	}
	if (task.data && !uses_task)
		chat_drop(dropped, SLICE("task_type"));
	if (input.data && !uses_input)
		chat_drop(dropped, SLICE("input_type"));
}

static void fit_gemini_options(const struct json_parser *p, const struct embeddings_dialect *dialect,
	struct embeddings *request, struct chat *dropped)
{
	json_ref options = json_member(p, 0, SLICE(EMBEDDINGS_GEMINI_OPTIONS));

	if (!json_is(p, options, JSON_OBJECT) || (dialect && dialect->takes_gemini_options))
		return;
	if (dialect && dialect->takes_input_type && !request->input_type.data)
		request->input_type = purpose_as(INPUT_TYPE, chat_member_text(p, options, SLICE("taskType")));
	for (json_ref m = json_first(p, options); m != JSON_NONE; m = json_next(p, m))
		if (!request->input_type.data || !slice_equal(json_key(p, m), SLICE("taskType")))
			chat_drop(dropped, json_key(p, m));
}

void embeddings_fit_options(const struct json_parser *p, const struct embeddings_dialect *dialect,
	struct embeddings *request, struct chat *dropped)
{
	if (dialect)
		fit_purpose(dialect, request, dropped);
	for (json_ref m = json_first(p, 0); dialect && m != JSON_NONE; m = json_next(p, m))
		if (slice_is_among(json_key(p, m), own_options) && !slice_is_among(json_key(p, m), dialect->options) &&
			chat_given(p, m))
			chat_drop(dropped, json_key(p, m));
	fit_gemini_options(p, dialect, request, dropped);
}

static int read_task_type(const struct json_parser *p, struct embeddings *request, struct api_problem *problem)
{
	if (!chat_given(p, json_member(p, 0, SLICE("task_type"))))
		return 0;
	request->task_type = chat_member_text(p, 0, SLICE("task_type"));
	if (request->task_type.size)
		return 0;
	return chat_refuse(problem, SLICE("invalid_type"),
		SLICE("'task_type' has to be a string like RETRIEVAL_DOCUMENT or RETRIEVAL_QUERY."), SLICE("task_type"));
}

static int read_input_type(const struct json_parser *p, struct embeddings *request, struct api_problem *problem)
{
	json_ref value = json_member(p, 0, SLICE("input_type"));

	if (!chat_given(p, value))
		return 0;
	request->input_type = chat_member_text(p, 0, SLICE("input_type"));
	if (request->input_type.size)
		return 0;
	return chat_refuse(problem, SLICE("invalid_type"),
		SLICE("'input_type' has to be a string like search_document or search_query."), SLICE("input_type"));
}

static int read_dimensions(const struct json_parser *p, struct embeddings *request, struct api_problem *problem)
{
	for (const char *const *name = size_names; *name && !request->dimensions; name++) {
		json_ref value = json_member(p, 0, slice_of_string(*name));

		if (chat_given(p, value) && (!json_integer(p, value, &request->dimensions) || request->dimensions < 1 ||
						    request->dimensions > INT32_MAX))
			return chat_refuse(problem, INVALID, SLICE("The number of dimensions has to be a positive integer."),
				slice_of_string(*name));
	}
	return 0;
}

static void note_rest(const struct json_parser *p, struct chat *dropped)
{
	static const char *const known[] = {"model", "input", "encoding_format", "task_type", "input_type",
		"x-routing-hints", "x-fallback-chain", EMBEDDINGS_GEMINI_OPTIONS, NULL};

	for (json_ref m = json_first(p, 0); m != JSON_NONE; m = json_next(p, m))
		if (!slice_is_among(json_key(p, m), known) && !slice_is_among(json_key(p, m), own_options) &&
			!slice_is_among(json_key(p, m), size_names) && chat_given(p, m))
			chat_drop(dropped, json_key(p, m));
}

int embeddings_read_request(
	const struct json_parser *p, struct embeddings *request, struct chat *dropped, struct api_problem *problem)
{
	int err;

	*request = (struct embeddings){0};
	err = read_input(p, request, problem);
	if (!err)
		err = read_format(p, request, problem);
	if (!err)
		err = read_dimensions(p, request, problem);
	if (!err)
		err = read_input_type(p, request, problem);
	if (!err)
		err = read_task_type(p, request, problem);
	note_rest(p, dropped);
	return err;
}

/* ---- answers ------------------------------------------------------------------------------------------------ */

/* Floats of 32 bits, lowest byte first. False: a float cannot hold one of the numbers. */
static bool write_base64(struct slice numbers, struct text *t)
{
	enum { GROUP_FLOATS = 48 }; /* a multiple of three, so that only the last group is padded */
	uint32_t group[GROUP_FLOATS];
	double values[GROUP_FLOATS];
	size_t count;

	text_char(t, '"');
	do {
		count = json_cut_numbers(&numbers, values, GROUP_FLOATS);
		for (size_t i = 0; i < count; i++) {
			if (fabs(values[i]) > (double)FLT_MAX)
				return false;
			memcpy(&group[i], &(float){(float)values[i]}, sizeof(float));
			group[i] = htole32(group[i]);
		}
		base64_encode(t, slice_of(group, count * sizeof(group[0])));
	} while (count == GROUP_FLOATS);
	text_char(t, '"');
	return true;
}

static int write_vector(const struct json_parser *p, json_ref list, uint32_t index, bool base64, struct text *t)
{
	const struct slice numbers = json_numbers(p, list);

	if (!numbers.data)
		return -EPROTO;
	text_append(t, index ? ",{" : "{", "\"object\":\"embedding\",\"index\":", index, ",\"embedding\":");
	if (!base64)
		text_add(t, json_raw(p, list));
	else if (!write_base64(numbers, t))
		return -EPROTO;
	text_char(t, '}');
	return 0;
}

static json_ref follow(const struct json_parser *p, json_ref value, const char *const *path)
{
	for (unsigned i = 0; i < EMBEDDINGS_PATH_STEPS && path[i]; i++)
		value = json_member(p, value, slice_of_string(path[i]));
	return value;
}

int embeddings_write_vectors(const struct json_parser *p, const struct embeddings_dialect *dialect,
	const struct embeddings *request, struct text *t)
{
	json_ref vectors = follow(p, 0, dialect->vectors);
	uint32_t count = 0;
	int err = 0;

	if (vectors == JSON_NONE || json_type(p, vectors) != JSON_ARRAY)
		return -EPROTO;
	if (dialect->one_vector)
		return request->count == 1 ? write_vector(p, vectors, request->first, request->base64, t) : -EPROTO;
	for (json_ref v = json_first(p, vectors); v != JSON_NONE && !err; v = json_next(p, v))
		err = write_vector(p, follow(p, v, dialect->numbers), request->first + count++, request->base64, t);
	return err || count != request->count ? -EPROTO : 0;
}

void embeddings_open_answer(struct text *body)
{
	text_literal(body, "{\"object\":\"list\",\"data\":[");
}

void embeddings_close_answer(const struct chat_frame *frame, struct text *body)
{
	text_append(body, "],\"model\":", frame->model_json);
	text_append(body, ",\"usage\":{\"prompt_tokens\":", frame->usage.prompt_tokens);
	text_append(body, ",\"total_tokens\":", frame->usage.prompt_tokens, "}");
	chat_write_frame_members(frame, body);
	text_char(body, '}');
}

/* ---- OpenAI's own, of servers that know no base64 -------------------------------------------------------------- */

bool embeddings_want_base64(const struct json_parser *p)
{
	return slice_equal(chat_member_text(p, 0, SLICE("encoding_format")), SLICE("base64"));
}

uint32_t embeddings_count_numbers(const struct json_parser *p)
{
	json_ref data = json_member(p, 0, SLICE("data"));
	json_ref numbers = json_member(p, chat_first(p, data), SLICE("embedding"));

	return json_is(p, numbers, JSON_ARRAY) ? json_count(p, data) : 0;
}

const struct embeddings_dialect embeddings_numbers = {.vectors = {"data"}, .numbers = {"embedding"}};
