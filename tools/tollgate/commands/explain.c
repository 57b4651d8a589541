/* `tollgate explain`: shows from a receipt why a request was routed as it was, and repeats the ranking. */
#include "tools/tollgate/cli/client.h"
#include "tools/tollgate/cli/commands.h"
#include "tools/tollgate/cli/table.h"

static const struct table_column columns[] = {
	{"#", "place", COLUMN_NUMBER, 2, 0},
	{"MODEL", "model", COLUMN_NAME, 28, 0},
	{"VERDICT", "verdict", COLUMN_STATE, 17, 0},
	{"QUALITY", "quality", COLUMN_NUMBER, 7, 1},
	{"USD", "cost_usd", COLUMN_NUMBER, 11, 1},
	{"MS", "latency_ms", COLUMN_NUMBER, 9, 2},
	{"CONTEXT", "context_window", COLUMN_NUMBER, 8, 4},
	{"WHY", "why", COLUMN_NAME, 1, 3},
	{0},
};

static void print_value(const struct client *client, const char *before, const char *name)
{
	fputs(before, stdout);
	terminal_print(client_text(client, 0, name), stdout);
}

static void print_error(const struct client *client)
{
	static const struct {
		const char *before, *name;
	} parts[] = {{" ", "code"}, {", kind ", "kind"}, {", scope ", "scope"}, {": ", "message"}};
	const struct json_parser *p = client->parser;
	json_ref error = json_member(p, 0, SLICE("error"));

	print_value(client, "\nfailed with ", "status");
	for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
		json_ref value = json_member(p, error, slice_of_string(parts[i].name));

		if (value == JSON_NONE || json_type(p, value) != JSON_STRING)
			continue;
		fputs(parts[i].before, stdout);
		terminal_print(json_string(p, value), stdout);
	}
}

static bool calls_no_model(const struct json_parser *p)
{
	return json_member(p, 0, SLICE("endpoint")) != JSON_NONE;
}

static void print_head(const struct client *client)
{
	const struct json_parser *p = client->parser;

	print_value(client, "", "request_id");
	print_value(client, "  ", "timestamp");
	print_value(client, "\nasked for ", calls_no_model(p) ? "endpoint" : "requested_model");
	if (client_find(client, 0, "winner") != JSON_NONE)
		print_value(client, ", served by ", "winner");
	if (client_find(client, 0, "strategy") != JSON_NONE) {
		print_value(client, " (", "strategy");
		print_value(client, "): ", "reason");
	}
	if (client_find(client, 0, "error") != JSON_NONE)
		print_error(client);
	if (client_find(client, 0, "score") != JSON_NONE) {
		print_value(client, "\nbucket ", "bucket");
		print_value(client, ", score ", "score");
		if (json_is(p, json_member(p, 0, SLICE("unsure")), JSON_TRUE))
			fputs(", in doubt the harder one", stdout);
	}
	if (client_find(client, 0, "rule") != JSON_NONE)
		print_value(client, "\nby rule ", "rule");
	if (client_find(client, 0, "priority") != JSON_NONE) {
		print_value(client, "\nranked by ", "priority");
		print_value(client, ": quality at least ", "quality_needed");
		if (json_is(p, json_member(p, 0, SLICE("quality_asked")), JSON_TRUE))
			fputs(" (asked for)", stdout);
		if (client_find(client, 0, "max_latency_ms") != JSON_NONE)
			print_value(client, ", first token within ms ", "max_latency_ms");
		print_value(client, ", tokens ", "tokens");
	}
	if (client_find(client, 0, "output_cap") != JSON_NONE) {
		print_value(client, "\nthe gateway capped the response at ", "output_cap");
		fputs(" tokens", stdout);
	}
	fputs("\n\n", stdout);
}

static bool print_candidates(const struct client *client)
{
	const struct json_parser *p = client->parser;
	json_ref list = client_find(client, 0, "candidates");
	struct table table;

	table_init(&table, columns, terminal_of(stdout));
	if (list != JSON_NONE && json_type(p, list) == JSON_ARRAY)
		for (json_ref one = json_first(p, list); one != JSON_NONE; one = json_next(p, one))
			for (const struct table_column *column = columns; column->head; column++)
				table_add(&table, client_text(client, one, column->path));
	return table_finish(&table, stdout);
}

/* Prints whether repeating the ranking gave the same order. */
static void print_replay(const struct json_parser *p)
{
	json_ref replay = json_member(p, 0, SLICE("replay"));

	if (replay == JSON_NONE || json_type(p, replay) != JSON_OBJECT)
		puts("\nNothing was ranked: the model was named.");
	else if (json_is(p, json_member(p, replay, SLICE("agrees")), JSON_TRUE))
		puts("\nRanked again from these figures: the same order.");
	else
		puts("\nRanked again from these figures: a DIFFERENT order. The receipt or this version's ranking has "
		     "changed.");
}

static bool explain(struct client *client, const struct arguments *arguments)
{
	char path[CLIENT_PATH_BYTES];

	snprintf(path, sizeof(path), "/admin/receipts/%.200s/explain", argument(arguments, "receipt"));
	if (!client_get(client, path))
		return false;
	if (client->json) {
		client_show(client, 0);
		return true;
	}
	print_head(client);
	if (calls_no_model(client->parser)) {
		puts("Nothing was ranked: this is a tool or HTTP call.");
		return true;
	}
	if (!print_candidates(client))
		return false;
	print_replay(client->parser);
	return true;
}

static int check_usage(const struct arguments *arguments)
{
	const char *id = argument(arguments, "receipt");

	if (!client_is_id(id))
		return usage_error(arguments, "--receipt cannot be \"%s\" (expected a request id: req_...)", id);
	return CLI_DONE;
}

static const struct command_option options[] = {
	{"receipt", "ID", "the receipt's request id (req_...), which can also stand alone", .required = true,
		.is_operand = true},
	{0},
};

const struct command command_explain = {
	.name = "explain",
	.summary = "explain how a request was routed",
	.description = "Explains a decision from its receipt: each candidate with its verdict and the figures that "
		       "ranked it, and whether the same figures rank them in the same order again.",
	.operand = "[ID]",
	.options = options,
	.check = check_usage,
	.ask = explain,
};
