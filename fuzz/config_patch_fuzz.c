/*
 * Fuzzes PATCH /admin/config and the edits of YAML below it. After a change that is made, the file parses, has the
 * value, and says the same in every other place. Changes give the same settings together as one by one. An edit that
 * is taken back leaves the settings as they were.
 *
 * An input: the JSON list of changes on one line, then the file.
 */
#include "fuzz/document.h"
#include "route/admin/recommendations/change.h"
#include "route/control/tenancy/json_config.h"
#include "tools/tollgate/config/encrypted.h"
#include "tools/tollgate/editor/edit.h"

enum { MEMORY_BYTES = 256 << 20, UNDO_BYTES = 4 * DOCUMENT_MAX_BYTES };

struct reload_job {
	struct reload_order order;
	struct slice applied; /* the new file; NULL data: none */
	unsigned ending_count;
};

struct expected {
	struct slice op;
	const struct config_node *value;
};

static struct {
	struct config_memory memory; /* of one input */
} run;

static const char *look_up(void *, const char *name)
{
	return strcmp(name, "SET") == 0 ? "b" : NULL;
}

/* ---- twins of the job, the file and the running configuration ---- */

const struct reload_order *reload_job_order(const struct reload_job *job)
{
	return &job->order;
}

void reload_job_answer(struct reload_job *, struct slice)
{
	abort(); /* it says that memory is out, which it never is here */
}

void reload_job_refuse(struct reload_job *job, unsigned status, struct slice, const char *message, struct slice)
{
	assert(status / 100 == 4 && *message);
	job->ending_count++;
}

bool config_file_is_writable(struct edit *edit)
{
	return edit->file.text.data;
}

bool config_file_has_version(struct edit *edit)
{
	return edit->file.text.data;
}

void edit_mute_lasting_warnings(struct edit *)
{
}

void config_file_apply(struct edit *edit, struct slice text)
{
	edit->job->applied = slice_of(config_copy(&run.memory, text), text.size);
	edit->job->ending_count++;
}

struct yaml_patch edit_patch(struct edit *edit)
{
	return (struct yaml_patch){edit->file.text, &edit->memory, look_up, " cannot be edited"};
}

void encrypted_write(struct config_node *, const char *, struct config_memory *, struct config_report *)
{
}

/* It has no wildcard, so no model can be declared. */
struct snapshot *node_borrow_config(const struct node *)
{
	static const struct settings settings;
	static struct snapshot snapshot;

	if (!snapshot.model_index)
		snapshot.model_index = model_index_make(&settings);
	return &snapshot;
}

void snapshot_give(struct snapshot **snapshot)
{
	*snapshot = NULL;
}

bool edit_declare_model(
	struct edit *, struct yaml_patch *, const struct snapshot *, const struct model_settings *, struct text *)
{
	abort();
}

/* ---- trees ---- */

static const struct config_node *read_yaml(struct slice text)
{
	struct yaml_patch patch = {text, &run.memory, look_up, NULL};

	return yaml_read(&patch, false);
}

static bool holds_nothing(const struct config_node *node)
{
	return node->kind == CONFIG_SCALAR ? config_is_null(node) : !node->count;
}

/* A block without its last entry reads as null. */
static bool says_the_same(const struct config_node *a, const struct config_node *b)
{
	if (holds_nothing(a) || holds_nothing(b))
		return holds_nothing(a) && holds_nothing(b);
	if (a->kind != b->kind || a->count != b->count || !slice_equal(a->text, b->text))
		return false;
	for (const struct config_entry *x = a->first, *y = b->first; x; x = x->next, y = y->next)
		if ((x->key && !slice_equal(x->key->text, y->key->text)) || !says_the_same(x->value, y->value))
			return false;
	return true;
}

/* A variable in a value is filled in when the file is read. */
static bool may_have_variable(const struct config_node *node)
{
	for (const struct config_entry *entry = node->first; entry; entry = entry->next)
		if (may_have_variable(entry->value))
			return true;
	return slice_contains(node->text, SLICE("${"));
}

static void check_value(
	const struct config_node *before, const struct config_node *after, const struct expected *change)
{
	const struct config_entry *old = before ? before->first : NULL, *now = after->first;

	if (slice_equal(change->op, SLICE("set"))) {
		assert(may_have_variable(change->value) || change_values_equal(after, change->value));
		return;
	}
	for (; old; old = old->next, now = now->next)
		assert(now && says_the_same(old->value, now->value));
	assert(after->kind == CONFIG_LIST && (!now || !now->next));
	assert(may_have_variable(change->value) || change_find_item(after, change->value));
}

/* Walks both trees along the path. `before` is NULL where the path did not exist. */
static void check_tree(const struct config_node *before, const struct config_node *after,
	const struct config_entry *step, const struct expected *change)
{
	bool removes = slice_equal(change->op, SLICE("remove"));
	const struct config_entry *picked, *now = after->first;

	if (!step) {
		check_value(before, after, change);
		return;
	}
	picked = before ? change_step(before, step->value->text) : NULL;
	for (const struct config_entry *old = before ? before->first : NULL; old; old = old->next) {
		if (old == picked && removes && !step->next)
			continue;
		assert(now && !old->key == !now->key && (!old->key || slice_equal(old->key->text, now->key->text)));
		if (old == picked)
			check_tree(old->value, now->value, step->next, change);
		else
			assert(says_the_same(old->value, now->value));
		now = now->next;
	}
	if (!picked && !removes) {
		assert(now && now->key && slice_equal(now->key->text, step->value->text));
		check_tree(NULL, now->value, step->next, change);
		now = now->next;
	}
	assert(!now);
}

/* ---- changes ---- */

/* Returns the new file. NULL data: the changes were refused. */
static struct slice patch_file(struct slice file, const char *opening, struct slice changes, const char *closing)
{
	static const struct editor editor;
	static struct edit edit;
	size_t capacity = strlen(opening) + changes.size + strlen(closing);
	struct text body = text_over(padded(capacity), capacity);
	struct reload_job job = {0};

	text_string(&body, opening);
	text_add(&body, changes);
	text_string(&body, closing);
	job.order.body = text_slice(&body);
	edit = (struct edit){.editor = &editor, .job = &job, .file.text = file};
	config_memory_init(&edit.memory, MEMORY_BYTES);
	config_report_init(&edit.errors, &edit.memory);
	config_patch(&edit);
	assert(job.ending_count == 1);
	json_parser_close(edit.body);
	config_memory_fini(&edit.memory);
	free(body.data);
	return job.applied;
}

/* As a recommendation is applied and undone. */
static void check_undo(struct slice file, const struct config_node *path, const struct expected *change, bool in_front)
{
	struct text steps = text_over(config_alloc(&run.memory, DOCUMENT_MAX_BYTES, 1), DOCUMENT_MAX_BYTES);
	struct text undo = text_over(config_alloc(&run.memory, UNDO_BYTES, 1), UNDO_BYTES);
	struct yaml_patch patch = {file, &run.memory, look_up, NULL};
	struct yaml_setting setting = {.append = slice_equal(change->op, SLICE("add"))};

	for (const struct config_entry *step = path->first; step; step = step->next) {
		text_add(&steps, step->value->text);
		text_string(&steps, step->next ? " " : "");
	}
	setting.path = text_slice(&steps);
	setting.value = yaml_print(&patch, change->value, false);
	if (!(in_front ? yaml_put_before(&patch, &setting, SLICE("0"), &undo) : yaml_put(&patch, &setting, &undo)))
		return;
	if (yaml_take_back(&patch, &setting, text_slice(&undo)))
		assert(read_yaml(patch.text) && says_the_same(read_yaml(file), read_yaml(patch.text)));
}

static void check_change(struct slice file, struct slice patched, const struct config_node *item)
{
	const struct expected change = {config_member(item, "op")->text, config_member(item, "value")};
	const struct config_node *path = config_member(item, "path"), *before = read_yaml(file);

	if (slice_equal(file, patched) && slice_equal(change.op, SLICE("declare")))
		return;
	assert(before && read_yaml(patched));
	check_tree(before, read_yaml(patched), path->first, &change);
	if (slice_equal(change.op, SLICE("remove")))
		return;
	check_undo(file, path, &change, false);
	if (slice_equal(change.op, SLICE("add")) && !slice_equal(file, patched))
		check_undo(file, path, &change, true);
}

/* NULL data: one of them was refused. */
static struct slice patch_one_by_one(struct slice file, const struct json_parser *json)
{
	static struct json_config document;
	struct config_report errors;

	for (json_ref item = json_first(json, 0); item != JSON_NONE && file.data; item = json_next(json, item)) {
		struct slice patched = patch_file(file, "{\"changes\":[", json_raw(json, item), "]}");

		config_report_init(&errors, &run.memory);
		document.memory = &run.memory;
		document.report = &errors;
		document.count = 0;
		if (patched.data)
			check_change(file, patched, json_config_read(&document, json, item));
		file = patched;
	}
	return file;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct json_parser *json;
	struct slice file = slice_of(data, size), changes = slice_cut(&file, '\n'), together, single;
	struct json_error error;
	char *document;

	if (size > DOCUMENT_MAX_BYTES || !file.data)
		return 0;
	if (!json)
		json = json_parser_open(DOCUMENT_MAX_BYTES);
	config_memory_init(&run.memory, MEMORY_BYTES);
	document = padded_copy(changes);
	together = patch_file(file, "{\"changes\":", changes, "}");
	if (json_parse(json, slice_of(document, changes.size), &error) == 0 && json_is(json, 0, JSON_ARRAY)) {
		single = patch_one_by_one(file, json);
		if (together.data && single.data && !slice_equal(together, single))
			assert(says_the_same(read_yaml(together), read_yaml(single)));
	}
	free(document);
	config_memory_fini(&run.memory);
	return 0;
}
