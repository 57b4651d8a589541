/*
 * The interactive screen of `tollgate top`, in ECMA-48 sequences, so it needs no terminfo files. Signals arrive through
 * a descriptor, so every way out restores the terminal.
 */
#include "tools/tollgate/top/top.h"

#include "core/clock.h"
#include "core/text.h"
#include "core/utf8.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <unistd.h>

#define ENTER_SCREEN "\033[?1049h\033[?25l"
#define LEAVE_SCREEN "\033[?25h\033[?1049l"

enum { FIXED_LINES = 7, SEQUENCE_WAIT_MS = 50 };
enum { KEY_NONE = 0, KEY_ESCAPE = 27, KEY_DELETE = 127, KEY_UP = 256, KEY_DOWN, KEY_PAGE_UP, KEY_PAGE_DOWN };

struct screen {
	struct top *top;
	struct termios saved;
	bool done, paused, stale, filtering;
	uint64_t refresh_at_ns;
	int selected, first, page; /* counted in rows */
	const char *action;        /* awaits confirmation; NULL: none */
	char target[TOP_LINE_BYTES / 4];
	char message[TOP_LINE_BYTES]; /* until the next key */
};

static int enter(const struct screen *screen)
{
	struct termios raw = screen->saved;

	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	raw.c_cc[VMIN] = 1;
	raw.c_cc[VTIME] = 0;
	fputs(ENTER_SCREEN, stdout);
	return tcsetattr(STDIN_FILENO, TCSANOW, &raw) < 0 ? -errno : 0;
}

static void leave(const struct screen *screen)
{
	tcsetattr(STDIN_FILENO, TCSANOW, &screen->saved);
	fputs(LEAVE_SCREEN, stdout);
	fflush(stdout);
}

static int clamp(int value, int min, int max)
{
	value = value > max ? max : value;
	return value < min ? min : value;
}

static struct rows current_rows(struct top *top)
{
	return frame_select(&top->frame, top->view, top->filter, top->sort[top->view]);
}

static struct rows scroll_to_selected(struct screen *screen)
{
	struct rows rows = current_rows(screen->top);
	int count = (int)rows.count;

	screen->selected = clamp(screen->selected, 0, count - 1);
	screen->first = clamp(screen->first, screen->selected - screen->page + 1, screen->selected);
	screen->first = clamp(screen->first, 0, count - screen->page);
	return (struct rows){rows.list + screen->first, clamp(count - screen->first, 0, screen->page)};
}

static void print_tabs(const struct screen *screen, unsigned width, FILE *to)
{
	const struct top *top = screen->top;
	char line[TOP_LINE_BYTES];
	int size = 0;

	for (enum view_index view = 0; view < VIEW_COUNT; view++)
		size += snprintf(line + size, sizeof(line) - size, view == top->view ? "[%u %s]" : " %u %s ", view + 1,
			views[view].name);
	snprintf(line + size, sizeof(line) - size, "  by %s%s%s%s", views[top->view].columns[top->sort[top->view]].head,
		screen->paused ? ", paused" : "", *top->filter ? ", only " : "", top->filter);
	fputc('\n', to);
	terminal_print_cut(slice_of_string(line), width, to);
	fputc('\n', to);
}

static void print_last_line(const struct screen *screen, unsigned width)
{
	const struct top *top = screen->top;
	char line[TOP_LINE_BYTES];

	if (screen->filtering)
		snprintf(line, sizeof(line), "filter: %s_", top->filter);
	else if (screen->action)
		snprintf(line, sizeof(line), "%s %s? (y/n)", screen->action, screen->target);
	else if (screen->stale)
		snprintf(line, sizeof(line), "out of date: %s", top->client.error);
	else if (*screen->message)
		snprintf(line, sizeof(line), "%s", screen->message);
	else
		snprintf(line, sizeof(line), "q quit  1-4 view  s sort  / filter  space pause%s",
			top->view == VIEW_DEPLOYMENTS ? "  d disable  e enable  r reset" : "");
	terminal_print_cut(slice_of_string(line), width, stdout);
}

static void paint(const struct screen *screen, struct slice rest, struct terminal terminal)
{
	for (unsigned row = 1; row < terminal.height; row++) {
		struct slice line = rest.size ? slice_cut(&rest, '\n') : SLICE("");

		printf("\033[%uH\033[K%.*s", row, (int)line.size, line.data);
	}
	printf("\033[%uH\033[K", terminal.height);
	print_last_line(screen, terminal.width);
}

static int draw(struct screen *screen)
{
	struct terminal terminal = terminal_of(stdout);
	struct rows rows;
	char *text = NULL;
	size_t size = 0;
	FILE *to = open_memstream(&text, &size);
	bool good;

	if (!to)
		return -ENOMEM;
	screen->page = terminal.height > FIXED_LINES ? (int)terminal.height - FIXED_LINES : 1;
	rows = scroll_to_selected(screen);
	top_print_summary(&screen->top->frame, terminal, to);
	print_tabs(screen, terminal.width, to);
	good = top_print_rows(screen->top->view, rows, screen->selected - screen->first + 1, terminal, to);
	good = fclose(to) == 0 && good;
	if (good)
		paint(screen, slice_of(text, size), terminal);
	free(text);
	return !good ? -ENOMEM : fflush(stdout) == 0 ? 0 : -errno;
}

/* The name is copied, because rows move while the confirmation is pending. */
static void propose(struct screen *screen, const char *action)
{
	struct rows rows = current_rows(screen->top);

	if (screen->top->view != VIEW_DEPLOYMENTS || !rows.count || !rows.list[screen->selected].cells[0]) {
		snprintf(screen->message, sizeof(screen->message), "choose a deployment in view 2 first");
		return;
	}
	screen->action = action;
	snprintf(screen->target, sizeof(screen->target), "%s", rows.list[screen->selected].cells[0]);
}

static void act(struct screen *screen)
{
	char path[CLIENT_PATH_BYTES], memory[7 * sizeof(screen->target)] = "";
	struct text body = text_over(memory, sizeof(memory) - 1);
	struct client *client = &screen->top->client;

	snprintf(path, sizeof(path), "/admin/deployments/%s", screen->action);
	text_append(&body, "{\"deployment\":", QUOTED(slice_of_string(screen->target)), "}");
	if (!client_ask(client, "POST", path, memory))
		snprintf(screen->message, sizeof(screen->message), "%s", client->error);
	screen->paused = false;
	screen->refresh_at_ns = 0;
}

static void edit_filter(struct screen *screen, int key)
{
	char *filter = screen->top->filter;
	size_t size = strlen(filter);

	screen->filtering = key != '\n' && key != '\r' && key != KEY_ESCAPE;
	if (key == KEY_ESCAPE) {
		size = 0;
	} else if (key == KEY_DELETE || key == '\b') {
		while (size && utf8_continues(filter[--size]))
			continue;
	} else if (key >= ' ' && key < KEY_UP && size + 1 < sizeof(screen->top->filter)) {
		filter[size++] = (char)key;
	}
	filter[size] = '\0';
}

static void browse(struct screen *screen, int key)
{
	struct top *top = screen->top;

	if (key == '\t' || (key >= '1' && key < '1' + VIEW_COUNT)) {
		top->view = key == '\t' ? ((int)top->view + 1) % VIEW_COUNT : key - '1';
		screen->selected = 0;
	} else if (key == 'j' || key == KEY_DOWN || key == KEY_PAGE_DOWN) {
		screen->selected += key == KEY_PAGE_DOWN ? screen->page : 1;
	} else if (key == 'k' || key == KEY_UP || key == KEY_PAGE_UP) {
		screen->selected -= key == KEY_PAGE_UP ? screen->page : 1;
	} else if (key == 's') {
		unsigned next = top->sort[top->view] + 1;

		top->sort[top->view] = views[top->view].columns[next].head ? next : 0;
	} else if (key == '/' || key == KEY_ESCAPE) {
		screen->filtering = key == '/';
		top->filter[0] = '\0';
	} else if (key == 'd' || key == 'e' || key == 'r') {
		propose(screen, key == 'd' ? "disable" : key == 'e' ? "enable" : "reset");
	} else if (key == ' ') {
		screen->paused = !screen->paused;
	} else if (key == 'q') {
		screen->done = true;
	}
}

static int read_byte(void)
{
	struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
	unsigned char byte;

	return poll(&input, 1, SEQUENCE_WAIT_MS) > 0 && read(STDIN_FILENO, &byte, 1) == 1 ? byte : EOF;
}

/* An unknown sequence is read to its end, so that none of its letters counts as a key. */
static int read_key(void)
{
	int byte = read_byte(), first;

	if (byte != KEY_ESCAPE)
		return byte;
	byte = read_byte();
	if (byte != '[' && byte != 'O')
		return KEY_ESCAPE;
	for (first = byte = read_byte(); byte >= ' ' && byte < '@';)
		byte = read_byte();
	if (byte == '~')
		return first == '5' ? KEY_PAGE_UP : first == '6' ? KEY_PAGE_DOWN : KEY_NONE;
	return byte == 'A' ? KEY_UP : byte == 'B' ? KEY_DOWN : KEY_NONE;
}

static void take_key(struct screen *screen, int key)
{
	screen->message[0] = '\0';
	if (key == EOF) {
		screen->done = true;
	} else if (screen->action) {
		if (key == 'y')
			act(screen);
		screen->action = NULL;
	} else if (screen->filtering) {
		edit_filter(screen, key);
	} else {
		browse(screen, key);
	}
}

static int take_signal(struct screen *screen, int fd)
{
	struct signalfd_siginfo info;

	if (read(fd, &info, sizeof(info)) < 0)
		return -errno;
	if (info.ssi_signo == SIGTSTP) {
		leave(screen);
		raise(SIGSTOP);
		return enter(screen);
	}
	screen->done = info.ssi_signo != SIGWINCH;
	return 0;
}

static void schedule_refresh(struct screen *screen)
{
	screen->refresh_at_ns = clock_monotonic_ns() + screen->top->interval_s * NS_PER_S;
}

static int take_event(struct screen *screen, int signal_fd)
{
	struct pollfd sources[] = {{.fd = signal_fd, .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
	uint64_t now_ns = clock_monotonic_ns();
	int wait_ms = screen->refresh_at_ns > now_ns ? (int)((screen->refresh_at_ns - now_ns) / NS_PER_MS) : 0;

	if (poll(sources, 2, screen->paused ? -1 : wait_ms) < 0)
		return errno == EINTR ? 0 : -errno;
	if (sources[0].revents)
		return take_signal(screen, signal_fd);
	if (sources[1].revents) {
		take_key(screen, read_key());
	} else {
		screen->stale = !top_refresh(screen->top);
		schedule_refresh(screen);
	}
	return 0;
}

static int open_signals(void)
{
	static const int taken[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH};
	sigset_t signals;

	sigemptyset(&signals);
	for (size_t i = 0; i < countof(taken); i++)
		sigaddset(&signals, taken[i]);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	return signalfd(-1, &signals, SFD_CLOEXEC);
}

int screen_run(struct top *top)
{
	static char buffer[1 << 16]; /* a frame is sent in one write, so it does not flicker */
	struct screen screen = {.top = top};
	int signal_fd, rc;

	if (tcgetattr(STDIN_FILENO, &screen.saved) < 0)
		return -errno;
	signal_fd = open_signals();
	if (signal_fd < 0)
		return -errno;
	setvbuf(stdout, buffer, _IOFBF, sizeof(buffer));
	top->client.quiet = true;
	if (top->view == VIEW_COUNT)
		top->view = VIEW_MODELS;
	schedule_refresh(&screen);
	for (rc = enter(&screen); rc == 0 && !screen.done;) {
		rc = draw(&screen);
		if (rc == 0)
			rc = take_event(&screen, signal_fd);
	}
	leave(&screen);
	close(signal_fd);
	return rc;
}
