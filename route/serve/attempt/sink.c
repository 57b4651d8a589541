/*
 * The way to the sink. A stream's opening events are held until there is content, so that until then another attempt
 * can take over unseen. What one read brings is gathered, and reaches the sink as one piece.
 */
#include "route/serve/attempt/internal.h"

#include "core/kconfig.h"
#include "route/content/cache/digest.h"
#include "route/serve/attempt/defaults.h"
#include "route/serve/upstream/upstream.h"

#include <assert.h>
#include <errno.h>

enum { HELD_BYTES_MAX = 262144, SUMMARY_BYTES = 768 };

static const struct slice event_end = SLICE_INIT("\n\n");

void attempt_fail(struct attempt *attempt, enum failure_kind kind, struct slice message)
{
	assert(attempt_is_running(attempt));
	attempt->failure = (struct failure){
		.kind = kind, .status = attempt_is_receiving(attempt) ? attempt->head.status : 0, .message = message};
	attempt->state = ATTEMPT_FAILED;
}

/* A response that has begun is billed, so neither the gateway nor the client is to buy it again. */
void attempt_fail_memory(struct attempt *attempt)
{
	attempt_fail(attempt, FAILURE_NO_MEMORY, SLICE_NONE);
	if (attempt->failure.status / 100 != 2)
		return;
	attempt->recovery.possible = false;
	attempt->failure.too_large = attempt->failure.only_this_call = true;
}

/*
 * The caller chooses the size of a response, so this says nothing about the provider. The provider has written all of
 * it: the estimate takes the most text that the gateway would have read, which the output's limit then bounds.
 */
void attempt_fail_size(struct attempt *attempt, enum failure_kind kind, struct slice message)
{
	enum { UNREAD_BYTES_MAX = 1 << 20 }; /* more than any model writes; the rest would be images */
	uint64_t unread_bytes = attempt->request->settings->http.max_body_bytes;

	attempt_fail(attempt, kind, message);
	if (attempt->head.status / 100 != 2)
		return;
	attempt->failure.only_this_call = attempt->failure.too_large = true;
	attempt->recovery.possible = false;
	if (payload_wants_text(attempt->payload))
		attempt->output_bytes += unread_bytes < UNREAD_BYTES_MAX ? unread_bytes : UNREAD_BYTES_MAX;
}

void attempt_fail_limit(struct attempt *attempt, enum failure_kind kind, const char *what, uint64_t max_bytes)
{
	attempt_fail_size(attempt, kind,
		arena_format(&attempt->request->arena, SLICE("The response is too large: see http.max_body_bytes."),
			"%s is too large: see http.max_body_bytes. It may have %llu bytes.", what,
			(unsigned long long)max_bytes));
}

static void fail_with_cause(struct attempt *attempt, const char *opening, enum http_failure failure, int error)
{
	struct text message = arena_text(&attempt->request->arena, UPSTREAM_CAUSE_BYTES + 64);

	text_string(&message, opening);
	upstream_describe_failure(&message, &attempt->http, failure, error);
	text_char(&message, '.');
	attempt_fail(attempt, (enum failure_kind)failure, text_or(&message, SLICE_NONE));
}

static void fail_tls(struct attempt *attempt, int error)
{
	struct slice name =
		arena_format(&attempt->request->arena, SLICE_NONE, "tls_%s", tls_cause_name(attempt->http.tls_cause));

	fail_with_cause(attempt, "No secure connection to the provider: ", HTTP_FAILURE_TLS, error);
	attempt->failure.name = name;
}

void attempt_fail_http(struct attempt *attempt, enum http_failure failure, int error)
{
	static const struct slice no_port =
		SLICE_INIT("The gateway has no local port left for the provider's addresses. Try again in a moment.");

	if (upstream_lacks_socket(failure, error))
		attempt_fail(attempt, FAILURE_NO_SOCKET, error == -EADDRNOTAVAIL ? no_port : SLICE_NONE);
	else if (attempt->http.failed_proxy)
		fail_with_cause(attempt, "The provider could not be reached: ", failure, error);
	else if (CONFIG(TLS) && failure == HTTP_FAILURE_TLS)
		fail_tls(attempt, error);
	else
		attempt_fail(attempt, (enum failure_kind)failure, SLICE_NONE);
	attempt->failure.cause = upstream_connection_cause(error);
	attempt->failure.try_same_again = attempt->http.may_be_stale;
	attempt_note_closed(attempt);
}

void attempt_serve(struct attempt *attempt)
{
	assert(attempt_is_receiving(attempt) && attempt->committed);
	attempt->state = ATTEMPT_SERVED;
}

void attempt_leave_unfinished(struct attempt *attempt)
{
	assert(attempt_is_receiving(attempt) && attempt->committed);
	attempt->state = ATTEMPT_UNFINISHED;
}

bool sink_commit(struct attempt *attempt)
{
	assert(attempt_is_receiving(attempt) && !attempt->committed);
	timer_disarm(request_timers(attempt->request), &attempt->first_token_timer);
	attempt->committed_ns = request_now_ns(attempt->request);
	attempt->committed = attempt->options.sink->commit(attempt);
	if (!attempt->committed)
		attempt_fail_memory(attempt);
	return attempt->committed;
}

struct slice sink_summary(struct attempt *attempt)
{
	struct text member = arena_text(&attempt->request->arena, SUMMARY_BYTES + attempt->model_json.size);

	text_literal(&member, SUMMARY_MEMBER);
	attempt->options.sink->summarize(attempt, &member);
	if (member.full)
		attempt_fail_memory(attempt);
	return text_or(&member, SLICE_NONE);
}

void sink_flush(struct attempt *attempt)
{
	struct attempt_shard *shard = attempt->shard;

	if (shard->gathered_size)
		attempt->options.sink->bytes(attempt, slice_of(shard->gathered, shard->gathered_size));
	shard->gathered_size = 0;
}

static inline void gather(struct attempt *attempt, struct slice bytes)
{
	struct attempt_shard *shard = attempt->shard;

	if (bytes.size > sizeof(shard->gathered) - shard->gathered_size) {
		sink_flush(attempt);
		if (bytes.size > sizeof(shard->gathered)) {
			attempt->options.sink->bytes(attempt, bytes);
			return;
		}
	}
	if (bytes.size)
		memcpy(shard->gathered + shard->gathered_size, bytes.data, bytes.size);
	shard->gathered_size += bytes.size;
}

/* Only deltas that pass are known to repeat, and nothing may come between them and the delta that they repeat. */
static void digest_bytes(struct attempt *attempt, struct slice bytes)
{
	attempt->options.digest->is_lost |= attempt->translates || attempt->stream.run.open;
	digest_add_events(attempt->options.digest, bytes, &attempt->request->arena);
}

static __attribute__((noinline)) void digest_event(struct attempt *attempt, const struct event_out *event)
{
	if (event->repeated_text) {
		digest_add_repeat(attempt->options.digest, *event->repeated_text, &attempt->request->arena);
		return;
	}
	digest_bytes(attempt, event->lead);
	for (unsigned i = 0; i < event->count; i++)
		digest_bytes(attempt, slice_of(event->pieces[i].iov_base, event->pieces[i].iov_len));
	if (event->lead.size)
		digest_bytes(attempt, event_end);
}

void sink_bytes(struct attempt *attempt, struct slice bytes)
{
	assert(attempt->committed);
	if (attempt->options.digest)
		digest_bytes(attempt, bytes);
	gather(attempt, bytes);
}

bool sink_commit_stream(struct attempt *attempt)
{
	if (attempt->committed)
		return true;
	if (!sink_commit(attempt))
		return false;
	sink_bytes(attempt, text_slice(&attempt->stream.held));
	return true;
}

static size_t event_bytes(const struct event_out *event)
{
	return event->lead.size + iovec_bytes(event->pieces, event->count) + event_end.size;
}

static void print_event(const struct event_out *event, struct text *text)
{
	text_add(text, event->lead);
	text_add_pieces(text, event->pieces, event->count);
	if (event->lead.size)
		text_add(text, event_end);
}

/* Holds an opening event back. False: the held events must be sent now. */
static bool hold_back(struct attempt *attempt, const struct event_out *event)
{
	struct text *held = &attempt->stream.held;
	size_t bytes = event_bytes(event);
	struct arena *arena = &attempt->request->arena;
	bool has_room;

	if (event->content || attempt->options.continues || held->size + bytes > HELD_BYTES_MAX)
		return false;
	arena_use_temporary(arena, true);
	has_room = arena_text_reserve(arena, held, bytes);
	arena_use_temporary(arena, false);
	if (has_room)
		print_event(event, held);
	return has_room;
}

void sink_event(struct attempt *attempt, const struct event_out *event)
{
	if (attempt_fails_at_cap(attempt) || (!attempt->committed && hold_back(attempt, event)))
		return;
	if (!sink_commit_stream(attempt))
		return;
	if (attempt->options.digest)
		digest_event(attempt, event);
	gather(attempt, event->lead);
	for (unsigned i = 0; i < event->count; i++)
		gather(attempt, slice_of(event->pieces[i].iov_base, event->pieces[i].iov_len));
	if (event->lead.size)
		gather(attempt, event_end);
	metric_add(&attempt->shard->metrics.stream_events, 1);
}

struct slice sink_copy_event(struct attempt *attempt, const struct event_out *event)
{
	struct text copy = arena_text(&attempt->request->arena, event_bytes(event));

	print_event(event, &copy);
	if (copy.full)
		attempt_fail_memory(attempt);
	return text_or(&copy, SLICE_NONE);
}
