/* How long a call waits for money that another node has to lend. Twins stand in for the cluster and the escrow. */
#include "route/cluster/cluster.h"
#include "route/metering/escrow/service.h"
#include "route/metering/limits/bind.h"
#include "route/metering/limits/rights.h"
#include "route/metering/limits/terms.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { WAIT_MS = 300, BEGIN_MS = 1000 };

static struct shard thread;
static struct escrow_request *asked;

struct shard *cluster_thread(struct cluster *)
{
	return &thread;
}

const struct cluster_settings *cluster_settings(const struct cluster *)
{
	static const struct cluster_settings settings = {.lease_wait_ms = WAIT_MS};

	return &settings;
}

struct escrow *escrow_of(struct escrow_service *)
{
	return nullptr;
}

void escrow_request_start(struct escrow *, struct escrow_request *request)
{
	asked = request;
}

/* Returns whether the escrow would give up at that time. */
static bool is_over_at(uint64_t ms)
{
	thread.now_ns = ms * NS_PER_MS;
	timers_run(&thread.timers, thread.now_ns);
	return asked->deadline_ns <= thread.now_ns;
}

/* The thread hangs in its turn, as it does on a frozen file system. */
static void hold_up_until(uint64_t ms)
{
	timers_postpone(&thread.timers, thread.now_ns, ms * NS_PER_MS, 10 * NS_PER_S);
}

static void refuse(void)
{
	asked->verdict = ESCROW_EXHAUSTED;
	asked->done(asked);
	mailbox_init(&thread.mailbox); /* Nobody reads the reply. */
}

static void test_candidates_share_one_wait_which_a_held_up_thread_does_not_use_up(void **)
{
	static struct limit_book book;
	static const struct limit_subject subject;
	struct limit_shard owner = {.shard = &thread, .book = &book};
	struct limit_rights rights = {0};

	thread.now_ns = BEGIN_MS * NS_PER_MS;
	timers_init(&thread.timers, thread.now_ns);
	mailbox_init(&thread.mailbox);
	limit_rights_init(&rights, &owner, &subject, 0, nullptr);

	limit_rights_borrow(&rights.message);
	assert_false(is_over_at(BEGIN_MS + 100));
	hold_up_until(BEGIN_MS + 5100);
	assert_false(is_over_at(BEGIN_MS + 5200));
	refuse();

	limit_rights_borrow(&rights.message); /* for the next candidate, with 100 ms left */
	assert_false(is_over_at(BEGIN_MS + 5290));
	assert_true(is_over_at(BEGIN_MS + 5310));
	refuse();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_candidates_share_one_wait_which_a_held_up_thread_does_not_use_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
