#include "store/export/receipt_csv.h"

#include "core/clock.h"
#include "store/charges.h"
#include "store/savings.h"

/* The columns between request_id and the two names. */
#define COLUMNS(COLUMN)                                                                                                \
	COLUMN("timestamp", text_rfc3339, r->wall_ns)                                                                  \
	COLUMN("node", csv_text, r->node)                                                                              \
	COLUMN("workspace", csv_text, r->workspace)                                                                    \
	COLUMN("team", csv_text, r->team)                                                                              \
	COLUMN("key_id", csv_text, r->key_id)                                                                          \
	COLUMN("user", csv_text, r->user)                                                                              \
	COLUMN("endpoint", csv_text, r->endpoint)                                                                      \
	COLUMN("api", csv_text, receipt_api_name(r->api))                                                              \
	COLUMN("stream", print_boolean, r->stream)                                                                     \
	COLUMN("status", text_u64, r->status)                                                                          \
	COLUMN("finish_reason", csv_text, r->finish_reason)                                                            \
	COLUMN("requested_model", csv_text, r->requested_model)                                                        \
	COLUMN("model", csv_text, r->model)                                                                            \
	COLUMN("provider", csv_text, r->provider)                                                                      \
	COLUMN("credential", csv_text, r->credential)                                                                  \
	COLUMN("fallback_used", print_boolean, receipt_fallback_used(r))                                               \
	COLUMN("cache", csv_text, r->cache_status)                                                                     \
	COLUMN("latency_ms", text_milli, r->latency_ns / NS_PER_US)                                                    \
	COLUMN("ttft_ms", print_ms_or_nothing, r->ttft_ns)                                                             \
	COLUMN("prompt_tokens", text_u64, r->prompt_tokens)                                                            \
	COLUMN("completion_tokens", text_u64, r->completion_tokens)                                                    \
	COLUMN("cached_tokens", text_u64, r->cached_tokens)                                                            \
	COLUMN("reasoning_tokens", text_u64, r->reasoning_tokens)                                                      \
	COLUMN("tokens_estimated", print_boolean, r->tokens_estimated)                                                 \
	COLUMN("provider_cost_usd", text_usd, r->provider_cost_nusd)                                                   \
	COLUMN("platform_fee_usd", text_usd, r->platform_fee_nusd)                                                     \
	COLUMN("total_usd", text_usd, receipt_total_nusd(r))                                                           \
	COLUMN("cost_incomplete", print_boolean, r->cost_incomplete)                                                   \
	COLUMN("tags", print_tags, r)                                                                                  \
	COLUMN("cost_source", csv_text, receipt_cost_source_name(r->cost_source))                                      \
	COLUMN("error_code", csv_text, r->error.code)                                                                  \
	COLUMN("error_kind", csv_text, r->error.kind)                                                                  \
	COLUMN("error_scope", csv_text, r->error.scope)                                                                \
	COLUMN("error_message", csv_text, r->error.message)                                                            \
	COLUMN("savings_usd", text_usd, receipt_savings_nusd(r))                                                       \
	COLUMN("run", csv_text, r->run)

/* The columns after the names. Users' scripts count columns, so a new one goes at the end. */
#define LATER_COLUMNS(COLUMN)                                                                                          \
	COLUMN("paid_by", csv_text, receipt_payer_name(r->paid_by_caller))                                             \
	COLUMN("list_usd", print_list_usd, r)                                                                          \
	COLUMN("provider_request_id", csv_text, r->provider_request_id)                                                \
	COLUMN("user_name", csv_text, r->user_name)                                                                    \
	COLUMN("upstream_model", csv_text, r->upstream_model)                                                          \
	COLUMN("external_id", csv_text, r->external_id)                                                                \
	COLUMN("attempts_usd", print_attempts, r)

static void print_boolean(struct text *csv, bool value)
{
	text_string(csv, value ? "true" : "false");
}

static void print_ms_or_nothing(struct text *csv, uint64_t ns)
{
	if (ns)
		text_milli(csv, ns / NS_PER_US);
}

static void print_list_usd(struct text *csv, const struct receipt *receipt)
{
	if (receipt->paid_by_caller)
		text_usd(csv, receipt->list_nusd);
}

static void print_tags(struct text *csv, const struct receipt *receipt)
{
	LOCAL_TEXT(tags, RECEIPT_BYTES_MAX);

	for (unsigned i = 0; i < receipt->tag_count; i++)
		text_append(&tags, i ? "," : "", receipt->tags[i].name, "=", receipt->tags[i].value);
	csv_text(csv, text_slice(&tags));
}

/* A row has the whole cost under the last provider. This says how it splits, as PROVIDER=USD for each attempt. */
static void print_attempts(struct text *csv, const struct receipt *receipt)
{
	struct receipt_charge list[RECEIPT_CHARGES_MAX + 1];
	unsigned count = charges_list_shown(receipt, list);
	LOCAL_TEXT(cell, 2 * RECEIPT_CHARGES_BYTES_MAX);

	for (unsigned i = 0; i < count; i++) {
		text_append(&cell, i ? ";" : "", list[i].provider, "=");
		text_usd(&cell, add_nusd(list[i].provider_cost_nusd, list[i].platform_fee_nusd));
	}
	csv_text(csv, text_slice(&cell));
}

void receipt_csv_head(struct text *csv)
{
#define NAME(name, print, value) "," name
	text_literal(csv, "request_id" COLUMNS(NAME) ",key_name,connection_name" LATER_COLUMNS(NAME));
}

void receipt_csv_row(const struct receipt *r, struct namer namer, struct text *csv)
{
	char id[ULID_TEXT_BYTES];

	ulid_print(&r->request_id, id);
	text_append(csv, "req_", slice_of(id, sizeof(id)));
#define CELL(name, print, value) text_char(csv, ','), print(csv, value);
	COLUMNS(CELL)
	csv_add_name(csv, namer, r->key_id);
	csv_add_name(csv, namer, r->credential);
	LATER_COLUMNS(CELL)
}
