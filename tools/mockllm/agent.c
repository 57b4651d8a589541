/* The benchmarks' answer to a coding agent, for a chat stream of "mock-agent": text, then a tool call. */
#include "tools/mockllm/mock.h"

#include "bench/agent/traffic.h"

void mock_agent_fill(struct mock_connection *c)
{
	for (uint32_t due = mock_stream_events_due(c); c->events.next < due; c->events.next++)
		mock_stream_chunk(c, agent_event(c->events.next));
	if (c->events.next == AGENT_EVENTS)
		mock_stream_close(c);
}

void mock_agent_begin(struct mock_connection *c)
{
	mock_stream_open(c, AGENT_EVENTS);
	mock_stream_head(c);
	mock_agent_fill(c);
}
