/*
 * Creates a batch. The order keeps the money exact wherever the process dies:
 *
 *   reserve as any call -> the job holds it instead -> the job's row -> the provider -> the batch's id in the row
 *
 * Until the row is written, the provider has no batch. From then on a restart finds the row, and searches for the
 * batch.
 */
#include "route/serve/batches/intake.h"

#include "route/serve/call/changes.h"
#include "route/serve/call/money_wait.h"

#include <assert.h>

struct reservation_part {
	struct object_call *call;
	struct limit_subject subject;
	struct limit_price price;
	struct limit_request limit;
};

bool create_encode(struct object_call *call)
{
	char *memory = arena_alloc(&call->base.request->arena, job_record_bytes(&call->record));

	if (memory)
		call->row = job_record_encode(&call->record, memory);
	return memory != NULL;
}

/* NULL: out of memory. */
static const struct limit_subject *subject_of_model(struct object_call *call, unsigned index)
{
	const struct model_settings *model =
		model_index_find(call->base.request->snapshot->model_index, call->record.models[index].id);
	const struct limit_subject *subject = limits_subject(&call->base);

	return model && subject ? call_subject_for_model(&call->base, subject, model) : subject;
}

/* ---- OpenAI's request, which names a file that was checked when it was uploaded ---- */

/* Another key of the workspace may have uploaded the file, or this one under other rules. */
static enum call_step check_key(struct object_call *call)
{
	const struct request *request = call->base.request;
	const struct job_record *draft = &call->record;
	const struct model_settings *model = model_index_find(request->snapshot->model_index, draft->models[0].id);
	const struct limit_subject *subject = subject_of_model(call, 0);
	enum call_step next;

	if (!subject)
		return object_fail_memory(call);
	next = check_input_file(call, model);
	if (next != CALL_NEXT)
		return next;
	if (subject->has_budget && draft->dearest_nusd < 0)
		return object_refuse_file(
			call, SLICE("This virtual key has a budget, and the file was uploaded without one. Upload "
				    "it again with this key."));
	return file_price(call, model, subject->has_budget);
}

static enum call_step take_file(struct object_call *call)
{
	enum api api = call->record.api;

	if (object_take_found(call, OBJECT_OPENAI_FILE) != CALL_NEXT)
		return CALL_FAIL;
	if (!job_record_decode(call->found.lines, &call->record))
		return object_refuse_file(call, SLICE("This file was not uploaded with the purpose 'batch'."));
	if (call->record.api != api)
		return object_refuse(call, SLICE("invalid_value"),
			SLICE("'endpoint' has to be the 'url' of the file's lines."), SLICE("endpoint"));
	call->record.input_file_id = call->found.id;
	return check_key(call);
}

static enum call_step look_up_file(struct object_call *call)
{
	return object_look_up(call, take_file);
}

static enum call_step look_up_named(struct call *base)
{
	return named_objects_look_up(base, &object_call_of(base)->named, look_up_named);
}

enum call_step create_read(struct object_call *call)
{
	struct request *request = call->base.request;
	struct json_parser *json = request->worker->json;

	if (json_try_parse(json, call->body) < 0 || !json_is(json, 0, JSON_OBJECT) || json_find_repeats(json) != 0)
		return object_refuse(call, SLICE("invalid_json"),
			SLICE("The body has to be a JSON object without repeated names."), SLICE_NONE);
	if (!envelope_find_api(chat_member_text(json, 0, SLICE("endpoint")), &call->record.api))
		return object_refuse(call, SLICE("invalid_value"),
			SLICE("'endpoint' has to be the 'url' of the file's lines."), SLICE("endpoint"));
	call->id = arena_copy(&request->arena, chat_member_text(json, 0, SLICE("input_file_id")));
	if (!call->id.size)
		return object_refuse_file(call, SLICE("'input_file_id' has to be the id of a file."));
	if (named_objects_search(&call->base, &call->named, json, false) == CALL_REFUSE)
		return CALL_REFUSE;
	call->then = look_up_file;
	return named_objects_need_lookup(&call->named) ? look_up_named(&call->base) : look_up_file(call);
}

/* ---- the provider's response ---- */

static enum call_step keep_error(struct object_call *)
{
	return CALL_FAIL;
}

static int write_job_row(struct records_work *work)
{
	const struct object_call *call = object_call_of_work(work);
	const struct record row = job_row(&call->record.id, call->row);

	return records_write_now(work, &row, 1);
}

static enum call_step withdraw(struct object_call *call)
{
	return object_tell_job(call, JOB_REFUSED, &call->record.id, keep_error);
}

/* After a restart, a leftover row would search for a batch, and could pay for the one that its client sent again. */
static enum call_step withdraw_after_write(struct object_call *call)
{
	if (call->work.result == 0)
		return withdraw(call);
	call->base.receipt.reason = job_refusal_mark(&call->record.id, call->refusal_mark);
	return object_tell_job(call, JOB_REFUSED_WITH_ROW, &call->record.id, keep_error);
}

/* The job finds out. A client that tried again by itself might pay for two batches. */
static enum call_step leave_in_doubt(struct object_call *call)
{
	call->base.error.final = true;
	return object_tell_job(call, JOB_SENT, &call->record.id, keep_error);
}

static int add_batch(struct records_work *work)
{
	const struct object_call *call = object_call_of_work(work);
	const struct record row = job_row(&call->record.id, call->row);
	int err = provider_object_add(work, &call->status.object, &row);

	return err ? err : batch_status_save(work, &call->status);
}

static enum call_step after_adding(struct object_call *call)
{
	if (call->work.result == 0)
		return object_tell_job(call, JOB_SENT, &call->record.id, object_serve_status);
	call->base.error = call_error_not_stored(
		SLICE("The provider has the batch, but the gateway could not store its id. It will be billed."));
	return leave_in_doubt(call);
}

/* 503 and Anthropic's 529 say that the provider has not taken the request on. */
static bool may_have_created(const struct transfer *transfer)
{
	return transfer->upstream.http.handed_over && transfer->status / 100 != 4 && transfer->status != 503 &&
	       transfer->status != 529;
}

static enum call_step take_batch(struct object_call *call)
{
	struct transfer *transfer = &call->transfer;

	if (transfer->running)
		return CALL_WAIT;
	call->status.object.place = call->status.object.job = call->record.id;
	if (batch_status_read(&call->status, transfer)) {
		call->record.batch_id = call->status.object.id;
		if (create_encode(call))
			return object_store(call, add_batch, after_adding);
	}
	call->base.error = transfer_error(transfer);
	if (may_have_created(transfer))
		return leave_in_doubt(call);
	call->row = SLICE_NONE;
	return object_store(call, write_job_row, withdraw_after_write);
}

/* ---- the way there ---- */

static enum call_step ask_provider(struct object_call *call)
{
	struct transfer *transfer = &call->transfer;

	if (call->work.result < 0) {
		object_fail_store(call);
		return withdraw_after_write(call);
	}
	call->then = take_batch;
	if (!call->intake) {
		object_ask(
			call, (struct transfer_ask){.method = "POST", .content_type = MEDIA_JSON, .body = call->body});
	} else if (!transfer->running || !transfer_write(transfer, SLICE("]}")) || !transfer_end_body(transfer)) {
		transfer_cancel(transfer);
		transfer->upstream.http.handed_over = false; /* the provider never had all of it */
	}
	return take_batch(call);
}

static enum call_step after_cluster(struct object_call *call)
{
	if (call->message.taken)
		return object_store(call, write_job_row, ask_provider);
	call->base.error = api_error_overloaded(SLICE("budget_unreachable"),
		SLICE("The other nodes have not confirmed that they keep this batch's money free, so it was not created. Try again."));
	return withdraw(call);
}

/* The money counts twice until the call's own reservation is released, so that comes before any wait. */
static enum call_step after_holding(struct object_call *call)
{
	create_release(call);
	if (call->message.crowded)
		return call_fail(&call->base,
			api_error_of(429, SLICE("too_many_batches"),
				SLICE("This team has its share of the batches under way: at most 1,000 batches, and fewer beside other teams. Send more requests in each batch, or wait until one has ended."),
				SLICE_NONE));
	if (!call->message.taken && atomic_load(&call->base.request->worker->services->draining))
		return call_fail(&call->base, api_error_draining());
	if (!call->message.taken)
		return call_fail(&call->base, api_error_overloaded(SLICE("gateway_overloaded"),
						      SLICE("The gateway cannot take on a batch now. Try again.")));
	if (call->base.request->worker->limits->clustered)
		return object_tell_job(call, JOB_AWAITS_CLUSTER, &call->record.id, after_cluster);
	return object_store(call, write_job_row, ask_provider);
}

static enum call_step hand_to_job(struct object_call *call)
{
	const struct request *request = call->base.request;
	const struct cluster *cluster = request->worker->services->cluster;
	struct job_record *record = &call->record;

	assert(!call->pending);
	record->id = ulid_make(&request->worker->shard->rand, shard_wall_ns(request->worker->shard));
	booking_tag(&record->id, CONFIG(CLUSTER) && cluster ? cluster_self(cluster)->id : 0);
	record->checks = (struct file_checks){0}; /* the job has no use for them */
	record->owner = call->status.object.owner;
	record->kind = call->kind;
	record->workspace = slice_of_string(request->key->workspace);
	record->team = slice_of_string(request->key->team);
	record->key_id = slice_of_string(request->key->id);
	record->user = call->base.receipt.user;
	record->personal_key_id = slice_of_nonempty(request->identifying.personal_key_id);
	record->tags = call->base.tags_header;
	record->credential = transfer_credential(&call->transfer);
	if (!create_encode(call))
		return object_fail_memory(call);
	return object_tell_job(call, JOB_CREATING, &record->id, after_holding);
}

/* ---- the reservation, model by model, since each may have bounds of its own ---- */

static void on_decided(struct limit_request *limit)
{
	object_replied(container_of(limit, struct reservation_part, limit)->call);
}

static void on_settled(struct limit_request *limit)
{
	request_release(container_of(limit, struct reservation_part, limit)->call->base.request);
}

void create_release(struct object_call *call)
{
	for (unsigned i = 0; i < call->part_count; i++)
		if (call->parts[i]->limit.admitted)
			limits_settle_one(
				&call->base, &call->parts[i]->limit, NULL, &(struct limit_use){.undone = true});
}

/* The call has passed its rate limits already, so a part asks the budgets alone. NULL: out of memory. */
static struct reservation_part *make_part(struct object_call *call)
{
	const struct limit_subject *subject = subject_of_model(call, call->part_count);
	struct reservation_part *part = arena_zalloc(&call->base.request->arena, sizeof(*part));

	if (!subject || !part)
		return NULL;
	assert(call->part_count < JOB_MODELS_MAX);
	part->call = call;
	part->subject = *subject;
	part->subject.scope_count = 0;
	part->subject.counts_tokens = part->subject.counts_concurrency = false;
	part->subject.debtors = NULL;
	part->price.nusd = call->record.models[call->part_count].reserved_nusd;
	limit_request_init(&part->limit, call->base.request->worker->limits, &part->subject, 0);
	part->limit.decided = on_decided;
	part->limit.settled = on_settled;
	return call->parts[call->part_count++] = part;
}

static object_step reserve_next;

static enum call_step ask_for_part(struct call *base)
{
	struct object_call *call = object_call_of(base);
	struct reservation_part *part = call->parts[call->part_count - 1];
	const struct limit_ask ask = {
		.prices = &part->price, .price_count = 1, .nusd = part->price.nusd, .may_wait_for_money = true};
	int result = part->subject.budget_count ? limits_ask(base, &part->limit, NULL, ask) : 1;

	call->then = reserve_next;
	if (result < 0)
		return call_fail(&call->base, api_error_overloaded(SLICE("starting"),
						      SLICE("The gateway is starting. Try again in a moment.")));
	call->pending += result == 0;
	return result == 0 ? CALL_WAIT : reserve_next(call);
}

/* After a change of settings, all models are checked and reserved anew. */
static enum call_step ask_again(struct call *base)
{
	struct object_call *call = object_call_of(base);
	enum call_step next;

	if (!changes_are_due(base))
		return ask_for_part(base);
	create_release(call);
	call->part_count = 0;
	next = changes_take(base);
	if (next == CALL_NEXT)
		next = check_models(call);
	return next == CALL_NEXT ? reserve_next(call) : next;
}

/* The upload of an inline batch may wake the call during its pause. */
static enum call_step keep_pausing(struct object_call *)
{
	return CALL_WAIT;
}

static enum call_step reserve_next(struct object_call *call)
{
	const struct reservation_part *part = call->part_count ? call->parts[call->part_count - 1] : NULL;

	if (part && part->limit.asked && !part->limit.answer.admitted) {
		call->then = keep_pausing;
		limit_refuse(&call->base, &part->limit);
		return money_pause_or_refuse(&call->base, &part->limit, ask_again);
	}
	if (call->part_count == call->record.model_count)
		return hand_to_job(call);
	part = make_part(call);
	if (part && part->subject.per_request_nusd >= 0 && call->record.dearest_nusd > part->subject.per_request_nusd)
		return limit_refuse_per_request(&call->base, call->record.dearest_nusd);
	return part ? ask_for_part(&call->base) : object_fail_memory(call);
}

enum call_step create_finish(struct object_call *call)
{
	if (call_run_has_budget(&call->base))
		return object_refuse(call, SLICE("unsupported_feature"),
			SLICE("This call belongs to a run with a budget, and a batch outlives its run."), SLICE_NONE);
	call->base.limits.advice = "Send fewer requests, or give each a lower limit on its output";
	return reserve_next(call);
}
