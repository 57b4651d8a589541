/*
 * Tries a provider as it would be after some changes, by asking for its models, and saves nothing. The keys come from
 * the file, so the caller need not know them. Only an owner may ask, who could as well save the changes.
 */
#include "tools/tollgate/editor/edit.h"

#include "core/json_write.h"

enum { ANSWER_BYTES = 8 * PATH_MAX };

static void keep_first_error(void *context, unsigned line, unsigned column, const char *message)
{
	struct edit *edit = context;

	if (!edit->errors.count)
		reload_job_error(edit->job, message);
	config_complain(&edit->errors, line, column, "%s", message);
}

/* No other provider is asked. NULL: the job was refused. */
static struct settings *load_changed(struct edit *edit)
{
	struct run_config *config = edit->editor->config;
	struct yaml_patch patch = edit_patch(edit);
	struct config_memory memory = {0};
	struct settings *settings = NULL;

	if ((edit->file.text.data || config_file_is_writable(edit)) && edit_make_changes(edit, &patch, &memory)) {
		struct text whole = edit_text(edit, patch.text.size + edit->file.fixed.size);

		text_append(&whole, patch.text, edit->file.fixed);
		config->lists.offline = true;
		settings = configuration_parse(&config->source, text_slice(&whole), keep_first_error, NULL, edit);
		config->lists.offline = false;
		if (!settings)
			reload_job_finish(edit->job, RELOAD_REFUSED);
	}
	config_memory_fini(&memory);
	return settings;
}

static void ignore_model(void *, struct slice, uint32_t)
{
}

/* Asks with each credential, or with the wanted one, up to the first failure. False: there is no such credential. */
static bool ask(struct provider_lists *lists, const struct provider_settings *provider, struct slice wanted,
	const char **failed)
{
	bool found = !wanted.data;

	if (!provider->credential_count && found)
		lists->lister.list(&lists->lister, provider, NULL, ignore_model, NULL);
	for (unsigned i = 0; i < provider->credential_count && !*lists->failure; i++) {
		const struct credential_settings *credential = &provider->credentials[i];

		if (wanted.data && !slice_equal(wanted, slice_of_string(credential->name)))
			continue;
		found = true;
		lists->lister.list(&lists->lister, provider, credential, ignore_model, NULL);
		*failed = *lists->failure ? credential->name : NULL;
	}
	return found;
}

static void test(struct edit *edit, const struct provider_settings *provider)
{
	struct text json = edit_text(edit, ANSWER_BYTES);
	struct provider_lists lists;
	const char *failed = NULL;

	provider_lists_init(&lists, NULL, NULL);
	if (ask(&lists, provider, edit_field(edit, "credential"), &failed)) {
		text_char(&json, '{');
		json_put_string(&json, "provider", provider->name);
		json_put_string(&json, "host", provider->host);
		json_put_u64(&json, "port", provider->port);
		json_put_bool(&json, "ok", !*lists.failure);
		json_put_bool(&json, "verified", !*lists.failure && lists.last_lists);
		json_put_string(&json, "credential", failed);
		json_put_nonempty(&json, "error", lists.failure);
		text_char(&json, '}');
		edit_answer(edit, &json);
	} else {
		reload_job_refuse(edit->job, 400, SLICE("invalid_value"), "This provider has no such credential.",
			SLICE("credential"));
	}
	provider_lists_fini(&lists);
}

void provider_test(struct edit *edit)
{
	static const char *const fields[] = {"provider", "credential", "changes", NULL};
	const struct settings *settings = node_settings(edit->editor->node);
	struct settings *changed = NULL;
	unsigned i = 0;

	if (!edit_read_body(edit, fields) || !edit_requires(edit, "provider"))
		return;
	if (json_member(edit->body, 0, SLICE("changes")) != JSON_NONE && !(settings = changed = load_changed(edit)))
		return;
	while (i < settings->provider_count &&
		!slice_equal(edit_field(edit, "provider"), slice_of_string(settings->providers[i].name)))
		i++;
	if (i < settings->provider_count)
		test(edit, &settings->providers[i]);
	else
		reload_job_refuse(edit->job, 400, SLICE("invalid_value"), "There is no provider with this name.",
			SLICE("provider"));
	settings_free(changed);
}
