/*
 * One query: whether the table may answer it, what it lacks of absent nodes, and the answer. One timeout covers all.
 *
 * The table gives the same roles, formats and figures as the nodes. But receipts with one timestamp may come in another
 * order, and a sum by user has the latest name among its receipts. The nodes answer if this node is stopping, if a dead
 * node has never written to the table, and for a cursor of theirs.
 */
#include "route/outputs/sinks/history_sql.h"

#include "core/clock.h"
#include "core/log.h"
#include "route/outputs/sinks/transport.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

/* Further queries go to the nodes at once. Holders of keys leave room for admins. */
enum { QUERIES_MAX = 32, QUERIES_WITH_HOLDER_MAX = 16, ROWS_BYTES_MAX = 64 << 20 };

enum stage { CHECK, COUNT, ANSWER };

struct asking {
	struct list link;
	struct history_ask *ask;
	struct sink_home *home;
	struct receipt_filter filter;
	enum stage stage;
	uint64_t deadline_ns;
	struct sql sql;
};

/* The log tells when queries begin to fail. */
static void finish(struct asking *asking, const char *failure)
{
	struct courier *courier = asking->home->courier;
	struct receiver *table = asking->sql.table;

	if (courier->log && failure && !table->fails_queries)
		log_say(courier->log, LOG_WARN, "ClickHouse fails a query, so the nodes answer",
			&LOG_TEXT("cause", slice_of_string(failure)), 1);
	table->fails_queries = failure || (table->fails_queries && !asking->ask->answered);
	asking->home->query_count--;
	list_remove(&asking->link);
	assert(list_empty(&asking->home->queries) == (asking->home->query_count == 0));
	shard_send(asking->ask->query->shard, &asking->ask->message, asking->ask->done, &courier->shard);
	sql_fini(&asking->sql);
	receiver_give(table);
	free(asking);
}

static void on_ended(struct timer *timer);

static void post_next(struct asking *asking)
{
	uint64_t now_ns = shard_now_ns(&asking->home->courier->shard);
	struct sql *sql = &asking->sql;

	sql_begin(sql);
	sql->post.more_answer_bytes = ROWS_BYTES_MAX;
	sql->post.timeout_ns = MAX(asking->deadline_ns, now_ns + 1) - now_ns;
	text_format(&sql->parameters, "&max_execution_time=%u", (unsigned)howmany(sql->post.timeout_ns, NS_PER_S));
	if (asking->stage == CHECK)
		history_write_check(sql, asking->ask, &asking->filter, asking->home->node);
	else if (asking->stage == COUNT)
		history_write_counts(sql, asking->ask);
	else
		history_write_query(sql, asking->ask->query, &asking->filter);
	sql_post(sql, text_slice(&sql->text), on_ended);
}

/*
 * Notes which nodes the table lacks. False: the nodes answer, with the daily totals. They do not if the table has
 * receipts of nodes that the totals never knew, as of an earlier cluster, because nothing would name those.
 */
static bool take_counts(struct history_ask *ask, struct slice flags)
{
	bool has_strangers, totals_are_better = ask->absent.totals_have_all;

	if (flags.size != 1 + ask->absent.count)
		return false;
	has_strangers = flags.data[0];
	for (unsigned i = 0; i < ask->absent.count; i++) {
		bool has_fewer = flags.data[1 + i];

		ask->absent.nodes[i].is_missing = has_fewer || ask->absent.nodes[i].is_unsure;
		totals_are_better |= has_fewer && history_suits_totals(ask->query);
	}
	return has_strangers || !totals_are_better;
}

static void on_ended(struct timer *timer)
{
	struct asking *asking = container_of(timer, struct asking, sql.ended);
	struct slice rows = text_slice(&asking->sql.post.answer);
	const char *failure = receiver_failure(asking->sql.table, &asking->sql.post);

	if (!failure && asking->stage == ANSWER) {
		int rc = history_read_rows(asking->ask->query, rows);

		asking->ask->answered = rc == 0;
		finish(asking, rc == 0 || rc == -ENOENT ? NULL : strerror(-rc));
	} else if (!failure &&
		   (asking->stage == CHECK ? slice_equal(rows, SLICE("\1")) : take_counts(asking->ask, rows))) {
		asking->stage = asking->stage == CHECK && asking->ask->absent.count ? COUNT : ANSWER;
		post_next(asking);
	} else {
		finish(asking, failure);
	}
}

/* While this node is behind, as during an outage, no query waits for a timeout. An export that has begun goes on. */
static bool may_ask(const struct history_ask *ask, const struct sink_home *home, const struct receiver *table)
{
	bool of_holder = ask->workspace.data;

	return ask->resumes || (table->sent_until_ns + SINK_BEHIND_S * NS_PER_S > clock_wall_ns() &&
				       home->query_count < (of_holder ? QUERIES_WITH_HOLDER_MAX : QUERIES_MAX));
}

void history_answer(struct history_ask *ask, struct sink_home *home, struct receiver *table)
{
	struct asking *asking = table && may_ask(ask, home, table) ? calloc(1, sizeof(*asking)) : NULL;

	assert(!ask->answered);
	if (!asking || !history_filter(ask->query, &asking->filter)) {
		free(asking);
		shard_send(ask->query->shard, &ask->message, ask->done, &home->courier->shard);
		return;
	}
	asking->ask = ask;
	asking->home = home;
	asking->sql.table = table;
	asking->stage = ask->resumes ? ANSWER : CHECK;
	asking->deadline_ns = shard_now_ns(&home->courier->shard) + table->model.timeout_ns;
	table->references++;
	home->query_count++;
	list_append(&home->queries, &asking->link);
	post_next(asking);
}

void history_cancel(struct sink_home *home)
{
	assert_on_shard(&home->courier->shard);
	list_for_each (asking, &home->queries, struct asking, link)
		post_cancel(&asking->sql.post);
}
