/* The steps with which the call of an MCP tool or an HTTP route waits for money that model calls' floors may hold. */
#ifndef ROUTE_SERVE_MODEL_QUEUE_TOOLS_H
#define ROUTE_SERVE_MODEL_QUEUE_TOOLS_H

#include "route/serve/call/call.h"

call_step_function step_tool_limit_key;      /* for CALL_LIMIT_KEY */
call_step_function step_tool_wait_or_refuse; /* for CALL_REFUSE, from which it may go back to CALL_LIMIT_KEY */

#endif
