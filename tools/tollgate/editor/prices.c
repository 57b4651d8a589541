/*
 * /admin/catalog: storing and removing a price update. As with the configuration file, the new state becomes current
 * first and then takes the file's name.
 */
#include "tools/tollgate/editor/edit.h"

#include "route/settings/catalog.h"
#include "tools/tollgate/cli/private_file.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

static void refuse_write(struct edit *edit, int rc, bool unchanged)
{
	reload_job_refuse(edit->job, 409, SLICE("config_read_only"),
		edit_print(edit, "%s cannot be written (%s). %s", edit->editor->price_update, strerror(-rc),
			unchanged ? "Nothing was changed." : "The change stays current until the next reload."),
		SLICE_NONE);
}

int prices_store(const struct editor *editor, const char *draft)
{
	if (draft)
		return rename(draft, editor->price_update) < 0 ? -errno : 0;
	return unlink(editor->price_update) < 0 && errno != ENOENT ? -errno : 0;
}

static void store_or_revert(struct edit *edit, const char *draft)
{
	const struct editor *editor = edit->editor;
	int rc = prices_store(editor, draft);

	if (rc < 0) {
		refuse_write(edit, rc, run_config_revert(editor->config, editor->node, edit->snapshot));
		return;
	}
	rc = edit_sync_folder(editor->data_dir);
	if (rc < 0)
		reload_job_warning(edit->job, edit_print(edit, "a crash may undo this change: %s", strerror(-rc)));
	reload_job_finish(edit->job, RELOAD_DONE);
}

static void reload_with(struct edit *edit, const char *draft)
{
	const struct editor *editor = edit->editor;
	struct model_lister *lister = editor->config->source.lister;
	struct settings *settings;

	if (edit->basis->shares) {
		shared_change_prices(edit, draft ? edit_field(edit, "text") : SLICE(""));
		return;
	}
	lister->price_update = draft ? draft : "";
	settings = run_config_load_draft(editor->config, edit->job, SLICE_NONE, (struct shifts){0});
	lister->price_update = editor->price_update;
	if (run_config_try(editor->config, editor->node, edit->job, settings))
		store_or_revert(edit, draft);
	else
		reload_job_finish(edit->job, RELOAD_REFUSED);
}

static void report_error(void *context, unsigned line, unsigned column, const char *message)
{
	struct edit *edit = context;

	reload_job_error(edit->job, edit_print(edit, "text:%u:%u: %s", line, column, message));
}

/* Returns false if the job was refused. */
static bool check_draft(struct edit *edit, const char *draft)
{
	const struct catalog_source *update = settings_catalog_load(draft, &edit->memory, report_error, edit);

	if (update && catalog_source_day(update))
		return true;
	if (update)
		reload_job_error(edit->job, "text: source names no day (expected one such as 2026-01-31 at its end)");
	reload_job_finish(edit->job, RELOAD_REFUSED);
	return false;
}

void prices_update(struct edit *edit)
{
	const char *draft = edit_print(edit, "%s.tollgate-draft", edit->editor->price_update);
	int rc;

	if (!edit_read_body(edit, (const char *const[]){"text", NULL}) || !edit_requires(edit, "text"))
		return;
	unlink(draft); /* left by a crash */
	rc = private_file_create(draft, edit_field(edit, "text"));
	if (rc < 0)
		refuse_write(edit, rc, true);
	else if (check_draft(edit, draft))
		reload_with(edit, draft);
	unlink(draft);
}

void prices_reset(struct edit *edit)
{
	reload_with(edit, NULL);
}
