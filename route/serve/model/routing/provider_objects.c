/* See provider_objects.h. */
#include "route/serve/model/routing/provider_objects.h"

#include "route/oidc/person.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/serve/model/routing/routing.h"

#include <errno.h>
#include <stdlib.h>

struct object_owner request_object_owner(const struct request *request)
{
	return object_owner_of(slice_of_string(request->key->workspace),
		request->person ? slice_of_string(request->person->user) : SLICE(""));
}

/* False: out of memory. */
static bool note_files(struct model_call *call, struct file_references *files)
{
	struct arena *arena = &call->request->arena;

	if (!call->objects)
		call->objects = arena_zalloc(arena, sizeof(*call->objects));
	if (!call->objects)
		return false;
	for (unsigned i = 0; i < files->count; i++) {
		files->ids[i] = arena_copy(arena, files->ids[i]);
		if (!files->ids[i].data)
			return false;
	}
	call->objects->files = *files;
	return true;
}

struct slice objects_sift_references(struct model_call *call)
{
	struct file_references files = {.count = 0};
	struct slice other = references_sift(call->payload.json, call->payload.api == API_IMAGE_EDITS, &files);
	bool known = !files.count;

	if (!known && call->objects && call->objects->looked_up)
		known = call->objects->all_known;
	else if (!known && !note_files(call, &files))
		return files.field;
	return other.data || known ? other : files.field;
}

/* -EXDEV: the files are not all at one credential. */
static int find_files(struct records_work *work)
{
	struct call_objects *objects = container_of(work, struct call_objects, work);

	objects->all_known = true;
	for (unsigned i = 0; i < objects->files.count; i++) {
		struct provider_object object;
		char *memory;
		int err = provider_object_find(work->store, &objects->owner, objects->files.ids[i], &object, &memory);
		uint64_t credential = err ? objects->credential : input_name(object.credential);

		free(memory);
		if (err && err != -ENOENT)
			return err;
		if (objects->credential && credential != objects->credential)
			return -EXDEV;
		objects->credential = credential;
		objects->all_known &= !err;
	}
	return 0;
}

static void on_found(struct records_work *work)
{
	struct model_call *call = container_of(work, struct call_objects, work)->call;

	call_wake(&call->base, CALL_PLAN);
	request_release(call->request);
}

enum call_step objects_look_up(struct model_call *call)
{
	struct request *request = call->request;
	struct call_objects *objects = call->objects;

	objects->call = call;
	objects->looked_up = true;
	objects->owner = request_object_owner(request);
	objects->work = (struct records_work){.shard = request->worker->shard, .work = find_files, .done = on_found};
	request_hold(request);
	records_work_start(request->worker->services->store, &objects->work);
	return CALL_WAIT;
}

enum call_step step_objects_found(struct call *base)
{
	const struct call_objects *objects = model_call_of(base)->objects;

	if (objects->work.result == -EXDEV)
		return call_refuse(base, api_error_of(400, SLICE("files_apart"),
						 SLICE("The files are stored under different credentials, and one call "
						       "cannot reach them all."),
						 objects->files.field));
	if (objects->work.result < 0)
		return call_refuse(base, api_error_overloaded(SLICE("store_failed"),
						 SLICE("The files could not be looked up. Try again in a moment.")));
	return step_plan(base);
}

static bool deny(struct model_call *call, struct slice message)
{
	call->payload.problem = (struct api_problem){SLICE("unsupported_feature"), message, SLICE("model")};
	return false;
}

bool objects_allow(struct model_call *call, const struct candidate *candidate)
{
	const struct call_objects *objects = call->objects;

	if (objects->line && (candidate->provider->kind->batch_dialect != objects->batch_dialect ||
				     dialect_translates(call->request->dialect, candidate->dialect)))
		return deny(call, SLICE("This model's provider has no batches of this API, and a batch is never "
					"translated. Use another model."));
	if (!objects->credential ||
		objects->credential == input_name(slice_of_string(candidate->option->of->credential->name)))
		return true;
	return deny(call, objects->line
				  ? SLICE("This model is not served by the credential that the batch or its files "
					  "belong to. Put it into a batch of its own.")
				  : SLICE("This model is not served by the credential that stores the file. Upload "
					  "the file to this model's provider, with X-Gateway-Provider."));
}
