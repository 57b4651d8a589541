/* The checks stream, cache, error and long, and the order of all checks. */
#include "tools/tollgate/verify/verify.h"

#include <sys/param.h>
#include <unistd.h>

enum { HELD_BACK_MS = 150, CALLS_PER_DEPLOYMENT = 4 };
enum { CACHE_PROMPT_BYTES = 26000 }; /* well over 4,096 tokens, the highest minimum of a provider's cache */
enum { CACHE_CALLS = 5, CACHE_CALLS_WITHOUT_RATE = 2, CACHE_CONTEXT_TOKENS = 16000 };
enum { LONG_LIMIT_TOKENS = 24000, LONG_ENOUGH_TOKENS = 5000 };

const char *const verify_check_names[VERIFY_CHECKS] = {"stream", "tools", "cache", "usage", "price", "error", "long"};

/* ---- stream ---- */

/*
 * A model may answer in one piece, so the client's times alone prove nothing. But a stream that lasts longer at the
 * gateway than at the client had its start held back on the way.
 */
static uint64_t held_back_ms(const struct verify_exchange *x)
{
	return x->receipt.stream_ms - MIN(x->receipt.stream_ms, x->ended_ms - x->first_event_ms);
}

static void check_stream(struct verification *v)
{
	const struct verify_request request = {.prompt = "Count from 1 to 60, with commas. Write nothing else."};
	const struct verify_exchange *x = &v->last;

	for (unsigned i = 0; i == 0 || (i < VERIFY_TRIES && held_back_ms(x) >= HELD_BACK_MS); i++)
		if (!verify_ask(v, &request))
			return;
	if (!x->response.text.size && (x->response.at_limit || x->response.filtered))
		verify_note(v, VERIFY_STREAM, VERIFY_SKIPPED,
			"A token limit or a filter ended the answer before any text. Look at --max-usd and models[].max_output_tokens.");
	else if (!x->response.text.size)
		verify_note(v, VERIFY_STREAM, VERIFY_FAILED,
			"Expected text, but the stream had none. Look at providers[].kind.");
	else if (held_back_ms(x) >= HELD_BACK_MS && x->receipt.has_hooks)
		verify_note(v, VERIFY_STREAM, VERIFY_SKIPPED,
			"The stream was held back, which a guardrail service may do. Name another --workspace.");
	else if (held_back_ms(x) >= HELD_BACK_MS)
		verify_note(v, VERIFY_STREAM, VERIFY_FAILED,
			"Expected events over %" PRIu64 " ms, as the gateway got them, but they came within %" PRIu64
			" ms. Look at the buffering of the proxy before the gateway, such as nginx's proxy_buffering.",
			x->receipt.stream_ms, x->ended_ms - x->first_event_ms);
	else
		verify_note(v, VERIFY_STREAM, VERIFY_PASSED,
			"%u events came over %" PRIu64 " ms, the first after %" PRIu64 " ms.%s", x->event_count,
			x->ended_ms - x->first_event_ms, x->first_event_ms,
			x->receipt.stream_ms < HELD_BACK_MS ? " That is too quick to show buffering." : "");
}

static bool is_of_target(const struct verification *v, json_ref deployment)
{
	const struct client *c = v->admin;
	struct slice name = verify_text(c, deployment, "deployment");

	if (!slice_equal(slice_cut(&name, '/'), slice_of_string(v->target->provider)))
		return false;
	for (json_ref at = client_first(c, deployment, "models"); at != JSON_NONE; at = json_next(c->parser, at))
		if (slice_equal(json_string(c->parser, at), slice_of_string(v->target->model)))
			return true;
	return false;
}

static bool was_reached(const struct verification *v, json_ref deployment)
{
	for (unsigned api = 0; api < VERIFY_APIS; api++)
		for (const struct verify_result *r = &v->target->results[api][VERIFY_STREAM]; r; r = r->next)
			if (client_has_text(v->admin, deployment, "deployment", r->deployment))
				return true;
	return false;
}

static void note_unreached(struct verification *v, json_ref deployment)
{
	struct slice state = client_text(v->admin, deployment, "state");
	bool is_down = slice_lists(SLICE("no_credential breaker_open"), ' ', state);

	verify_copy(v->last.deployment, sizeof(v->last.deployment), client_text(v->admin, deployment, "deployment"));
	*v->last.id = '\0';
	verify_note(v, VERIFY_STREAM, is_down ? VERIFY_FAILED : VERIFY_SKIPPED,
		"Expected a call to reach this deployment, but the gateway chose others. Its state is %.*s. Look at %s.",
		SLICE_ARGUMENTS(state), is_down ? "providers[].credentials" : "its weight");
}

static unsigned count_unreached(struct verification *v, bool notes)
{
	unsigned count = 0;

	if (!client_get(v->admin, "/admin/deployments")) {
		verify_note(
			v, VERIFY_STREAM, VERIFY_SKIPPED, "The deployments could not be listed: %s", v->admin->error);
		return 0;
	}
	for (json_ref at = client_first(v->admin, 0, "data"); at != JSON_NONE; at = json_next(v->admin->parser, at)) {
		if (!is_of_target(v, at) || was_reached(v, at))
			continue;
		count++;
		if (notes)
			note_unreached(v, at);
	}
	return count;
}

/* The gateway chooses the credential, so further calls give each one its chance. */
static void check_other_credentials(struct verification *v)
{
	unsigned left = count_unreached(v, false);

	for (unsigned calls = left * CALLS_PER_DEPLOYMENT; left && calls; calls--) {
		check_stream(v);
		left = count_unreached(v, calls == 1);
	}
}

/* ---- cache ---- */

/* Other providers, Google among them, cache when they can and promise nothing. */
static bool promises_cache(const struct verify_target *target)
{
	return strcmp(target->vendor, "anthropic") == 0 ||
	       (strcmp(target->vendor, "google") != 0 &&
		       words_contain("anthropic openai azure deepseek openai_compatible", target->kind));
}

/* It begins with the time, so that no earlier run has cached it. Letters keep guardrails from masking that. */
static void write_long_prompt(struct text *prompt)
{
	text_literal(prompt, "This is the log of the ship ");
	for (uint64_t rest = clock_wall_ns() / NS_PER_MS; rest; rest /= 26)
		text_char(prompt, (char)('a' + rest % 26));
	for (unsigned day = 1; !prompt->full; day++)
		text_format(prompt, ".\nOn day %u the sea was calm, and we went on for %u miles", day, 20 + day % 70);
}

static void judge_cache_read(struct verification *v, int64_t first_nusd, unsigned call)
{
	const struct verify_receipt *receipt = &v->last.receipt;

	if (first_nusd && receipt->input_nusd >= first_nusd)
		verify_note(v, VERIFY_CACHE, v->target->has_cache_rate ? VERIFY_FAILED : VERIFY_SKIPPED,
			"Expected %" PRIu64
			" cached tokens to cost less, but they did not. If the provider has a lower rate, set models[].price.cached_input.",
			receipt->cached_tokens);
	else
		verify_note(v, VERIFY_CACHE, VERIFY_PASSED,
			"Call %u read %" PRIu64 " of %" PRIu64 " tokens from the cache.", call, receipt->cached_tokens,
			receipt->prompt_tokens);
}

static void check_cache(struct verification *v)
{
	struct verify_request request = {.prompt = "Was the sea calm on day 3? Answer with one word."};
	const struct verify_receipt *receipt = &v->last.receipt;
	unsigned calls = v->target->has_cache_rate ? CACHE_CALLS : CACHE_CALLS_WITHOUT_RATE;
	LOCAL_TEXT(prompt, CACHE_PROMPT_BYTES);
	char first_deployment[VERIFY_NAME_BYTES];
	unsigned chances = 0;
	int64_t first_nusd;

	if (v->target->context_tokens && v->target->context_tokens < CACHE_CONTEXT_TOKENS) {
		verify_note(v, VERIFY_CACHE, VERIFY_SKIPPED, "The model's context window is too small for this check.");
		return;
	}
	write_long_prompt(&prompt);
	request.cached_system = text_slice(&prompt);
	if (!verify_ask(v, &request))
		return;
	memcpy(first_deployment, v->last.deployment, sizeof(first_deployment));
	/* The gateway's own retry may have read the cache already. */
	first_nusd = receipt->cached_tokens > receipt->prompt_tokens / 4 ? 0 : receipt->input_nusd;
	if (receipt->wrote_cache_free) /* as at Nova: no read can cost less than that */
		first_nusd = 0;
	for (unsigned call = 2; call <= calls; call++) {
		sleep(2 * (call - 2)); /* an entry may take seconds to appear */
		if (!verify_ask(v, &request))
			return;
		if (receipt->cached_tokens > receipt->prompt_tokens / 4) {
			judge_cache_read(v, first_nusd, call);
			return;
		}
		chances += strcmp(first_deployment, v->last.deployment) == 0;
	}
	if (!v->target->has_cache_rate)
		verify_note(v, VERIFY_CACHE, VERIFY_SKIPPED,
			"No call read a cache, and the price has no lower rate for one.");
	else if (client_has_text(v->admin, 0, "execution.tokens.estimated", "true"))
		verify_note(v, VERIFY_CACHE, VERIFY_SKIPPED, "A cache cannot be seen without the provider's usage.");
	else if (chances < CACHE_CALLS / 2)
		verify_note(v, VERIFY_CACHE, VERIFY_SKIPPED,
			"The calls went to different credentials, which share no cache.");
	else if (!promises_cache(v->target))
		verify_note(v, VERIFY_CACHE, VERIFY_SKIPPED,
			"None of %u calls read the cache, but this provider promises no hit.", calls);
	else
		verify_note(v, VERIFY_CACHE, VERIFY_FAILED,
			"Expected a prompt of %" PRIu64
			" tokens to be read from the cache, but none of %u calls was. Look at providers[].base_url: a proxy there must pass cache marks on, and keep to one account.",
			receipt->prompt_tokens, calls);
}

/* ---- error ---- */

static bool is_breaker_open(struct verification *v)
{
	const struct client *c = v->admin;

	for (json_ref at = client_first(c, 0, "data"); at != JSON_NONE; at = json_next(c->parser, at))
		if (client_has_text(c, at, "deployment", v->last.deployment))
			return client_has_text(c, at, "breaker", "open");
	return false;
}

/* The mistake is one that the gateway passes on and learns nothing from, unlike a refused temperature. */
static void check_error(struct verification *v)
{
	static const struct verify_tool tools[] = {
		{"look_up", "Looks up a word.", "{'type':'object','properties':{'word':{'type':'no_such_type'}}}",
			false},
		{0}};
	const struct verify_exchange *x = &v->last;

	verify_send_patiently(v, &(struct verify_request){.prompt = "Say hello.", .tools = tools});
	if (x->status == 502 && *x->id && x->receipt.attempt_status == 500) {
		verify_note(v, VERIFY_ERROR, VERIFY_FAILED,
			"Expected 400 for an invalid schema, but the provider answered 500, which clients repeat and breakers may count. Look at providers[].kind.");
	} else if ((x->status != 400 && x->status != 422) || !*x->code || !*x->deployment) {
		if (verify_was_served(v))
			verify_note(
				v, VERIFY_ERROR, VERIFY_SKIPPED, "The provider accepts a tool with an invalid schema.");
	} else if (!client_get(v->admin, "/admin/deployments")) {
		verify_note(v, VERIFY_ERROR, VERIFY_SKIPPED, "The breaker could not be read: %s", v->admin->error);
	} else if (is_breaker_open(v)) {
		verify_note(v, VERIFY_ERROR, VERIFY_FAILED,
			"Expected a closed breaker after a bad request, but it is open. Look at routing.breaker.");
	} else {
		verify_note(
			v, VERIFY_ERROR, VERIFY_PASSED, "An invalid schema got %u, and opened no breaker.", x->status);
	}
}

/* ---- long ---- */

static void describe_time(
	struct text *detail, const char *what, uint64_t ms, const char *setting, uint64_t set_ms, const char *unset)
{
	text_format(detail, "%s %" PRIu64 " ms (timeouts.%s: ", what, ms, setting);
	if (set_ms)
		text_u64(detail, set_ms);
	else
		text_string(detail, unset);
	text_char(detail, ')');
}

static void check_long(struct verification *v)
{
	static const struct verify_tool tools[] = {
		{"write_file", "Writes a text into a file.",
			"{'type':'object','properties':{'input':{'type':'string'}},'required':['input']}", false},
		{0}};
	const struct verify_request request = {
		.prompt =
			"This tests long outputs. Call write_file once, with all numbers from 1 to 3500 and spaces between them. Write out every number, and use no code and no ellipsis.",
		.tools = tools,
		.forces_tool = v->target->has_forced_tools,
		.output_tokens = LONG_LIMIT_TOKENS};
	const struct verify_exchange *x = &v->last;
	LOCAL_TEXT(detail, VERIFY_DETAIL_BYTES);
	bool is_long;

	if (!verify_ask(v, &request))
		return;
	is_long = x->response.call_count && x->receipt.output_tokens >= LONG_ENOUGH_TOKENS;
	if (!is_long)
		text_string(&detail, x->receipt.is_capped ? "The budget cut the answer short, so raise --max-usd. "
							  : "The model wrote no long tool call. ");
	text_u64(&detail, x->receipt.output_tokens);
	describe_time(&detail, " tokens took", x->ended_ms, "total_ms", v->target->total_ms, "unset");
	describe_time(&detail, ". The longest silence was", x->event_gap_ms, "idle_ms", v->target->idle_ms, "600000");
	verify_note(v, VERIFY_LONG, is_long ? VERIFY_PASSED : VERIFY_SKIPPED,
		"%.*s, and a proxy saw at most %" PRIu64 " ms without a byte.", SLICE_ARGUMENTS(text_slice(&detail)),
		x->byte_gap_ms);
}

/* ---- their order ---- */

/* Each step runs for all models before the next, so that one dear model cannot use up the others' budget. */
static const struct step {
	enum verify_check check;
	void (*run)(struct verification *v);
	bool in_each_api, needs_tools;
} steps[] = {
	{VERIFY_STREAM, check_stream, true, false},
	{VERIFY_TOOLS, verify_check_tools, true, true},
	{VERIFY_ERROR, check_error, false, true},
	{VERIFY_CACHE, check_cache, false, false},
	{VERIFY_LONG, check_long, false, true},
};

static void begin_check(struct verification *v, enum verify_api api, enum verify_check check)
{
	v->api = api;
	v->check = check;
	*v->last.deployment = *v->last.id = '\0';
}

static void run_step(struct verification *v, const struct step *step, enum verify_api api)
{
	bool is_first = step == steps && api == v->target->own_api;

	begin_check(v, api, step->check);
	if (!v->target->chats) {
		verify_note(v, step->check, VERIFY_SKIPPED, "The model streams no chats.");
	} else if (verify_has_lost_access(v)) {
		verify_note(v, step->check, VERIFY_SKIPPED, "The gateway no longer accepts the admin's key.");
	} else if (!is_first && !v->target->has_served) {
		verify_note(v, step->check, VERIFY_SKIPPED, VERIFY_NOT_SERVED);
	} else if (step->needs_tools && !v->target->has_tools) {
		verify_note(v, step->check, VERIFY_SKIPPED, "The model has no tools.");
	} else if (v->target->is_uncounted) {
		verify_note(
			v, step->check, VERIFY_SKIPPED, "Without token counts, further calls could pass --max-usd.");
	} else if (v->spent_nusd + v->held_nusd >= v->max_nusd) {
		verify_note(v, step->check, VERIFY_SKIPPED, "The budget is used up. Raise --max-usd.");
	} else {
		verify_show_progress(v, false);
		step->run(v);
		verify_show_progress(v, true);
	}
}

/* A wildcard also has models that are retired, not deployed, or closed to this account. */
static bool take_substitute(struct verification *v)
{
	struct verify_target *target = v->target;
	unsigned status = v->last.status;

	if (target->has_served || !target->substitute ||
		(status != 400 && status != 404 && status != 429 && v->last.receipt.attempt_status != 403))
		return false;
	target->substitute->next = target->next;
	*target = *target->substitute;
	return true;
}

static void run_step_at_target(struct verification *v, const struct step *step)
{
	do {
		if (v->has_user_in_body && v->target->own_api == VERIFY_GEMINI) /* which has no field for a user */
			v->target->own_api = VERIFY_CHAT;
		run_step(v, step, v->target->own_api);
	} while (step == steps && take_substitute(v));
	for (enum verify_api api = 0; step->in_each_api && api < VERIFY_APIS; api++)
		if (api != v->target->own_api)
			run_step(v, step, api);
	if (step == steps && v->target->has_served) {
		begin_check(v, v->target->own_api, VERIFY_STREAM);
		check_other_credentials(v);
	}
}

static void complete_billing(struct verification *v, enum verify_api api)
{
	struct verify_result *results = v->target->results[api];
	char *detail = results[VERIFY_USAGE].detail;

	begin_check(v, api, VERIFY_USAGE);
	for (enum verify_check check = VERIFY_USAGE; check <= VERIFY_PRICE; check++)
		if (results[check].status == VERIFY_UNTRIED)
			verify_note(v, check, VERIFY_SKIPPED, VERIFY_NOT_SERVED);
	if (api == v->target->own_api && *v->target->unknown_usage)
		snprintf(detail + strlen(detail), VERIFY_DETAIL_BYTES - strlen(detail),
			" The usage has unknown counts, which may be billed: %s.", v->target->unknown_usage);
}

void verify_run_checks(struct verification *v, bool with_long)
{
	for (size_t i = 0; i < countof(steps); i++)
		for (v->target = v->targets; v->target; v->target = v->target->next)
			if (with_long || steps[i].check != VERIFY_LONG)
				run_step_at_target(v, &steps[i]);
	for (v->target = v->targets; v->target; v->target = v->target->next)
		for (enum verify_api api = 0; api < VERIFY_APIS; api++)
			complete_billing(v, api);
}
