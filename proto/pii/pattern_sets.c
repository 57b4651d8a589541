/* The process's sets of patterns, and the threads that compile them: see patterns.h. */
#include "core/kconfig.h"
#include "core/list.h"
#include "proto/pii/pattern_text.h"

#include <pthread.h>
#include <search.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

struct set {
	struct patterns patterns;
	unsigned references;
	bool in_use, compiling;
	struct list link; /* in a queue, which holds no reference */
	enum pattern_cost cost;
	enum pattern_use use;
	unsigned count;
	const char *const *expressions; /* stored after the struct, as are their texts */
};

/* A queue has a thread while it has work. A compile cannot be interrupted, so each cost class has its own queue. */
struct queue {
	struct list sets;
	bool has_thread;
};

struct registry {
	pthread_mutex_t lock; /* guards the rest and what changes in a set; never held while compiling */
	pthread_cond_t compiled;
	struct queue queues[PATTERN_COSTS];
	void *sets; /* a tree of tsearch() */
	bool watches_exit;
};

/*
 * The registry is global because the file, the store and the admin API are read on threads that share nothing else, and
 * because a compile may outlast each of them. tools/build/tidy/rules.py allows it.
 */
static struct registry registry = {.lock = PTHREAD_MUTEX_INITIALIZER, .compiled = PTHREAD_COND_INITIALIZER};

static struct set *set_of(const struct patterns *patterns)
{
	return container_of((struct patterns *)(uintptr_t)patterns, struct set, patterns);
}

/* ---- sharing ---- */

static int compare(const void *left, const void *right)
{
	const struct set *a = left, *b = right;
	int order = a->use != b->use ? (int)a->use - (int)b->use : (int)a->count - (int)b->count;

	for (unsigned i = 0; !order && i < a->count; i++)
		order = strcmp(a->expressions[i], b->expressions[i]);
	return order;
}

static struct set *add(const struct set *wanted)
{
	size_t bytes = sizeof(*wanted) + wanted->count * sizeof(char *);
	const char **expressions;
	struct set *set;
	char *text;

	for (unsigned i = 0; i < wanted->count; i++)
		bytes += strlen(wanted->expressions[i]) + 1;
	set = malloc(bytes);
	if (!set)
		return NULL;
	expressions = (const char **)(set + 1);
	text = (char *)(expressions + wanted->count);
	for (unsigned i = 0; i < wanted->count; i++) {
		expressions[i] = text;
		text = mempcpy(text, wanted->expressions[i], strlen(wanted->expressions[i]) + 1);
	}
	*set = (struct set){.use = wanted->use, .count = wanted->count, .expressions = expressions};
	set->cost = wanted->cost;
	list_init(&set->link);
	if (tsearch(set, &registry.sets, compare))
		return set;
	free(set);
	return NULL;
}

static void release_locked(struct set *set)
{
	if (--set->references)
		return;
	list_remove(&set->link);
	tdelete(set, &registry.sets, compare);
	patterns_unbuild(&set->patterns);
	free(set);
}

static void release(void *set)
{
	pthread_mutex_lock(&registry.lock);
	release_locked(set);
	pthread_mutex_unlock(&registry.lock);
}

static const struct patterns *refuse(struct pattern_problem *problem, unsigned index, const char *message)
{
	problem->index = index;
	snprintf(problem->message, sizeof(problem->message), "%s", message);
	return NULL;
}

const struct patterns *patterns_share(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem)
{
	const struct set wanted = {
		.cost = pattern_list_cost(expressions, count), .use = use, .count = count, .expressions = expressions};
	struct set *const *found, *set;

	if (!CONFIG(HYPERSCAN))
		return refuse(problem, 0, PATTERNS_UNAVAILABLE);
	if (count > PATTERNS_MAX)
		return refuse(problem, PATTERNS_MAX, "a list has at most 128 patterns");
	pthread_mutex_lock(&registry.lock);
	found = tfind(&wanted, &registry.sets, compare);
	set = found ? *found : add(&wanted);
	if (set)
		set->references++;
	pthread_mutex_unlock(&registry.lock);
	return set && config_hold(memory, set, release) ? &set->patterns : refuse(problem, 0, "out of memory");
}

/* ---- compiling ---- */

static bool awaits_compiler(const struct set *set)
{
	return set->patterns.state == PATTERNS_PENDING && !set->compiling;
}

/* The caller holds the lock and a reference. The lock is released while compiling. */
static void compile(struct set *set)
{
	bool built;

	list_remove(&set->link);
	set->compiling = true;
	pthread_mutex_unlock(&registry.lock);
	built = patterns_build(&set->patterns, set->expressions, set->count, set->use);
	pthread_mutex_lock(&registry.lock);
	set->compiling = false;
	set->patterns.state = built ? PATTERNS_READY : PATTERNS_FAILED;
	pthread_cond_broadcast(&registry.compiled);
}

const struct patterns *patterns_compile(const char *const *expressions, unsigned count, enum pattern_use use,
	struct config_memory *memory, struct pattern_problem *problem)
{
	const struct patterns *patterns = patterns_share(expressions, count, use, memory, problem);

	if (!patterns)
		return NULL;
	pthread_mutex_lock(&registry.lock);
	if (awaits_compiler(set_of(patterns)))
		compile(set_of(patterns));
	while (patterns->state == PATTERNS_PENDING)
		pthread_cond_wait(&registry.compiled, &registry.lock);
	pthread_mutex_unlock(&registry.lock);
	if (patterns->state == PATTERNS_READY)
		return patterns;
	*problem = patterns->problem;
	return NULL;
}

static void *work_off(void *context)
{
	struct queue *queue = context;

	pthread_mutex_lock(&registry.lock);
	while (!list_empty(&queue->sets)) {
		struct set *set = container_of(queue->sets.next, struct set, link);

		set->references++;
		compile(set);
		release_locked(set);
	}
	queue->has_thread = false;
	pthread_mutex_unlock(&registry.lock);
	return NULL;
}

/* The process does not wait for a compile, and exit() must not destroy Hyperscan's static objects during one. */
static void end_abruptly_if_compiling(int status, void *)
{
	bool busy = false;

	pthread_mutex_lock(&registry.lock);
	for (unsigned i = 0; i < PATTERN_COSTS; i++)
		busy |= registry.queues[i].has_thread;
	pthread_mutex_unlock(&registry.lock);
	if (!busy)
		return;
	fflush(NULL);
	_exit(status);
}

static bool start_thread(struct queue *queue)
{
	sigset_t all, before;
	pthread_t thread;
	bool started;

	if (!registry.watches_exit)
		registry.watches_exit = on_exit(end_abruptly_if_compiling, NULL) == 0;
	sigfillset(&all);
	pthread_sigmask(SIG_BLOCK, &all, &before);
	started = pthread_create(&thread, NULL, work_off, queue) == 0;
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (started)
		pthread_detach(thread);
	return started;
}

static void enqueue(struct set *set)
{
	struct queue *queue = &registry.queues[set->cost];

	if (!queue->sets.next)
		list_init(&queue->sets);
	if (set->in_use)
		list_append(&queue->sets, &set->link);
	else
		list_prepend(&queue->sets, &set->link);
	if (!queue->has_thread)
		queue->has_thread = start_thread(queue);
	if (!queue->has_thread) /* The thread could not be started. */
		compile(set);
}

void patterns_compile_later(const struct patterns *patterns, bool in_use)
{
	struct set *set = set_of(patterns);
	bool queued;

	pthread_mutex_lock(&registry.lock);
	queued = !list_empty(&set->link);
	set->in_use |= in_use;
	if (awaits_compiler(set) && !queued)
		enqueue(set);
	pthread_mutex_unlock(&registry.lock);
}

void patterns_hurry(const struct patterns *patterns)
{
	struct set *set = set_of(patterns);

	pthread_mutex_lock(&registry.lock);
	if (!list_empty(&set->link)) {
		list_remove(&set->link);
		list_prepend(&registry.queues[set->cost].sets, &set->link);
	}
	pthread_mutex_unlock(&registry.lock);
}

bool patterns_are_in_use(const struct patterns *patterns)
{
	bool in_use;

	pthread_mutex_lock(&registry.lock);
	in_use = set_of(patterns)->in_use;
	pthread_mutex_unlock(&registry.lock);
	return in_use;
}

bool patterns_are_costly(const struct patterns *patterns, struct pattern_problem *problem)
{
	const struct set *set = set_of(patterns);

	return pattern_list_is_costly(set->expressions, set->count, problem);
}

/* The largest that were measured took 5 kB, and 90 bytes for each unit of weight. */
size_t patterns_memory_bytes(const struct patterns *patterns)
{
	enum { SET_BYTES = 8192, WEIGHT_BYTES = 128 };
	const struct set *set = set_of(patterns);
	size_t bytes = SET_BYTES;

	for (unsigned i = 0; i < set->count; i++)
		bytes += strlen(set->expressions[i]) + (size_t)pattern_weight(set->expressions[i]) * WEIGHT_BYTES;
	return bytes;
}
