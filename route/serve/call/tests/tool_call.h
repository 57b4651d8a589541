/* POST /tool runs a tool, which waits at CALL_AWAIT until the test wakes it. */
#ifndef ROUTE_SERVE_CALL_TESTS_TOOL_CALL_H
#define ROUTE_SERVE_CALL_TESTS_TOOL_CALL_H

#include "route/serve/call/shared.h"

#define TOOL_RESULT "{\"result\":42}"

enum { TOOL_MOST_NUSD = 600000, TOOL_COST_NUSD = 300000 };

struct tool_call {
	struct call base;
	bool started, running;
};

#define tool_call_of(call) container_of(call, struct tool_call, base)

extern const struct route tool_routes[];

#endif
