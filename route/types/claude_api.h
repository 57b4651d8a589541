/* Which of Bedrock's APIs gets a client's Messages for Claude. */
#ifndef ROUTE_TYPES_CLAUDE_API_H
#define ROUTE_TYPES_CLAUDE_API_H

/* With the last one, Converse gets a call that InvokeModel has refused. */
enum claude_api { CLAUDE_API_CONVERSE, CLAUDE_API_INVOKE, CLAUDE_API_TRY_INVOKE };

struct claude_api_setting {
	bool given;
	enum claude_api value;
};

#endif
