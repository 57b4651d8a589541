#include "tools/tollgate/reconcile/print.h"

#include "core/json_write.h"
#include "core/schema_value.h"
#include "tools/tollgate/cli/table.h"

#include <inttypes.h>
#include <time.h>

enum { NUMBER_BYTES = 32, NOTES_BYTES = 4096, PIECE_BYTES = 4096 };

static const char *usd_text(int64_t nusd, char memory[static NUMBER_BYTES])
{
	struct text text = text_over(memory, NUMBER_BYTES - 1);

	text_usd(&text, nusd);
	memory[text.size] = '\0';
	return memory;
}

static const char *tolerance_text(const struct comparison *c, char memory[static NUMBER_BYTES])
{
	schema_print_decimal(c->tolerance_ppm, 4, memory, NUMBER_BYTES);
	return memory;
}

static const char *zone_text(const struct comparison *c)
{
	return c->zone_name ? c->zone_name : "UTC";
}

static bool has_figures(const struct day *day)
{
	return day->nusd[SIDE_PROVIDER] || day->nusd[SIDE_RECEIPTS] || day->row_count;
}

/* ---- notes, one on each line ---- */

static bool has_other_tokens(const struct comparison *c, const struct day *day)
{
	for (const struct model_row *row = day->rows; row && row < day->rows + day->row_count; row++)
		if (comparison_row_differs(c, row))
			return true;
	return false;
}

static bool has_other_prices(const struct comparison *c)
{
	for (const struct day *day = c->days; day < c->days + c->day_count; day++)
		if (comparison_day_differs(c, day) && !has_other_tokens(c, day))
			return true;
	return false;
}

static void note_excess(int64_t reported, int64_t booked, bool has_more[static SIDES])
{
	has_more[SIDE_PROVIDER] |= reported > booked;
	has_more[SIDE_RECEIPTS] |= booked > reported;
}

static void find_excess(const struct comparison *c, bool has_more[static SIDES])
{
	for (const struct day *day = c->days; day < c->days + c->day_count; day++) {
		if (comparison_day_differs(c, day))
			note_excess(day->nusd[SIDE_PROVIDER], day->nusd[SIDE_RECEIPTS], has_more);
		for (const struct model_row *row = day->rows; row && row < day->rows + day->row_count; row++) {
			const int64_t *reported = row->tokens[SIDE_PROVIDER], *booked = row->tokens[SIDE_RECEIPTS];

			if (comparison_row_differs(c, row))
				note_excess(reported[TOKENS_PROMPT] + reported[TOKENS_COMPLETION],
					booked[TOKENS_PROMPT] + booked[TOKENS_COMPLETION], has_more);
		}
	}
}

static void note_causes(const struct reconcile_account *account, const struct comparison *c, struct text *notes)
{
	bool has_more[SIDES] = {false};

	if (has_other_prices(c))
		text_literal(notes, "Where a day's tokens agree and its USD do not, a price is wrong, or the provider "
				    "charged for more than tokens.\n");
	find_excess(c, has_more);
	if (has_more[SIDE_PROVIDER])
		text_format(notes,
			"Traffic that bypasses the gateway explains a higher figure at the provider: its reports cover the "
			"whole %s.\n",
			account->part ? account->form->part_option : "organisation");
	if (has_more[SIDE_PROVIDER] && !account->part)
		text_format(notes, "If the gateway has a %s of its own there, name it with --%s.\n",
			account->form->part_option, account->form->part_option);
	if (has_more[SIDE_RECEIPTS])
		text_format(notes,
			"A discount that the prices lack, or a credential of another %s, explains a higher figure in the "
			"receipts.\n",
			account->part ? account->form->part_option : "organisation");
	if (has_more[SIDE_RECEIPTS] && account->form->cost_lacks)
		text_format(notes, "%s\n", account->form->cost_lacks);
	if (has_more[SIDE_RECEIPTS] && (time_t)(c->first_day + c->day_count) * DAY_S > time(NULL))
		text_literal(notes, "The range includes today, and the provider's reports lag behind.\n");
}

static void note_bill_causes(const struct reconcile_account *account, const struct comparison *c, struct text *notes)
{
	bool has_more[SIDES] = {false};
	char usd[NUMBER_BYTES];

	find_excess(c, has_more);
	if (c->tax_nusd)
		text_format(
			notes, "The bill's tax of %s USD has no day, and is left out.\n", usd_text(c->tax_nusd, usd));
	if (c->empty_row_count)
		text_format(notes, "Rows of the bill without an amount, which count as 0: %u, the first in line %u.\n",
			c->empty_row_count, c->first_empty_line);
	if (account->credential && !c->account_count)
		text_format(notes,
			"No receipt of these days has the credential \"%.100s\": `tollgate spend --by credential` lists them.\n",
			account->credential);
	if (has_more[SIDE_PROVIDER])
		text_literal(notes,
			"Taxes, other services, a wrong price or traffic that bypasses the gateway explain a higher figure in the bill.\n");
	if (has_more[SIDE_RECEIPTS])
		text_literal(notes,
			"Credits, a discount that the prices lack or calls of another account explain a higher figure in the receipts.\n");
	if (has_more[SIDE_PROVIDER] && has_more[SIDE_RECEIPTS])
		text_format(notes,
			"The receipts' days are those of %s. If the bill has others, give its --time-zone.\n",
			zone_text(c));
}

static void note_doubt(const struct doubt *doubt, const char *what, struct text *notes)
{
	char usd[NUMBER_BYTES];

	if (doubt->count)
		text_format(notes, "Receipts %s: %" PRIu64 ", with %s USD.\n", what, doubt->count,
			usd_text(doubt->nusd, usd));
}

static void write_notes(const struct reconcile_account *account, const struct comparison *c, struct text *notes)
{
	if (c->lacks_nodes)
		text_literal(
			notes, "Some nodes did not answer, so their receipts are missing (see `tollgate cluster`).\n");
	if (c->expired_count)
		text_format(notes, "Receipts that have expired, and are missing: %" PRIu64 ".\n", c->expired_count);
	note_doubt(&c->incomplete, "whose cost is marked incomplete, or whose tokens are estimated", notes);
	note_doubt(&c->free_tokens, "whose cost leaves out free tokens, which the provider bills", notes);
	(account->bill ? note_bill_causes : note_causes)(account, c, notes);
}

/* ---- tables ---- */

static void add_string(struct table *table, const char *cell)
{
	table_add(table, slice_of_string(cell));
}

static void add_token_row(const struct comparison *c, const char *day, const struct model_row *row, struct table *table)
{
	char number[NUMBER_BYTES];

	add_string(table, day);
	add_string(table, row->model);
	for (unsigned kind = 0; kind < TOKEN_KINDS; kind++)
		for (unsigned side = 0; side < SIDES; side++) {
			snprintf(number, sizeof(number), "%" PRId64, row->tokens[side][kind]);
			add_string(table, number);
		}
	add_string(table, comparison_row_differs(c, row) ? "differs" : "ok");
}

static void add_token_rows(const struct comparison *c, struct table *table)
{
	char day[DAY_TEXT_BYTES];

	for (uint32_t i = 0; i < c->day_count; i++)
		for (size_t row = 0; row < c->days[i].row_count; row++)
			add_token_row(c, comparison_day_text(c, i, day), &c->days[i].rows[row], table);
}

static void add_usd_row(const char *name, const int64_t nusd[static SIDES], bool differs, struct table *table)
{
	char usd[NUMBER_BYTES];

	add_string(table, name);
	add_string(table, usd_text(nusd[SIDE_PROVIDER], usd));
	add_string(table, usd_text(nusd[SIDE_RECEIPTS], usd));
	add_string(table, usd_text(nusd[SIDE_PROVIDER] - nusd[SIDE_RECEIPTS], usd));
	add_string(table, differs ? "differs" : "ok");
}

static void add_usd_rows(const struct comparison *c, struct table *table)
{
	char day[DAY_TEXT_BYTES];

	for (uint32_t i = 0; i < c->day_count; i++)
		if (has_figures(&c->days[i]))
			add_usd_row(comparison_day_text(c, i, day), c->days[i].nusd,
				comparison_day_differs(c, &c->days[i]), table);
	add_usd_row("total", c->nusd, !comparison_is_within_tolerance(c), table);
}

static bool print_table(const struct comparison *c, const struct table_column *columns,
	void (*add_rows)(const struct comparison *c, struct table *table))
{
	struct table table;
	bool good;

	table_init(&table, columns, terminal_of(stdout));
	add_rows(c, &table);
	good = table_finish(&table, stdout);
	putchar('\n');
	return good;
}

static void print_what_differs(const struct comparison *c, uint32_t index)
{
	const struct day *day = &c->days[index];
	char name[DAY_TEXT_BYTES];
	bool begun = comparison_day_differs(c, day);

	comparison_day_text(c, index, name);
	if (begun)
		printf("%s differs in USD", name);
	for (const struct model_row *row = day->rows; row && row < day->rows + day->row_count; row++) {
		if (!comparison_row_differs(c, row))
			continue;
		printf("%s%s", begun ? "" : name, begun ? ", " : " differs in ");
		terminal_print(slice_of_string(row->model), stdout);
		begun = true;
	}
	fputs(begun ? ".\n" : "", stdout);
}

bool print_comparison(const struct reconcile_account *account, const struct comparison *c)
{
	static const struct table_column token_columns[] = {
		{"day", NULL, COLUMN_WHOLE, 10, 0},
		{"model", NULL, COLUMN_NAME, 28, 0},
		{"prompt: provider", NULL, COLUMN_NUMBER, 17, 0},
		{"receipts", NULL, COLUMN_NUMBER, 12, 0},
		{"cached: provider", NULL, COLUMN_NUMBER, 17, 1},
		{"receipts", NULL, COLUMN_NUMBER, 12, 1},
		{"output: provider", NULL, COLUMN_NUMBER, 17, 0},
		{"receipts", NULL, COLUMN_NUMBER, 12, 0},
		{"result", NULL, COLUMN_NAME, 7, 2},
		{0},
	};
	static const struct table_column usd_columns[] = {
		{"day", NULL, COLUMN_WHOLE, 10, 0},
		{"provider USD", NULL, COLUMN_NUMBER, 19, 0},
		{"receipts USD", NULL, COLUMN_NUMBER, 19, 0},
		{"difference", NULL, COLUMN_NUMBER, 19, 1},
		{"result", NULL, COLUMN_NAME, 7, 0},
		{0},
	};
	char memory[NOTES_BYTES], usd[NUMBER_BYTES], tolerance[NUMBER_BYTES];
	struct text notes = text_over(memory, sizeof(memory));

	if (account->bill)
		terminal_format_line(stdout, "The bill's columns are \"%s\" and \"%s\", and its days are those of %s.",
			account->bill->day_name, account->bill->usd_name, zone_text(c));
	if ((!account->bill && !print_table(c, token_columns, add_token_rows)) ||
		!print_table(c, usd_columns, add_usd_rows))
		return false;
	for (uint32_t i = 0; i < c->day_count; i++)
		print_what_differs(c, i);
	printf("The days are %s USD apart in all, which is %s the tolerance of %s %%.\n",
		usd_text(comparison_difference_nusd(c), usd), comparison_is_within_tolerance(c) ? "within" : "beyond",
		tolerance_text(c, tolerance));
	write_notes(account, c, &notes);
	fwrite(notes.data, 1, notes.size, stdout);
	return true;
}

/* ---- JSON ---- */

/* Prints all but the last byte, by which json_put() decides on a comma. */
static void flush_json(struct text *json)
{
	fwrite(json->data, 1, json->size - 1, stdout);
	json->data[0] = json->data[json->size - 1];
	json->size = 1;
}

static void put_tokens(struct text *json, const char *name, const int64_t tokens[static TOKEN_KINDS])
{
	json_put_object(json, name);
	json_put_u64(json, "prompt_tokens", (uint64_t)tokens[TOKENS_PROMPT]);
	json_put_u64(json, "cached_tokens", (uint64_t)tokens[TOKENS_CACHED]);
	json_put_u64(json, "completion_tokens", (uint64_t)tokens[TOKENS_COMPLETION]);
	text_char(json, '}');
}

static void put_rows(const struct comparison *c, struct text *json)
{
	char day[DAY_TEXT_BYTES];

	json_put_array(json, "rows");
	for (uint32_t i = 0; i < c->day_count; i++)
		for (const struct model_row *row = c->days[i].rows; row && row < c->days[i].rows + c->days[i].row_count;
			row++) {
			json_put_object(json, NULL);
			json_put_string(json, "day", comparison_day_text(c, i, day));
			json_put_string(json, "model", row->model);
			put_tokens(json, "provider", row->tokens[SIDE_PROVIDER]);
			put_tokens(json, "receipts", row->tokens[SIDE_RECEIPTS]);
			json_put_bool(json, "differs", comparison_row_differs(c, row));
			text_char(json, '}');
			flush_json(json);
		}
	text_char(json, ']');
}

static void put_days(const struct comparison *c, struct text *json)
{
	char day[DAY_TEXT_BYTES];

	json_put_array(json, "days");
	for (uint32_t i = 0; i < c->day_count; i++) {
		if (!has_figures(&c->days[i]))
			continue;
		json_put_object(json, NULL);
		json_put_string(json, "day", comparison_day_text(c, i, day));
		json_put_usd(json, "provider_usd", c->days[i].nusd[SIDE_PROVIDER]);
		json_put_usd(json, "receipts_usd", c->days[i].nusd[SIDE_RECEIPTS]);
		json_put_bool(json, "differs", comparison_day_differs(c, &c->days[i]));
		text_char(json, '}');
		flush_json(json);
	}
	text_char(json, ']');
}

static void put_notes(const struct reconcile_account *account, const struct comparison *c, struct text *json)
{
	LOCAL_TEXT(notes, NOTES_BYTES);

	write_notes(account, c, &notes);
	json_put_array(json, "notes");
	for (struct slice rest = text_slice(&notes); rest.size; flush_json(json))
		json_put_text(json, NULL, slice_cut(&rest, '\n'));
	text_char(json, ']');
}

void print_comparison_json(const struct reconcile_account *account, const struct comparison *c)
{
	char memory[PIECE_BYTES], day[DAY_TEXT_BYTES], tolerance[NUMBER_BYTES];
	struct text json = text_over(memory, sizeof(memory));

	json_put_object(&json, NULL);
	json_put_string(&json, "provider", account->provider);
	if (account->credential)
		json_put_string(&json, "credential", account->credential);
	json_put_string(&json, "since", comparison_day_text(c, 0, day));
	json_put_string(&json, "until", comparison_day_text(c, c->day_count - 1, day));
	if (account->bill)
		json_put_string(&json, "time_zone", zone_text(c));
	json_put_usd(&json, "provider_usd", c->nusd[SIDE_PROVIDER]);
	json_put_usd(&json, "receipts_usd", c->nusd[SIDE_RECEIPTS]);
	json_put_usd(&json, "difference_usd", comparison_difference_nusd(c));
	text_string(json_put(&json, "tolerance_percent"), tolerance_text(c, tolerance));
	json_put_bool(&json, "within_tolerance", comparison_is_within_tolerance(c));
	json_put_bool(&json, "complete", comparison_is_complete(c));
	put_rows(c, &json);
	put_days(c, &json);
	put_notes(account, c, &json);
	printf("%.*s}\n", SLICE_ARGUMENTS(json));
}
