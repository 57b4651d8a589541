/* How often the exporter looks for spans, on a clock that the test turns. The receiver answers after a millisecond. */
#include "core/clock.h"
#include "route/outputs/notify/post.h"
#include "route/outputs/telemetry/exporter.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct courier courier;
static struct telemetry *telemetry;
static struct exporter *exporter;
static struct post *posted;
static unsigned post_count;

bool post_start(struct post *post)
{
	assert_null(posted);
	posted = post;
	post_count++;
	return true;
}

static void answer(void)
{
	struct post *post = posted;

	posted = NULL;
	post->status = 200;
	post->done(post);
}

/* Returns how many spans were dropped meanwhile. */
static uint64_t pass_ms(unsigned ms, unsigned spans_a_ms)
{
	uint64_t dropped = telemetry->spans->dropped;

	for (post_count = 0; ms > 0; ms--) {
		for (unsigned i = 0; i < spans_a_ms; i++)
			if (span_queue_reserve(telemetry->spans))
				span_queue_push(telemetry->spans);
		courier.shard.now_ns += NS_PER_MS;
		if (posted)
			answer();
		timers_run(&courier.shard.timers, courier.shard.now_ns);
	}
	return telemetry->spans->dropped - dropped;
}

static int set_up(void **)
{
	const struct telemetry_settings settings = {.otlp_endpoint = "http://127.0.0.1:4318", .service_name = "test"};
	char why[256];

	courier.shard.now_ns = NS_PER_S;
	timers_init(&courier.shard.timers, courier.shard.now_ns);
	telemetry = telemetry_open(SLICE("node"), 1);
	exporter = exporter_open(telemetry, &courier);
	exporter_configure(exporter, export_target_make(exporter, &settings, why, sizeof(why)));
	mailbox_open_all(&courier.shard.mailbox);
	return 0;
}

static int tear_down(void **)
{
	exporter_close(exporter);
	telemetry_close(telemetry);
	return 0;
}

/* A busy shard serves 50 small calls a millisecond, each with two spans. Only the first pause may be too long. */
static void keeps_up_with_a_busy_shard_and_calms_down(void **)
{
	for (unsigned spans_a_ms = 25; spans_a_ms <= 200; spans_a_ms *= 2) {
		pass_ms(200, spans_a_ms);
		assert_int_equal(pass_ms(1000, spans_a_ms), 0);
		pass_ms(3000, 1);
		assert_int_equal(pass_ms(2000, 1), 0);
		assert_in_range(post_count, 9, 10);
	}
	pass_ms(1000, 0);
	assert_int_equal(telemetry->spans_exported, telemetry->spans->written);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(keeps_up_with_a_busy_shard_and_calms_down, set_up, tear_down)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
