/* The results of the checks: progress on stderr, and then a table with its explanations, or JSON. */
#include "core/json_write.h"
#include "tools/tollgate/cli/table.h"
#include "tools/tollgate/verify/verify.h"

#include <stdarg.h>
#include <sys/param.h>

#define CLEAR_LINE "\r\033[K"

static const char *const status_names[VERIFY_STATUSES] = {"-", "passed", "skipped", "failed"};
static const char *const short_api_names[VERIFY_APIS] = {"chat", "messages", "responses", "gemini"};

/* The gateway removes the providers' secrets. A proxy's error page may quote the command's own. */
void verify_hide_secrets(const struct verification *v, char *text, size_t size)
{
	const char *const secrets[] = {v->caller.bearer, v->admin->bearer};

	for (size_t i = 0; i < countof(secrets); i++) {
		size_t bytes = strlen(secrets[i]);

		for (char *at = text; bytes && (at = memmem(at, size - (size_t)(at - text), secrets[i], bytes));
			at += bytes)
			memset(at, '*', bytes);
	}
}

void verify_note(struct verification *v, enum verify_check check, enum verify_status status, const char *format, ...)
{
	struct verify_result *result = &v->target->results[v->api][check];
	va_list values;

	while (result && result->status && strcmp(result->deployment, v->last.deployment) != 0) {
		if (!result->next)
			result->next = config_alloc(&v->memory, 1, sizeof(*result));
		result = result->next;
	}
	if (!result || status <= result->status)
		return;
	result->status = status;
	memcpy(result->deployment, v->last.deployment, sizeof(result->deployment));
	memcpy(result->receipt, v->last.id, sizeof(result->receipt));
	va_start(values, format);
	vsnprintf(result->detail, sizeof(result->detail), format, values);
	va_end(values);
	verify_hide_secrets(v, result->detail, strlen(result->detail));
}

static enum verify_status worst_status(const struct verify_result *result)
{
	enum verify_status worst = VERIFY_UNTRIED;

	for (; result; result = result->next)
		worst = MAX(worst, result->status);
	return worst;
}

/* A terminal shows what is under way, in one line. A log gets a line for each result. */
void verify_show_progress(const struct verification *v, bool is_done)
{
	const struct terminal terminal = terminal_of(stderr);
	LOCAL_TEXT(line, VERIFY_DETAIL_BYTES);

	text_format(&line, "%s at %s: %s (%s) %s", v->target->model, v->target->provider, verify_check_names[v->check],
		short_api_names[v->api],
		is_done ? status_names[worst_status(&v->target->results[v->api][v->check])] : "...");
	if (terminal.escapes && is_done)
		fputs(CLEAR_LINE, stderr);
	else if (terminal.escapes)
		terminal_print_cut(text_slice(&line), terminal.width - 1, stderr);
	else if (is_done)
		terminal_print_line("", text_slice(&line), stderr);
}

/* A walk over the results of one target, by check. It starts with only `target` set. */
struct result_walk {
	const struct verify_target *target;
	const struct verify_result *result;
	unsigned visited_cells, api, check;
};

static bool next_result(struct result_walk *walk)
{
	walk->result = walk->result ? walk->result->next : NULL;
	while (!walk->result || !walk->result->status) {
		if (walk->visited_cells == VERIFY_APIS * VERIFY_CHECKS)
			return false;
		walk->api = walk->visited_cells % VERIFY_APIS;
		walk->check = walk->visited_cells++ / VERIFY_APIS;
		walk->result = &walk->target->results[walk->api][walk->check];
	}
	return true;
}

static void print_json(const struct verification *v)
{
	LOCAL_TEXT(json, 16 * VERIFY_DETAIL_BYTES);
	const char *separator = "";

	fputs("{\"checks\":[", stdout);
	for (const struct verify_target *target = v->targets; target; target = target->next)
		for (struct result_walk walk = {.target = target}; next_result(&walk); json.size = 0, separator = ",") {
			text_char(&json, '{');
			json_put_string(&json, "model", target->model);
			json_put_nonempty(&json, "deployment", walk.result->deployment);
			json_put_string(&json, "api", verify_api_names[walk.api]);
			json_put_string(&json, "check", verify_check_names[walk.check]);
			json_put_string(&json, "status", status_names[walk.result->status]);
			json_put_string(&json, "detail", walk.result->detail);
			printf("%s%.*s}", separator, SLICE_ARGUMENTS(text_slice(&json)));
		}
	text_usd(&json, v->spent_nusd);
	printf("],\"spent_usd\":%.*s}\n", SLICE_ARGUMENTS(text_slice(&json)));
}

static bool print_table(const struct verification *v)
{
	bool with_long = v->targets->results[v->targets->own_api][VERIFY_LONG].status != VERIFY_UNTRIED;
	const struct table_column columns[] = {
		{"MODEL", NULL, COLUMN_NAME, 36, 0},
		{"PROVIDER", NULL, COLUMN_NAME, 12, 0},
		{"STREAM", NULL, COLUMN_STATE, 7, 0},
		{"TOOLS", NULL, COLUMN_STATE, 7, 0},
		{"CACHE", NULL, COLUMN_STATE, 7, 0},
		{"USAGE", NULL, COLUMN_STATE, 7, 0},
		{"PRICE", NULL, COLUMN_STATE, 7, 0},
		{"ERROR", NULL, COLUMN_STATE, 7, 0},
		{with_long ? "LONG" : NULL, NULL, COLUMN_STATE, 7, 0},
		{0},
	};
	struct table table;

	table_init(&table, columns, terminal_of(stdout));
	for (const struct verify_target *target = v->targets; target; target = target->next) {
		enum verify_status worst[VERIFY_CHECKS] = {0};

		for (struct result_walk walk = {.target = target}; next_result(&walk);)
			worst[walk.check] = MAX(worst[walk.check], walk.result->status);
		table_add(&table, slice_of_string(target->model));
		table_add(&table, slice_of_string(target->provider));
		for (unsigned check = 0; check < (with_long ? VERIFY_CHECKS : VERIFY_LONG); check++)
			table_add(&table, slice_of_string(status_names[worst[check]]));
	}
	return table_finish(&table, stdout);
}

/* On a terminal, lines break between words. */
static void print_paragraph(struct slice text)
{
	unsigned width = terminal_of(stdout).width, column = 1;

	putchar(' ');
	while (text.size) {
		struct slice word = slice_cut(&text, ' ');

		if (width && column + 1 + terminal_cells(word) > width)
			column = (unsigned)printf("\n   ") - 1;
		putchar(' ');
		terminal_print(word, stdout);
		column += 1 + terminal_cells(word);
	}
	putchar('\n');
}

/* Results that differ only in their figures are told once. */
static bool are_alike(const struct result_walk *one, const struct result_walk *other)
{
	const char *a = one->result->detail, *b = other->result->detail;

	for (; *a && *b; a++, b++) {
		a += strspn(a, "0123456789");
		b += strspn(b, "0123456789");
		if (*a != *b || !*a)
			break;
	}
	return *a == *b && one->check == other->check && one->result->status == other->result->status &&
	       strcmp(one->result->deployment, other->result->deployment) == 0;
}

static void explain_result(const struct result_walk *walk)
{
	const struct verify_result *result = walk->result;
	LOCAL_TEXT(line, 2 * VERIFY_DETAIL_BYTES);
	LOCAL_TEXT(apis, VERIFY_NAME_BYTES);
	unsigned api_count = 0;

	for (struct result_walk other = {.target = walk->target}; next_result(&other);) {
		if (!are_alike(walk, &other))
			continue;
		if (!api_count && other.result != result)
			return;
		text_append(&apis, api_count++ ? ", " : "", short_api_names[other.api]);
	}
	text_append(&line, verify_check_names[walk->check], " ", status_names[result->status], " (",
		api_count == VERIFY_APIS ? SLICE("all APIs") : text_slice(&apis), "): ");
	text_string(&line, result->detail);
	if (result->status == VERIFY_FAILED && *result->receipt)
		text_format(&line, " See `tollgate explain %s`.", result->receipt);
	print_paragraph(text_slice(&line));
}

/* A check that made no call stands under the deployment of the first call. */
static const char *heading_of(const struct result_walk *walk)
{
	const struct verify_result *first = &walk->target->results[walk->target->own_api][VERIFY_STREAM];

	return *walk->result->deployment ? walk->result->deployment : first->deployment;
}

/* What merely follows from a first call that was not served needs no line. */
static bool needs_line(const struct result_walk *walk, const char *deployment)
{
	return strcmp(heading_of(walk), deployment) == 0 && strcmp(walk->result->detail, VERIFY_NOT_SERVED) != 0;
}

/* Prints all results of the deployment, if `first` is the first of them. */
static void explain_deployment(const struct result_walk *first)
{
	const char *deployment = heading_of(first);
	bool has_head = false;

	for (struct result_walk walk = {.target = first->target}; next_result(&walk);) {
		if (!needs_line(&walk, deployment))
			continue;
		if (!has_head && walk.result != first->result)
			return;
		if (!has_head) {
			putchar('\n');
			terminal_print(slice_of_string(first->target->model), stdout);
			terminal_print_line(
				" at ", slice_of_string(*deployment ? deployment : first->target->provider), stdout);
		}
		has_head = true;
		explain_result(&walk);
	}
}

static bool can_reconcile(const struct verify_target *target)
{
	for (const struct verify_target *later = target->next; later; later = later->next)
		if (later->has_served && strcmp(later->provider, target->provider) == 0)
			return false;
	return target->has_served && words_contain("openai anthropic", target->kind);
}

static void print_summary(const struct verification *v, const unsigned counts[static VERIFY_STATUSES])
{
	const char *advice = "\nOnly the provider's bill proves a price. Compare it tomorrow:\n";
	LOCAL_TEXT(now, CLIENT_TIME_BYTES);
	LOCAL_TEXT(money, VERIFY_NAME_BYTES);

	text_rfc3339(&now, clock_wall_ns());
	for (const struct verify_target *target = v->targets; target; target = target->next)
		if (can_reconcile(target)) {
			printf("%s  tollgate reconcile --provider %s --since %.10s --until %.10s\n", advice,
				target->provider, now.data, now.data);
			advice = "";
		}
	text_usd(&money, v->spent_nusd);
	if (v->held_nusd) {
		text_literal(&money, " USD, and perhaps another ");
		text_usd(&money, v->held_nusd);
	}
	printf("\n%u passed, %u failed, %u skipped. The calls cost %.*s USD.%s\n", counts[VERIFY_PASSED],
		counts[VERIFY_FAILED], counts[VERIFY_SKIPPED], SLICE_ARGUMENTS(text_slice(&money)),
		counts[VERIFY_PASSED] ? "" : " Nothing was shown to work.");
}

bool verify_print_report(struct verification *v)
{
	unsigned counts[VERIFY_STATUSES] = {0};

	if (v->admin->json)
		print_json(v);
	else if (!print_table(v))
		return false;
	for (const struct verify_target *target = v->targets; target; target = target->next)
		for (struct result_walk walk = {.target = target}; next_result(&walk);) {
			counts[walk.result->status]++;
			if (!v->admin->json)
				explain_deployment(&walk);
		}
	if (!v->admin->json)
		print_summary(v, counts);
	fflush(stdout);
	for (const struct verify_target *target = v->targets; target && !counts[VERIFY_FAILED]; target = target->next)
		if (!target->has_served) {
			fprintf(stderr, "tollgate: warning: nothing failed, but %s served no call of ",
				target->provider);
			terminal_print_line("", slice_of_string(target->model), stderr);
		}
	return !counts[VERIFY_FAILED];
}
