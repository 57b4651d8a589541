/* One line of a batch's results: what became of its request, and what that costs. See job.h. */
#include "route/serve/batches/job.h"

#include "route/metering/money/price_names.h"
#include "route/metering/money/sale.h"
#include "route/providers/catalog/model_names.h"

#include <sys/param.h>

enum { UNREADABLE_NAME_BYTES = 512, STATUS_EXPIRED = 408 };

/*
 * A line that was not served has 408 if it expired, 499 if it was cancelled, and otherwise the provider's status.
 * Without one, an invalid request has 400 and any other failure 502.
 */
static uint16_t status_of_word(struct slice word)
{
	if (slice_contains(word, SLICE("cancel")))
		return STATUS_CLIENT_GONE;
	if (slice_contains(word, SLICE("expired")))
		return STATUS_EXPIRED;
	return slice_contains(word, SLICE("invalid")) ? 400 : 502;
}

static struct slice error_word(const struct json_parser *json, json_ref holder)
{
	json_ref error = json_member(json, holder, SLICE("error"));
	struct slice code = chat_member_text(json, error, SLICE("code"));

	return code.size ? code : chat_member_text(json, error, SLICE("type"));
}

static json_ref read_openai(const struct json_parser *json, struct result *result)
{
	json_ref response = json_member(json, 0, SLICE("response")), body = json_member(json, response, SLICE("body"));
	json_ref code = json_member(json, response, SLICE("status_code"));
	int64_t status;

	if (json_is(json, code, JSON_INTEGER) && json_integer(json, code, &status) && status >= 200 && status < 600) {
		result->status = (uint16_t)status;
		result->error_code = error_word(json, body);
	} else {
		result->error_code = error_word(json, 0);
		result->status = status_of_word(result->error_code);
	}
	return body;
}

static json_ref read_anthropic(const struct json_parser *json, struct result *result)
{
	json_ref outcome = json_member(json, 0, SLICE("result"));
	struct slice type = chat_member_text(json, outcome, SLICE("type"));
	struct slice word = error_word(json, json_member(json, outcome, SLICE("error")));

	result->error_code = word.size ? word : type;
	result->status = slice_equal(type, SLICE("succeeded")) ? 200 : status_of_word(result->error_code);
	return json_member(json, outcome, SLICE("message"));
}

struct slice result_read_id(const struct poll *poll, struct slice line)
{
	const struct request *request = poll->call.request;

	if (line.size > request->settings->http.max_body_bytes || json_try_parse(request->worker->json, line) < 0)
		return SLICE_NONE;
	return chat_member_text(request->worker->json, 0, SLICE("custom_id"));
}

struct result result_read(const struct poll *poll, struct slice line, struct arena *arena)
{
	const struct job_record *record = &poll->job->record;
	struct json_parser *json = poll->call.request->worker->json;
	struct result result = {.status = 200, .custom_id = result_read_id(poll, line)};
	json_ref response;

	result.unreadable = !result.custom_id.data;
	if (result.unreadable) {
		result.hash = job_line_hash(record, slice_of(line.data, MIN(line.size, UNREADABLE_NAME_BYTES)));
		return result;
	}
	result.hash = job_line_hash(record, result.custom_id);
	result.custom_id = arena_copy(arena, api_error_excerpt(result.custom_id, API_ERROR_NAME_BYTES_MAX));
	response = record->kind == OBJECT_OPENAI_BATCH ? read_openai(json, &result) : read_anthropic(json, &result);
	result.error_code = arena_copy(arena, api_error_excerpt(result.error_code, API_ERROR_NAME_BYTES_MAX));
	if (json_is(json, response, JSON_OBJECT))
		result.response = json_raw(json, response);
	return result;
}

/* ---- the cost ---- */

/* Where the job has stored no price, as one of an earlier release, the configuration's stands in. False: nor that. */
static bool find_rates(const struct poll *poll, struct slice stored, const struct price_settings *configured,
	struct price_settings *rates)
{
	if (job_price_decode(stored, rates) && rates->known)
		return true;
	if (configured)
		*rates = price_of_batch(configured, (struct way){0}, ulid_wall_ns(&poll->job->record.id));
	return configured != NULL;
}

/* A result may add a date to the name that its request gave. */
static bool find_advisor_rates(const struct poll *poll, struct slice name, struct price_settings *rates)
{
	struct slice advisors = poll->job->record.advisors, stored = job_advisor_price(advisors, name);

	return find_rates(poll, stored.size ? stored : job_advisor_price(advisors, model_name_without_date(name)),
		price_of_name(poll->call.request->settings, poll->transfer.option->deployment, name), rates);
}

struct line_sale {
	struct sale sale;
	const struct poll *poll;
	struct price_settings advisor;
};

/* A job stores no price but those of its models and their advisors. Others cost what they do at the booking. */
static const struct price_settings *rates_of_item(struct sale *sale, const struct usage_item *item)
{
	struct line_sale *line = container_of(sale, struct line_sale, sale);

	if (item->kind != USAGE_ITEM_ADVICE && item->kind != USAGE_ITEM_DRAWING)
		return sale->price;
	return find_advisor_rates(line->poll, item->model, &line->advisor) ? &line->advisor : NULL;
}

/* The configuration may have lost the model. */
static const struct model_traits *traits_of(const struct poll *poll, const struct model_settings *model)
{
	static const struct model_traits none;

	for (unsigned i = 0; model && i < model->deployment_count; i++)
		if (strcmp(model->deployments[i].provider_name, poll->transfer.option->provider->name) == 0)
			return &model->deployments[i].traits;
	return &none;
}

static void note_tokens(struct receipt *receipt, struct usage usage)
{
	receipt->prompt_tokens = usage.prompt_tokens;
	receipt->completion_tokens = usage.completion_tokens;
	receipt->cached_tokens = usage.cached_tokens;
	receipt->cache_write_tokens = usage.cache_write_tokens;
	receipt->reasoning_tokens = usage.reasoning_tokens;
}

/* A job stores the standard rates alone, so those of another speed or place come from the configuration. */
static void take_rates_of_way(
	const struct poll *poll, const struct model_settings *model, struct way way, struct price_settings *rates)
{
	if (model && model->price.known)
		*rates = price_of_batch(provider_price(model, poll->transfer.option->provider->name), way,
			ulid_wall_ns(&poll->job->record.id));
	else
		rates->incomplete = true;
}

/* False: the response does not say what it used, or no price is left for it. */
static bool read_cost(const struct poll *poll, const struct result *result, unsigned model, struct arena *arena,
	struct receipt *receipt, struct cost *cost)
{
	const struct job_record *record = &poll->job->record;
	const struct dialect *dialect = dialect_of_api(record->api);
	const struct model_settings *settings = poll->models[model].settings;
	struct json_parser *json = poll->call.request->worker->json;
	struct api_answer answer;
	struct usage_items items = {0};
	struct price_settings rates;
	struct line_sale line = {.poll = poll};

	if (!result->response.data || json_try_parse(json, result->response) < 0 ||
		dialect->read_answer(json, &answer) < 0)
		return false;
	if (answer.usage.itemized && (!dialect->read_items || dialect->read_items(json, arena, &items) < 0))
		items.incomplete = true;
	receipt->finish_reason = answer.finish_reason.size ? arena_copy(arena, answer.finish_reason) : SLICE_NONE;
	note_tokens(receipt, sale_counted_usage(&answer.usage, &items));
	if (!find_rates(poll, record->models[model].price,
		    settings ? provider_price(settings, poll->transfer.option->provider->name) : NULL, &rates) ||
		!(answer.usage.present || answer.usage.itemized || record->api == API_MODERATIONS))
		return false;
	if (answer.usage.way.speed || answer.usage.way.place)
		take_rates_of_way(poll, settings, answer.usage.way, &rates);
	answer.usage.way = (struct way){0}; /* the rates are those of its way already */
	line.sale = (struct sale){.usage = &answer.usage,
		.items = answer.usage.itemized ? &items : NULL,
		.traits = traits_of(poll, settings),
		.price = &rates,
		.price_of_item = rates_of_item,
		.fee_ppm = record->models[0].price.size ? record->fee_ppm : call_fee_ppm(&poll->call)};
	*cost = sale_cost(&line.sale, &receipt->items);
	return true;
}

void result_charge(const struct poll *poll, const struct result *result, unsigned model, struct arena *arena,
	struct receipt *receipt)
{
	const struct job_record *record = &poll->job->record;
	struct cost cost;

	receipt->status = result->status;
	if (result->status >= 300) {
		receipt->error = (struct receipt_error){
			.code = result->error_code.size ? result->error_code : SLICE("upstream_error"),
			.message = SLICE("The provider did not serve this line of the batch.")};
		return;
	}
	receipt->winner = receipt->model;
	receipt->service_tier = SLICE("batch");
	if (!read_cost(poll, result, model, arena, receipt, &cost)) {
		cost = (struct cost){
			.provider_nusd = record->models[model].reserved_nusd / MAX(poll->line_counts[model], 1),
			.incomplete = true};
		cost_items_add(&receipt->items, COST_RESERVED, 1, (uint64_t)cost.provider_nusd);
	}
	receipt->provider_cost_nusd = cost.provider_nusd;
	receipt->platform_fee_nusd = cost.fee_nusd;
	receipt->cost_incomplete = cost.incomplete;
	receipt->cost_source = cost.source;
}
