#include "core/pace.h"

#include <assert.h>

/* The shard is awake, and looks at its mailbox before it sleeps. */
static void ask_turn(struct pace *pace)
{
	pace->posted = true;
	mailbox_post(&pace->shard->mailbox, &pace->letter);
}

static void run_postponed(struct pace *pace)
{
	uint64_t now_ns = clock_monotonic_ns();

	pace->until_ns = now_ns + PACE_TURN_NS;
	while (pace_is_behind(pace) && now_ns < pace->until_ns) {
		struct paced_work *work = container_of(fair_take(&pace->fair), struct paced_work, waiter);
		void (*run)(struct paced_work *work) = work->run;
		uint64_t began_ns = now_ns;

		work->run = NULL;
		run(work);
		now_ns = clock_monotonic_ns();
		fair_charge(&pace->fair, now_ns - began_ns);
	}
	pace->until_ns = 0;
}

static void on_turn(struct letter *letter)
{
	struct pace *pace = container_of(letter, struct pace, letter);

	assert_on_shard(pace->shard);
	if (!pace->rests)
		run_postponed(pace);
	pace->rests = pace->posted = false;
	if (pace_is_behind(pace))
		ask_turn(pace);
}

void pace_init(struct pace *pace, struct shard *shard)
{
	pace->shard = shard;
	pace->letter.open = on_turn;
	fair_init(&pace->fair);
}

void pace_postpone(
	struct pace *pace, struct fair_owner owner, struct paced_work *work, void (*run)(struct paced_work *work))
{
	assert(!pace_is_postponed(work));
	work->run = run;
	fair_add(&pace->fair, owner, &work->waiter, shard_now_ns(pace->shard));
	if (pace->posted)
		return;
	pace->rests = true;
	ask_turn(pace);
}

void pace_withdraw(struct pace *pace, struct paced_work *work)
{
	if (!pace_is_postponed(work))
		return;
	work->run = NULL;
	fair_remove(&pace->fair, &work->waiter);
}
