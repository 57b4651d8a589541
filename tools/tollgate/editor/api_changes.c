/*
 * The parts of the shared sections that the admin API has changed since a file was last in force, so that publishing
 * a file undoes none of them unasked. The list travels with each version, because a node may lack the earlier ones.
 *
 * It has the paths of route/settings/changes.h, each between two line breaks. An empty text says that any part may have
 * been changed: release 0.5.0 stored the version, or its list grew too long.
 */
#include "tools/tollgate/editor/edit.h"

#include "route/settings/changes.h"

enum { LIST_BYTES = 32 << 10 };

struct comparison {
	struct edit *edit;
	struct text list;
	void (*tell)(struct reload_job *job, const char *line);
	bool undoes;
};

static struct settings_outline outline_of(struct edit *edit, struct slice text)
{
	static const struct config_node empty = {.kind = CONFIG_MAP};
	const struct config_node *root = config_parse_verbatim(text, &edit->memory);

	return settings_outline_make(root && root->kind == CONFIG_MAP ? root : &empty, &edit->memory);
}

static struct slice served_text(struct edit *edit)
{
	if (shared_version_has_sections(&edit->basis->stored.version))
		return edit->basis->stored.version.text;
	return basis_reveal(shared_part(edit, edit->basis->file), edit->editor->data_dir, &edit->memory);
}

static struct comparison begin(struct edit *edit)
{
	const struct shared_version *served = &edit->basis->stored.version;
	struct comparison comparison = {edit, .list = edit_text(edit, LIST_BYTES)};

	text_add(&comparison.list, shared_version_has_sections(served) ? served->api_changes : API_CHANGES_NONE);
	return comparison;
}

static void compare(struct comparison *comparison, struct slice text, settings_tell_change *on_change)
{
	const struct settings_outline before = outline_of(comparison->edit, served_text(comparison->edit));
	const struct settings_outline after = outline_of(comparison->edit, text);

	settings_changes(&before, &after, on_change, comparison);
}

static bool is_listed(const struct comparison *comparison, const char *path)
{
	return !comparison->list.size || slice_contains(text_slice(&comparison->list),
						 slice_of_string(edit_print(comparison->edit, "\n%s\n", path)));
}

static void add_path(void *context, const char *path, const char *)
{
	struct comparison *comparison = context;

	if (!is_listed(comparison, path))
		text_append(&comparison->list, path, "\n");
}

struct slice api_changes_with(struct edit *edit, struct slice text)
{
	struct comparison comparison = begin(edit);

	compare(&comparison, text, add_path);
	return comparison.list.full ? SLICE("") : text_slice(&comparison.list);
}

static void tell_if_undone(void *context, const char *path, const char *change)
{
	struct comparison *comparison = context;

	if (!is_listed(comparison, path))
		return;
	comparison->undoes = true;
	comparison->tell(comparison->edit->job,
		edit_print(comparison->edit,
			"%s is %s by the file, which %s a change made in the dashboard or the admin API", path, change,
			comparison->list.size ? "undoes" : "may undo"));
}

bool api_changes_undone(struct edit *edit, struct slice text, void (*tell)(struct reload_job *job, const char *line))
{
	struct comparison comparison = begin(edit);

	comparison.tell = tell;
	compare(&comparison, text, tell_if_undone);
	return comparison.undoes;
}
