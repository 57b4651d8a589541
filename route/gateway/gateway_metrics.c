/* The shards' counters, added up and written as Prometheus text. */
#include "route/gateway/gateway_metrics.h"

#include "core/kconfig.h"
#include "route/exchange/exchange.h"

#include <stddef.h>
#include <stdlib.h>

enum { DAY_S = 86400 };

static const char *const class_names[STATUS_CLASSES] = {"gone", "1xx", "2xx", "3xx", "4xx", "5xx"};
static const char *const token_names[TOKEN_KINDS] = {"prompt", "completion", "cached", "reasoning"};

static struct metrics_shards open_shards(const struct gateway *gateway, const void *bases[static SETTINGS_SHARDS_MAX])
{
	unsigned count = 0;

	for (unsigned i = 0; i < gateway->shard_count; i++) {
		const struct gateway_shard *gs = atomic_load(&gateway->shards[i]);

		if (gs)
			bases[count++] = gs;
	}
	return (struct metrics_shards){.bases = bases, .count = count};
}

uint64_t gateway_sum(const struct gateway *gateway, size_t offset)
{
	const void *bases[SETTINGS_SHARDS_MAX];

	return metrics_sum(open_shards(gateway, bases), offsetof(struct gateway_shard, metrics) + offset);
}

static void print_requests(const struct gateway *gateway, struct text *text)
{
	metrics_print_head(text, "tollgate_requests_total", METRICS_COUNTER, "Calls by API and class of status.");
	for (unsigned api = 0; api < API_COUNT; api++) {
		for (unsigned class = 0; class < STATUS_CLASSES; class ++) {
			uint64_t value = gateway_sum(gateway, offsetof(struct gateway_metrics, requests) +
								      (api * STATUS_CLASSES + class) * sizeof(metric));

			if (!value)
				continue;
			text_literal(text, "tollgate_requests_total{api=\"");
			text_add(text, receipt_api_name(api));
			text_literal(text, "\",class=\"");
			text_string(text, class_names[class]);
			text_literal(text, "\"} ");
			text_u64(text, value);
			text_char(text, '\n');
		}
	}
	metrics_print_head(
		text, "tollgate_pages_total", METRICS_COUNTER, "Other requests and early refusals by class of status.");
	for (unsigned class = 0; class < STATUS_CLASSES; class ++)
		metrics_print_labelled(text, "tollgate_pages_total", "class", class_names[class],
			gateway_sum(gateway, offsetof(struct gateway_metrics, pages) + class * sizeof(metric)));
}

static void print_upstream(const struct gateway *gateway, struct text *text)
{
	metrics_print_head(
		text, "tollgate_upstream_failures_total", METRICS_COUNTER, "Attempts that failed, by what failed.");
	for (unsigned i = 0; i < ATTEMPT_FAILURES; i++)
		metrics_print_labelled(text, "tollgate_upstream_failures_total", "kind", attempt_failure_name(i),
			gateway_sum(gateway, offsetof(struct gateway_metrics, failures) + i * sizeof(metric)));
	metrics_print_head(text, "tollgate_tokens_total", METRICS_COUNTER, "Tokens used, by kind.");
	for (unsigned i = 0; i < TOKEN_KINDS; i++)
		metrics_print_labelled(text, "tollgate_tokens_total", "kind", token_names[i],
			gateway_sum(gateway, offsetof(struct gateway_metrics, tokens) + i * sizeof(metric)));
	metrics_print_head(text, "tollgate_cost_usd_total", METRICS_COUNTER, "What the calls cost, fee included.");
	text_literal(text, "tollgate_cost_usd_total ");
	text_usd(text, (int64_t)gateway_sum(gateway, offsetof(struct gateway_metrics, cost_nusd)));
	text_char(text, '\n');
}

static void print_plain(struct metrics_shards shards, struct text *text)
{
	static const struct metrics_row rows[] = {
#define ROW(n, t, h, f) {"tollgate_" n, t, h, .offset = offsetof(struct gateway_metrics, f)}
		ROW("upstream_attempts_total", METRICS_COUNTER, "Calls made to providers.", attempts),
		ROW("retries_total", METRICS_COUNTER, "Calls that needed more than one attempt.", retries),
		ROW("retries_refused_total", METRICS_COUNTER,
			"Calls that were not tried again for want of retry budget.", retries_refused),
		ROW("hedges_total", METRICS_COUNTER, "Second attempts beside a first one that took long.", hedges),
		ROW("hedges_won_total", METRICS_COUNTER, "Those of them that were faster.", hedges_won),
		ROW("streams_continued_total", METRICS_COUNTER, "Attempts to go on with a stream that broke.",
			streams_continued),
		ROW("streams_total", METRICS_COUNTER, "Calls answered as streams.", streams),
		ROW("stream_events_total", METRICS_COUNTER, "Events forwarded.", stream_events),
		ROW("shadows_compared_total", METRICS_COUNTER, "Answers compared with a better model's.",
			shadows_compared),
		ROW("shadows_agreed_total", METRICS_COUNTER, "Those that agree by 0.8 or more.", shadows_agreed),
		ROW("shadow_agreement_permille_total", METRICS_COUNTER, "The sum of their agreements, in thousandths.",
			shadow_agreement_permille),
		ROW("shadows_failed_total", METRICS_COUNTER, "Better models' answers that did not come.",
			shadows_failed),
		ROW("shadows_left_out_total", METRICS_COUNTER, "Comparisons that found no room.", shadows_left_out),
		ROW("content_lost_total", METRICS_COUNTER,
			"Prompts and answers that a workspace keeps, and that found no room.", content_lost),
		ROW("receipts_skipped_total", METRICS_COUNTER, "Refusals beyond the bound, which left no receipt.",
			receipts_skipped),
		ROW("requests_in_flight", METRICS_GAUGE, "Requests that have begun and not ended.", in_flight),
		ROW("connections_accepted_total", METRICS_COUNTER, "Client connections accepted.", accepted),
		ROW("connections", METRICS_GAUGE, "Client connections open.", connections),
		ROW("bad_requests_total", METRICS_COUNTER, "Messages that were not valid HTTP.", bad_requests),
		ROW("connections_refused_total", METRICS_COUNTER, "Client connections refused at a bound.",
			refused_connections),
		ROW("received_bytes_total", METRICS_COUNTER, "Bytes received from clients.", bytes_in),
		ROW("sent_bytes_total", METRICS_COUNTER, "Bytes sent to clients.", bytes_out),
		ROW("upstream_connects_total", METRICS_COUNTER, "Connections opened to providers.", upstream_connects),
		ROW("upstream_reused_total", METRICS_COUNTER, "Calls on a pooled connection.", upstream_reused),
		ROW("upstream_resent_total", METRICS_COUNTER,
			"Calls sent again because a pooled connection was closed.", upstream_retried),
		ROW("upstream_connections", METRICS_GAUGE, "Connections open to providers.", upstream_connections),
		ROW("ring_enters_total", METRICS_COUNTER, "System calls of the shards' rings.", ring_enters),
		ROW("ring_completions_total", METRICS_COUNTER, "Completions of the shards' rings.", ring_completions),
		ROW("ring_starved_total", METRICS_COUNTER,
			"Turns in which receives waited because all buffers were in use.", ring_starved),
		ROW("request_duration_seconds", METRICS_HISTOGRAM, "From a call's head to the end of its answer.",
			latency_ns),
		ROW("overhead_seconds", METRICS_HISTOGRAM, "Time of a call that the gateway itself took.", overhead_ns),
		ROW("first_token_seconds", METRICS_HISTOGRAM, "From a stream's head to its first content.",
			first_token_ns),
#undef ROW
	};

	metrics_print_rows(text, shards, rows, sizeof(rows) / sizeof(rows[0]));
}

static void print_store(const struct gateway *gateway, struct text *text)
{
	struct store_counts counts = store_counts(gateway->store);

	metrics_print_head(text, "tollgate_store_receipts_total", METRICS_COUNTER, "Receipts committed.");
	metrics_print_sample(text, "tollgate_store_receipts_total", counts.receipts);
	metrics_print_head(text, "tollgate_store_receipts_expired_total", METRICS_COUNTER,
		"Receipts blanked since the start, their retention over.");
	metrics_print_sample(text, "tollgate_store_receipts_expired_total", counts.expired);
	metrics_print_head(text, "tollgate_store_groups_total", METRICS_COUNTER, "Groups committed.");
	metrics_print_sample(text, "tollgate_store_groups_total", counts.groups);
	metrics_print_head(text, "tollgate_store_failed_commits_total", METRICS_COUNTER, "Commits that failed.");
	metrics_print_sample(text, "tollgate_store_failed_commits_total", counts.failed_commits);
	metrics_print_head(text, "tollgate_store_journal_bytes", METRICS_GAUGE,
		"Receipts appended and not yet committed, in bytes.");
	metrics_print_sample(text, "tollgate_store_journal_bytes", counts.journal_used_bytes);
	metrics_print_head(text, "tollgate_sealed_rows", METRICS_GAUGE,
		"Rows of what is kept sealed, about; what ends has a second one for its end.");
	metrics_print_sample(text, "tollgate_sealed_rows", counts.sealed_rows);
	metrics_print_head(text, "tollgate_sealed_bytes", METRICS_GAUGE, "What these take, about.");
	metrics_print_sample(text, "tollgate_sealed_bytes", counts.sealed_bytes);
	metrics_print_head(text, "tollgate_sealed_expired_total", METRICS_COUNTER,
		"Sealed rows whose time was over, since the start.");
	metrics_print_sample(text, "tollgate_sealed_expired_total", counts.sealed_expired);
	metrics_print_head(text, "tollgate_store_writable", METRICS_GAUGE, "1 when receipts can be stored.");
	metrics_print_sample(text, "tollgate_store_writable", store_writable(gateway->store));
}

static const char *const side_names[TLS_SIDE_COUNT] = {"server", "client"};

static void add_sample(
	struct text *text, const char *name, const char *side, const char *label, const char *value, uint64_t number)
{
	text_string(text, name);
	text_literal(text, "{side=\"");
	text_string(text, side);
	text_literal(text, "\",");
	text_string(text, label);
	text_literal(text, "=\"");
	text_string(text, value);
	text_literal(text, "\"} ");
	text_u64(text, number);
	text_char(text, '\n');
}

static void print_expiry(const struct gateway *gateway, struct text *text)
{
	int64_t not_after_s = atomic_load(&gateway->tls_not_after_s), now_s = (int64_t)(clock_wall_ns() / NS_PER_S);

	if (not_after_s == INT64_MAX)
		return;
	text_literal(text,
		"# HELP tollgate_tls_certificate_days_left Until the first of the listeners' certificates ends.\n"
		"# TYPE tollgate_tls_certificate_days_left gauge\n"
		"tollgate_tls_certificate_days_left ");
	if (not_after_s < now_s)
		text_char(text, '-');
	text_u64(text, (uint64_t)llabs(not_after_s - now_s) / DAY_S);
	text_char(text, '\n');
}

static void print_tls(const struct gateway *gateway, struct text *text)
{
	text_literal(text, "# HELP tollgate_tls_handshakes_total TLS handshakes that ended well.\n"
			   "# TYPE tollgate_tls_handshakes_total counter\n");
	for (unsigned side = 0; side < TLS_SIDE_COUNT; side++) {
		add_sample(text, "tollgate_tls_handshakes_total", side_names[side], "kind", "full",
			gateway_sum(gateway, offsetof(struct gateway_metrics, tls_full) + side * sizeof(metric)));
		add_sample(text, "tollgate_tls_handshakes_total", side_names[side], "kind", "resumed",
			gateway_sum(gateway, offsetof(struct gateway_metrics, tls_resumed) + side * sizeof(metric)));
	}
	text_literal(text, "# HELP tollgate_tls_failures_total TLS connections that failed, by cause.\n"
			   "# TYPE tollgate_tls_failures_total counter\n");
	for (unsigned side = 0; side < TLS_SIDE_COUNT; side++)
		for (unsigned cause = 1; cause < TLS_CAUSE_COUNT; cause++)
			add_sample(text, "tollgate_tls_failures_total", side_names[side], "cause",
				tls_cause_name(cause),
				gateway_sum(gateway, offsetof(struct gateway_metrics, tls_failed) +
							     (side * TLS_CAUSE_COUNT + cause) * sizeof(metric)));
	text_literal(text,
		"# HELP tollgate_tls_handshakes_delayed_total Steps of TLS handshakes that waited for their turn.\n"
		"# TYPE tollgate_tls_handshakes_delayed_total counter\n"
		"tollgate_tls_handshakes_delayed_total ");
	text_u64(text, gateway_sum(gateway, offsetof(struct gateway_metrics, tls_delayed)));
	text_char(text, '\n');
	print_expiry(gateway, text);
}

void gateway_metrics_print(const struct gateway *gateway, struct text *text)
{
	const void *bases[SETTINGS_SHARDS_MAX];
	struct metrics_shards shards = open_shards(gateway, bases);

	_Static_assert((int)ATTEMPT_FAILURES <= (int)UPSTREAM_FAILURES_MAX, "a counter for each failure");

	print_requests(gateway, text);
	print_upstream(gateway, text);
	limit_metrics_print(
		metrics_member(shards, offsetof(struct gateway_shard, limits.metrics)), gateway->limits, text);
	tenancy_metrics_print(metrics_member(shards, offsetof(struct gateway_shard, tenancy.metrics)), text);
	print_plain(metrics_member(shards, offsetof(struct gateway_shard, metrics)), text);
	print_store(gateway, text);
	if (CONFIG(TLS))
		print_tls(gateway, text);
	if (gateway->log) {
		metrics_print_head(text, "tollgate_log_records_dropped_total", METRICS_COUNTER,
			"Log records lost: too many at once, or not writable.");
		metrics_print_sample(text, "tollgate_log_records_dropped_total", log_dropped(gateway->log));
	}
}
