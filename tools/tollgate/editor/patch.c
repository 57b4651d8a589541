/* PATCH /admin/config: changes single settings of the file, so that all its other bytes stay. */
#include "tools/tollgate/editor/edit.h"

#include "route/admin/recommendations/change.h"
#include "route/control/snapshot/snapshot.h"
#include "route/control/tenancy/json_config.h"
#include "route/settings/model_index.h"
#include "tools/tollgate/config/encrypted.h"

/* Deleting a provider takes a change for each model that names it. */
enum { CHANGES_MAX = 2000, PATH_BYTES = 1024 };

/* A pass reads the whole file, while other admin changes wait. Beyond the free passes, their bytes are bounded. */
enum { FREE_PASSES = 64, PASSED_BYTES_MAX = 16 << 20 };

struct request_change {
	struct edit *edit;
	struct yaml_patch *patch;
	struct slice path; /* steps, with spaces between them */
	struct config_node *value;
};

static bool fail(const struct request_change *change, const char *problem)
{
	change->patch->problem = problem;
	return false;
}

static bool picks_item(struct slice step)
{
	uint64_t index;

	return change_picks_item(step) || slice_decimal(step, 9, &index);
}

/* The value within the maps and lists that lead to it, so that the schema shows what of it is secret. */
static struct config_node *nest(struct config_memory *memory, struct slice steps, struct config_node *value)
{
	struct config_node *nodes = steps.size ? config_alloc(memory, 2, sizeof(*nodes)) : NULL;
	struct config_entry *entry = nodes ? config_alloc(memory, 1, sizeof(*entry)) : NULL;
	struct slice step = slice_cut(&steps, ' ');

	if (!entry)
		return value;
	nodes[1] = (struct config_node){.kind = CONFIG_SCALAR, .text = step};
	*entry = (struct config_entry){.key = picks_item(step) ? NULL : &nodes[1], .value = nest(memory, steps, value)};
	nodes[0] = (struct config_node){.kind = entry->key ? CONFIG_MAP : CONFIG_LIST, .count = 1, .first = entry};
	return nodes;
}

bool edit_encrypt(struct edit *edit, struct slice path, struct config_node *value)
{
	encrypted_write(nest(&edit->memory, path, value), edit->editor->data_dir, &edit->memory, &edit->errors);
	return !edit->errors.count && !edit->memory.failed;
}

static bool put(const struct request_change *change, bool append)
{
	struct edit *edit = change->edit;
	const char *place = edit_print(edit, "%s%s", change->path.data, append ? " 0" : "");
	struct yaml_setting setting = {change->path, .append = append, .replaces_variable = true};
	struct text undo = edit_text(edit, 0); /* the history has the earlier text */

	if (!change->value)
		return fail(change, " needs a value");
	if (!edit_encrypt(edit, slice_of_string(place), change->value))
		return fail(change, EDIT_NOT_ENCRYPTED);
	setting.value = yaml_print(change->patch, change->value, true);
	return setting.value.data && yaml_put(change->patch, &setting, &undo);
}

static bool set(const struct request_change *change)
{
	return put(change, false);
}

static bool add(const struct request_change *change)
{
	return put(change, true);
}

static bool take_out(const struct request_change *change)
{
	return yaml_remove(change->patch, change->path);
}

static bool declare(const struct request_change *change)
{
	struct slice step = change->path, list = slice_cut(&step, ' '), id = step, name = slice_cut(&id, '=');
	const struct config_node *models = config_member(yaml_read(change->patch, false), "models");
	struct text undo = edit_text(change->edit, 0);
	const struct model_settings *model;
	struct snapshot *snapshot;
	bool done;

	if (!slice_equal(list, SLICE("models")) || !slice_equal(name, SLICE("id")) || !id.size)
		return fail(change, " is no model (expected the path [\"models\", \"id=ID\"])");
	if (models && change_step(models, step))
		return true;
	snapshot = node_borrow_config(change->edit->editor->node);
	model = model_index_find(snapshot->model_index, id);
	if (model && model->from_wildcard)
		done = edit_declare_model(change->edit, change->patch, snapshot, model, &undo);
	else
		done = fail(change, " is no model of a wildcard");
	snapshot_give(&snapshot);
	return done;
}

static const struct operation {
	const char *name;
	bool (*make)(const struct request_change *change);
} operations[] = {{"set", set}, {"add", add}, {"remove", take_out}, {"declare", declare}, {0}};

static const struct operation *find_operation(const struct config_node *name)
{
	for (const struct operation *each = operations; name && each->name; each++)
		if (slice_equal(name->text, slice_of_string(each->name)))
			return each;
	return NULL;
}

/* NULL data: it is no path. */
static struct slice join_steps(struct edit *edit, const struct config_node *steps)
{
	struct text path = edit_text(edit, PATH_BYTES);

	if (!steps || steps->kind != CONFIG_LIST || !steps->count || steps->count > YAML_STEPS_MAX)
		return SLICE_NONE;
	for (const struct config_entry *step = steps->first; step; step = step->next) {
		if (!step->value->text.size || slice_contains(step->value->text, SLICE(" ")))
			return SLICE_NONE;
		text_append(&path, step->value->text, step->next ? " " : "");
	}
	return path.full ? SLICE_NONE : text_slice(&path);
}

static bool refuse_shape(struct edit *edit)
{
	reload_job_refuse(edit->job, 400, SLICE("invalid_value"),
		"'changes' has to be a list of 1 to 2,000 objects, each with 'op' (set, add, remove or declare), 'path' "
		"(a list of 1 to 8 names, indexes or NAME=VALUE, without spaces) and, for set and add, 'value'.",
		SLICE("changes"));
	return false;
}

/* False: the job was refused. */
static bool make_change(struct edit *edit, struct yaml_patch *patch, const struct config_node *item)
{
	const struct operation *operation = find_operation(config_member(item, "op"));
	const struct request_change change = {edit, patch, join_steps(edit, config_member(item, "path")),
		(struct config_node *)config_member(item, "value")};
	bool done;

	if (!operation || !change.path.data || item->count != (change.value ? 3 : 2))
		return refuse_shape(edit);
	done = operation->make(&change);
	edit->memory.failed |= patch->memory->failed;
	if (done && !edit->memory.failed)
		return true;
	if (edit->memory.failed)
		reload_job_answer(edit->job, SLICE_NONE);
	else
		reload_job_refuse(edit->job, 409, SLICE("cannot_edit"),
			edit_print(edit, "The setting '%s'%s.", change.path.data, patch->problem), SLICE("changes"));
	return false;
}

/* The path of each change that is a removal, and an empty one for any other. NULL: out of memory. */
static const struct slice *list_removals(struct edit *edit, const struct config_node *changes)
{
	struct slice *paths = config_alloc(&edit->memory, changes->count, sizeof(*paths));
	size_t at = 0;

	for (const struct config_entry *item = changes->first; paths && item; item = item->next, at++) {
		const struct operation *operation = find_operation(config_member(item->value, "op"));

		if (operation && operation->make == take_out && item->value->count == 2)
			paths[at] = join_steps(edit, config_member(item->value, "path"));
	}
	return paths;
}

/* Frees all that the last pass allocated, except its text. False: out of memory. */
static bool keep_only_text(struct yaml_patch *patch, size_t max_bytes)
{
	struct config_memory earlier = *patch->memory;

	config_memory_init(patch->memory, max_bytes);
	patch->text.data = config_copy(patch->memory, patch->text);
	config_memory_fini(&earlier);
	return patch->text.data;
}

static bool refuse_size(struct edit *edit, size_t made)
{
	reload_job_refuse(edit->job, 400, SLICE("invalid_value"),
		edit_print(edit,
			"These are too many changes for a file of this size, so none was made. Send at most %zu at a time, "
			"or replace the whole file.",
			made),
		SLICE("changes"));
	return false;
}

/* A pass makes one change, or consecutive removals from one list. False: the job was refused. */
static bool make_changes(struct edit *edit, struct yaml_patch *patch, const struct config_node *changes)
{
	const struct slice *removals = list_removals(edit, changes);
	const struct config_entry *item = changes->first;
	size_t made = 0, passed_bytes = 0;

	for (unsigned passes = 0; item; passes++) {
		size_t count;

		passed_bytes += patch->text.size;
		if (passes >= FREE_PASSES && passed_bytes > PASSED_BYTES_MAX)
			return refuse_size(edit, made);
		if (!removals || !keep_only_text(patch, edit->memory.max_bytes)) {
			reload_job_answer(edit->job, SLICE_NONE);
			return false;
		}
		count = yaml_remove_items(patch, removals + made, changes->count - made);
		if (!count && !make_change(edit, patch, item->value))
			return false;
		for (count = count ? count : 1; count; count--, made++)
			item = item->next;
	}
	return true;
}

/* NULL: there are none, or they are beyond the limits of a document. */
static const struct config_node *read_changes(struct edit *edit)
{
	struct json_config *document = config_alloc(&edit->memory, 1, sizeof(*document));
	json_ref list = json_member(edit->body, 0, SLICE("changes"));
	const struct config_node *changes;

	if (!document || list == JSON_NONE)
		return NULL;
	document->memory = &edit->memory;
	document->report = &edit->errors;
	changes = json_config_read(document, edit->body, list);
	return edit->errors.count ? NULL : changes;
}

static bool has_placeholder(const struct config_node *node)
{
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		if (has_placeholder(entry->value))
			return true;
	return node->kind == CONFIG_SCALAR && slice_contains(node->text, SLICE(SECRETS_OPENING));
}

bool edit_make_changes(struct edit *edit, struct yaml_patch *patch, struct config_memory *memory)
{
	const struct config_node *changes = read_changes(edit);

	if (!changes || changes->kind != CONFIG_LIST || !changes->count || changes->count > CHANGES_MAX) {
		refuse_shape(edit);
		return false;
	}
	if (has_placeholder(changes)) {
		reload_job_refuse(edit->job, 400, SLICE("invalid_value"),
			"A placeholder is no secret. Leave that setting out, or send a new secret.", SLICE("changes"));
		return false;
	}
	patch->memory = memory;
	return make_changes(edit, patch, changes);
}

void config_patch(struct edit *edit)
{
	static const char *const fields[] = {"version", "changes", NULL};
	struct yaml_patch patch = edit_patch(edit);
	struct config_memory memory = {0};

	if (!edit_read_body(edit, fields) || !config_file_is_writable(edit) || !config_file_has_version(edit))
		return;
	if (edit_make_changes(edit, &patch, &memory)) {
		edit_mute_lasting_warnings(edit);
		config_file_apply(edit, patch.text);
	}
	config_memory_fini(&memory);
}
