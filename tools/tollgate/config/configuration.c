/* Every source is converted to our own YAML, so one loader checks them all. */
#include "tools/tollgate/config/configuration.h"

#include "route/settings/changes.h"
#include "route/settings/load.h"
#include "route/settings/text.h"
#include "store/sealed.h"
#include "tools/tollgate/litellm/adapt.h"
#include "tools/tollgate/config/basis.h"
#include "tools/tollgate/config/demo.h"
#include "tools/tollgate/config/encrypted.h"
#include "tools/tollgate/config/key_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LINE_BYTES = 2048, VALUES_BYTES_MAX = 64 << 20 };

struct reading {
	struct configuration *configuration;
	configuration_tell *tell;
	void *context;
	bool generated;       /* the YAML's line numbers mean nothing to the user */
	bool has_hidden_line; /* of the secrets file, and has warned of it */
	bool failed;          /* one of our variables is missing: further errors would mislead */
	unsigned file_lines;  /* as in struct config_basis */
	struct adaptation adaptation;
	struct config_source variables;                    /* for those within encrypted secrets */
	struct written_key written_keys[STARTER_KEYS + 1]; /* the last is for any other variable */
	struct config_memory values;                       /* of those other variables */
};

const char *configuration_find(const struct arguments *arguments)
{
	struct stat status;

	if (argument(arguments, "config") || argument(arguments, "no-config"))
		return argument(arguments, "config");
	if (lstat(CONFIGURATION_HERE, &status) == 0)
		return CONFIGURATION_HERE;
	if (lstat(CONFIGURATION_OF_HOST, &status) == 0)
		return CONFIGURATION_OF_HOST;
	if (errno != ENOENT)
		fprintf(stderr, "tollgate: skipped " CONFIGURATION_OF_HOST ": %s\n", strerror(errno));
	return NULL;
}

void configuration_print_error(void *, bool is_error, const char *line)
{
	if (is_error)
		fprintf(stderr, "%s\n", line);
}

static void report(const struct reading *reading, struct adapt_place place, bool is_error, const char *message)
{
	char line[LINE_BYTES], position[32] = "";

	if (place.line)
		snprintf(position, sizeof(position), ":%u:%u", place.line, place.column);
	snprintf(line, sizeof(line), "%s%s: %s%s", place.file ? place.file : "tollgate", position,
		is_error ? "" : "warning: ", message);
	if (reading->tell && !reading->failed)
		reading->tell(reading->context, is_error, line);
}

static struct adapt_place place_of(const struct reading *reading, unsigned line, unsigned column)
{
	if (reading->file_lines && line > reading->file_lines)
		return (struct adapt_place){"the shared configuration", 0, 0};
	if (line && line <= reading->adaptation.line_count)
		return reading->adaptation.origins[line - 1];
	return (struct adapt_place){reading->configuration->path, reading->generated ? 0 : line, column};
}

/* Returns the message, or a longer one if it is about an unset variable that the user may expect from the keys' file.
 */
static const char *explain_unset(const struct reading *reading, const char *message, char longer[static LINE_BYTES])
{
	char path[PATH_MAX];

	if (!strstr(message, " is not set") || reading->generated || !key_file_path(reading->configuration->path, path))
		return message;
	if (strstr(message, " " MASTER_KEY_VARIABLE " is not set") ||
		strstr(message, " " APP_KEY_VARIABLE " is not set"))
		snprintf(longer, LINE_BYTES,
			"%.256s. Nor is it in %.1024s. Copy that file too, which `tollgate init` "
			"writes beside its configuration, or let `tollgate init -o FILE` write one file",
			message, path);
	else if (reading->configuration->takes_over || reading->configuration->loaded)
		snprintf(longer, LINE_BYTES,
			"%.512s. A reload and an upgrade keep the environment of the gateway's start, so add the variable to %.1024s",
			message, path);
	else
		return message;
	return longer;
}

static void on_error(void *context, unsigned line, unsigned column, const char *message)
{
	const struct reading *reading = context;
	char longer[LINE_BYTES];
	struct text_place place = shifts_undo(reading->configuration->draft_shifts, (struct text_place){line, column});

	report(reading, place_of(reading, place.line, place.column), true, explain_unset(reading, message, longer));
}

static void on_warning(void *reading, unsigned line, unsigned column, const char *message)
{
	char longer[LINE_BYTES];

	report(reading, place_of(reading, line, column), false, explain_unset(reading, message, longer));
}

static void on_verdict(void *reading, struct adapt_place place, enum adapt_verdict verdict, const char *message)
{
	char line[LINE_BYTES];

	snprintf(line, sizeof(line), "%s: %s", adapt_verdict_names[verdict], message);
	if (verdict != ADAPT_UNDERSTOOD)
		report(reading, place, verdict == ADAPT_ERROR, verdict == ADAPT_ERROR ? message : line);
}

static void fail(struct reading *reading, const char *what, const char *why)
{
	char line[LINE_BYTES];

	snprintf(line, sizeof(line), "%s: %s", what, why);
	on_error(reading, 0, 0, line);
	reading->failed = true;
}

static const char *supply_key(struct reading *reading, enum starter_key which)
{
	struct configuration *c = reading->configuration;
	int rc = *c->keys[which] ? 0 : starter_key_get(which, c->data_dir, c->serves, c->keys[which]);
	char what[LINE_BYTES];

	if (rc == 0)
		return c->keys[which];
	*c->keys[which] = '\0';
	snprintf(what, sizeof(what), "cannot keep %s in %s (--data-dir chooses another folder)",
		starter_keys[which].file, c->data_dir ? c->data_dir : ADAPT_DATA_DIR);
	fail(reading, what, strerror(-rc));
	return NULL;
}

static const char *supply_demo(struct reading *reading)
{
	struct configuration *c = reading->configuration;
	char why[512] = "that needs a restart";

	if (!c->serves)
		return "http://demo.invalid/v1";
	if (!c->demo && !c->loaded)
		c->demo = demo_open(why, sizeof(why));
	if (c->demo)
		return demo_url(c->demo);
	fail(reading, "cannot start the demo model", why);
	return NULL;
}

/* The loader would report a wrong key at the line that names its variable. The message never quotes the key. */
static void check_written_key(struct reading *reading, enum starter_key which, const char *path)
{
	const struct written_key *key = &reading->written_keys[which];
	const struct slice secret = slice_of_string(key->secret);
	char message[LINE_BYTES / 2];

	if (which == STARTER_MASTER_KEY ? secret.size >= 16 && secret.size <= 256 : check_secret(secret))
		return;
	snprintf(message, sizeof(message), "%s is invalid (expected %s)", starter_keys[which].variable,
		which == STARTER_MASTER_KEY ? "16..256 bytes" : EXPECTED_SECRET);
	report(reading, (struct adapt_place){path, key->line, 1}, true, message);
	reading->failed = true;
}

/* NULL: the file does not have it. */
static const char *supply_written_key(struct reading *reading, enum starter_key which)
{
	struct written_key *key = &reading->written_keys[which];
	char path[PATH_MAX], what[LINE_BYTES];
	int rc = key_file_path(reading->configuration->path, path)
			 ? key_file_read(path, starter_keys[which].variable, key)
			 : -ENOENT;

	if (rc == 0) {
		check_written_key(reading, which, path);
	} else if (rc != -ENOENT) {
		snprintf(what, sizeof(what), "%.1024s cannot be read", path);
		fail(reading, what, strerror(-rc));
	}
	return rc == 0 ? key->secret : NULL;
}

/* NULL: the secrets file does not have it, or cannot be read. */
static const char *written_value(struct reading *reading, const char *name)
{
	struct written_key *value = &reading->written_keys[STARTER_KEYS];
	char path[PATH_MAX];

	if (reading->generated || !key_file_path(reading->configuration->path, path) ||
		key_file_read(path, name, value) < 0)
		return NULL;
	if (strlen(value->secret) + 1 < sizeof(value->secret))
		return config_copy(&reading->values, slice_of_string(value->secret));
	fail(reading, name, "its value in the secrets file is too long (expected less than 16 KiB)");
	return NULL;
}

/* The first start tells the user to export the gateway's own key as OPENAI_API_KEY, and no provider may get that. */
static bool is_set_for_clients(struct reading *reading, const char *name, const char *value)
{
	const char *app_key = slice_ends_with(slice_of_string(name), SLICE("_API_KEY"))
				      ? written_value(reading, APP_KEY_VARIABLE)
				      : NULL;

	return app_key && strcmp(app_key, value) == 0;
}

/* Whoever replaces a secret in the secrets file and reloads must learn that the old one stays in force. */
static void warn_if_hidden(struct reading *reading, const char *name, const char *value)
{
	const char *written =
		reading->configuration->loaded && !reading->has_hidden_line ? written_value(reading, name) : NULL;
	char message[LINE_BYTES / 2];

	if (!written || slice_equal(slice_strip(slice_of_string(value), "\r\n"), slice_of_string(written)))
		return;
	reading->has_hidden_line = true;
	snprintf(message, sizeof(message),
		"%s of the secrets file is not in force, because the gateway's environment has another value (restart the gateway without that variable)",
		name);
	on_warning(reading, 0, 0, message);
}

static const char *look_up(void *context, const char *name)
{
	struct reading *reading = context;
	const char *value = getenv(name), *written;

	if (value && *value && !is_set_for_clients(reading, name, value)) {
		warn_if_hidden(reading, name, value);
		return value;
	}
	for (enum starter_key which = 0; which < STARTER_KEYS; which++) {
		const char *key;

		if (strcmp(name, starter_keys[which].variable) != 0)
			continue;
		key = reading->generated ? supply_key(reading, which) : supply_written_key(reading, which);
		return key ? key : value;
	}
	if (strcmp(name, DEMO_URL_VARIABLE) == 0)
		return supply_demo(reading);
	if (value && !*value) /* An empty value may be meant to turn something off. */
		return value;
	written = written_value(reading, name);
	return written ? written : value;
}

/*
 * Besides the gateway's own variables, the secrets file supplies only those that the text needs. Its other lines
 * neither replace a default, nor set a variable such as HTTPS_PROXY, which the loader asks for.
 */
static const char *look_up_for_loader(void *context, const char *name)
{
	const struct reading *reading = context;
	LOCAL_TEXT(reference, LINE_BYTES);

	if (slice_lists(
		    SLICE(MASTER_KEY_VARIABLE " " APP_KEY_VARIABLE " " DEMO_URL_VARIABLE), ' ', slice_of_string(name)))
		return look_up(context, name);
	text_append(&reference, "${", name, "}");
	return slice_contains(reading->variables.yaml, text_slice(&reference)) ? look_up(context, name) : getenv(name);
}

static struct config_source source_of(struct reading *reading, struct slice yaml)
{
	reading->variables =
		(struct config_source){.yaml = yaml, .lookup = look_up, .lookup_context = reading, .unset_later = true};
	return (struct config_source){.yaml = yaml,
		.lookup = look_up_for_loader,
		.lookup_context = reading,
		.edit_context = &reading->variables,
		.edit = slice_contains(yaml, SLICE(ENCRYPTED_PREFIX)) ? encrypted_read : NULL};
}

/* Whether a gateway without a file takes its editable sections from what the admin API has saved. */
static bool takes_saved_file(const struct configuration *c)
{
	const struct starter starter = configuration_starter(c);

	return !c->path && !c->draft.data && strcmp(starter_unread_file(&starter), STARTER_EDITED_FILE) == 0;
}

static struct settings *parse_with(struct reading *reading, struct slice yaml, const struct stored_version *shared,
	settings_complain *complain, settings_complain *warn, void *context)
{
	const struct configuration *c = reading->configuration;
	struct config_basis *basis = basis_make(&(struct basis_request){.source = source_of(reading, yaml),
		.data_dir = c->started_in,
		.draft = shared,
		.fixes_keys = !c->path,
		.may_wait = c->last_read.data || (!c->loaded && !c->takes_over),
		.inspects = !c->serves});
	struct settings *settings = NULL;

	if (basis && !basis->errors.count) {
		struct config_source source = source_of(reading, basis->yaml);

		if (!c->shared_draft_is_input) /* The first line of a generated text is a comment. */
			source.stored_after_line = takes_saved_file(c) ? 1 : basis->file_lines;
		reading->file_lines = basis->file_lines;
		settings = settings_parse_source(&source, c->lister, complain, warn, context);
	}
	if (basis)
		config_report_tell(&basis->errors, complain, context);
	if (settings)
		settings_set_origin(
			settings, (struct settings_origin){c->path != NULL, basis->file_lines, basis->ignores_edit});
	if (settings && warn)
		config_report_tell(&basis->warnings, warn, context);
	if (settings && settings_attach(settings, basis, basis_free))
		return settings;
	if (settings || !basis)
		complain(context, 0, 0, "not enough memory to load this configuration");
	else
		basis_free(basis);
	settings_free(settings);
	return NULL;
}

static struct settings *parse(struct reading *reading, struct slice yaml)
{
	return parse_with(reading, yaml, reading->configuration->shared_draft, on_error, on_warning, reading);
}

/* Unlike --listen, the variable may stand beside a file of ours, which ignores it: the container image sets it. */
static const char *listen_address(const struct configuration *configuration)
{
	const char *inherited = getenv("TOLLGATE_LISTEN");

	return configuration->listen ? configuration->listen : inherited && *inherited ? inherited : NULL;
}

struct starter configuration_starter(const struct configuration *configuration)
{
	return (struct starter){.listen = listen_address(configuration),
		.data_dir = configuration->data_dir,
		.editable = configuration->draft};
}

/* Errors in the generated text have no place, and the user may not know that the admin API has saved a part of it. */
static void name_edited_file(struct reading *reading, const struct starter *starter)
{
	char line[LINE_BYTES];

	if (!takes_saved_file(reading->configuration))
		return;
	snprintf(line, sizeof(line), "the providers and models are those of %s/" STARTER_EDITED_FILE,
		starter->data_dir ? starter->data_dir : ADAPT_DATA_DIR);
	on_error(reading, 0, 0, line);
}

static struct settings *load_environment(struct reading *reading)
{
	const struct starter starter = configuration_starter(reading->configuration);
	struct text yaml = text_over(malloc(STARTER_WHOLE_BYTES), STARTER_WHOLE_BYTES);
	int rc = yaml.data ? starter_write(&starter, &yaml) : -ENOMEM;
	struct settings *settings = NULL;
	char what[LINE_BYTES / 2];

	if (rc < 0) {
		snprintf(what, sizeof(what), "%s/%s cannot be read",
			starter.data_dir ? starter.data_dir : ADAPT_DATA_DIR, starter_unread_file(&starter));
		fail(reading, what, strerror(-rc));
	} else if (yaml.full) {
		on_error(reading, 0, 0, "the addresses in the options and the environment are too long");
	} else {
		settings = parse(reading, text_slice(&yaml));
		if (!settings)
			name_edited_file(reading, &starter);
	}
	sealed_free(yaml.data, yaml.size);
	return settings;
}

static struct settings *load_litellm(struct reading *reading, struct slice yaml)
{
	const struct configuration *c = reading->configuration;
	const struct adapt_options options = {.path = c->path,
		.listen = listen_address(c),
		.data_dir = c->data_dir,
		.read_file = settings_read_file,
		.variable = getenv,
		.tell = on_verdict,
		.context = reading};
	struct settings *settings = NULL;

	reading->generated = true;
	if (adapt(yaml, &options, &reading->adaptation))
		settings = parse(reading, reading->adaptation.yaml);
	config_memory_fini(&reading->adaptation.memory);
	return settings;
}

static bool is_same_folder(const char *one, const char *other)
{
	struct stat a, b;

	return stat(one, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* An upgrade repeats the options of a start that had no file of ours yet. It must stay with the same store. */
static bool replaces_options(const struct configuration *configuration, const struct settings *settings)
{
	return configuration->takes_over &&
	       (!configuration->data_dir || is_same_folder(configuration->data_dir, settings->data_dir));
}

static struct settings *load_own(struct reading *reading, struct slice yaml)
{
	const struct configuration *c = reading->configuration;
	struct settings *settings = parse(reading, yaml);

	if (!settings || !(c->listen || c->data_dir) || replaces_options(c, settings))
		return settings;
	on_error(reading, 0, 0, "this file decides listen and data_dir (expected neither --listen nor --data-dir)");
	settings_free(settings);
	return NULL;
}

static struct settings *load_file(struct reading *reading)
{
	struct settings *settings = NULL;
	char *data = NULL;
	size_t size = 0;
	int rc = settings_read_file(reading->configuration->path, &data, &size);

	if (rc < 0)
		fail(reading, "cannot be read", strerror(-rc));
	else if (adapt_recognizes(slice_of(data, size)))
		settings = load_litellm(reading, slice_of(data, size));
	else
		settings = load_own(reading, slice_of(data, size));
	sealed_free(data, size);
	return settings;
}

struct settings *configuration_load(struct configuration *configuration, configuration_tell *tell, void *context)
{
	struct reading reading = {.configuration = configuration, .tell = tell, .context = context};
	struct settings *settings;

	config_memory_init(&reading.values, VALUES_BYTES_MAX);
	reading.generated = !configuration->path;
	if (configuration->last_read.data)
		settings = parse(&reading, configuration->last_read);
	else if (!configuration->path)
		settings = load_environment(&reading);
	else
		settings = configuration->draft.data ? load_own(&reading, configuration->draft) : load_file(&reading);
	configuration->loaded = true;
	config_memory_fini(&reading.values);
	explicit_bzero(reading.written_keys, sizeof(reading.written_keys));
	return settings;
}

struct settings *configuration_parse(struct configuration *configuration, struct slice yaml,
	settings_complain *complain, settings_complain *warn, void *context)
{
	struct reading reading = {.configuration = configuration, .generated = !configuration->path};
	const struct stored_version none = {0}; /* The text has the shared sections. */
	struct settings *settings;

	config_memory_init(&reading.values, VALUES_BYTES_MAX);
	settings = parse_with(&reading, yaml, &none, complain, warn, context);
	config_memory_fini(&reading.values);
	explicit_bzero(reading.written_keys, sizeof(reading.written_keys));
	return settings;
}

bool configuration_is_superseded(const struct configuration *configuration)
{
	return !configuration->path && !configuration->ignores_file && access(CONFIGURATION_HERE, F_OK) == 0;
}

void configuration_welcome(const struct configuration *configuration, const struct settings *settings, bool to_terminal)
{
	const char *app_key = configuration->keys[STARTER_APP_KEY];
	bool made_master_key = *configuration->keys[STARTER_MASTER_KEY];

	if (!configuration->path || *app_key)
		starter_print_welcome(settings, app_key, to_terminal);
	if (!configuration->path || made_master_key)
		starter_print_admin(settings, made_master_key);
	if (!configuration->path)
		puts("`tollgate init` writes this setup to " CONFIGURATION_HERE ".\n");
	fflush(stdout);
	clearerr(stdout); /* a closed stdout is no failure of the gateway */
}

void configuration_fini(struct configuration *configuration)
{
	demo_close(configuration->demo);
	explicit_bzero(configuration->keys, sizeof(configuration->keys));
}
