/*
 * Balances: what a workspace has, its transactions, and what is paid in or given back. A row of the ledger is durable
 * and known to the shard that decides before it is answered, so the next call may use it.
 */
#include "route/admin/api/admin.h"

#include "core/decimal.h"
#include "core/json_write.h"
#include "route/metering/limits/cluster.h"
#include "route/serve/request/authenticate.h"
#include "route/settings/text.h"
#include "store/ledger.h"
#include "store/receipt_block.h"

#include <errno.h>
#include <stdlib.h>

enum { ANSWER_BYTES = 4096, TRANSACTIONS_DEFAULT = 100, TRANSACTIONS_MAX = 1000 };

struct admin_post {
	struct request *request;
	struct ledger_post post;
	struct escrow_payment payment;
	struct admin_ask *audit;
	struct tenancy_ask unconfirmed; /* the audit record of a payment that is booked, and still refused */
	char answer[ANSWER_BYTES];
};

/* The workspace that the path names; NULL: refused. */
static const struct workspace_settings *find_workspace(struct request *request, enum reach needed)
{
	struct slice id = request_unescape(request, request->argument);
	const struct workspace_settings *workspace =
		bounds_item(request->admin.bounds, request->snapshot->keys, TENANT_WORKSPACE, id);
	struct api_error error = {.status = 404,
		.code = SLICE("workspace_not_found"),
		.message = SLICE("There is no workspace with this id. GET /admin/workspaces lists them.")};

	if (!workspace)
		request_refuse(request, &error);
	return workspace && admin_reaches(request, TENANT_WORKSPACE, workspace, needed) ? workspace : NULL;
}

/* ---- looking ---- */

static void admin_balance(struct request *request)
{
	const struct workspace_settings *workspace = find_workspace(request, REACH_BINDING);

	if (workspace)
		page_answer_balance(request, workspace->id);
}

static bool set_parameter(struct store_query *query, struct slice name, struct slice value)
{
	uint64_t number;

	if (!parameter_u64(value, &number))
		return false;
	if (slice_equal(name, SLICE("cursor")))
		query->cursor = number;
	else if (slice_equal(name, SLICE("limit")) && number > 0)
		query->limit = (uint32_t)(number < TRANSACTIONS_MAX ? number : TRANSACTIONS_MAX);
	else
		return false;
	return true;
}

static void admin_transactions(struct request *request)
{
	const struct workspace_settings *workspace = find_workspace(request, REACH_BINDING);
	struct store_query query = {.kind = STORE_QUERY_TRANSACTIONS, .limit = TRANSACTIONS_DEFAULT};
	struct slice rest = request->http->head.query, name, value;

	if (!workspace)
		return;
	query.workspace = slice_of_string(workspace->id);
	while (request_next_parameter(request, &rest, &name, &value)) {
		if (set_parameter(&query, name, value))
			continue;
		request_refuse_invalid(
			request, SLICE("invalid_query"), SLICE("Parameters are limit (1 to 1000) and cursor."), name);
		return;
	}
	page_ask_ledger(request, &query);
}

/* ---- paying in ---- */

/* A number or a string that is one: exact, up to nano-USD. */
static bool read_amount(struct request *request, int64_t *nusd)
{
	const struct json_parser *json = request->worker->json;
	json_ref value = json_member(json, 0, SLICE("amount_usd"));
	enum json_type type = value == JSON_NONE ? JSON_NULL : json_type(json, value);
	struct slice text = SLICE_NONE;

	if (type == JSON_STRING)
		text = json_string(json, value);
	else if (type == JSON_INTEGER || type == JSON_NUMBER)
		text = json_raw(json, value);
	if (text.size && decimal_read(text, USD_DIGITS, DECIMAL_PLAIN, nusd) && *nusd > 0 && *nusd <= LEDGER_SUM_MAX_NUSD)
		return true;
	return request_refuse_invalid(request, SLICE("invalid_value"),
		SLICE("'amount_usd' has to be a positive decimal without an exponent, of at most 9 places: 10 or "
		      "\"12.50\"."),
		SLICE("amount_usd"));
}

/* False: refused. *text has NULL data where there is none; else it is in the arena. */
static bool read_text(struct request *request, struct slice name, size_t bytes_max, struct slice *text)
{
	const struct json_parser *json = request->worker->json;
	json_ref value = json_member(json, 0, name);

	*text = SLICE_NONE;
	if (value == JSON_NONE || json_type(json, value) == JSON_NULL)
		return true;
	if (json_type(json, value) == JSON_STRING && json_string(json, value).size > 0 &&
		json_string(json, value).size <= bytes_max)
		*text = arena_copy(&request->arena, json_string(json, value));
	if (text->data)
		return true;
	return request_refuse_invalid(request, SLICE("invalid_value"),
		SLICE("'note' is a string of 1 to 200 bytes, 'reference' of 1 to 100."), name);
}

/* False: refused. A header that would be no valid reference counts by its hash. */
static bool read_idempotency_key(struct request *request, struct slice *reference)
{
	const struct slice key = request_header(request, SLICE("idempotency-key"));
	const struct hash hash = hash_of(key);
	LOCAL_TEXT(hashed, LEDGER_REFERENCE_BYTES_MAX);

	if (!key.size)
		return true;
	text_literal(&hashed, "sha256:");
	text_hex(&hashed, hash.bytes, sizeof(hash.bytes));
	*reference = arena_copy(
		&request->arena, key.size <= LEDGER_REFERENCE_BYTES_MAX && check_label(key) ? key : text_slice(&hashed));
	if (!reference->data)
		request_refuse_memory(request);
	return reference->data;
}

static bool read_body(struct request *request, struct ledger_post *post)
{
	if (!admin_read_object(request, "Send a JSON object: {\"amount_usd\": 10, \"reference\": \"...\"}."))
		return false;
	return read_amount(request, &post->amount_nusd) &&
	       read_text(request, SLICE("note"), LEDGER_NOTE_BYTES_MAX, &post->note) &&
	       read_text(request, SLICE("reference"), LEDGER_REFERENCE_BYTES_MAX, &post->reference) &&
	       (post->reference.data || read_idempotency_key(request, &post->reference));
}

static void print_transaction(const struct ledger_post *post, struct text *json)
{
	text_append(json, "{\"id\":\"txn_", post->number);
	text_append(json, "\",\"type\":\"", ledger_kind_name(post->kind), "\",\"workspace\":", QUOTED(post->workspace));
	json_put_usd(json, "amount_usd", post->amount_nusd);
	json_put_text_or_null(json, "note", post->note);
	json_put_text_or_null(json, "reference", post->reference);
	json_put_usd(json, "credited_usd", post->state.credit_nusd);
	json_put_bool(json, "repeated", post->repeated);
	text_char(json, '}');
}

static struct tenancy_note note_of(struct admin_post *post)
{
	struct text json = text_over(post->answer, sizeof(post->answer));

	print_transaction(&post->post, &json);
	return (struct tenancy_note){.kind = "balance",
		.verb = ledger_kind_name(post->post.kind),
		.object = post->post.workspace,
		.workspace = post->post.workspace.data, /* a workspace's id, which ends with a NUL */
		.after = text_slice(&json)};
}

/* What is new goes to the audit log, also when the client has left. */
static void finish(struct admin_post *post)
{
	const struct tenancy_note note = note_of(post);

	if (!post->post.repeated)
		admin_ask_note(post->audit, &note, note.after);
	else if (!post->request->gone)
		request_answer(post->request, 200, MEDIA_JSON, note.after);
	request_release(post->request);
}

#define WITH_ADVICE(what, is_repeatable)                                                                               \
	((is_repeatable) ? SLICE(what " It is safe to try again with the same 'reference'.")                           \
			 : SLICE(what " Without a 'reference' a repeat would be another payment, so check the "        \
				      "workspace's transactions first, once all nodes are back."))

/* The payment may count all the same. So a client is told to try again only if it has sent a reference. */
static struct api_error error_of(int result, bool is_repeatable)
{
	struct api_error error = api_error_overloaded(SLICE("home_unreachable"),
		WITH_ADVICE("This workspace's owner node has not responded, or reaches no majority of the voters.",
			is_repeatable));

	if (result == -EINPROGRESS) {
		error.message = WITH_ADVICE("This workspace's owner node has the transaction, but a majority of the "
					    "voters has not confirmed it, so it may or may not count.",
			is_repeatable);
	} else if (result != -EHOSTUNREACH) {
		error.code = SLICE("store_not_writable");
		error.message = WITH_ADVICE("The gateway cannot store the transaction at the moment.", is_repeatable);
	}
	error.final = !is_repeatable;
	error.retry_after_s = is_repeatable ? error.retry_after_s : 0;
	return error;
}

static void refuse_post(const struct admin_post *post)
{
	const struct api_error error = error_of(post->post.result, post->post.reference.size > 0);
	struct request *request = post->request;

	if (request->gone)
		; /* nobody waits */
	else if (post->post.result == -EEXIST)
		page_refuse(request, 409, SLICE("already_exists"),
			SLICE("This reference is that of a transaction with another type or amount, so nothing was booked. Use a "
			      "new one."),
			SLICE("reference"));
	else if (post->post.result == -ERANGE)
		request_refuse_invalid(request, SLICE("invalid_value"),
			SLICE("A workspace can be credited at most one billion USD in total."), SLICE("amount_usd"));
	else
		request_refuse(request, &error);
	request_release(request);
}

static void on_unconfirmed_noted(struct tenancy_ask *ask)
{
	free(ask->answer);
	free(ask->replication.unconfirmed);
	refuse_post(container_of(ask, struct admin_post, unconfirmed));
}

/* A repeat of the request finds the row and writes no audit record, so this one has to. */
static void note_unconfirmed(struct admin_post *post)
{
	struct request *request = post->request;

	post->unconfirmed = (struct tenancy_ask){.shard = request->worker->shard,
		.done = on_unconfirmed_noted,
		.verb = TENANCY_NOTE,
		.note = note_of(post)};
	request_actor(request, &post->unconfirmed.actor);
	tenancy_ask_start(request->worker->services->tenancy, &post->unconfirmed);
}

static void posted(struct ledger_post *ledger)
{
	struct admin_post *post = container_of(ledger, struct admin_post, post);
	struct request *request = post->request;
	const struct limit_balance *balance;

	if (ledger->result == -EINPROGRESS && !ledger->repeated) {
		note_unconfirmed(post);
		return;
	}
	if (ledger->result < 0) {
		refuse_post(post);
		return;
	}
	balance = limit_balance_of(request->snapshot->limits, ledger->workspace);
	if (balance)
		balance_credit(balance->meter, ledger->state.number, ledger->state.credit_nusd);
	finish(post);
}

static void begin_post(struct request *request, enum ledger_kind kind)
{
	const struct workspace_settings *workspace = find_workspace(request, REACH_FULL);
	struct admin_post *post = workspace ? arena_zalloc(&request->arena, sizeof(*post)) : NULL;

	if (!workspace)
		return;
	if (post)
		post->audit = admin_ask_make(request);
	if (!post || !post->audit) {
		request_refuse_memory(request);
		return;
	}
	post->request = request;
	post->post.kind = kind;
	if (!read_body(request, &post->post))
		return;
	post->post.workspace = slice_of_string(workspace->id);
	post->post.wall_ns = request->received_wall_ns;
	post->post.shard = request->worker->shard;
	post->post.done = posted;
	request_hold(request);
	if (CONFIG(CLUSTER) && request->worker->services->cluster)
		escrow_pay(limit_book_escrow(request->worker->limits->book), &post->payment, &post->post);
	else
		ledger_post_start(request->worker->services->store, &post->post);
}

static void admin_deposit(struct request *request)
{
	begin_post(request, LEDGER_DEPOSIT);
}

static void admin_refund(struct request *request)
{
	begin_post(request, LEDGER_REFUND);
}

const struct route admin_balance_routes[] = {
	{ADMIN_ROUTE(HTTP_GET, "/admin/workspaces/*/balance", ACTION_VIEW_BALANCE, admin_balance),
		.bounds = BOUNDS_WORKSPACES},
	{ADMIN_ROUTE(HTTP_GET, "/admin/workspaces/*/transactions", ACTION_VIEW_BALANCE, admin_transactions),
		.bounds = BOUNDS_WORKSPACES},
	{ADMIN_ROUTE(HTTP_POST, "/admin/workspaces/*/deposits", ACTION_CHANGE_BALANCE, admin_deposit),
		.bounds = BOUNDS_REFUSED},
	{ADMIN_ROUTE(HTTP_POST, "/admin/workspaces/*/refunds", ACTION_CHANGE_BALANCE, admin_refund),
		.bounds = BOUNDS_REFUSED},
	{0},
};
