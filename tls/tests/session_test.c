/* Handshakes, records and certificates, between two sessions that have no socket. */
#include "tls/tests/session_pair.h"

#include "core/clock.h"
#include "core/rand.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>

static void test_any_splitting(void **state)
{
	static const size_t pieces[] = {1, 2, 5, 6, 100, 1400, TLS_RECORD_MAX_BYTES};
	static char plain[100000], got[100000];
	struct world *w = world_open();

	(void)state;
	for (size_t i = 0; i < sizeof(plain); i++)
		plain[i] = (char)(i * 31 + (i >> 9));
	for (size_t i = 0; i < sizeof(pieces) / sizeof(pieces[0]); i++) {
		struct iovec iov[] = {
			{plain, 3}, {plain + 3, 0}, {plain + 3, 40000}, {plain + 40003, sizeof(plain) - 40003}};
		struct tls_cursor cursor = {iov, 4, 0};
		unsigned records = 0;
		size_t size;
		int end;

		assert_int_equal(shake_hands(w, pieces[i]), TLS_STEP_DONE);
		while (cursor.count) {
			assert_int_equal(tls_session_seal(&w->here, &cursor), 0);
			records++;
		}
		assert_true(records <= 8); /* of 16 KB: 100,000 bytes are 6.1 */
		tls_session_end(&w->here);
		size = 0;
		for (size_t at = 0, all = take_output(w, &w->here); at < all; at += pieces[i]) {
			feed(w, &w->there, w->bytes + at, all - at < pieces[i] ? all - at : pieces[i]);
			size += read_all(&w->there, got + size, sizeof(got) - size, &end);
		}
		assert_int_equal(size, sizeof(plain));
		assert_int_equal(end, 0);
		assert_memory_equal(got, plain, sizeof(plain));
		end_sessions(w);
	}
	world_close(w);
}

/* A reader may keep what it was given while later records come and go through the same memory. */
static void test_kept_records_of_any_size_stay_whole(void **state)
{
	enum { SEED = 30, RECORDS = 400 };
	static char plain[RECORDS * TLS_RECORD_MAX_BYTES];
	struct buffer *kept[RECORDS], *buffer;
	struct world *w = world_open();
	size_t sent = 0, checked = 0;
	unsigned count = 0;
	struct rand rand;

	(void)state;
	print_message("seed %d\n", SEED);
	rand_seed(&rand, SEED);
	for (size_t i = 0; i < sizeof(plain); i++)
		plain[i] = (char)rand_u64(&rand);
	assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
	for (unsigned i = 0; i < RECORDS; i++) {
		struct iovec iov = {plain + sent, 1 + rand_below(&rand, TLS_RECORD_MAX_BYTES >> rand_below(&rand, 8))};
		struct tls_cursor cursor = {&iov, 1, 0};

		assert_int_equal(tls_session_seal(&w->here, &cursor), 0);
		sent += iov.iov_len;
		if (i % 10 != 9)
			continue;
		for (size_t at = 0, size = take_output(w, &w->here), piece; at < size; at += piece) {
			piece = 1 + rand_below(&rand, size - at < TLS_RECORD_MAX_BYTES ? size - at : TLS_RECORD_MAX_BYTES);
			feed(w, &w->there, w->bytes + at, piece);
			while (tls_session_read(&w->there, &buffer) > 0)
				kept[count++] = buffer;
		}
	}
	assert_in_range(count, RECORDS / 10, RECORDS - 1); /* Some were joined. */
	for (unsigned i = 0; i < count; i++) {
		assert_memory_equal(kept[i]->data, plain + checked, kept[i]->used_bytes);
		checked += kept[i]->used_bytes;
		buffer_give(&kept[i]);
	}
	assert_int_equal(checked, sent);
	assert_int_equal(w->worker->records.taken_count, 0); /* An idle connection holds none. */
	end_sessions(w);
	world_close(w);
}

static void test_who_asks_for_keys_and_never_reads_is_dropped(void **state)
{
	struct world *w = world_open();
	int end = -EAGAIN;
	char byte;

	(void)state;
	assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
	for (unsigned i = 0; i < 2000 && end == -EAGAIN; i++) {
		/* wolfSSL asks only once until it is answered, so the answers are copied to it and stay queued too. */
		struct buffer *last = w->there.output.last;
		size_t old_bytes = last ? last->used_bytes : 0;

		assert_int_equal(wolfSSL_update_keys(w->here.ssl), WOLFSSL_SUCCESS);
		carry(w, &w->here, &w->there, 1400);
		read_all(&w->there, &byte, 1, &end);
		if (end != -EAGAIN)
			break;
		if (last != w->there.output.last)
			old_bytes = 0;
		last = w->there.output.last;
		feed(w, &w->here, last->data + old_bytes, last->used_bytes - old_bytes);
		read_all(&w->here, &byte, 1, &end);
	}
	assert_int_equal(end, -EPROTO);
	assert_int_not_equal(w->there.cause, TLS_CAUSE_NONE);
	end_sessions(w);
	world_close(w);
}

static void test_resumes_on_any_worker_until_keys_are_gone(void **state)
{
	struct world *w = world_open();
	char byte;
	int end;

	(void)state;
	for (int i = 0; i < 4; i++) {
		struct iovec iov = {"x", 1};
		struct tls_cursor cursor = {&iov, 1, 0};

		if (i == 3)
			wall_ns += 2ull * TLS_TICKET_ROTATION_S * NS_PER_S;
		assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
		assert_int_equal(tls_session_is_resumed(&w->there), i == 1 || i == 2);
		assert_int_equal(tls_session_is_resumed(&w->here), i == 1 || i == 2);
		assert_int_equal(tls_session_seal(&w->there, &cursor), 0);
		carry(w, &w->there, &w->here, 1400);
		assert_int_equal(read_all(&w->here, &byte, 1, &end), 1);
		end_sessions(w);
	}
	assert_int_equal(w->worker->counts.full[TLS_SERVER_SIDE], 2);
	assert_int_equal(w->worker->counts.resumed[TLS_CLIENT_SIDE], 2);
	world_close(w);
}

static void test_who_is_not_trusted(void **state)
{
	static const struct {
		const char *host;
		bool other_issuer;
		unsigned days_later;
		enum tls_cause cause;
		bool told;
	} table[] = {
		{"b.example", false, 0, TLS_CAUSE_WRONG_HOST, true},
		{"127.0.0.1", false, 0, TLS_CAUSE_WRONG_HOST, false}, /* seen when all has been said */
		{"a.example", true, 0, TLS_CAUSE_UNKNOWN_ISSUER, true},
		{"a.example", false, 40, TLS_CAUSE_EXPIRED, true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		struct world *w = world_open();
		struct authority *other = authority_open();
		struct tls_client_options options = {.ca = authority_path(other, "issuer", ".pem")};
		struct tls_client *stranger;
		char why[256];

		assert_int_equal(tls_client_make(&stranger, &options, why, sizeof(why)), 0);
		assert_int_equal(tls_target_set(&w->target, table[i].other_issuer ? stranger : w->client,
					 slice_of_string(table[i].host)),
			0);
		wall_ns += table[i].days_later * 86400ull * NS_PER_S;
		assert_int_equal(shake_hands(w, 1400), TLS_STEP_FAILED);
		assert_string_equal(tls_cause_name(w->here.cause), tls_cause_name(table[i].cause));
		/* The alert says so to the server. */
		if (table[i].told) {
			assert_int_equal(carry(w, &w->here, &w->there, 1400), TLS_STEP_FAILED);
			assert_int_equal(w->there.cause, TLS_CAUSE_REFUSED);
		}
		end_sessions(w);
		tls_client_give(&stranger);
		authority_close(other);
		world_close(w);
	}
}

static void test_insecure_trusts_anybody(void **state)
{
	struct world *w = world_open();
	struct tls_client_options options = {.insecure = true};
	struct tls_client *anybody;
	char why[256];

	(void)state;
	assert_int_equal(tls_client_make(&anybody, &options, why, sizeof(why)), 0);
	assert_int_equal(tls_target_set(&w->target, anybody, SLICE("other.example")), 0);
	assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
	end_sessions(w);
	tls_client_give(&anybody);
	world_close(w);
}

static void test_client_without_certificate_is_refused(void **state)
{
	struct world *w = world_open();

	(void)state;
	tls_server_give(&w->listener.server);
	w->listener.server = make_server(w, "a.example", authority_path(w->authority, "issuer", ".pem"), false);
	assert_int_equal(shake_hands(w, 1400), TLS_STEP_FAILED);
	assert_int_equal(w->there.cause, TLS_CAUSE_NO_CERTIFICATE);
	end_sessions(w);
	world_close(w);
}

static void test_a_client_certificate_says_who_it_is(void **state)
{
	struct world *w = world_open();

	(void)state;
	tls_server_give(&w->listener.server);
	w->listener.server = make_server(w, "a.example", authority_path(w->authority, "issuer", ".pem"), false);
	authority_issue(w->authority, "app.example");
	w->shown = "app.example";
	assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
	assert_true(slice_starts_with(w->there.identity, SLICE("Hash=")));
	assert_true(slice_equal(slice_after(w->there.identity, 69), SLICE(";Subject=\"CN=app.example\"")));
	assert_int_equal(w->here.identity.size, 0); /* who a server is, its host's name tells */
	end_sessions(w);
	world_close(w);
}

/* Connections that stand, or are on their way, outlive the certificates they began with. */
static void test_certificates_change_under_a_connection(void **state)
{
	struct world *w = world_open();
	char byte;
	int end;

	(void)state;
	for (int i = 0; i < 2; i++) {
		struct iovec iov = {"x", 1};
		struct tls_cursor cursor = {&iov, 1, 0};

		assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
		authority_issue(w->authority, "a.example");
		tls_server_give(&w->listener.server);
		w->listener.server = make_server(w, "a.example", NULL, false);
		assert_int_equal(tls_session_seal(&w->there, &cursor), 0);
		carry(w, &w->there, &w->here, 1400);
		assert_int_equal(read_all(&w->here, &byte, 1, &end), 1);
		end_sessions(w);
	}
	world_close(w);
}

static void test_certificate_files(void **state)
{
	struct world *w = world_open();
	struct tls_server *server;
	char why[256], cert[128], key[128], other_key[128];
	struct tls_key_pair pair;
	struct tls_server_options options = {.pairs = &pair, .pair_count = 1};

	(void)state;
	authority_issue(w->authority, "b.example");
	snprintf(cert, sizeof(cert), "%s", authority_path(w->authority, "a.example", ".pem"));
	snprintf(key, sizeof(key), "%s", authority_path(w->authority, "a.example", ".key"));
	snprintf(other_key, sizeof(other_key), "%s", authority_path(w->authority, "b.example", ".key"));
	const struct {
		const char *cert, *key, *why;
	} table[] = {
		{cert, other_key, "does not belong to the certificate"},
		{key, key, "holds no certificate"},
		{cert, cert, "holds no private key"},
		{"/nonexistent.pem", key, "No such file"},
		{"/tmp", key, "no PEM file"},
		{cert, "/dev/null", "no PEM file"},
	};

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		pair = (struct tls_key_pair){table[i].cert, table[i].key};
		assert_true(tls_server_make(&server, &options, why, sizeof(why)) < 0);
		if (!strstr(why, table[i].why))
			fail_msg("%s instead of %s", why, table[i].why);
	}
	assert_int_equal(tls_server_not_after_s(w->listener.server) - (int64_t)(wall_ns / NS_PER_S) > 29 * 86400, 1);
	world_close(w);
}

/* The authority's certificates have no subjectAltName. The first is the one for a client that matches none. */
static void test_a_certificate_is_chosen_by_its_common_name(void **state)
{
	static const char *const names[] = {"", "a.example", "b", "*.c.example"};
	static const char *const hosts[] = {"a.example", "b", "www.c.example"};
	struct tls_key_pair pairs[sizeof(names) / sizeof(names[0])];
	struct tls_server_options options = {.pairs = pairs, .pair_count = sizeof(pairs) / sizeof(pairs[0])};
	struct world *w = world_open();
	char why[256];

	(void)state;
	for (unsigned i = 0; i < options.pair_count; i++)
		authority_issue(w->authority, names[i]);
	for (unsigned i = 0; i < options.pair_count; i++)
		pairs[i] = (struct tls_key_pair){
			authority_path(w->authority, names[i], ".pem"), authority_path(w->authority, names[i], ".key")};
	tls_server_give(&w->listener.server);
	assert_int_equal(tls_server_make(&w->listener.server, &options, why, sizeof(why)), 0);
	for (size_t i = 0; i < sizeof(hosts) / sizeof(hosts[0]); i++) {
		assert_int_equal(tls_target_set(&w->target, w->client, slice_of_string(hosts[i])), 0);
		assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
		end_sessions(w);
	}
	world_close(w);
}

/* Joining small records reads ahead, and so meets the end before the reader has the bytes in front of it. */
static void test_bytes_are_read_before_the_end_behind_them(void **state)
{
	static const struct {
		bool closed, damaged;
		int end;
	} table[] = {{false, false, -EAGAIN}, {true, false, 0}, {true, true, -EPROTO}};
	struct world *w = world_open();

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		struct iovec first = {"ab", 2}, second = {"c", 1};
		char plain[3];
		size_t size;
		int end;

		assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
		assert_int_equal(tls_session_seal(&w->here, &(struct tls_cursor){&first, 1, 0}), 0);
		assert_int_equal(wolfSSL_update_keys(w->here.ssl), WOLFSSL_SUCCESS);
		assert_int_equal(tls_session_seal(&w->here, &(struct tls_cursor){&second, 1, 0}), 0);
		if (table[i].closed)
			tls_session_end(&w->here);
		size = take_output(w, &w->here);
		if (table[i].damaged)
			w->bytes[size - 1] ^= 1;
		feed(w, &w->there, w->bytes, size);
		assert_int_equal(read_all(&w->there, plain, sizeof(plain), &end), sizeof(plain));
		assert_memory_equal(plain, "abc", sizeof(plain));
		assert_int_equal(end, table[i].end);
		end_sessions(w);
	}
	world_close(w);
}

static void test_broken_records(void **state)
{
	struct world *w = world_open();
	static const struct {
		const char *bytes;
		size_t size;
		bool alert; /* wolfSSL just closes over a head that is wrong */
	} table[] = {
		{"\x17\x03\x03\x00\x20"
		 "0123456789abcdef0123456789abcdef",
			37, true},                                 /* its tag is wrong */
		{"\x17\x03\x03\xff\xff", 5, false},                /* too long */
		{"\x16\x03\x03\x00\x04\x01\x00\x00\x00", 9, true}, /* another hello in clear text */
		{"GET / HTTP/1.1\r\n\r\n", 18, false},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		char byte;
		int end;

		assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
		take_output(w, &w->there);
		feed(w, &w->there, table[i].bytes, table[i].size);
		assert_int_equal(read_all(&w->there, &byte, 1, &end), 0);
		assert_int_equal(end, -EPROTO);
		assert_int_equal(w->there.cause, TLS_CAUSE_PROTOCOL);
		assert_int_equal(take_output(w, &w->there) > 0, table[i].alert);
		end_sessions(w);
	}
	world_close(w);
}

/* Any one byte of the handshake changed: it fails on one side or the other, and nothing worse. */
static void test_changed_bytes(void **state)
{
	struct world *w = world_open();

	(void)state;
	for (size_t at = 0;; at++) {
		enum tls_step step;
		size_t size;

		tls_session_accept(&w->there, &w->listener);
		assert_int_equal(tls_session_connect(&w->here, w->worker, &w->target), 0);
		tls_session_handshake(&w->here);
		size = take_output(w, &w->here);
		if (at < size) {
			w->bytes[at] ^= 1;
			feed(w, &w->there, w->bytes, size);
			step = tls_session_handshake(&w->there);
			if (step == TLS_STEP_WAIT)
				step = carry(w, &w->there, &w->here, TLS_RECORD_MAX_BYTES);
			/* Nothing covers a hello's record version, which nobody looks at: RFC 8446 section 5.1. */
			assert_int_equal(step == TLS_STEP_DONE, at == 2);
		}
		end_sessions(w);
		if (at >= size)
			break;
	}
	world_close(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_any_splitting),
		cmocka_unit_test(test_kept_records_of_any_size_stay_whole),
		cmocka_unit_test(test_who_asks_for_keys_and_never_reads_is_dropped),
		cmocka_unit_test(test_resumes_on_any_worker_until_keys_are_gone),
		cmocka_unit_test(test_who_is_not_trusted),
		cmocka_unit_test(test_insecure_trusts_anybody),
		cmocka_unit_test(test_a_client_certificate_says_who_it_is),
		cmocka_unit_test(test_client_without_certificate_is_refused),
		cmocka_unit_test(test_certificates_change_under_a_connection),
		cmocka_unit_test(test_certificate_files),
		cmocka_unit_test(test_a_certificate_is_chosen_by_its_common_name),
		cmocka_unit_test(test_bytes_are_read_before_the_end_behind_them),
		cmocka_unit_test(test_broken_records),
		cmocka_unit_test(test_changed_bytes),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
