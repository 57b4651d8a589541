#include "tools/tollgate/reconcile/account.h"

#include "core/text.h"
#include "route/settings/text.h"
#include "tools/tollgate/client/environment_proxy.h"

#include <stdlib.h>

static const struct report_form *form_of(const struct client *client, json_ref provider)
{
	for (const struct report_form *form = report_forms; form->kind; form++)
		if (slice_equal(client_text(client, provider, "kind"), slice_of_string(form->kind)))
			return form;
	return NULL;
}

static json_ref find_provider(const struct client *client, const char *name)
{
	json_ref row = client_first_row(client);

	while (row != JSON_NONE && !slice_equal(client_text(client, row, "name"), slice_of_string(name)))
		row = json_next(client->parser, row);
	return row;
}

static int refuse_provider(struct client *client, const struct reconcile_account *account, const char *problem)
{
	LOCAL_TEXT(choices, 512);

	for (json_ref row = client_first_row(client); row != JSON_NONE; row = json_next(client->parser, row))
		if (account->bill || form_of(client, row))
			text_append(&choices, choices.size ? ", " : "", client_text(client, row, "name"));
	if (!choices.size)
		text_literal(&choices, "it has none");
	client_fail(client, "the provider \"%.100s\" %s (expected one of the gateway's%s: %.*s)", account->provider,
		problem, account->bill ? "" : " of kind openai or anthropic", SLICE_ARGUMENTS(choices));
	return CLI_USAGE;
}

static struct slice copy_member(
	struct reconcile_account *account, const struct client *client, json_ref object, const char *name)
{
	if (client_find(client, object, name) == JSON_NONE)
		return SLICE_NONE;
	return slice_of_string(config_copy(&account->memory, client_text(client, object, name)));
}

static void copy_models(struct reconcile_account *account, const struct client *client, json_ref list)
{
	if (!json_is(client->parser, list, JSON_ARRAY))
		return;
	account->models =
		config_alloc(&account->memory, json_count(client->parser, list) + 1, sizeof(*account->models));
	for (json_ref model = json_first(client->parser, list); account->models && model != JSON_NONE;
		model = json_next(client->parser, model))
		account->models[account->model_count++] = (struct served_model){
			.id = copy_member(account, client, model, "id"),
			.upstream = copy_member(account, client, model, "upstream_model"),
			.credential = copy_member(account, client, model, "credential"),
		};
}

static int read_provider(struct reconcile_account *account, struct client *client, const struct arguments *arguments)
{
	char cursor[CLIENT_CURSOR_BYTES] = "";
	json_ref provider;

	if (!client_get_page(client, "/admin/providers", NULL, cursor))
		return CLI_FAILED;
	provider = find_provider(client, account->provider);
	if (provider == JSON_NONE)
		return refuse_provider(client, account, "does not exist");
	if (account->bill && (client_has_text(client, provider, "kind", "gemini") ||
				     client_has_text(client, provider, "kind", "vertex")))
		account->usual_zone = "America/Los_Angeles"; /* as in all reports of Google's Cloud Billing */
	if (account->bill)
		return CLI_DONE;
	account->form = form_of(client, provider);
	if (!account->form)
		return refuse_provider(
			client, account, "is of a kind whose reports cannot be read, so it needs --bill");
	account->base_url = config_copy(&account->memory, client_text(client, provider, "base_url"));
	copy_models(account, client, client_find(client, provider, "models"));
	return account->memory.failed ? command_error(arguments, "out of memory") : CLI_DONE;
}

static int read_part(struct reconcile_account *account, const struct arguments *arguments)
{
	const char *own = account->form->part_option;

	for (const struct report_form *form = report_forms; form->kind; form++)
		if (form != account->form && argument(arguments, form->part_option))
			return usage_error(arguments, "--%s does not apply to a provider of kind %s (expected --%s)",
				form->part_option, account->form->kind, own);
	account->part = argument(arguments, own);
	if (account->part && !client_is_id(account->part))
		return usage_error(
			arguments, "--%s cannot be \"%s\" (expected its id at the provider)", own, account->part);
	return CLI_DONE;
}

static int read_key(struct reconcile_account *account, const struct arguments *arguments)
{
	const char *variable = account->form->key_variable, *value = getenv(variable);

	account->key = slice_strip(slice_of_string(value ? value : ""), " \t\r\n");
	if (!account->key.size)
		return usage_error(
			arguments, "%s is not set (expected an admin key of the provider's organisation)", variable);
	if (!check_secret(account->key))
		return usage_error(arguments, "%s is invalid (expected " EXPECTED_SECRET ")", variable);
	return CLI_DONE;
}

static bool is_same_server(const char *url, const char *other_url)
{
	struct url_parts one, other;

	return url_split(slice_of_string(url), &one) && url_split(slice_of_string(other_url), &other) &&
	       one.port == other.port && slice_equal_nocase(one.host, other.host);
}

int account_open(struct reconcile_account *account, struct client *client, const struct arguments *arguments,
	const struct bill_layout *bill)
{
	int status;

	*account = (struct reconcile_account){.provider = argument(arguments, "provider"),
		.credential = argument(arguments, "credential"),
		.bill = bill};
	config_memory_init(&account->memory, HTTP_GET_BYTES_MAX);
	status = read_provider(account, client, arguments);
	if (bill)
		return status;
	if (status == CLI_DONE)
		status = read_part(account, arguments);
	if (status == CLI_DONE)
		status = read_key(account, arguments);
	if (status != CLI_DONE)
		return status;
	if (!check_base_url(slice_of_string(account->base_url)) || is_same_server(account->base_url, client->url))
		return command_error(arguments,
			"the base_url of \"%s\" must not get %s (expected the provider's URL, and not the gateway's)",
			account->provider, account->form->key_variable);
	account->proxy = environment_proxy(account->base_url, &account->memory);
	return CLI_DONE;
}

struct slice account_upstream_model(const struct reconcile_account *account, struct slice id, struct slice credential)
{
	struct slice rest = id;

	for (const struct served_model *model = account->models;
		model && model < account->models + account->model_count; model++)
		if (slice_equal(model->id, id) &&
			(!model->credential.data || slice_equal(model->credential, credential)))
			return model->upstream;
	/* The model has left the configuration. Most ids are PROVIDER/UPSTREAM_MODEL. */
	slice_cut(&rest, '/');
	return rest.data ? rest : id;
}
