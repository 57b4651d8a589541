/* What was asked of each model, and how its deployments did: see traffic.h. */
#include "route/admin/recommendations/traffic.h"

#include "route/serve/model/routing/sample.h"
#include "route/admin/what_if/outcome.h"
#include "route/admin/what_if/rows.h"

#include <sys/param.h>

static bool is_chat(const struct receipt *receipt)
{
	return api_traits[receipt->api].chat || receipt->api == API_ENDPOINT;
}

/* ---- who asks ---- */

static bool restrict_alike(const struct key_settings *a, const struct key_settings *b)
{
	if (a == b)
		return true;
	if (!a || !b || a->routing.given || b->routing.given || a->team_rules != b->team_rules ||
		a->models.count != b->models.count)
		return false;
	for (unsigned i = 0; i < a->models.count; i++)
		if (strcmp(a->models.list[i], b->models.list[i]) != 0)
			return false;
	return true;
}

static void add_caller(struct model_traffic *asked, const struct traffic_call *call, bool failed)
{
	const struct key_settings *key = call->key;
	const struct workspace_settings *workspace = call->workspace;
	struct caller_traffic *caller = asked->callers, *end = caller + asked->caller_count;

	if (key && !key->routing.given && !key->team_rules && key->models.count == 1 &&
		strcmp(key->models.list[0], "*") == 0)
		key = NULL;
	if (workspace && !workspace->routing.given && !workspace->residency)
		workspace = NULL;
	while (caller < end && !(caller->workspace == workspace && restrict_alike(caller->key, key)))
		caller++;
	if (caller == asked->callers + MODEL_CALLERS_MAX) {
		asked->more_callers = true;
		return;
	}
	asked->caller_count += caller == end;
	*caller = (struct caller_traffic){key, workspace, caller->failed + failed};
}

/* ---- simple requests ---- */

struct simple_sums traffic_simple(const struct simple_traffic *simple)
{
	double weight = simple->scored ? (double)simple->short_requests / (double)simple->scored : 0;
	struct simple_sums sums = simple->earlier_hours;

	sums.requests += weight * simple->scored_simple.requests;
	sums.prompt_tokens += weight * simple->scored_simple.prompt_tokens;
	sums.completion_tokens += weight * simple->scored_simple.completion_tokens;
	sums.cost_nusd += weight * simple->scored_simple.cost_nusd;
	return sums;
}

static void add_simple(struct simple_traffic *simple, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	struct input_request request = {0};
	struct input_chat chat = {0};
	uint64_t bucket;

	INPUTS_FIRST(&call->inputs, INPUT_REQUEST, &request);
	if (request.bytes / USAGE_BYTES_PER_TOKEN >= SAMPLE_SIMPLE_TOKENS_MAX)
		return;
	if (receipt->wall_ns / LIMIT_HOUR_NS != simple->hour)
		*simple = (struct simple_traffic){simple->samples, simple->unary_samples, traffic_simple(simple),
			.hour = receipt->wall_ns / LIMIT_HOUR_NS};
	simple->short_requests++;
	if (!INPUTS_FIRST(&call->inputs, INPUT_BUCKET, &bucket))
		return;
	simple->scored++;
	INPUTS_FIRST(&call->inputs, INPUT_CHAT, &chat);
	if (bucket != BUCKET_SIMPLE || chat.shape & SAMPLE_SHAPES_NOT_SIMPLE)
		return;
	simple->samples++;
	simple->unary_samples += !receipt->stream;
	simple->scored_simple.requests++;
	simple->scored_simple.prompt_tokens += (double)receipt->prompt_tokens;
	simple->scored_simple.completion_tokens += (double)receipt->completion_tokens;
	simple->scored_simple.cost_nusd += (double)receipt->provider_cost_nusd;
}

/* ---- failures ---- */

static bool blames_provider(uint64_t status)
{
	return status >= 500 || status == 429;
}

/* Whether the call would have gone on to a declared fallback. */
static bool wanted_fallback(const struct traffic *traffic, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	struct input_failure failure;
	bool failed = false;

	if (!blames_provider(receipt->status) || inputs_have(&call->inputs, INPUT_CHAINED))
		return false;
	for (size_t at = 0; INPUTS_NEXT(&call->inputs, INPUT_FAILURE, &failure, &at);) {
		if (failure.flags == FAILED_PAUSE) /* a fallback would have had the repeat's place */
			return true;
		failed = !(failure.flags & (FAILED_UNWRITTEN | FAILED_FOR_GOOD | FAILED_MIDSTREAM | FAILED_OUTRUN));
	}
	if (inputs_have(&call->inputs, INPUT_NO_RETRY) ||
		receipt->attempt_count >= traffic->snapshot->settings->routing.max_attempts)
		return false;
	return failed || (inputs_have(&call->inputs, INPUT_REFUSED) && inputs_have(&call->inputs, INPUT_HEALTH));
}

/* ---- deployments ---- */

static struct deployment_traffic *deployment_of(struct traffic *traffic, struct slice model, struct slice provider)
{
	char memory[ROW_NAME_BYTES];

	return traffic_row(
		traffic, &traffic->deployments, row_name(memory, model, provider), sizeof(struct deployment_traffic));
}

static void add_wait(struct wait_traffic *wait, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	double log_wait = traffic_log_wait(receipt);

	wait->requests++;
	wait->tokens += receipt->stream ? receipt->prompt_tokens : receipt->completion_tokens;
	wait->movable +=
		slice_equal(receipt->strategy, SLICE("direct")) && !inputs_have(&call->inputs, INPUT_PROVIDER_HINT);
	wait->log_wait += log_wait;
	wait->log_wait_squared += log_wait * log_wait;
}

static void add_deployments(struct traffic *traffic, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	struct deployment_traffic *deployment;

	for (const struct receipt_attempt *a = receipt->attempts; a < receipt->attempts + receipt->attempt_count; a++) {
		if (a->status == 400 || slice_equal(a->error, SLICE("outrun")))
			continue;
		deployment = deployment_of(traffic, a->model, a->provider);
		if (deployment)
			deployment->failed++;
	}
	deployment = receipt_was_bought(receipt) ? deployment_of(traffic, receipt->model, receipt->provider) : NULL;
	if (!deployment)
		return;
	deployment->served++;
	if (is_chat(receipt) && receipt->status == 200 && !receipt->attempt_count && !receipt->fallback_served)
		add_wait(&deployment->waits[receipt->stream], call);
}

void traffic_add_models(struct traffic *traffic, const struct traffic_call *call)
{
	const struct receipt *receipt = call->receipt;
	const struct model_settings *model = traffic_asked(traffic, receipt);
	struct model_traffic *asked =
		model ? traffic_row(traffic, &traffic->models, slice_of_string(model->id), sizeof(*asked)) : NULL;
	struct input_request request = {0};
	bool failed;

	add_deployments(traffic, call);
	if (!asked)
		return;
	asked->requests++;
	if (!is_chat(receipt) || receipt->decision.made || !INPUTS_FIRST(&call->inputs, INPUT_REQUEST, &request))
		return;
	failed = wanted_fallback(traffic, call);
	if (!failed && !receipt_was_bought(receipt))
		return;
	asked->failed += failed;
	asked->longest_tokens =
		MAX(asked->longest_tokens, MAX(receipt->prompt_tokens, failed * request.bytes / USAGE_BYTES_PER_TOKEN));
	add_caller(asked, call, failed);
	if (!failed)
		asked->served = model;
	if (!failed && !receipt->fallback_served)
		add_simple(&asked->simple, call);
}
