#include "tls/tests/session_pair.h"

#include "core/clock.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include <wolfssl/options.h>
#include <wolfssl/ssl.h>

uint64_t wall_ns = 1700000000 * NS_PER_S;

/* The linker takes these clocks for the real ones. */
uint64_t clock_monotonic_ns(void)
{
	return wall_ns;
}

uint64_t clock_wall_ns(void)
{
	return wall_ns;
}

struct tls_server *make_server(struct world *w, const char *name, const char *client_ca, bool allow_12)
{
	struct tls_key_pair pair = {
		authority_path(w->authority, name, ".pem"), authority_path(w->authority, name, ".key")};
	struct tls_server_options options = {
		.pairs = &pair, .pair_count = 1, .client_ca = client_ca, .tickets = w->tickets, .allow_12 = allow_12};
	struct tls_server *server = NULL;
	char why[256];

	assert_int_equal(tls_server_make(&server, &options, why, sizeof(why)), 0);
	return server;
}

struct world *world_open(void)
{
	struct world *w = calloc(1, sizeof(*w));
	struct tls_client_options options = {.ca = NULL};
	char why[256];

	w->authority = authority_open();
	authority_issue(w->authority, "a.example");
	list_init(&w->shard.turn_end);
	assert_int_equal(tls_worker_open(&w->worker, &w->shard), 0);
	w->tickets = tls_tickets_make();
	w->listener = (struct tls_listener){w->worker, make_server(w, "a.example", NULL, false)};
	options.ca = authority_path(w->authority, "issuer", ".pem");
	assert_int_equal(tls_client_make(&w->client, &options, why, sizeof(why)), 0);
	assert_int_equal(tls_target_set(&w->target, w->client, SLICE("a.example")), 0);
	return w;
}

void end_sessions(struct world *w)
{
	tls_session_fini(&w->here);
	tls_session_fini(&w->there);
}

void world_close(struct world *w)
{
	tls_target_fini(&w->target);
	tls_client_give(&w->client);
	tls_server_give(&w->listener.server);
	tls_worker_close(w->worker);
	tls_tickets_free(w->tickets);
	authority_close(w->authority);
	free(w);
}

size_t take_output(struct world *w, struct tls_session *from)
{
	size_t size = 0;

	for (unsigned count; (count = tls_output_take(&from->output));) {
		for (unsigned i = 0; i < count; i++) {
			assert_true(size + from->output.vectors[i].iov_len <= sizeof(w->bytes));
			memcpy(w->bytes + size, from->output.vectors[i].iov_base, from->output.vectors[i].iov_len);
			size += from->output.vectors[i].iov_len;
		}
		tls_output_landed(&from->output);
	}
	return size;
}

void feed(struct world *w, struct tls_session *to, const char *bytes, size_t size)
{
	struct buffer *buffer = tls_records_take(&w->worker->records, TLS_RECORD_MAX_BYTES);

	assert_true(size <= buffer->capacity_bytes);
	memcpy(buffer->data, bytes, size);
	buffer->used_bytes = (uint32_t)size;
	assert_true(tls_session_feed(to, buffer));
	buffer_give(&buffer);
}

enum tls_step carry(struct world *w, struct tls_session *from, struct tls_session *to, size_t piece)
{
	size_t size = take_output(w, from);
	enum tls_step step = TLS_STEP_WAIT;

	for (size_t at = 0; at < size && step != TLS_STEP_FAILED; at += piece) {
		size_t n = size - at < piece ? size - at : piece;

		feed(w, to, w->bytes + at, n);
		if (!to->established)
			step = tls_session_handshake(to);
		if (step == TLS_STEP_WAIT)
			tls_session_keep(to);
	}
	return step;
}

void show_certificate(struct world *w)
{
	WOLFSSL *ssl = w->here.ssl;

	assert_int_equal(
		wolfSSL_use_certificate_file(ssl, authority_path(w->authority, w->shown, ".pem"), WOLFSSL_FILETYPE_PEM),
		WOLFSSL_SUCCESS);
	assert_int_equal(
		wolfSSL_use_PrivateKey_file(ssl, authority_path(w->authority, w->shown, ".key"), WOLFSSL_FILETYPE_PEM),
		WOLFSSL_SUCCESS);
}

enum tls_step shake_hands(struct world *w, size_t piece)
{
	enum tls_step step = TLS_STEP_WAIT;

	tls_session_accept(&w->there, &w->listener);
	assert_int_equal(tls_session_connect(&w->here, w->worker, &w->target), 0);
	if (w->shown)
		show_certificate(w);
	assert_int_equal(tls_session_handshake(&w->here), TLS_STEP_WAIT);
	for (int i = 0; i < 6 && step != TLS_STEP_FAILED && !(w->here.established && w->there.established); i++) {
		step = carry(w, &w->here, &w->there, piece);
		if (step != TLS_STEP_FAILED)
			step = carry(w, &w->there, &w->here, piece);
	}
	return w->here.established && w->there.established ? TLS_STEP_DONE : step;
}

size_t read_all(struct tls_session *to, char *plain, size_t capacity, int *end)
{
	size_t size = 0;

	for (;;) {
		struct buffer *buffer;
		int rc = tls_session_read(to, &buffer);

		if (rc > 0) {
			assert_true(size + (size_t)rc <= capacity);
			memcpy(plain + size, buffer->data, (size_t)rc);
			size += (size_t)rc;
		}
		buffer_give(&buffer);
		if (rc <= 0) {
			*end = rc;
			return size;
		}
	}
}
