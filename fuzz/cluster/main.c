/* build/cluster-sim: runs the workloads over a range of seeds. */
#include <assert.h>
#include <getopt.h>
#include <malloc.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fuzz/cluster/workload.h"

enum { JOBS_MAX = 64, WORKLOADS_MAX = 64, EXIT_BROKEN = 3 };
enum { HISTORIES_FOR_ALL_KINDS = 100 };

struct tally {
	uint64_t histories, served[WORKLOAD_KINDS_MAX];
};

struct job {
	pid_t pid; /* 0: free */
	const struct workload *workload;
	struct tally *tally;
	uint64_t seed, hash, served[WORKLOAD_KINDS_MAX];
};

struct run {
	const char *program, *only;
	uint64_t from, to, job_count;
	struct job *jobs; /* shared with the children */
	uint64_t running, histories, broken, crashed, hash;
	struct tally tallies[WORKLOADS_MAX]; /* in the order of the workloads */
};

extern const struct workload *const first_workload[] __asm__("__start_workloads");
extern const struct workload *const workloads_end[] __asm__("__stop_workloads");

static _Thread_local bool tracing;
static _Thread_local struct job *own_job; /* in a child */

static const char help[] =
	"usage: cluster-sim --seeds FROM[-TO] [--only WORKLOAD] [--jobs N] [--trace]\n"
	"\n"
	"Runs one history of each workload for each seed. Beyond seed 300, some run only each 11th unless named.\n"
	"\n"
	"  --trace   prints the last events of a history that breaks a property\n"
	"\n"
	"Workloads:";

void broken(const struct sim *sim, const char *property, const char *format, ...)
{
	va_list arguments;

	if (tracing)
		sim_trace_print(sim, stdout);
	printf("seed %" PRIu64 ": %s: at %.3f s, ", own_job->seed, property, (double)sim_now_ns(sim) / NS_PER_S);
	va_start(arguments, format);
	vprintf(format, arguments);
	va_end(arguments);
	putchar('\n');
	fflush(stdout);
	_exit(EXIT_BROKEN);
}

void served(unsigned kind)
{
	assert(kind < WORKLOAD_KINDS_MAX);
	own_job->served[kind]++;
}

static bool read_options(struct run *run, int argc, char **argv)
{
	static const struct option names[] = {{"seeds", required_argument, NULL, 's'},
		{"only", required_argument, NULL, 'o'}, {"jobs", required_argument, NULL, 'j'},
		{"trace", no_argument, NULL, 't'}, {0}};

	for (int option; (option = getopt_long(argc, argv, "j:", names, NULL)) != -1;) {
		char *end = NULL;

		if (option == 's') {
			run->from = run->to = strtoull(optarg, &end, 10);
			if (*end == '-')
				run->to = strtoull(end + 1, &end, 10);
		} else if (option == 'j') {
			run->job_count = strtoull(optarg, &end, 10);
		} else if (option == 'o') {
			run->only = optarg;
		}
		tracing |= option == 't';
		if (option == '?' || (end && *end))
			return false;
	}
	return optind == argc && run->from && run->job_count;
}

static struct job *job_of(const struct run *run, pid_t pid)
{
	struct job *job = run->jobs;

	while (job->pid != pid)
		job++;
	return job;
}

static void reap(struct run *run)
{
	int status = 0;
	struct job *job = job_of(run, wait(&status));
	bool is_broken = WIFEXITED(status) && WEXITSTATUS(status) == EXIT_BROKEN;

	run->running--;
	run->histories++;
	run->hash += job->hash;
	run->broken += is_broken;
	run->crashed += status && !is_broken;
	job->tally->histories++;
	for (unsigned kind = 0; kind < WORKLOAD_KINDS_MAX; kind++)
		job->tally->served[kind] += job->served[kind];
	if (status)
		printf("  %s: %s --only %s --seeds %" PRIu64 "\n", is_broken ? "replay" : "crashed", run->program,
			job->workload->name, job->seed);
	job->pid = 0;
}

/* The child skips the leak check of exit(), because a killed gateway frees nothing. */
static void start(struct run *run, const struct workload *workload, struct tally *tally, uint64_t seed)
{
	struct job *job = job_of(run, 0);
	pid_t pid;

	*job = (struct job){.workload = workload, .tally = tally, .seed = seed};
	fflush(stdout);
	pid = fork();
	assert(pid >= 0);
	if (pid == 0) {
		own_job = job;
		job->hash = workload->run(seed);
		fflush(stdout);
		_exit(0);
	}
	job->pid = pid;
	if (++run->running == run->job_count || run->running == JOBS_MAX)
		reap(run);
}

static bool is_due(const struct run *run, const struct workload *workload, uint64_t seed)
{
	enum { FULL_SEEDS = 300, SAMPLE_STEP = 11 }; /* no workload chooses its shape by a multiple of the step */

	if (run->only)
		return strcmp(run->only, workload->name) == 0;
	return !workload->on_request && (!workload->sampled || seed <= FULL_SEEDS || seed % SAMPLE_STEP == 0);
}

/* Returns whether a kind is missing, although there were enough histories for all. */
static bool print_kinds(const struct workload *workload, const struct tally *tally)
{
	bool missing = false;

	if (!workload->kinds || !tally->histories)
		return false;
	printf("Served in %" PRIu64 " histories of %s:\n", tally->histories, workload->name);
	for (unsigned kind = 0; workload->kinds[kind]; kind++) {
		bool never = !tally->served[kind] && tally->histories >= HISTORIES_FOR_ALL_KINDS;

		printf("%10" PRIu64 "  %s%s\n", tally->served[kind], workload->kinds[kind], never ? ": FAILED" : "");
		missing |= never;
	}
	return missing;
}

static int usage(void)
{
	fputs(help, stderr);
	for (const struct workload *const *row = first_workload; row != workloads_end; row++)
		fprintf(stderr, " %s", (*row)->name);
	fputc('\n', stderr);
	return 2;
}

int main(int argc, char **argv)
{
	struct run run = {.program = argv[0], .job_count = (uint64_t)sysconf(_SC_NPROCESSORS_ONLN)};
	bool missing = false;

	for (unsigned i = 0; first_workload + i != workloads_end; i++)
		assert(i < WORKLOADS_MAX);
	if (!read_options(&run, argc, argv))
		return usage();
	/* Page faults are half the cost of a history, so freed memory is kept. Large tables stay sparse. */
	mallopt(M_MMAP_THRESHOLD, 144 << 10);
	mallopt(M_TOP_PAD, 0);
	mallopt(M_TRIM_THRESHOLD, 1 << 30);
	run.jobs = mmap(NULL, JOBS_MAX * sizeof(*run.jobs), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert(run.jobs != MAP_FAILED);
	for (uint64_t seed = run.from; seed <= run.to; seed++)
		for (const struct workload *const *row = first_workload; row != workloads_end; row++)
			if (is_due(&run, *row, seed))
				start(&run, *row, &run.tallies[row - first_workload], seed);
	while (run.running)
		reap(&run);
	if (!run.histories)
		return usage();
	for (const struct workload *const *row = first_workload; row != workloads_end; row++)
		missing |= print_kinds(*row, &run.tallies[row - first_workload]);
	printf("%" PRIu64 " histories, %" PRIu64 " broken, %" PRIu64 " crashed, hash %016" PRIx64 "\n", run.histories,
		run.broken, run.crashed, run.hash);
	return run.broken || run.crashed || missing;
}
