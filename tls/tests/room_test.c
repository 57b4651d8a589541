/* Records that are decrypted into their reader's room. access/tls_records.test.mjs adds padding and HTTP. */
#include "tls/tests/session_pair.h"

#include "core/rand.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>

enum { SEED = 20270102, BODY_BYTES = 128 * 1024, LARGE_BYTES = 4100, UNTOUCHED = 0x5a };

static struct rand generator;
static char plain[BODY_BYTES], body[BODY_BYTES];
static size_t sent_bytes, body_bytes, copied_bytes;

static char *end_of_body(struct tls_session *, size_t bytes)
{
	assert_true(body_bytes + bytes < BODY_BYTES);
	return body + body_bytes;
}

static void connect_with_room(struct world *w)
{
	assert_int_equal(shake_hands(w, TLS_RECORD_MAX_BYTES), TLS_STEP_DONE);
	w->there.find_room = end_of_body;
}

static void begin_body(void)
{
	memset(body, UNTOUCHED, sizeof(body));
	sent_bytes = body_bytes = copied_bytes = 0;
}

static void seal_record(struct world *w, size_t bytes)
{
	const struct iovec iov = {plain + sent_bytes, bytes};
	struct tls_cursor cursor = {&iov, 1, 0};

	assert_int_equal(tls_session_seal(&w->here, &cursor), 0);
	sent_bytes += bytes;
}

/* Gathers as the HTTP server does, and returns what ended the reading. */
static int receive(struct world *w, size_t from, size_t to)
{
	struct buffer *buffer;
	int rc;

	feed(w, &w->there, w->bytes + from, to - from);
	while ((rc = tls_session_read(&w->there, &buffer)) > 0) {
		if (buffer->data != body + body_bytes) {
			memcpy(body + body_bytes, buffer->data, (size_t)rc);
			copied_bytes += (size_t)rc;
		}
		body_bytes += (size_t)rc;
		buffer_give(&buffer);
	}
	return rc;
}

static void expect_whole_body(void)
{
	assert_int_equal(body_bytes, sent_bytes);
	assert_int_equal(memcmp(body, plain, sent_bytes), 0);
	assert_int_equal(body[sent_bytes + 1], UNTOUCHED);
}

/* The client reads the answer to its key update, so that neither side's output piles up. */
static void answer_key_updates(struct world *w)
{
	int end;

	carry(w, &w->there, &w->here, TLS_RECORD_MAX_BYTES);
	assert_int_equal(read_all(&w->here, NULL, 0, &end), 0);
	assert_int_equal(end, -EAGAIN);
}

static void records_around_a_key_update_may_be_split_at_every_offset(void **state)
{
	struct world *w = *state;

	connect_with_room(w);
	for (size_t cut = 1, size = SIZE_MAX; cut < size; cut++) {
		begin_body();
		seal_record(w, LARGE_BYTES);
		assert_int_equal(wolfSSL_update_keys(w->here.ssl), WOLFSSL_SUCCESS);
		seal_record(w, LARGE_BYTES);
		size = take_output(w, &w->here);
		assert_int_equal(receive(w, 0, cut), -EAGAIN);
		assert_int_equal(body[body_bytes + 1], UNTOUCHED);
		assert_int_equal(receive(w, cut, size), -EAGAIN);
		expect_whole_body();
		assert_int_equal(copied_bytes, 0);
		answer_key_updates(w);
	}
	end_sessions(w);
}

static void small_and_large_records_keep_their_order(void **state)
{
	struct world *w = *state;

	connect_with_room(w);
	for (int round = 0; round < 500; round++) {
		size_t size;

		begin_body();
		for (int i = 0; i < 7; i++)
			seal_record(
				w, 1 + rand_below(&generator, rand_below(&generator, 2) ? 5000 : TLS_RECORD_MAX_BYTES));
		size = take_output(w, &w->here);
		for (size_t from = 0, to; from < size; from = to) {
			to = from + 1 + rand_below(&generator, TLS_RECORD_MAX_BYTES);
			assert_int_equal(receive(w, from, to < size ? to : size), -EAGAIN);
		}
		expect_whole_body();
	}
	end_sessions(w);
}

static void a_small_record_gets_no_room(void **state)
{
	struct world *w = *state;

	connect_with_room(w);
	begin_body();
	seal_record(w, 100);
	assert_int_equal(receive(w, 0, take_output(w, &w->here)), -EAGAIN);
	assert_int_equal(copied_bytes, 100);
	end_sessions(w);
}

/* The last 17 bytes are the type and the tag. */
static void a_changed_record_leaves_no_plaintext(void **state)
{
	static const char zeros[LARGE_BYTES + 1];
	struct world *w = *state;

	for (size_t back = 1; back < LARGE_BYTES; back += back < 18 ? 1 : 500) {
		size_t size;

		connect_with_room(w);
		begin_body();
		seal_record(w, LARGE_BYTES);
		seal_record(w, LARGE_BYTES);
		size = take_output(w, &w->here);
		w->bytes[size - back] ^= 1;
		assert_int_equal(receive(w, 0, size), -EPROTO);
		assert_int_equal(body_bytes, LARGE_BYTES);
		assert_memory_equal(body, plain, LARGE_BYTES);
		assert_memory_equal(body + LARGE_BYTES, zeros, sizeof(zeros));
		end_sessions(w);
	}
}

static int open_world(void **state)
{
	*state = world_open();
	return 0;
}

static int close_world(void **state)
{
	world_close(*state);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(records_around_a_key_update_may_be_split_at_every_offset),
		cmocka_unit_test(small_and_large_records_keep_their_order),
		cmocka_unit_test(a_small_record_gets_no_room),
		cmocka_unit_test(a_changed_record_leaves_no_plaintext),
	};

	print_message("seed %d\n", SEED);
	rand_seed(&generator, SEED);
	for (size_t i = 0; i < sizeof(plain); i++)
		plain[i] = (char)rand_u64(&generator);
	return cmocka_run_group_tests(tests, open_world, close_world);
}
