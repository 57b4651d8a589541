/*
 * The catalog as clients see it: models that a key may use, as OpenAI's clients expect them, as Anthropic's do where
 * a request names that API's version, and as Gemini's do.
 */
#include "route/serve/local/pages.h"

static uint64_t created_s(const struct request *request)
{
	return request->worker->services->started_wall_ns / 1000000000u;
}

/* The list has Anthropic's format and paging with this header, and Google's with x-goog-api-key. */
static bool is_anthropic(const struct request *request)
{
	return request_header(request, SLICE("anthropic-version")).size > 0;
}

static bool is_gemini(const struct request *request)
{
	return request->dialect == &dialect_gemini;
}

static struct model_index_viewer viewer_of(const struct request *request)
{
	return (struct model_index_viewer){request->key, request->workspace, &request->settings->routing.more};
}

static bool is_shown(const struct request *request, const struct model_settings *model)
{
	return model && model_index_shows(request->snapshot->model_index, viewer_of(request), model);
}

/* ---- pages of a list, as Anthropic's clients ask for them ----------------------------------------------------- */

/* Returns the value of a query parameter; empty if there is none. */
static struct slice parameter(struct request *request, struct slice wanted)
{
	for (struct slice rest = request->http->head.query, name, value;
		request_next_parameter(request, &rest, &name, &value);)
		if (slice_equal(name, wanted))
			return value;
	return SLICE_NONE;
}

static bool read_limit(struct slice text, unsigned *limit)
{
	enum { LIMIT_DEFAULT = 20, LIMIT_MAX = 1000, DIGITS_MAX = 4 };
	uint64_t number = LIMIT_DEFAULT;

	if (text.size && !slice_decimal(text, DIGITS_MAX, &number))
		return false;
	*limit = (unsigned)number;
	return number > 0 && number <= LIMIT_MAX;
}

/* Returns false if the cursor names a model that the list does not show. */
static bool read_cursor(struct request *request, struct slice name, const struct model_settings **model)
{
	struct slice id = parameter(request, name);

	*model = NULL;
	if (!id.size)
		return true;
	*model = model_index_find(request->snapshot->model_index, id);
	return is_shown(request, *model);
}

static void refuse_query(struct request *request, struct slice param, struct slice message)
{
	request_refuse_invalid(request, SLICE("invalid_query"), message, param);
}

static void answer_list(struct request *request, const struct model_index_page *page)
{
	enum { FRAME_BYTES = 1024 };
	const struct model_index *index = request->snapshot->model_index;
	unsigned model_count = request->settings->model_count;
	size_t capacity =
		FRAME_BYTES + (page->limit < model_count ? page->limit : model_count) * MODEL_INDEX_OBJECT_BYTES;
	struct text text = arena_text(&request->arena, capacity);

	if (is_gemini(request))
		model_index_print_gemini_list(index, viewer_of(request), page, &text);
	else
		model_index_print_messages_list(index, viewer_of(request), created_s(request), page, &text);
	request_answer_json(request, &text);
}

static void list_for_anthropic(struct request *request)
{
	const struct model_settings **order = (const struct model_settings **)arena_alloc(
		&request->arena, (request->settings->model_count + 1) * sizeof(*order));
	struct model_index_page page = {.order = order};

	if (!order) {
		request_refuse_memory(request);
		return;
	}
	model_index_order_for_messages(request->settings->model_index, order);
	if (!read_limit(parameter(request, SLICE("limit")), &page.limit))
		refuse_query(request, SLICE("limit"), SLICE("'limit' has to be a number from 1 to 1000."));
	else if (!read_cursor(request, SLICE("after_id"), &page.after))
		refuse_query(request, SLICE("after_id"), SLICE("'after_id' has to be the id of a model in the list."));
	else if (!read_cursor(request, SLICE("before_id"), &page.before))
		refuse_query(
			request, SLICE("before_id"), SLICE("'before_id' has to be the id of a model in the list."));
	else
		answer_list(request, &page);
}

/* Google lowers a size that is too large. A page's token is the name of the model before it. */
static void list_for_gemini(struct request *request)
{
	enum { SIZE_DEFAULT = 50, SIZE_MOST = 1000 };
	struct slice size = parameter(request, SLICE("pageSize"));
	struct model_index_page page = {0};
	uint64_t count = 0;

	if (size.size && !parameter_u64(size, &count)) {
		refuse_query(request, SLICE("pageSize"), SLICE("'pageSize' has to be a whole number."));
	} else if (!read_cursor(request, SLICE("pageToken"), &page.after)) {
		refuse_query(request, SLICE("pageToken"), SLICE("'pageToken' has to be a page's 'nextPageToken'."));
	} else {
		page.limit = !count ? SIZE_DEFAULT : count < SIZE_MOST ? (unsigned)count : SIZE_MOST;
		answer_list(request, &page);
	}
}

/* ---- pages ---------------------------------------------------------------------------------------------------- */

static void print_models(const struct request *request, struct text *text)
{
	model_index_print_list(request->snapshot->model_index, viewer_of(request), created_s(request),
		request->received_wall_ns, text);
}

static void page_models(struct request *request)
{
	if (is_gemini(request))
		list_for_gemini(request);
	else if (is_anthropic(request))
		list_for_anthropic(request);
	else
		request_answer_printed(request, MEDIA_JSON, print_models);
}

static void print_model(const struct request *request, struct text *text)
{
	const struct model_index *index = request->snapshot->model_index;
	const struct model_settings *model = model_index_find(index, request->argument);

	if (is_gemini(request))
		model_index_print_gemini_model(model, text);
	else if (is_anthropic(request))
		model_index_print_messages_model(index, model, created_s(request), text);
	else
		model_index_print_model(index, model, created_s(request), request->received_wall_ns, text);
}

static void page_model(struct request *request)
{
	request->argument = request_unescape(request, request->argument);
	if (is_shown(request, model_index_find(request->snapshot->model_index, request->argument)))
		request_answer_printed(request, MEDIA_JSON, print_model);
	else
		page_refuse(request, 404, SLICE("model_not_found"),
			SLICE("No model has this name. GET /v1/models lists them."), SLICE("model"));
}

static void print_infos(const struct request *request, struct text *text)
{
	model_index_print_infos(request->snapshot->model_index, viewer_of(request), request->received_wall_ns, text);
}

const struct route page_models_routes[] = {
	{HTTP_GET, SLICE_INIT("/v1/models"), ACCESS_KEY, SCOPE_MODELS, .handle = page_models},
	{HTTP_GET, SLICE_INIT("/v1/models/**"), ACCESS_KEY, SCOPE_MODELS, .handle = page_model},
	{HTTP_GET, SLICE_INIT("/v1/model/info"), ACCESS_KEY, SCOPE_MODELS, .handle = page_print, .print = print_infos},
	{HTTP_GET, SLICE_INIT("/v1beta/models"), ACCESS_KEY, SCOPE_MODELS, .handle = page_models},
	{HTTP_GET, SLICE_INIT("/v1beta/models/**"), ACCESS_KEY, SCOPE_MODELS, .handle = page_model},
	{0},
};
