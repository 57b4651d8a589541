/*
 * Finds the name of a call's run, and the application's own id of the call. Every call comes here, so its headers are
 * passed only once.
 */
#include "route/serve/call/shared.h"

#include "route/outputs/telemetry/trace_context.h"
#include "route/settings/text.h"

#define OWN_HEADER "X-Gateway-Run"

/* Those of the run and then those of the id, each in the order of precedence. */
enum source {
	SOURCE_GATEWAY,
	SOURCE_CLAUDE_CODE,
	SOURCE_CODEX,
	SOURCE_OPENCODE,
	SOURCE_LITELLM_SESSION,
	RUN_SOURCES,
	SOURCE_CLIENT_REQUEST = RUN_SOURCES,
	SOURCE_LITELLM_CALL,
	SOURCE_TRACE,
	SOURCES
};

#define HEADERS(ROW)                                                                                                   \
	ROW(SOURCE_GATEWAY, OWN_HEADER)                                                                                \
	ROW(SOURCE_CLAUDE_CODE, "X-Claude-Code-Session-Id")                                                            \
	ROW(SOURCE_CODEX, "Session-Id")                                                                                \
	ROW(SOURCE_OPENCODE, "X-Session-Id")                                                                           \
	ROW(SOURCE_LITELLM_SESSION, "x-litellm-session-id")                                                            \
	ROW(SOURCE_CLIENT_REQUEST, "X-Client-Request-Id")                                                              \
	ROW(SOURCE_LITELLM_CALL, "x-litellm-call-id")                                                                  \
	ROW(SOURCE_TRACE, "traceparent")

/* The first letter spares Authorization, which is as long as one of them, a call into libc. */
static inline bool is_header(struct slice header, struct slice name)
{
	return (header.data[0] | 0x20) == (name.data[0] | 0x20) && slice_equal_nocase(header, name);
}

/* Their lengths differ, so most other headers are ruled out without a comparison. */
static enum source source_of(struct slice header)
{
#define CASE(source, name)                                                                                             \
	case sizeof(name) - 1:                                                                                         \
		return is_header(header, SLICE(name)) ? (source) : SOURCES;

	switch (header.size) {
		HEADERS(CASE)
	default:
		return SOURCES;
	}
}

static enum call_step refuse_name(struct call *call)
{
	return call_refuse(
		call, api_error_of(400, SLICE("invalid_run"),
			      SLICE("The header " OWN_HEADER " has to name the run, once, in " EXPECTED_LABEL "."),
			      SLICE(OWN_HEADER)));
}

static enum call_step refuse_nameless(struct call *call)
{
	return call_refuse(
		call, api_error_of(400, SLICE("run_required"),
			      SLICE("Each call with this virtual key must name its run, in the header " OWN_HEADER "."),
			      SLICE(OWN_HEADER)));
}

/* Under any other key a run is only a label, which is no reason to refuse a call. */
static bool needs_name(const struct call *call)
{
	const struct run_settings *runs = &call->request->key->runs;

	return runs->required || run_settings_bound(runs);
}

/* An agent's header was not written for the gateway, so one that is no name is ignored. */
static bool names_run(const struct call *call, enum source source, struct slice value)
{
	bool names_session = source == SOURCE_OPENCODE && call->request->route->subject == API_ENDPOINT;

	return !names_session && check_label(value);
}

/* Empty: the header has none. */
static __attribute__((noinline)) struct slice id_in(enum source source, struct slice value)
{
	if (source != SOURCE_TRACE)
		return value;
	if (!trace_context_parse(value, &(struct trace_context){0}))
		return SLICE_NONE;
	slice_cut(&value, '-');
	return slice_cut(&value, '-');
}

/* The receipt may outlive the client, so it gets copies. An empty text changes nothing. False: out of memory. */
static bool keep(struct call *call, struct slice *kept, struct slice text)
{
	if (text.size)
		*kept = arena_copy(&call->request->arena, utf8_cut(text, RECEIPT_EXTERNAL_ID_BYTES_MAX));
	return !text.size || kept->data;
}

bool call_take_body_names(struct call *call, struct slice run, struct slice external_id)
{
	return (call->has_id_header || keep(call, &call->receipt.external_id, external_id)) &&
	       (call->receipt.run.data || !check_label(run) || keep(call, &call->receipt.run, run));
}

enum call_step call_name_run(struct call *call)
{
	const struct http_head *head = &call->request->http->head;
	enum source best = RUN_SOURCES, best_id = SOURCES;
	struct slice name = SLICE_NONE, id = SLICE_NONE;
	bool is_invalid = false;

	for (unsigned i = 0; i < head->header_count; i++) {
		enum source source = source_of(head->headers[i].name);

		if (source == SOURCES)
			continue;
		if (source == SOURCE_GATEWAY && needs_name(call) &&
			(best == SOURCE_GATEWAY || !check_label(head->headers[i].value)))
			is_invalid = true;
		if (source >= RUN_SOURCES && source < best_id && id_in(source, head->headers[i].value).size) {
			best_id = source;
			id = id_in(source, head->headers[i].value);
		}
		if (source < best && names_run(call, source, head->headers[i].value)) {
			best = source;
			name = head->headers[i].value;
		}
	}
	call->has_id_header = best_id < SOURCE_TRACE;
	if (!keep(call, &call->receipt.external_id, id))
		return call_refuse_memory(call);
	if (is_invalid)
		return refuse_name(call);
	if (!name.data)
		return call->request->key->runs.required ? refuse_nameless(call) : CALL_NEXT;
	return keep(call, &call->receipt.run, name) ? CALL_NEXT : call_refuse_memory(call);
}
