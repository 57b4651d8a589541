/* Finds the name of a call's run among its headers. Every call comes here, so the headers are passed only once. */
#include "route/serve/call/shared.h"

#include "route/settings/text.h"

#define OWN_HEADER "X-Gateway-Run"

/* In the order of precedence. */
enum source { SOURCE_GATEWAY, SOURCE_CLAUDE_CODE, SOURCE_CODEX, SOURCE_OPENCODE, SOURCES };

#define HEADERS(ROW)                                                                                                   \
	ROW(SOURCE_GATEWAY, OWN_HEADER)                                                                                \
	ROW(SOURCE_CLAUDE_CODE, "X-Claude-Code-Session-Id")                                                            \
	ROW(SOURCE_CODEX, "Session-Id")                                                                                \
	ROW(SOURCE_OPENCODE, "X-Session-Id")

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

enum call_step call_name_run(struct call *call)
{
	const struct http_head *head = &call->request->http->head;
	enum source best = SOURCES;
	struct slice name = SLICE_NONE;

	for (unsigned i = 0; i < head->header_count; i++) {
		enum source source = source_of(head->headers[i].name);

		if (source == SOURCES)
			continue;
		if (source == SOURCE_GATEWAY && needs_name(call) &&
			(best == SOURCE_GATEWAY || !check_label(head->headers[i].value)))
			return refuse_name(call);
		if (source < best && names_run(call, source, head->headers[i].value)) {
			best = source;
			name = head->headers[i].value;
		}
	}
	if (!name.data)
		return call->request->key->runs.required ? refuse_nameless(call) : CALL_NEXT;
	call->receipt.run = arena_copy(&call->request->arena, name); /* the receipt may outlive the client */
	return call->receipt.run.data ? CALL_NEXT : call_refuse_memory(call);
}
