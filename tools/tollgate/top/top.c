/* `tollgate top`: its options, and frames as text or JSON. */
#include "tools/tollgate/top/top.h"

#include "core/text.h"
#include "tools/tollgate/cli/commands.h"

#include <limits.h>
#include <unistd.h>

enum { TIMEOUT_S = 10, DAY_S = 86400 };

bool top_refresh(struct top *top)
{
	bool is_first = !top->frame.read_ns;
	struct frame frame;

	if (!frame_read(&frame, &top->frame, &top->client, &top->names, top->window_s)) {
		frame_fini(&frame);
		return false;
	}
	frame_fini(&top->frame);
	top->frame = frame;
	if (!is_first || !frame.sampled)
		return true;
	sleep(1); /* rates need two counts */
	return top_refresh(top);
}

static const char *cell(const struct row *row, unsigned column)
{
	return row->cells[column] ? row->cells[column] : "-";
}

void top_print_summary(const struct frame *frame, struct terminal terminal, FILE *to)
{
	unsigned minutes = frame->uptime_s > 0 ? (unsigned)(frame->uptime_s / 60) : 0;
	const struct row *total = &frame->total;
	char lines[3][TOP_LINE_BYTES];

	snprintf(lines[0], TOP_LINE_BYTES, "%s, up %ud %02u:%02u, %.0f in flight, %u breakers open, node %s",
		frame->status, minutes / 1440, minutes / 60 % 24, minutes % 60, frame->in_flight, frame->breakers_open,
		frame->node);
	snprintf(lines[1], TOP_LINE_BYTES, "%s %.5g s: %s calls, %s/s, %s errors, %s tokens/s, %s USD/h",
		frame->sampled ? "sample of" : "last", frame->window_s, cell(total, TRAFFIC_REQUESTS),
		cell(total, TRAFFIC_RATE), cell(total, TRAFFIC_ERRORS), cell(total, TRAFFIC_TOKENS),
		cell(total, TRAFFIC_SPEND));
	snprintf(lines[2], TOP_LINE_BYTES, "latency in ms: p50 %s, p95 %s, p99 %s; first token p50 %s",
		cell(total, TRAFFIC_P50), cell(total, TRAFFIC_P95), cell(total, TRAFFIC_P99),
		cell(total, TRAFFIC_TTFT));
	for (size_t i = 0; i < countof(lines); i++) {
		terminal_print_cut(slice_of_string(lines[i]), terminal.width ? terminal.width : UINT_MAX, to);
		fputc('\n', to);
	}
}

bool top_print_rows(enum view_index view, struct rows rows, unsigned selected, struct terminal terminal, FILE *to)
{
	struct table table;

	table_init(&table, views[view].columns, terminal);
	table.selected = selected;
	table.cuts_names = true;
	for (unsigned i = 0; i < rows.count; i++)
		for (unsigned column = 0; column < table.column_count; column++)
			table_add(&table, slice_of_string(cell(&rows.list[i], column)));
	return table_finish(&table, to);
}

static void print_member(const char *before, const char *name, const char *value, enum column_kind kind)
{
	LOCAL_TEXT(json, 6 * TOP_LINE_BYTES + 2);

	if (value && kind == COLUMN_NUMBER)
		text_string(&json, value);
	else
		text_json_or_null(&json, slice_of(value, value ? strnlen(value, TOP_LINE_BYTES) : 0));
	printf("%s\"%s\":", before, name);
	terminal_print_json(text_slice(&json), stdout);
}

static void print_object(const struct row *row, const struct table_column *columns)
{
	for (unsigned i = 0; columns[i].head; i++)
		print_member(i ? "," : "{", columns[i].path, row->cells[i], columns[i].kind);
	putchar('}');
}

static bool is_shown(const struct top *top, enum view_index view)
{
	return top->view == VIEW_COUNT || top->view == view;
}

static bool print_json(struct top *top)
{
	struct frame *frame = &top->frame;

	print_member("{", "node", frame->node, COLUMN_NAME);
	print_member(",", "status", frame->status, COLUMN_NAME);
	printf(",\"uptime_s\":%.0f,\"in_flight\":%.0f,\"breakers_open\":%u,\"window_s\":%g", frame->uptime_s,
		frame->in_flight, frame->breakers_open, frame->window_s);
	printf(",\"sampled\":%s,\"total\":", frame->sampled ? "true" : "false");
	print_object(&frame->total, views[VIEW_MODELS].columns);
	for (enum view_index view = 0; view < VIEW_COUNT; view++) {
		struct rows rows = frame_select(frame, view, top->filter, top->sort[view]);

		if (!is_shown(top, view))
			continue;
		printf(",\"%s\":[", views[view].name);
		for (unsigned i = 0; i < rows.count; i++) {
			fputs(i ? "," : "", stdout);
			print_object(&rows.list[i], views[view].columns);
		}
		putchar(']');
	}
	puts("}");
	return fflush(stdout) == 0;
}

static bool print_text(struct top *top)
{
	struct terminal terminal = terminal_of(stdout);

	top_print_summary(&top->frame, terminal, stdout);
	for (enum view_index view = 0; view < VIEW_COUNT; view++) {
		struct rows rows = frame_select(&top->frame, view, top->filter, top->sort[view]);

		if (!is_shown(top, view))
			continue;
		printf("\n%s:\n", views[view].name);
		if (!top_print_rows(view, rows, 0, terminal, stdout))
			return false;
	}
	putchar('\n');
	return fflush(stdout) == 0;
}

static bool is_interactive(const struct arguments *arguments)
{
	bool batch = argument(arguments, "batch") || argument(arguments, "json") || argument(arguments, "count");

	return !batch && isatty(STDIN_FILENO) && terminal_of(stdout).escapes;
}

static int watch(struct top *top, const struct arguments *arguments, unsigned count)
{
	for (unsigned printed = 1; top_refresh(top); printed++) {
		if (is_interactive(arguments)) {
			int rc = screen_run(top);

			return rc < 0 ? command_error(arguments, "the terminal failed: %s", strerror(-rc)) : CLI_DONE;
		}
		if (!(top->client.json ? print_json : print_text)(top))
			return CLI_FAILED;
		if (printed == count)
			return CLI_DONE;
		sleep(top->interval_s);
	}
	return CLI_FAILED;
}

static void read_view(struct top *top, const struct arguments *arguments)
{
	const char *filter = argument(arguments, "filter");

	snprintf(top->filter, sizeof(top->filter), "%s", filter ? filter : "");
	top->view = VIEW_COUNT;
	for (enum view_index view = 0; view < VIEW_COUNT; view++) {
		if (words_contain(argument(arguments, "view"), views[view].name))
			top->view = view;
		top->sort[view] = views[view].sort;
		for (unsigned i = 0; views[view].columns[i].head; i++)
			if (words_contain(argument(arguments, "sort"), views[view].columns[i].path))
				top->sort[view] = i;
	}
}

static int run_top(const struct arguments *arguments)
{
	struct top top = {.names.arguments = arguments, .interval_s = 2, .window_s = 60};
	unsigned count = 1;
	int status;

	if (!argument_number(arguments, "interval", 1, DAY_S, &top.interval_s))
		return CLI_USAGE;
	if (!argument_number(arguments, "window", 1, DAY_S, &top.window_s))
		return CLI_USAGE;
	if (!argument_number(arguments, "count", 0, INT_MAX, &count))
		return CLI_USAGE;
	if (!client_open(&top.client, arguments))
		return CLI_USAGE;
	top.client.timeout_s = TIMEOUT_S;
	read_view(&top, arguments);
	status = watch(&top, arguments, count);
	frame_fini(&top.frame);
	key_names_fini(&top.names);
	client_close(&top.client);
	return status;
}

static const struct command_option options[] = {
	{"view", "VIEW", "what to list", .choices = "models deployments keys calls"},
	{"sort", "COLUMN", "sort the views that have this column",
		.choices = "name requests errors p50_ms p95_ms p99_ms ttft_p50_ms tokens_per_s usd_per_hour deployment "
			   "state in_flight attempts failures key_name model phase age_ms"},
	{"filter", "TEXT", .help = "list only rows that contain this"},
	{"interval", "SECONDS", "time between frames (default: 2)", .letter = 'd'},
	{"window", "SECONDS", .help = "time that rates and percentiles cover (default: 60)"},
	{"batch", NULL, "print frames one below the other, as in a pipe", .letter = 'b'},
	{"count", "N", "how many frames to print (default: 1; 0: no end)", .letter = 'n'},
	{0},
};

const struct command command_top = {
	.name = "top",
	.summary = "watch a running gateway",
	.description =
		"Shows rates, latency, time to first token and spend by model and by key, the deployments with their "
		"breakers, and the calls in flight.\n"
		"Keys: 1 to 4 or Tab choose the view, arrows or j and k a row. s sorts by the next column, / filters, "
		"Space pauses and q quits. Among the deployments, d disables, e enables and r resets the breaker.",
	.examples = "tollgate top --view keys\ntollgate top --batch --json",
	.options = options,
	.asks_gateway = true,
	.run = run_top,
};
