/* The checks usage and price. They make no call of their own, and judge each call of the other checks. */
#include "tools/tollgate/verify/verify.h"

#include "core/decimal.h"

#include <sys/param.h>
#include <unistd.h>

enum { BUDGET_WAIT_S_MAX = 60 };

int64_t verify_nusd(const struct client *client, json_ref object, const char *path)
{
	int64_t nusd;

	return decimal_read(verify_text(client, object, path), USD_DIGITS, DECIMAL_PLAIN, &nusd) ? nusd : 0;
}

bool verify_read_budget(struct verification *v)
{
	struct client *c = &v->caller;

	for (unsigned tries = 1; !client_get(c, "/v1/me"); tries++) {
		if (tries == VERIFY_TRIES)
			return false;
		sleep(MIN(BUDGET_WAIT_S_MAX, MAX(tries, c->answer.retry_after_s)));
	}
	for (json_ref at = client_first(c, 0, "budgets"); at != JSON_NONE; at = json_next(c->parser, at)) {
		if (!client_has_text(c, at, "scope", "key"))
			continue;
		v->spent_nusd = MAX(v->spent_nusd, verify_nusd(c, at, "spent_usd"));
		v->held_nusd = MAX(v->held_nusd, verify_nusd(c, at, "unaccounted_usd"));
	}
	return true;
}

static void judge_usage(struct verification *v, bool is_estimated)
{
	const struct verify_exchange *x = &v->last;
	const struct verify_receipt *billed = &x->receipt;
	uint64_t reasoning = MIN(billed->output_tokens, verify_number(v->admin, 0, "execution.tokens.reasoning"));
	uint64_t input = x->response.input_tokens + x->response.read_tokens + x->response.written_tokens;
	uint64_t output = x->response.output_tokens, reserved = x->body.size + x->limit_tokens;
	/* Some providers count cache reads or reasoning beside their totals, and xAI reasons beyond the limit. */
	bool agrees = (input == billed->prompt_tokens || input + billed->cached_tokens == billed->prompt_tokens) &&
		      (output == billed->output_tokens || output + reasoning == billed->output_tokens);
	uint64_t used =
		billed->prompt_tokens + billed->output_tokens - (strcmp(v->target->vendor, "xai") == 0 ? reasoning : 0);

	if (is_estimated || !billed->prompt_tokens)
		verify_note(v, VERIFY_USAGE, VERIFY_FAILED,
			"Expected the provider's token counts, but it sent none, so the cost is an estimate. Look at providers[].kind and providers[].api_version, and at the server's support of stream_options.");
	else if (!agrees)
		verify_note(v, VERIFY_USAGE, VERIFY_FAILED,
			"Expected the receipt's %" PRIu64 " input and %" PRIu64
			" output tokens, but the client was told %" PRIu64 " and %" PRIu64
			". Look at providers[].kind.",
			billed->prompt_tokens, billed->output_tokens, input, output);
	else if (used > reserved)
		verify_note(v, VERIFY_USAGE, VERIFY_FAILED,
			"Expected at most the %" PRIu64
			" tokens that a budget reserves, but the provider counted %" PRIu64
			". Look at providers[].kind, which decides the name of the token limit.",
			reserved, used);
	else
		verify_note(v, VERIFY_USAGE, VERIFY_PASSED, "The receipts have the counts that the client was told.");
	v->target->is_uncounted |= is_estimated;
}

static void judge_price(struct verification *v, bool is_estimated)
{
	const struct client *c = v->admin;
	struct slice tier = client_text(c, 0, "execution.service_tier");
	LOCAL_TEXT(detail, VERIFY_DETAIL_BYTES);

	if (client_has_text(c, 0, "cost.incomplete", "true") && !is_estimated) {
		verify_note(v, VERIFY_PRICE, VERIFY_FAILED,
			"Expected a rate for all that was billed in the tier %.*s, but the cost is incomplete. Look at models[].price and models[].price_variants.",
			SLICE_ARGUMENTS(tier));
		return;
	}
	if (client_has_text(c, 0, "cost.source", "catalog"))
		text_format(&detail, "The price is from the catalog (%s)", v->target->catalog_source);
	else
		text_string(&detail, client_has_text(c, 0, "cost.source", "provider")
					     ? "The provider reports the cost"
					     : "The price is from the configuration");
	text_append(&detail, ", tier ", tier);
	for (json_ref at = client_first(c, 0, "cost.items"); at != JSON_NONE; at = json_next(c->parser, at))
		if (client_find(c, at, "rate_usd") != JSON_NONE)
			text_append(
				&detail, ", ", client_text(c, at, "kind"), " ", client_text(c, at, "rate_usd"), " USD");
	verify_note(v, VERIFY_PRICE, VERIFY_PASSED, "%.*s.", SLICE_ARGUMENTS(text_slice(&detail)));
}

void verify_judge_billing(struct verification *v)
{
	const struct client *c = v->admin;
	bool is_estimated = client_has_text(c, 0, "execution.tokens.estimated", "true");
	bool has_billed_attempt = false;

	/* A receipt also sums the attempts that were cut off, of which the client knows nothing. */
	for (json_ref at = client_first(c, 0, "fallback.attempts"); at != JSON_NONE; at = json_next(c->parser, at))
		has_billed_attempt |= verify_number(c, at, "status") < 400;
	if (!has_billed_attempt)
		judge_usage(v, is_estimated);
	judge_price(v, is_estimated);
}
