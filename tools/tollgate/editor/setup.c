/* Testing a provider, and setting up the first one, whose `providers` and `models` replace those of the file. */
#include "tools/tollgate/editor/edit.h"

#include "core/json_write.h"
#include "route/providers/kinds/provider_kind.h"
#include "route/settings/small_file.h"
#include "route/settings/text.h"
#include "tools/tollgate/litellm/services.h"

#include <fnmatch.h>

struct choice {
	const struct service *service;
	const char *key, *base; /* may be NULL */
};

static bool needs_base_url(const struct service *service)
{
	return !service->url && !provider_kind_find(service->kind)->url;
}

void setup_show(struct edit *edit)
{
	struct text json = edit_text(edit, STARTER_BYTES);
	unsigned count = 0;

	text_string(&json,
		is_first_run(node_settings(edit->editor->node)) ? "{\"first_run\":true" : "{\"first_run\":false");
	text_string(&json, edit->file.read_only ? ",\"writable\":false,\"reason\":" : ",\"writable\":true,\"reason\":");
	text_json_or_null(&json, slice_of_string(edit->file.read_only));
	json_put_array(&json, "services");
	for (const struct service *service = known_services; service->kind; service++) {
		if (!service->keys[0])
			continue;
		text_string(&json, count++ ? ",{\"name\":" : "{\"name\":");
		text_json(&json, slice_of_string(service->names[0]));
		text_string(&json, service->keyless ? ",\"needs_key\":false" : ",\"needs_key\":true");
		json_put_string(&json, "kind", service->kind);
		json_put_bool(&json, "needs_base_url", needs_base_url(service));
		text_char(&json, '}');
	}
	text_literal(&json, "]}\n");
	edit_answer(edit, &json);
}

/* *value is NULL where the field is absent or empty. False: the job was refused. */
static bool read_field(struct edit *edit, const char *name, bool required, const char **value)
{
	struct slice text = edit_field(edit, name);

	*value = text.size ? edit_print(edit, "%.*s", (int)text.size, text.data) : NULL;
	if (!text.size)
		return !required || edit_requires(edit, name);
	if (text.size < PATH_MAX && !strstr(*value, "${"))
		return true;
	reload_job_refuse(edit->job, 400, SLICE("invalid_value"),
		"Send the value itself, without ${...} and shorter than 4,096 bytes.", slice_of_string(name));
	return false;
}

/* False: the job was refused. */
static bool read_choice(struct edit *edit, struct choice *choice)
{
	static const char *const fields[] = {"service", "api_key", "base_url", NULL};
	const char *name;
	const struct service *service;
	bool valid = edit_read_body(edit, fields) && read_field(edit, "service", true, &name);

	if (!valid)
		return false;
	service = service_find(name);
	if (!service || !service->keys[0]) {
		reload_job_refuse(edit->job, 400, SLICE("invalid_value"), "Name a service that GET /admin/setup lists.",
			SLICE("service"));
		return false;
	}
	choice->service = service;
	return read_field(edit, "api_key", !service->keyless, &choice->key) &&
	       read_field(edit, "base_url", needs_base_url(service), &choice->base);
}

/* False: the job was refused. */
static bool write_sections(struct edit *edit, const struct choice *choice, struct text *yaml)
{
	starter_write_provider(choice->service, choice->base, choice->key, yaml);
	if (yaml->full)
		edit_answer(edit, yaml);
	return !yaml->full;
}

struct trial {
	struct edit *edit;
	struct choice choice;
	const char *error; /* the first error */
};

static void on_error(void *context, unsigned, unsigned, const char *message)
{
	struct trial *trial = context;

	if (!trial->error)
		trial->error = edit_print(trial->edit, "%s", message);
}

static unsigned count_listed(const struct settings *settings)
{
	unsigned count = 0;

	for (unsigned i = 0; i < settings->model_count; i++)
		count += !settings->models[i].unlisted;
	return count;
}

static void answer_trial(const struct trial *trial, const struct settings *settings)
{
	struct text json = edit_text(trial->edit, STARTER_BYTES);
	bool ok = !trial->error;
	char url[PATH_MAX];

	text_string(&json, ok ? "{\"ok\":true,\"error\":" : "{\"ok\":false,\"error\":");
	text_json_or_null(&json, slice_of_string(trial->error));
	json_put_bool(&json, "verified", ok && settings->providers->kind->list_path);
	json_put_string(&json, "model", ok && settings->model_count ? starter_example_model(settings) : NULL);
	json_put_string(&json, "base_url", starter_base_url(trial->choice.service, trial->choice.base, url));
	json_put_u64(&json, "model_count", ok ? count_listed(settings) : 0);
	text_literal(&json, "}\n");
	edit_answer(trial->edit, &json);
}

/* Without its query. The rest is what the caller sent, so it reveals nothing. */
static const char *list_url(struct edit *edit, const struct provider_settings *provider)
{
	const struct url_parts parts = {
		.https = provider->tls, .host = slice_of_string(provider->host), .port = provider->port};
	struct text url = edit_text(edit, 2 * PATH_MAX);
	struct slice rest, path;

	text_string(&url, provider->tls ? "https://" : "http://");
	url_add_authority(&parts, &url);
	provider_list_path(provider, &(struct credential_settings){0}, &url);
	rest = text_slice(&url);
	path = slice_cut(&rest, '?');
	return edit_print(edit, "%.*s", SLICE_ARGUMENTS(path));
}

/* A server answers 404, or with its web page, where the base URL lacks its version. */
static const char *suggest_url(const struct trial *trial, const char *failure)
{
	char memory[PATH_MAX];
	const char *url = starter_base_url(trial->choice.service, trial->choice.base, memory);

	if (!url || fnmatch("*://*/v[0-9]*", url, 0) == 0 ||
		(!strstr(failure, "status 404") && !strstr(failure, "not a list")))
		return "";
	return edit_print(trial->edit, " A base URL usually ends in a version, so try %s/v1", url);
}

/* Tests the key by listing models, which needs the key and costs nothing. */
void setup_test(struct edit *edit)
{
	struct text yaml = edit_text(edit, STARTER_BYTES);
	struct trial trial = {.edit = edit};
	struct provider_lists lists;
	struct configuration source = {.lister = &lists.lister};
	struct settings *settings;

	text_literal(&yaml, "admin: { master_key: these-settings-are-never-served }\n");
	if (!read_choice(edit, &trial.choice) || !write_sections(edit, &trial.choice, &yaml))
		return;
	provider_lists_init(&lists, NULL, NULL);
	settings = configuration_parse(&source, text_slice(&yaml), on_error, NULL, &trial);
	if (*lists.failure)
		trial.error = edit_print(edit, "The provider did not list its models%s%s: %s.%s",
			settings ? " at " : "", settings ? list_url(edit, settings->providers) : "", lists.failure,
			suggest_url(&trial, lists.failure));
	answer_trial(&trial, settings);
	settings_free(settings);
	provider_lists_fini(&lists);
}

/* ---- saving: the file is changed by lines, so that its comments stay ---- */

struct layout {
	struct slice lines;  /* after any byte order mark */
	struct slice indent; /* the indent of section names */
	bool crlf, flow;
};

static struct slice skip(struct slice text, const char *characters)
{
	while (text.size && strchr(characters, text.data[0]))
		text = slice_after(text, 1);
	return text;
}

static struct layout layout_of(struct slice file)
{
	struct layout layout = {.lines = small_file_without_mark(file), .indent = SLICE("")};

	for (struct slice rest = layout.lines; rest.size;) {
		struct slice line = slice_cut(&rest, '\n'), content = skip(line, " \t\r-");

		if (!content.size || strchr("#%", content.data[0]))
			continue;
		layout.indent = slice_of(line.data, line.size - content.size);
		layout.crlf = slice_ends_with(line, SLICE("\r"));
		layout.flow = content.data[0] == '{';
		break;
	}
	return layout;
}

static bool begins_section(struct slice line, struct slice name)
{
	line = skip(line, "\"'");
	return slice_starts_with(line, name) &&
	       slice_starts_with(skip(slice_after(line, name.size), "\"' \t"), SLICE(":"));
}

/* Returns the rest of the text, from the document's end marker on. */
static struct slice copy_other_sections(const struct layout *layout, struct text *yaml)
{
	struct slice rest = layout->lines;

	for (bool skipping = false; rest.size && !slice_starts_with(rest, SLICE("..."));) {
		struct slice line = slice_cut(&rest, '\n');
		struct slice content =
			slice_starts_with(line, layout->indent) ? slice_after(line, layout->indent.size) : line;

		if (content.size && !strchr(" -#]\r", content.data[0]))
			skipping =
				begins_section(content, SLICE("providers")) || begins_section(content, SLICE("models"));
		if (skipping && !slice_starts_with(content, SLICE("#")))
			continue;
		text_add(yaml, line);
		text_string(yaml, layout->crlf && !rest.data ? "\r\n" : "\n");
	}
	return rest;
}

static void replace_sections(struct edit *edit, const struct layout *layout, struct slice sections)
{
	struct text yaml = edit_text(edit, edit->file.text.size + 2 * STARTER_BYTES);
	struct slice end = copy_other_sections(layout, &yaml);

	while (sections.size)
		text_append(&yaml, layout->indent, slice_cut(&sections, '\n'), layout->crlf ? "\r\n" : "\n");
	text_add(&yaml, end);
	if (yaml.full)
		edit_answer(edit, &yaml);
	else
		config_file_apply(edit, text_slice(&yaml));
}

/* False: the job was refused. */
static bool encrypt_key(struct edit *edit, struct choice *choice)
{
	struct config_node key = {.kind = CONFIG_SCALAR, .text = slice_of_string(choice->key)};

	if (choice->key && !edit_encrypt(edit, SLICE("providers 0 credentials 0 api_key"), &key)) {
		reload_job_refuse(
			edit->job, 409, SLICE("cannot_edit"), "The key" EDIT_NOT_ENCRYPTED ".", SLICE("api_key"));
		return false;
	}
	choice->key = key.text.data;
	return true;
}

void setup_save(struct edit *edit)
{
	const struct layout layout = layout_of(edit->file.text);
	struct text sections = edit_text(edit, STARTER_BYTES);
	struct choice choice;

	if (layout.flow && !edit->file.read_only)
		edit->file.read_only = "The file is in JSON or flow style. Add the provider in its configuration.";
	if (!is_first_run(node_settings(edit->editor->node)))
		reload_job_refuse(edit->job, 409, SLICE("already_set_up"),
			"This gateway has a provider. Add others with PATCH /admin/config.", SLICE_NONE);
	else if (config_file_is_writable(edit) && read_choice(edit, &choice) && encrypt_key(edit, &choice) &&
		 write_sections(edit, &choice, &sections))
		replace_sections(edit, &layout, text_slice(&sections));
}
