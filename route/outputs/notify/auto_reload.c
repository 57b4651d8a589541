/* From a low balance to a transaction: see auto_reload.h. */
#include "route/outputs/notify/auto_reload.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "store/ledger.h"

#include <stdlib.h>

enum { REFERENCE_BYTES = 64, WORKSPACE_BYTES = 128 };
#define REFUSED_PAUSE_NS (60 * NS_PER_S) /* after a webhook that did not say yes */

struct reload {
	struct webhook_shard *own;
	struct balance_meter *balance;
	struct ledger_post post;
	size_t workspace_bytes, reference_bytes;
	char workspace[WORKSPACE_BYTES], reference[REFERENCE_BYTES];
};

static void end(struct reload *reload, uint64_t pause_ns)
{
	struct shard *shard = reload->own->shard;

	reload->balance->reloading = false;
	reload->balance->reload_after_ns = shard_now_ns(shard) + pause_ns;
	free(reload);
}

static void say(const struct reload *reload, enum log_level level, const char *what)
{
	struct log_writer *log = reload->own->log;
	struct log_field fields[] = {LOG_TEXT("workspace", slice_of(reload->workspace, reload->workspace_bytes)),
		LOG_TEXT("reference", slice_of(reload->reference, reload->reference_bytes)),
		LOG_INT("amount_nusd", reload->post.amount_nusd)};

	if (log)
		log_say(log, level, what, fields, sizeof(fields) / sizeof(fields[0]));
}

static void posted(struct ledger_post *post)
{
	struct reload *reload = container_of(post, struct reload, post);

	reload->own->storing--;
	if (post->result < 0) {
		say(reload, LOG_ERROR, "a balance was charged for and could not be credited: it is asked for again");
		end(reload, REFUSED_PAUSE_NS);
		return;
	}
	balance_credit(reload->balance, post->state.number, post->state.credit_nusd);
	say(reload, LOG_INFO, "a balance was reloaded");
	end(reload, 0);
}

static void asked(struct webhook_shard *own, void *context, bool taken)
{
	struct reload *reload = context;

	if (!taken) {
		say(reload, LOG_WARN, "a balance is low, and its reload was not approved");
		end(reload, REFUSED_PAUSE_NS);
		return;
	}
	reload->post.shard = own->shard;
	reload->post.done = posted;
	reload->post.workspace = slice_of(reload->workspace, reload->workspace_bytes);
	reload->post.reference = slice_of(reload->reference, reload->reference_bytes);
	reload->post.kind = LEDGER_AUTO_RELOAD;
	reload->post.wall_ns = shard_wall_ns(own->shard);
	own->storing++;
	ledger_post_start(own->store, &reload->post);
}

static struct reload *make(
	struct webhook_shard *own, const struct workspace_settings *workspace, struct balance_meter *balance)
{
	struct reload *reload = calloc(1, sizeof(*reload));
	struct text reference;

	if (!reload)
		return NULL;
	reload->own = own;
	reload->balance = balance;
	reload->post.amount_nusd = workspace->auto_reload_amount_nusd;
	reload->workspace_bytes = strlen(workspace->id);
	memcpy(reload->workspace, workspace->id, reload->workspace_bytes);
	reference = text_over(reload->reference, sizeof(reload->reference));
	text_literal(&reference, "auto_reload_");
	text_u64(&reference, balance->number + 1);
	reload->reference_bytes = reference.size;
	return reload;
}

static void print_body(
	const struct reload *reload, const struct workspace_settings *workspace, int64_t left_nusd, struct text *json)
{
	const struct webhook_shard *own = reload->own;

	text_char(json, '{');
	json_put_text(json, "id", slice_of(reload->reference, reload->reference_bytes));
	text_literal(json, ",\"type\":\"balance.reload\",\"created_at\":\"");
	text_rfc3339(json, shard_wall_ns(own->shard));
	text_literal(json, "\",\"workspace\":");
	text_json(json, slice_of_string(workspace->id));
	json_put_usd(json, "amount_usd", workspace->auto_reload_amount_nusd);
	json_put_usd(json, "balance_usd", left_nusd);
	json_put_usd(json, "threshold_usd", workspace->auto_reload_threshold_nusd);
	text_char(json, '}');
}

static bool is_low(const struct workspace_settings *workspace, int64_t left_nusd)
{
	return workspace->auto_reload_webhook_url && workspace->auto_reload_threshold_nusd >= 0 &&
	       workspace->auto_reload_amount_nusd > 0 && strlen(workspace->id) <= WORKSPACE_BYTES &&
	       left_nusd < workspace->auto_reload_threshold_nusd;
}

void auto_reload_look(struct webhook_shard *own, const struct workspace_settings *workspace,
	struct balance_meter *balance, int64_t spent_elsewhere_nusd)
{
	int64_t left_nusd = balance->credit_nusd - add_nusd(balance_gone_nusd(balance), spent_elsewhere_nusd);
	char memory[WEBHOOK_BODY_BYTES];
	struct text body = text_over(memory, sizeof(memory));
	struct reload *reload;

	if (balance->reloading || !is_low(workspace, left_nusd) || shard_now_ns(own->shard) < balance->reload_after_ns)
		return;
	reload = make(own, workspace, balance);
	if (!reload)
		return;
	balance->reloading = true;
	print_body(reload, workspace, left_nusd, &body);
	if (body.full || !webhook_send(own, workspace, WEBHOOK_AUTO_RELOAD, text_slice(&body), asked, reload))
		end(reload, REFUSED_PAUSE_NS);
}
