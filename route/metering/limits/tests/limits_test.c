/* The order of requests and settlements between two shards, whose mailboxes the test opens by hand. */
#include "route/metering/limits/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { OWNER, OTHER, SHARDS };

static void ignore(struct limit_request *)
{
}

static void deliver_all(struct shard *shards)
{
	while (mailbox_open_all(&shards[OWNER].mailbox) + mailbox_open_all(&shards[OTHER].mailbox))
		continue;
}

/* Returns whether the request was admitted. */
static bool ask(struct shard *shards, struct limit_request *request, struct limit_shard *own,
	const struct limit_subject *subject)
{
	*request = (struct limit_request){.decided = ignore, .settled = ignore};
	limit_request_init(request, own, subject, 0);
	assert_in_range(limit_request_start(request, &(struct limit_ask){0}), 0, 1);
	deliver_all(shards);
	return request->admitted;
}

static void test_a_request_does_not_overtake_the_settlement_that_frees_its_slot(void **)
{
	static const struct limit_hooks hooks;
	static struct shard shards[SHARDS];
	static struct limit_shard limits[SHARDS];
	static struct limit_meter meter;
	const struct limit_subject subject = {.owner = OWNER,
		.scope_count = 1,
		.scopes = {{&meter, {.concurrency = 1}, LIMIT_KEY}},
		.counts_concurrency = true};
	struct limit_book *book = limit_book_open(SHARDS);
	struct limit_request first, second, third;

	for (unsigned i = 0; i < SHARDS; i++) {
		shards[i].index = i;
		mailbox_init(&shards[i].mailbox);
		limit_shard_open(&limits[i], &shards[i], book, &hooks);
	}
	assert_true(ask(shards, &first, &limits[OTHER], &subject));
	assert_int_equal(limit_request_settle(&first, &(struct limit_use){0}), 0);
	assert_true(ask(shards, &second, &limits[OWNER], &subject));
	assert_false(ask(shards, &third, &limits[OWNER], &subject));
	assert_int_equal(meter.concurrency, 1);
	limit_book_close(book);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_request_does_not_overtake_the_settlement_that_frees_its_slot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
