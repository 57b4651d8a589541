/*
 * A gateway without sockets, threads or a real clock, for the tests of attempts and calls. Settings, limits and
 * deployments are real (fixture.c). The test plays the client, the providers and the store through link-time twins
 * (twins.c). Requests run on one shard. Another owns all limits and does offloaded work, and replies only when the test
 * lets it.
 */
#ifndef ROUTE_SERVE_CALL_TESTS_FIXTURE_H
#define ROUTE_SERVE_CALL_TESTS_FIXTURE_H

#include "core/clock.h"
#include "route/serve/call/call.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

/* A test runs under the settings in fixture.c; TEST_WITH adds top-level YAML to them. */
#define TEST_WITH(test, yaml) cmocka_unit_test_prestate_setup_teardown(test, fixture_open, fixture_close, yaml)
#define TEST(test) TEST_WITH(test, "")
#define SPEC(test) static void test(void **state __attribute__((unused)))

#define assert_contains(text, part)                                                                                    \
	do {                                                                                                           \
		if (!strstr(text, part))                                                                               \
			fail_msg("no %s in: %s", part, text);                                                          \
	} while (0)
#define assert_lacks(text, part) assert_null(strstr(text, part))

enum { CAPTURE_BYTES = 16384, UPSTREAMS_MAX = 4 };

struct client_twin {
	struct request *request; /* NULL: the server is done with it */
	unsigned status;         /* 0: no answer has begun */
	bool ended, broken, paused;
	unsigned pins;
	bool slow; /* set by the test: its queue is full */
	char headers[CAPTURE_BYTES], body[CAPTURE_BYTES];
	char unhurried[CAPTURE_BYTES]; /* the part of the body that may wait */
};

struct upstream_twin {
	struct http_call *http; /* NULL: it has ended */
	bool paused, cancelled;
	char request[CAPTURE_BYTES];
};

struct store_twin {
	bool unwritable, syncs;    /* set by the test; a store that syncs makes receipts wait */
	bool lacks_cached;         /* set by the test */
	struct interims *interims; /* set by the test; NULL: none are kept */
	struct store_ticket *ticket;
	struct store_sealed *sealed; /* the operation that waits */
	struct records_work *work;   /* the work on records that waits */
	unsigned receipt_count;
	struct receipt receipt; /* the last one: only its numbers stay valid */
	char receipt_json[CAPTURE_BYTES];
	char row[CAPTURE_BYTES]; /* it keeps a single row */
	size_t row_bytes;
	char row_id[CAPTURE_BYTES];
	size_t row_id_bytes;
};

/* The kind of call under test, which each test program defines. The functions may be NULL. */
extern const struct fixture_kind {
	const struct route *const *routes;
	void (*open)(void), (*check_idle)(void), (*close)(void);
	void (*end_waits)(void); /* of calls that go on without their clients */
} fixture_kind;

extern struct call_shard calls;
extern struct client_twin client;
extern struct upstream_twin upstreams[UPSTREAMS_MAX]; /* of the latest request, in the order of their start */
extern unsigned upstream_count;
extern struct store_twin storage;

/* fixture.c */
int fixture_open(void **state);
int fixture_close(void **state);
void fixture_settle(void); /* finishes the request, and checks that all holds, reservations and timers are back */
void owner_replies(void);  /* one round trip of messages */
void advance_ms(uint64_t ms);
int64_t fixture_reserved_nusd(void);

/* The head has come, and no handler knows yet. Each header line ends with "\n". */
struct request *client_connect(const char *path, const char *key, const char *headers, const char *body);
void client_close(void); /* before its answer has ended, the client leaves */

/* twins.c */
void capture(char into[static CAPTURE_BYTES], struct slice bytes);
unsigned occurrences(const char *text, const char *part);
void provider_head(unsigned upstream, unsigned status, const char *type);
void provider_bytes(unsigned upstream, struct slice bytes);
void provider_sends(unsigned upstream, const char *text);
void provider_ends(unsigned upstream);
void provider_fails(unsigned upstream, enum http_failure failure, int error);
void provider_answers(unsigned upstream, unsigned status, const char *json); /* head, body and end */
void provider_streams(unsigned upstream, const char *events);                /* head and a first read */
void storage_replies(int error); /* to the operation on a row; 0: it is carried out */
void storage_works(int error);   /* the same for the work on records */
void storage_syncs(int error);
bool hook_replies(const char *json); /* false: none was asked */

#endif
