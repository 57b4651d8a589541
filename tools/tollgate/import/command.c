/* `tollgate import`: its options, and the order of its steps. */
#include "tools/tollgate/import/import.h"

#include "core/clock.h"
#include "route/settings/text.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/private_file.h"
#include "tools/tollgate/client/environment_proxy.h"

#include <stdlib.h>

static bool has_memory(struct import *im)
{
	return !im->trees->memory->failed || client_fail(&im->litellm, "out of memory");
}

/* LiteLLM sends all teams with their keys in one response, which may have up to 64 MiB. */
static bool open_litellm(struct import *im, const char *url)
{
	const char *variable = getenv(IMPORT_KEY_VARIABLE);
	struct slice key = slice_strip(slice_of_string(variable ? variable : ""), "\r\n");

	if (!key.size || key.size >= sizeof(im->litellm.bearer))
		return client_fail(
			&im->litellm, "set " IMPORT_KEY_VARIABLE " to LiteLLM's master key, of up to 256 bytes");
	memcpy(im->litellm.bearer, key.data, key.size);
	im->litellm.url = url;
	im->litellm.parser = json_parser_open(HTTP_GET_BYTES_MAX);
	im->proxy = environment_proxy(url, im->trees->memory);
	im->trees->memory->failed |= !im->litellm.parser;
	return has_memory(im);
}

static void close_import(struct import *im)
{
	struct trie *indexes[] = {&im->present_teams.by_id, &im->present_keys.by_id, &im->present_models.by_id,
		&im->unknown.by_id, &im->owners, &im->teams, &im->members, &im->groups, &im->model_entries};

	for (size_t i = 0; i < countof(indexes); i++)
		trie_fini(indexes[i]);
	for (enum import_list list = 0; list < LITELLM_LISTS; list++)
		trie_fini(&im->source[list].by_id);
	client_close(&im->litellm);
	client_close(&im->gateway);
	free(im->notes);
	config_memory_fini(im->trees->memory);
}

static bool write_model_file(struct import *im, const struct arguments *arguments, const char *path)
{
	const char *yaml = import_model_file(im);

	if (!yaml || !has_memory(im) ||
		(!im->dry_run && private_file_output(arguments, path, slice_of_string(yaml)) != CLI_DONE))
		return false;
	import_report(im, true, strcmp(path, "-") == 0 ? stderr : stdout);
	return true;
}

static void make_plan(struct import *im)
{
	im->now_ns = clock_wall_ns();
	model_lists_prepare(im);
	import_name_people(im);
	import_plan_teams(im);
	import_plan_people(im);
	import_plan_keys(im);
	import_plan_tag_budgets(im);
	for (struct import_object *team = im->objects[IMPORT_TEAM].first; team; team = team->next)
		terms_inherit_no_window(im, item_find(team->body, "users.budget"));
	for (struct import_object *person = im->objects[IMPORT_PERSON].first; person; person = person->next)
		terms_inherit_no_window(im, item_member(person->body, "budget"));
	if (im->resets_off_utc && !*im->time_zone)
		import_note(im, NULL, IMPORT_WARNING,
			"some of LiteLLM's budgets do not reset at midnight UTC, as these will. For another zone, first "
			"set users.budget.time_zone in the workspace default");
	if (tree_has(im->workspace, "users.budget.monthly_usd") || tree_has(im->workspace, "users.budget.weekly_usd") ||
		tree_has(im->workspace, "users.budget.daily_usd"))
		import_note(im, NULL, IMPORT_WARNING,
			"the workspace's users.budget (LiteLLM's max_end_user_budget) also binds owners of keys who have no other budget");
}

static bool import_database(struct import *im, const struct arguments *arguments)
{
	bool complete;

	if (!client_open(&im->gateway, arguments))
		return false;
	im->gateway.quiet = true;
	if (!import_read_gateway(im))
		return false;
	/* The users come first: an ordinary key is refused them, but would get a part of the keys without any error. */
	for (enum import_list list = LITELLM_USERS; list <= LITELLM_MODELS; list++)
		if (!source_read(im, list))
			return false;
	if (!source_read_unimported(im) || !members_are_decided(im, arguments) || !source_read_window_spend(im))
		return false;
	client_close(&im->litellm); /* the list of teams has made its parser large */
	make_plan(im);
	if (!has_memory(im) || !import_find_present(im) || !has_memory(im))
		return false;
	complete = import_write(im) && has_memory(im);
	import_report(im, complete, stdout);
	if (!complete)
		command_error(arguments, "the import is incomplete (%s); another run adds what is missing",
			im->gateway.error);
	else if (im->has_undecided)
		command_error(arguments, "keys that LiteLLM does not list still work (run again with --unlisted-keys "
					 "disable, or with keep if they come from elsewhere)");
	return complete && !im->has_undecided;
}

static int run_import(const struct arguments *arguments)
{
	const char *person_id = argument(arguments, "person-id"), *models = argument(arguments, "models");
	const struct adapt_options options = {0};
	struct config_memory memory;
	struct adapter trees = {.options = &options, .memory = &memory};
	struct import im = {.trees = &trees,
		.lock = PTHREAD_MUTEX_INITIALIZER,
		.dry_run = argument(arguments, "dry-run") != NULL,
		.as_monthly = argument(arguments, "as-monthly") != NULL,
		.ids_are_emails = !person_id || strcmp(person_id, "email") == 0,
		.unlisted = argument(arguments, "unlisted-keys"),
		.json = argument(arguments, "json") != NULL};
	bool good;

	if (!check_base_url(slice_of_string(arguments->operand)))
		return usage_error(arguments, "LiteLLM's URL is invalid (expected " EXPECTED_BASE_URL ")");
	config_memory_init(&memory, (size_t)4 << 30);
	im.unknown.list = tree_map(&im);
	good = open_litellm(&im, arguments->operand) &&
	       (models ? write_model_file(&im, arguments, models) : import_database(&im, arguments));
	close_import(&im);
	return good ? CLI_DONE : CLI_FAILED;
}

static const struct command_verb import_verbs[] = {
	{"litellm", "URL", "read the LiteLLM proxy at this address"},
	{0},
};

static const struct command_option import_options[] = {
	{"dry-run", .help = "print the report, and write nothing"},
	{"as-monthly", .help = "accept monthly budgets for those of a lifetime or an unusual duration"},
	{"person-id", "FIELD", "what becomes a person's id (default: email)", .choices = "email user_id"},
	{"ignore-member", "NAME", .help = "go on without this unknown member of LiteLLM's; may be repeated"},
	{"unlisted-keys", "WHAT", "what becomes of imported keys that LiteLLM no longer lists",
		.choices = "disable keep"},
	{"models", "FILE", .help = "only write the database's models to this file, as a model_list"},
	{"force", NULL, "replace that file if it exists", .needs = "models"},
	{0},
};

const struct command command_import = {
	.name = "import",
	.summary = "copy LiteLLM's keys, teams and budgets",
	.description =
		"Reads a LiteLLM proxy with the key in " IMPORT_KEY_VARIABLE ", and gives the running gateway its "
		"teams, people and keys. The keys keep their secrets. Nothing changes at LiteLLM. Budgets keep "
		"their present spend. A key is imported disabled if one of its restrictions has no equal. If LiteLLM has a member "
		"that the import does not know, nothing is written until --ignore-member names it.\n"
		"Another run adds what is missing or newly spent, and disables the keys that LiteLLM has blocked or deleted. It "
		"only lists other differences, so choose the options with --dry-run first.",
	.examples = "tollgate import litellm https://litellm.example.com --models models.yaml\n"
		    "tollgate import litellm https://litellm.example.com --as-monthly --dry-run",
	.verbs = import_verbs,
	.options = import_options,
	.asks_gateway = true,
	.run = run_import,
};
