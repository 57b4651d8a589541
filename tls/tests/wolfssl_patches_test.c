/* The faults that the patches in tools/build/setup/wolfssl/ mend. */
#include "tls/tests/session_pair.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>
#include <wolfssl/error-ssl.h>
#include <wolfssl/wolfcrypt/curve25519.h>

enum {
	EXTENSION_ALPN = 16,
	EXTENSION_KEY_SHARE = 51,
	CLIENT_HELLO = 1,
	CERTIFICATE_VERIFY = 15,
	CLIENT_KEY_EXCHANGE = 16,
	RANDOM_AT = 11, /* in the record of a hello */
	SESSION_ID_AT = 43,
	HELLO_BYTES = 4096,
};

static size_t read_u16(const char *at)
{
	return (size_t)((uint8_t)at[0] << 8 | (uint8_t)at[1]);
}

static void write_u16(char *at, size_t value)
{
	at[0] = (char)(value >> 8);
	at[1] = (char)value;
}

static size_t record_bytes(const char *record)
{
	return TLS_RECORD_HEAD_BYTES + read_u16(record + 3);
}

/* Where the length of a hello's extensions is. */
static char *extensions_of(char *hello)
{
	char *at = hello + SESSION_ID_AT + 1 + hello[SESSION_ID_AT];

	return hello[TLS_RECORD_HEAD_BYTES] == CLIENT_HELLO ? at + 2 + read_u16(at) + 2 : at + 3;
}

static char *find_extension(char *hello, size_t kind)
{
	char *at = extensions_of(hello) + 2;

	for (; read_u16(at) != kind; at += 4 + read_u16(at + 2))
		assert_true(at < hello + record_bytes(hello));
	return at;
}

/* An empty `content` removes the extension. */
static void replace_extension(char *hello, size_t kind, struct slice content)
{
	char *at = find_extension(hello, kind), *lengths[] = {hello + 3, hello + 7, extensions_of(hello)};
	size_t old_bytes = 4 + read_u16(at + 2), new_bytes = content.size ? 4 + content.size : 0;

	memmove(at + new_bytes, at + old_bytes, record_bytes(hello) - (size_t)(at - hello) - old_bytes);
	if (content.size) {
		write_u16(at + 2, content.size);
		memcpy(at + 4, content.data, content.size);
	}
	for (size_t i = 0; i < 3; i++)
		write_u16(lengths[i], read_u16(lengths[i]) + new_bytes - old_bytes);
}

static enum tls_step feed_record(struct world *w, struct tls_session *to, const char *record)
{
	feed(w, to, record, record_bytes(record));
	return tls_session_handshake(to);
}

/* Leaves the ClientHello in `w->bytes`. */
static void say_hello(struct world *w, bool only_12)
{
	tls_session_accept(&w->there, &w->listener);
	assert_int_equal(tls_session_connect(&w->here, w->worker, &w->target), 0);
	if (w->shown)
		show_certificate(w);
	if (only_12)
		assert_int_equal(wolfSSL_set_max_proto_version(w->here.ssl, TLS1_2_VERSION), WOLFSSL_SUCCESS);
	assert_int_equal(tls_session_handshake(&w->here), TLS_STEP_WAIT);
	take_output(w, &w->here);
}

static void test_alpn_names_lie_within_their_list(void **)
{
	const struct {
		struct slice list;
		enum tls_step step;
	} table[] = {
		{SLICE("\0\13\10http/1.1\1x"), TLS_STEP_WAIT},
		{SLICE("\0\13\10http/1.1\2x"), TLS_STEP_FAILED},
		{SLICE("\0\13\10http/1.1\377x"), TLS_STEP_FAILED},
		{SLICE("\0\12\10http/1.1\10"), TLS_STEP_FAILED},
		{SLICE("\0\12\10http/1.1\0"), TLS_STEP_FAILED},
	};
	struct world *w = world_open();

	for (size_t i = 0; i < countof(table); i++) {
		say_hello(w, false);
		replace_extension(w->bytes, EXTENSION_ALPN, table[i].list);
		assert_int_equal(feed_record(w, &w->there, w->bytes), table[i].step);
		end_sessions(w);
	}
	world_close(w);
}

static void test_key_shares_are_few_and_not_repeated(void **)
{
	static const struct {
		size_t added, groups;
		enum tls_step step;
	} table[] = {
		{2, 2, TLS_STEP_WAIT},
		{2, 1, TLS_STEP_FAILED},
		{30, 29, TLS_STEP_FAILED},
		{63, 63, TLS_STEP_WAIT},
		{64, 64, TLS_STEP_FAILED},
	};
	struct world *w = world_open();

	for (size_t i = 0; i < countof(table); i++) {
		char shares[HELLO_BYTES] = {0}, *own;
		size_t size;

		say_hello(w, false);
		own = find_extension(w->bytes, EXTENSION_KEY_SHARE);
		size = read_u16(own + 2);
		memcpy(shares, own + 4, size);
		for (size_t n = 0; n < table[i].added; n++, size += 5) {
			write_u16(shares + size, 0xfe00 + n % table[i].groups); /* for private use */
			write_u16(shares + size + 2, 1);
		}
		write_u16(shares, size - 2);
		replace_extension(w->bytes, EXTENSION_KEY_SHARE, slice_of(shares, size));
		assert_int_equal(feed_record(w, &w->there, w->bytes), table[i].step);
		end_sessions(w);
	}
	world_close(w);
}

static void learn_session(struct world *w)
{
	struct iovec iov = {"x", 1};
	char byte;
	int end;

	assert_int_equal(shake_hands(w, 1400), TLS_STEP_DONE);
	assert_int_equal(tls_session_seal(&w->there, &(struct tls_cursor){&iov, 1, 0}), 0);
	carry(w, &w->there, &w->here, 1400);
	assert_int_equal(read_all(&w->here, &byte, 1, &end), 1);
	end_sessions(w);
}

/* Makes a HelloRetryRequest for P-384 from the ServerHello: RFC 8446 section 4.1.3. */
static void ask_for_retry(struct world *w, const char *server_hello)
{
	static const char name[] = "HelloRetryRequest";
	char retry[HELLO_BYTES];

	memcpy(retry, server_hello, record_bytes(server_hello));
	assert_int_equal(wc_Sha256Hash((const byte *)name, sizeof(name) - 1, (byte *)retry + RANDOM_AT), 0);
	replace_extension(retry, EXTENSION_KEY_SHARE, SLICE("\0\30"));
	assert_int_equal(feed_record(w, &w->here, retry), TLS_STEP_WAIT);
}

static void expect_missing_key_share_is_refused(bool resumed, bool retried)
{
	struct world *w = world_open();

	if (resumed)
		learn_session(w);
	say_hello(w, false);
	assert_int_equal(feed_record(w, &w->there, w->bytes), TLS_STEP_WAIT);
	assert_int_equal(tls_session_is_resumed(&w->there), resumed);
	take_output(w, &w->there);
	if (retried)
		ask_for_retry(w, w->bytes);
	replace_extension(w->bytes, EXTENSION_KEY_SHARE, SLICE(""));
	assert_int_equal(feed_record(w, &w->here, w->bytes), TLS_STEP_FAILED);
	assert_int_equal(wolfSSL_get_error(w->here.ssl, -1), EXT_MISSING);
	end_sessions(w);
	world_close(w);
}

static void test_a_resumed_session_needs_a_key_share(void **)
{
	expect_missing_key_share_is_refused(true, false);
}

static void test_a_hello_after_a_retry_needs_a_key_share(void **)
{
	expect_missing_key_share_is_refused(false, true);
}

/* A TLS 1.2 handshake in which the server has just read the client's certificate. The client's flight is in `w->bytes`.
 */
static struct world *open_at_client_certificate(void)
{
	struct world *w = world_open();

	tls_server_give(&w->listener.server);
	w->listener.server = make_server(w, "a.example", authority_path(w->authority, "issuer", ".pem"), true);
	w->shown = "a.example";
	say_hello(w, true);
	assert_int_equal(feed_record(w, &w->there, w->bytes), TLS_STEP_WAIT);
	assert_int_equal(carry(w, &w->there, &w->here, TLS_RECORD_MAX_BYTES), TLS_STEP_WAIT);
	take_output(w, &w->here);
	assert_int_equal(feed_record(w, &w->there, w->bytes), TLS_STEP_WAIT);
	return w;
}

static char *find_message(struct world *w, char type)
{
	char *record = w->bytes;

	for (; record[TLS_RECORD_HEAD_BYTES] != type; record += record_bytes(record))
		assert_true(record < w->bytes + HELLO_BYTES);
	return record;
}

static void expect_refusal(struct world *w, const char *record, int error)
{
	assert_int_equal(feed_record(w, &w->there, record), TLS_STEP_FAILED);
	assert_int_equal(wolfSSL_get_error(w->there.ssl, -1), error);
	end_sessions(w);
	world_close(w);
}

static void test_a_client_signs_after_its_key_exchange(void **)
{
	struct world *w = open_at_client_certificate();

	expect_refusal(w, find_message(w, CERTIFICATE_VERIFY), OUT_OF_ORDER_E);
}

static void test_a_client_signs_with_a_digest_that_was_asked_for(void **)
{
	for (char digest = 0; digest <= 2; digest++) { /* none, MD5 and SHA-1 */
		struct world *w = open_at_client_certificate();
		char *verify = find_message(w, CERTIFICATE_VERIFY);

		assert_int_equal(feed_record(w, &w->there, find_message(w, CLIENT_KEY_EXCHANGE)), TLS_STEP_WAIT);
		verify[TLS_RECORD_HEAD_BYTES + 4] = digest;
		expect_refusal(w, verify, INVALID_PARAMETER);
	}
}

/* The point is the base point divided by the secret, so the product is 9, which also has the unreduced form p + 9. */
static void test_x25519_reduces_its_result(void **)
{
	static const byte point[] = "\x68\xeb\xfb\x46\xdd\xcb\xcf\x84\x2b\x51\x8f\x9e\x6f\xc9\xb8\x34"
				    "\x40\xb5\xf8\x4c\x28\x29\x89\xa8\x8b\xf3\xc5\x6b\x96\xbf\xe5\x7a";
	byte secret[CURVE25519_KEYSIZE], product[CURVE25519_KEYSIZE], nine[CURVE25519_KEYSIZE] = {9};

	memset(secret, 0x48, sizeof(secret));
	assert_int_equal(
		wc_curve25519_generic(sizeof(product), product, sizeof(secret), secret, sizeof(nine), point), 0);
	assert_memory_equal(product, nine, sizeof(nine));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_alpn_names_lie_within_their_list),
		cmocka_unit_test(test_key_shares_are_few_and_not_repeated),
		cmocka_unit_test(test_a_resumed_session_needs_a_key_share),
		cmocka_unit_test(test_a_hello_after_a_retry_needs_a_key_share),
		cmocka_unit_test(test_a_client_signs_after_its_key_exchange),
		cmocka_unit_test(test_a_client_signs_with_a_digest_that_was_asked_for),
		cmocka_unit_test(test_x25519_reduces_its_result),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
