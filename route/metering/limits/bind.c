/* The parts of a table that are no caller's: balances, tags, endpoints, credentials and addresses. */
#include "route/metering/limits/bind.h"

#include "core/text.h"
#include "route/metering/money/budget_recovery.h"
#include "store/ledger.h"
#include "store/store.h"

#include <stdlib.h>

/* ---- balances ---- */

static bool hosts_any(const struct settings *settings)
{
	for (unsigned i = 0; i < settings->model_count; i++)
		if (settings->models[i].hosted)
			return true;
	return false;
}

/* The workspace's budget has the entry's hash as the name of its slot. */
static void keep_balance(
	struct limit_book *book, const struct store *store, struct limit_entry *entry, enum account_state found)
{
	entry->balance_kept = store_reservation(store, ~entry->hash, (uint32_t)(clock_wall_ns() / LIMIT_DAY_NS));
	if (entry->balance_kept) {
		entry->balance_kept->lost[0].period = RESERVATION_FOREVER;
		if (found == ACCOUNT_NEW) /* or else the calls of a retired process still go on */
			balance_keep(entry->balance, entry->balance_kept, book->cluster != NULL);
	}
	entry->next_balance = book->balances;
	book->balances = entry;
}

/* What the ledger and the receipts say, unless memory is out. Without the store's word there is nothing to spend. */
static void make_balance(struct limit_book *book, const struct store *store, struct limit_entry *entry)
{
	enum account_state found;
	struct balance_meter *meter = limit_accounts_take(&book->accounts, ACCOUNT_BALANCE, entry->hash, &found);
	struct slice name = slice_of_string(limit_entry_workspace(entry));
	struct ledger_state state;
	int64_t missing_nusd;

	entry->balance = meter;
	if (!meter || !store || ledger_state(store, name, &state) < 0)
		return;
	balance_credit(meter, state.number, state.credit_nusd);
	budget_states_restore_balance(book, entry->hash, meter);
	meter->reloading = false; /* a retired process cannot credit what it asked for */
	missing_nusd = store_total_nusd(store, COUNTER_HOSTED, name, SLICE("")) - meter->used_nusd;
	if (found != ACCOUNT_CURRENT && missing_nusd > 0)
		meter->used_nusd += missing_nusd;
	keep_balance(book, store, entry, found);
}

static bool bind_balance(
	struct limit_book *book, const struct store *store, const char *workspace, struct limit_balance *balance)
{
	struct limit_entry *entry = limit_entry_of(book, store, LIMIT_PLAN, workspace, "");

	if (entry && !entry->balance)
		make_balance(book, store, entry);
	if (!entry || !entry->balance)
		return false;
	balance->workspace = workspace;
	balance->owner = limit_owner_of_workspace(book, workspace);
	balance->meter = entry->balance;
	balance->kept = entry->balance_kept;
	return true;
}

struct allowance_meter *limit_book_allowance(
	struct limit_book *book, const struct store *store, const char *workspace, const char *model)
{
	struct limit_entry *entry = limit_entry_of(book, NULL, LIMIT_PLACES, workspace, model);
	uint32_t day = (uint32_t)(clock_wall_ns() / LIMIT_DAY_NS);
	enum account_state found;

	if (!entry || entry->allowance)
		return entry ? entry->allowance : NULL;
	entry->allowance = limit_accounts_take(&book->accounts, ACCOUNT_ALLOWANCE, entry->hash, &found);
	if (entry->allowance && store && found != ACCOUNT_CURRENT)
		allowance_bring_back(entry->allowance, day,
			store_free_tokens(store, slice_of_string(workspace), slice_of_string(model),
				budget_first_day(BUDGET_MONTHLY, day), day));
	return entry->allowance;
}

bool limit_bind_balance(struct limit_binding *b, struct limit_balance *balance)
{
	if (!hosts_any(b->settings))
		return true;
	b->subject->balance = balance;
	return bind_balance(b->book, b->store, b->workspace->id, balance) &&
	       limit_bind_allowances(b->book, b->settings, b->store, balance);
}

/* ---- tags ---- */

/* One that is named twice has one account, and the tighter limits of both. */
static bool is_named_before(const struct workspace_settings *workspace, unsigned number)
{
	for (unsigned i = 0; i < number; i++)
		if (strcmp(workspace->tag_budgets[i].tag, workspace->tag_budgets[number].tag) == 0)
			return true;
	return false;
}

static void tighten(int64_t *nusd, int64_t other_nusd)
{
	if (*nusd < 0 || (other_nusd >= 0 && other_nusd < *nusd))
		*nusd = other_nusd;
}

static struct budget_settings tightest_of(const struct workspace_settings *workspace, unsigned number)
{
	struct budget_settings budget = workspace->tag_budgets[number].budget;

	for (unsigned i = number + 1; i < workspace->tag_budget_count; i++) {
		const struct budget_settings *other = &workspace->tag_budgets[i].budget;

		if (strcmp(workspace->tag_budgets[i].tag, workspace->tag_budgets[number].tag) != 0)
			continue;
		for (enum budget_window window = 0; window < BUDGET_WINDOWS; window++)
			tighten(&budget.nusd[window], other->nusd[window]);
		tighten(&budget.per_request_nusd, other->per_request_nusd);
		budget.time_zone = budget.time_zone ? budget.time_zone : other->time_zone;
	}
	return budget;
}

bool limit_bind_tags(struct limit_binding *b, struct limit_subject *tags)
{
	const struct workspace_settings *workspace = b->workspace;
	struct limit_binding tag = *b;

	b->subject->tags = workspace->tag_budget_count ? tags : NULL;
	for (unsigned t = 0; t < workspace->tag_budget_count; t++) {
		struct budget_settings budget = tightest_of(workspace, t);

		tag.subject = &tags[t];
		tag.subject->per_request_nusd = -1;
		if (!is_named_before(workspace, t) &&
			!limit_bind_budget(&tag, BUDGET_TAG, workspace->tag_budgets[t].tag, &budget))
			return false;
	}
	return true;
}

static unsigned credential_count(const struct settings *settings)
{
	unsigned count = 0;

	for (unsigned i = 0; i < settings->provider_count; i++)
		count += settings->providers[i].credential_count;
	return count;
}

/* ---- endpoints and HTTP routes ---- */

static unsigned endpoint_subject_count(const struct settings *settings)
{
	unsigned count = 0;

	for (unsigned i = 0; i < settings->project_count; i++)
		count += settings->projects[i].endpoint_count + settings->projects[i].route_count;
	return count;
}

static bool bind_named(struct limit_binding *b, const char *name, const struct limit_settings *limits,
	const struct budget_settings *budget)
{
	b->subject->per_request_nusd = -1;
	return limit_bind_scope(b, LIMIT_ENDPOINT, name, limits) && limit_bind_budget(b, BUDGET_ENDPOINT, name, budget);
}

static bool bind_endpoint(struct limit_binding *b, const char *project, const struct endpoint_settings *endpoint)
{
	const struct limit_settings limits = {.rpm = endpoint->rpm, .rph = endpoint->rph};
	const struct budget_settings budget = {.nusd = BUDGET_AMOUNTS(endpoint->nusd),
		.per_request_nusd = endpoint->per_request_nusd,
		.unbounded_reserve_nusd = endpoint->unbounded_reserve_nusd,
		.reserve_output_tokens = endpoint->reserve_output_tokens};
	char memory[NAME_BYTES_MAX] = {0};
	struct text name = text_over(memory, sizeof(memory) - 1);

	text_append(&name, project, "/", endpoint->slug);
	return bind_named(b, memory, &limits, &budget);
}

/* A project has endpoints or routes, never both. */
static bool bind_member(struct limit_binding *b, const struct project_settings *project, unsigned index)
{
	const struct http_route_settings *route = project->route_count ? &project->routes[index] : NULL;

	return route ? bind_named(b, route->upstream.full_name, &route->limits, &route->budget)
		     : bind_endpoint(b, project->id, &project->endpoints[index]);
}

/* An endpoint is met before its key is known: only the workspace counts. */
static bool bind_endpoints(const struct limit_binder *binder, struct limit_subject *first)
{
	const struct settings *settings = binder->settings;
	struct limit_table *table = binder->table;
	struct limit_subject *own = first;

	for (unsigned i = 0; i < settings->project_count; i++) {
		const struct project_settings *project = &settings->projects[i];
		const struct key_settings anybody = {.workspace = project->workspace};

		for (unsigned k = 0; k < project->endpoint_count + project->route_count; k++, own++) {
			struct limit_binding b = limit_binding_of(binder);

			b.subject = own;
			b.key = &anybody;
			b.workspace = limit_subject_of(table, &anybody)->workspace;
			if (!bind_member(&b, project, k))
				return false;
			if (limit_subject_is_limited(own))
				table->endpoints = first;
		}
	}
	return true;
}

/* ---- credentials and addresses ---- */

static bool bind_credential(struct limit_book *book, const struct provider_settings *provider,
	const struct credential_settings *credential, struct limit_subject *subject)
{
	struct limit_entry *entry;

	if (!limit_settings_any(&credential->limits))
		return true;
	entry = limit_entry_under(book, NULL, LIMIT_CREDENTIAL, provider->name, credential->name, &credential->limits);
	if (!entry)
		return false;
	limit_subject_add_scope(subject, (struct limit_scope){&entry->meter, credential->limits, LIMIT_CREDENTIAL});
	subject->debtors = entry->debtors;
	subject->owner = limit_owner_of_entry(book, entry);
	return true;
}

static bool bind_credentials(struct limit_book *book, const struct settings *settings, struct limit_table *table,
	struct limit_subject *subject)
{
	table->credentials = subject;
	for (unsigned i = 0; i < settings->provider_count; i++) {
		const struct provider_settings *provider = &settings->providers[i];

		table->first_credential[i] = (unsigned)(subject - table->credentials);
		for (unsigned c = 0; c < provider->credential_count; c++)
			if (!bind_credential(book, provider, &provider->credentials[c], subject++))
				return false;
	}
	return true;
}

static bool bind_addresses(struct limit_book *book, const struct settings *settings, struct limit_table *table,
	struct limit_subject *subject)
{
	const struct limit_settings *limits = &settings->http.limits_per_ip;

	if (!limit_settings_any(limits))
		return true;
	if (!limit_book_open_addresses(book))
		return false;
	limit_subject_add_scope(subject, (struct limit_scope){NULL, *limits, LIMIT_ADDRESS});
	table->addresses = subject;
	return true;
}

bool limit_bind_upstream(const struct limit_binder *binder)
{
	const struct settings *settings = binder->settings;
	struct limit_table *table = binder->table;
	unsigned credentials = credential_count(settings), count = credentials + endpoint_subject_count(settings) + 1;
	struct limit_subject *subjects =
		calloc(1, count * sizeof(*subjects) + settings->provider_count * sizeof(unsigned));

	if (!subjects)
		return false;
	*table = (struct limit_table){.subjects = table->subjects,
		.first_credential = (unsigned *)(void *)(subjects + count),
		.credential_count = credentials,
		.memory = subjects};
	return bind_credentials(binder->book, settings, table, subjects) &&
	       bind_endpoints(binder, subjects + credentials) &&
	       bind_addresses(binder->book, settings, table, subjects + count - 1);
}
