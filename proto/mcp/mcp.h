/*
 * The messages of the Model Context Protocol: JSON-RPC 2.0, one message in a body or an event. A request is read into a
 * form that has no revision and does not refer to the view, and is written from that form in any revision.
 */
#ifndef PROTO_MCP_MCP_H
#define PROTO_MCP_MCP_H

#include "core/arena_text.h"
#include "core/version.h"
#include "proto/json/json.h"

#define MCP_OWN_INFO "{\"name\":\"tollgate\",\"version\":\"" TOLLGATE_VERSION "\"}"
#define MCP_META "io.modelcontextprotocol/" /* begins the protocol's own members of `_meta` */

/* The revisions before 2026-07-28 are called legacy: they have `initialize`, sessions and requests of the server. */
enum mcp_revision {
	MCP_REVISION_UNKNOWN,
	MCP_2025_03_26,
	MCP_2025_06_18,
	MCP_2025_11_25,
	MCP_2026_07_28,
	/* Only servers may speak these. Session ids hold the numbers, so they come last. */
	MCP_2024_10_07,
	MCP_2024_11_05,
	MCP_REVISIONS
};

#define MCP_REVISION_LIST "[\"2026-07-28\",\"2025-11-25\",\"2025-06-18\",\"2025-03-26\"]"

enum mcp_revision mcp_revision_parse(struct slice name); /* of those in MCP_REVISION_LIST */
struct slice mcp_revision_name(enum mcp_revision revision);

static inline bool mcp_is_legacy(enum mcp_revision revision)
{
	return revision != MCP_2026_07_28;
}

enum mcp_method {
	MCP_METHOD_OTHER,
	/* A client's requests. */
	MCP_TOOLS_CALL,
	MCP_PROMPTS_GET,
	MCP_RESOURCES_READ,
	MCP_COMPLETE,
	MCP_TOOLS_LIST,
	MCP_PROMPTS_LIST,
	MCP_RESOURCES_LIST,
	MCP_TEMPLATES_LIST,
	MCP_DISCOVER,
	MCP_LISTEN,
	MCP_INITIALIZE,
	MCP_PING,
	MCP_SET_LEVEL,
	MCP_SUBSCRIBE,
	MCP_UNSUBSCRIBE,
	/* A server's requests. */
	MCP_ELICIT,
	MCP_CREATE_MESSAGE,
	MCP_ROOTS_LIST,
	/* Notifications. */
	MCP_INITIALIZED,
	MCP_CANCELLED,
	MCP_PROGRESS,
	MCP_LOG_MESSAGE,
	MCP_TOOLS_CHANGED,
	MCP_PROMPTS_CHANGED,
	MCP_RESOURCES_CHANGED,
	MCP_RESOURCE_UPDATED,
	MCP_ACKNOWLEDGED,
	MCP_ROOTS_CHANGED,
	MCP_METHODS
};

struct mcp_method_traits {
	struct slice name;
	struct slice subject; /* the member of `params` that names a tool, prompt or resource; NULL data: none */
	bool cacheable;       /* in 2026-07-28 its result has `ttlMs` and `cacheScope` */
};

extern const struct mcp_method_traits mcp_methods[MCP_METHODS];

enum mcp_method mcp_method_parse(struct slice name);

/* What a server may ask of a client. Other capabilities of a client do not pass the gateway. */
enum mcp_capability {
	MCP_CAN_ELICIT_FORM = 1,
	MCP_CAN_ELICIT_URL = 2,
	MCP_CAN_SAMPLE = 4,
	MCP_CAN_SAMPLE_TOOLS = 8,
	MCP_CAN_SAMPLE_CONTEXT = 16,
	MCP_CAN_LIST_ROOTS = 32,
	MCP_CAN_ALL = 63
};

uint8_t mcp_capabilities_read(const struct json_parser *p, json_ref object); /* takes JSON_NONE */
void mcp_capabilities_write(struct text *json, uint8_t capabilities);

/* The levels of log messages, from 1 for "debug" to 8 for "emergency". 0 is none, and any other word. */
enum { MCP_LOG_LEVEL_MAX = 8 };
uint8_t mcp_log_level_parse(struct slice name);
struct slice mcp_log_level_name(uint8_t level);

enum mcp_code {
	MCP_PARSE_ERROR = -32700,
	MCP_INVALID_REQUEST = -32600,
	MCP_METHOD_NOT_FOUND = -32601,
	MCP_INVALID_PARAMS = -32602,
	MCP_INTERNAL_ERROR = -32603,
	MCP_UNSUPPORTED_VERSION = -32022,
	MCP_CAPABILITY_MISSING = -32021,
	MCP_HEADER_MISMATCH = -32020,
	MCP_RESOURCE_NOT_FOUND = -32002, /* of the legacy revisions */
};

struct mcp_error {
	int32_t code;
	struct slice message; /* plain text */
	struct slice data;    /* JSON; NULL data: none */
};

/* ---- reading: read.c ---- */

enum { MCP_ID_BYTES_MAX = 2048, MCP_NAME_BYTES_MAX = 2048 };

enum mcp_kind { MCP_REQUEST, MCP_NOTIFICATION, MCP_RESULT, MCP_ERROR };

/* It refers to the view and its document. */
struct mcp_message {
	const struct json_parser *json; /* into whose view `body` refers */
	enum mcp_kind kind;
	enum mcp_method method;
	struct slice method_name;
	struct slice id; /* as JSON; NULL data: none, or null */
	json_ref body;   /* the object `params`, `result` or `error`; JSON_NONE: no params */
	int32_t code;    /* of an error */
};

/* Reads the view's document. False: it is no JSON-RPC message; `message->id` is set if it could be read. */
bool mcp_read(const struct json_parser *p, struct mcp_message *message, struct mcp_error *error);

/* `id` is a number. Some servers return it as a string. */
static inline bool mcp_responds_to(const struct mcp_message *response, struct slice id)
{
	return slice_equal(response->id, id) || slice_equal(slice_strip(response->id, "\""), id);
}

/* A request or notification, in no revision. One that the gateway makes itself needs only `method`. */
struct mcp_request {
	enum mcp_method method;
	struct slice subject; /* unescaped; NULL data: the method has none */
	struct slice members; /* the other members of `params`, `arguments` first, without braces; may be empty */
	struct slice meta;    /* likewise those of `_meta` that are not MCP_META's, such as `progressToken` */
	/* What a request of 2026-07-28 says in its `_meta`. */
	struct slice version; /* NULL data: it names none */
	bool has_capabilities;
	uint8_t capabilities, log_level;
};

/* Copies into the arena. 0; -EINVAL with `error`; -ENOMEM. */
int mcp_request_read(const struct json_parser *p, const struct mcp_message *message, struct arena *arena,
	struct mcp_request *request, struct mcp_error *error);

/* The text of a member that is a string, else NULL data. `object` may be JSON_NONE. It lives as long as the view. */
struct slice mcp_string(const struct json_parser *p, json_ref object, struct slice name);

static inline bool mcp_requires_input(const struct json_parser *p, json_ref result)
{
	return slice_equal(mcp_string(p, result, SLICE("resultType")), SLICE("input_required"));
}

/* ---- writing: write.c. Results are in the arena and padded for the parser; NULL data: out of memory. ---- */

/*
 * `id` is JSON; NULL data writes a notification. In 2026-07-28 `_meta` gets the version, the capabilities, the log
 * level and the gateway's name. MCP_INITIALIZE gets the same as its params.
 */
struct slice mcp_request_write(
	struct arena *arena, const struct mcp_request *request, enum mcp_revision revision, struct slice id);

struct mcp_pieces {
	struct iovec list[5];
	unsigned count; /* 0: out of memory */
};

/* The same bytes without padding. Long `members` and `meta` are not copied, so they must last as long as the pieces. */
struct mcp_pieces mcp_request_pieces(
	struct arena *arena, const struct mcp_request *request, enum mcp_revision revision, struct slice id);

static inline struct mcp_pieces mcp_one_piece(struct slice bytes)
{
	return (struct mcp_pieces){{iovec_of(bytes)}, bytes.data != NULL};
}

/* A result of the gateway's own. `members` may be empty; `resultType` is added where the revision has it. */
struct slice mcp_result_write(struct arena *arena, struct slice id, enum mcp_revision revision, struct slice members);
struct slice mcp_result_write_as_is(struct arena *arena, struct slice id, struct slice members);

/* A server's result or error, in the client's revision and under the client's id. */
struct slice mcp_response_rewrite(struct arena *arena, const struct json_parser *p, const struct mcp_message *response,
	enum mcp_method method, enum mcp_revision revision, struct slice id);

/* `id` with NULL data is written as null. */
struct slice mcp_error_write(struct arena *arena, struct slice id, const struct mcp_error *error);
void mcp_error_print(struct text *json, struct slice id, const struct mcp_error *error);

/* Frames a message as a server-sent event. Its line breaks, which are white space, become spaces. */
enum { MCP_EVENT_FRAME_BYTES = 32 };
struct slice mcp_event_write(struct arena *arena, struct slice message); /* passes NULL data on */

#endif
