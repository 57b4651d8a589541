/*
 * From a low balance to a transaction: see auto_reload.h.
 *
 * Unaccounted money counts against the threshold only when it has caused a refusal. A request that is merely too large
 * for the balance causes no top-up.
 */
#include "route/outputs/notify/auto_reload.h"

#include "core/clock.h"
#include "core/json_write.h"
#include "core/kconfig.h"
#include "core/pack.h"
#include "core/ulid.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/limits.h"
#include "store/ledger.h"
#include "store/records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

enum { ROW_VERSION = 1, ROW_BYTES = 32 };
#define REFUSED_PAUSE_NS (60 * NS_PER_S) /* after a webhook that did not say yes */

/* In a balance's reload_after_ns: the store has no open top-up. With any other value it has to be asked. */
enum { NONE_OPEN = 1 };

struct reload {
	struct webhook_shard *own;
	struct balance_meter *balance;
	int64_t left_nusd, unaccounted_nusd; /* the second is not part of the first */
	bool is_low;
	struct ulid id;
	struct records_work work;
	struct ledger_post post;
	struct escrow_service *escrow; /* NULL: there is no cluster */
	struct escrow_top_up top_up;   /* it has the reference also without one */
	uint64_t after_ns; /* the balance's reload_after_ns, once the row is gone */
	char workspace[RECORD_ID_BYTES_MAX + 1];
};

static uint64_t after_pause_ns(const struct reload *reload)
{
	return shard_now_ns(reload->own->shard) + REFUSED_PAUSE_NS;
}

static void end(struct reload *reload, uint64_t after_ns)
{
	reload->balance->reloading = false;
	reload->balance->reload_after_ns = after_ns;
	free(reload);
}

static void say(const struct reload *reload, enum log_level level, const char *what)
{
	struct log_writer *log = reload->own->log;
	struct log_field fields[] = {LOG_TEXT("workspace", reload->post.workspace),
		LOG_TEXT("reference", reload->post.reference), LOG_INT("amount_nusd", reload->post.amount_nusd)};

	if (log)
		log_say(log, level, what, fields, sizeof(fields) / sizeof(fields[0]));
}

static bool is_low(const struct workspace_settings *workspace, int64_t left_nusd)
{
	return workspace->auto_reload_threshold_nusd >= 0 && workspace->auto_reload_amount_nusd > 0 &&
	       left_nusd < workspace->auto_reload_threshold_nusd;
}

/* ---- the row, on the writer's thread ---- */

static int write_row(struct reload *reload, struct slice value)
{
	const struct record row = {.table = RECORDS_TOP_UPS, .id = reload->post.workspace, .value = value};

	return records_write_now(&reload->work, &row, 1);
}

static int add_row(struct reload *reload)
{
	char memory[ROW_BYTES];
	struct packer p = PACKER(memory);

	pack_u8(&p, ROW_VERSION);
	pack_bytes(&p, &reload->id, sizeof(reload->id));
	pack_u64(&p, (uint64_t)reload->post.amount_nusd);
	return write_row(reload, packed(&p));
}

static int read_row(struct reload *reload, struct slice value)
{
	struct unpacker u = unpacker_over(value);
	uint8_t version = unpack_u8(&u);
	const char *id = unpack_bytes(&u, sizeof(reload->id));

	reload->post.amount_nusd = (int64_t)unpack_u64(&u);
	if (u.bad || version != ROW_VERSION || reload->post.amount_nusd <= 0)
		return -EIO;
	memcpy(&reload->id, id, sizeof(reload->id));
	return 0;
}

/* An open top-up takes the place of the new one. -ENOENT: none is open, and none is needed. */
static int open_top_up(struct records_work *work)
{
	struct reload *reload = container_of(work, struct reload, work);
	char *value;
	size_t size;
	int err = records_get(work->store, RECORDS_TOP_UPS, reload->post.workspace, &value, &size);

	if (err == -ENOENT && reload->is_low && !reload->escrow)
		return add_row(reload);
	if (!err)
		err = read_row(reload, slice_of(value, size));
	free(value);
	return err;
}

static int remove_row(struct records_work *work)
{
	return write_row(container_of(work, struct reload, work), SLICE_NONE);
}

static void start_work(
	struct reload *reload, int (*work)(struct records_work *work), void (*done)(struct records_work *work))
{
	reload->work = (struct records_work){.shard = reload->own->shard, .work = work, .done = done};
	reload->own->storing++;
	records_work_start(reload->own->store, &reload->work);
}

/* ---- the webhook's answer ---- */

static void closed(struct records_work *work)
{
	struct reload *reload = container_of(work, struct reload, work);

	reload->own->storing--;
	end(reload, work->result < 0 ? after_pause_ns(reload) : reload->after_ns);
}

static void close_top_up(struct reload *reload, uint64_t after_ns)
{
	reload->after_ns = after_ns;
	start_work(reload, remove_row, closed);
}

static void posted(struct ledger_post *post)
{
	struct reload *reload = container_of(post, struct reload, post);

	reload->own->storing--;
	if (post->result < 0) {
		say(reload, LOG_ERROR, "a balance was charged for and could not be credited: it is asked for again");
		end(reload, after_pause_ns(reload));
		return;
	}
	balance_credit(reload->balance, post->state.number, post->state.credit_nusd);
	say(reload, LOG_INFO, "a balance was topped up");
	close_top_up(reload, NONE_OPEN);
}

static void declined(struct escrow_top_up *top_up)
{
	struct reload *reload = container_of(top_up, struct reload, top_up);

	reload->own->storing--;
	close_top_up(reload, after_pause_ns(reload));
}

static void asked(struct webhook_shard *own, void *context, enum webhook_outcome outcome, const struct post *last)
{
	struct reload *reload = context;

	(void)last;
	if (outcome == WEBHOOK_TAKEN) {
		reload->post.wall_ns = shard_wall_ns(own->shard);
		own->storing++;
		ledger_post_start(own->store, &reload->post);
		return;
	}
	say(reload, LOG_WARN, "a balance is low, and its top-up was not approved");
	if (outcome != WEBHOOK_DECLINED) {
		end(reload, after_pause_ns(reload));
	} else if (CONFIG(CLUSTER) && reload->escrow) {
		own->storing++;
		reload->top_up.done = declined;
		escrow_top_up_decline(&reload->top_up);
	} else {
		close_top_up(reload, after_pause_ns(reload));
	}
}

/* ---- asking ---- */

static void name(struct reload *reload)
{
	struct text reference = text_over(reload->top_up.reference, sizeof(reload->top_up.reference) - 1);
	char id[ULID_TEXT_BYTES];

	ulid_print(&reload->id, id);
	text_append(&reference, "auto_reload_", slice_of(id, sizeof(id)));
	reload->post.reference = text_slice(&reference);
}

/* The configuration may have changed while the store was asked. */
static bool ask(struct reload *reload)
{
	const struct key_settings anybody = {.workspace = reload->workspace};
	const struct workspace_settings *workspace = limit_subject_of(reload->own->snapshot->limits, &anybody)->workspace;
	LOCAL_TEXT(json, WEBHOOK_BODY_BYTES);

	if (!workspace || !workspace->auto_reload_webhook_url)
		return false;
	text_char(&json, '{');
	json_put_text(&json, "id", reload->post.reference);
	text_literal(&json, ",\"type\":\"balance.reload\",\"created_at\":\"");
	text_rfc3339(&json, shard_wall_ns(reload->own->shard));
	text_append(&json, "\",\"workspace\":", QUOTED(reload->post.workspace));
	json_put_usd(&json, "amount_usd", reload->post.amount_nusd);
	json_put_usd(&json, "balance_usd", reload->left_nusd);
	json_put_usd(&json, "unaccounted_usd", reload->unaccounted_nusd);
	json_put_usd(&json, "threshold_usd", workspace->auto_reload_threshold_nusd);
	text_char(&json, '}');
	return !json.full &&
	       webhook_send(reload->own, webhook_of_workspace(workspace, WEBHOOK_AUTO_RELOAD), text_slice(&json),
		       asked, reload);
}

/* A node without a majority asks for nothing. It, or its successor, tries again when the balance next refuses a call. */
static void opened_in_cluster(struct escrow_top_up *top_up)
{
	struct reload *reload = container_of(top_up, struct reload, top_up);

	reload->own->storing--;
	reload->post.reference = slice_of_string(top_up->reference);
	reload->post.amount_nusd = top_up->amount_nusd;
	if (top_up->result < 0)
		end(reload, top_up->result == -ENOENT ? NONE_OPEN : 0);
	else if (!ask(reload))
		end(reload, after_pause_ns(reload));
}

static void open_in_cluster(struct reload *reload, bool has_row)
{
	struct escrow_top_up *top_up = &reload->top_up;

	top_up->shard = reload->own->shard;
	top_up->done = opened_in_cluster;
	top_up->workspace = reload->post.workspace;
	top_up->amount_nusd = reload->post.amount_nusd;
	top_up->offer = has_row ? ESCROW_TOP_UP_ASKED : reload->is_low ? ESCROW_TOP_UP_NEW : ESCROW_TOP_UP_NONE;
	reload->own->storing++;
	if (CONFIG(CLUSTER))
		escrow_top_up_open(reload->escrow, top_up);
}

static void opened(struct records_work *work)
{
	struct reload *reload = container_of(work, struct reload, work);

	reload->own->storing--;
	name(reload);
	if (work->result < 0 && work->result != -ENOENT) {
		say(reload, LOG_ERROR, "a balance is not topped up, because the store cannot keep the top-up's id");
		end(reload, after_pause_ns(reload));
	} else if (reload->escrow) {
		open_in_cluster(reload, work->result == 0);
	} else if (work->result == -ENOENT) {
		end(reload, NONE_OPEN);
	} else if (!ask(reload)) {
		end(reload, after_pause_ns(reload));
	}
}

void auto_reload_look(struct webhook_shard *own, const struct workspace_settings *workspace,
	struct balance_meter *balance, bool counts_unaccounted, const struct auto_reload_cluster *cluster)
{
	uint64_t ledger_number = balance->number;
	int64_t left_nusd = balance->credit_nusd - add_nusd(balance_gone_nusd(balance), cluster->spent_elsewhere_nusd);
	int64_t unbooked_nusd = balance->credit_nusd - balance->released_nusd -
				add_nusd(balance->used_nusd, cluster->booked_elsewhere_nusd);
	bool needs_top_up = is_low(workspace, counts_unaccounted ? MIN(left_nusd, unbooked_nusd) : unbooked_nusd);
	struct reload *reload;

	if (balance->reloading || !workspace->auto_reload_webhook_url ||
		(balance->reload_after_ns == NONE_OPEN && !needs_top_up && !cluster->has_open_top_up) ||
		shard_now_ns(own->shard) < balance->reload_after_ns || own->closed ||
		strlen(workspace->id) > RECORD_ID_BYTES_MAX)
		return;
	reload = malloc(sizeof(*reload));
	if (!reload)
		return;
	*reload = (struct reload){.own = own,
		.balance = balance,
		.left_nusd = left_nusd,
		.unaccounted_nusd = MAX(unbooked_nusd - left_nusd, 0),
		.is_low = needs_top_up,
		.id = ulid_make(&own->shard->rand, shard_wall_ns(own->shard)),
		.escrow = cluster->escrow,
		.top_up.ledger_number = ledger_number,
		.post = {.shard = own->shard,
			.done = posted,
			.kind = LEDGER_AUTO_RELOAD,
			.amount_nusd = workspace->auto_reload_amount_nusd}};
	memcpy(reload->workspace, workspace->id, strlen(workspace->id) + 1);
	reload->post.workspace = slice_of_string(reload->workspace);
	balance->reloading = true;
	balance->reload_after_ns = 0;
	start_work(reload, open_top_up, opened);
}
