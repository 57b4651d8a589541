/*
 * A script in place of the usual answers, with which the simulator leads a real agent through a task. The file is a
 * JSON list of steps:
 *
 *   when             an extended regular expression. The last step that matches the request's body answers.
 *   text             what the model says; or
 *   tool, input      what it calls: a shell pattern for the name of a tool that the request must offer, and an object
 *                    of arguments. A string is the input of a custom tool, or else the function's first argument.
 *   namespace        of that tool, which the call then names
 *   searches         true: it searches the web before its `text`, with the search of OpenAI or Google that the
 *                    request must offer. Only such a step also answers a request for a whole response.
 *   thinking_tokens  how long it reasons before that, unseen
 *
 * "$1" in `text` and `input` stands for the first group of `when`. A request must first pass the provider's usual
 * checks. Each answer prints its usage as a line of JSON: that is the provider's bill. The line also tells whether
 * the request brought an earlier thought back.
 */
#ifndef TOOLS_MOCKLLM_SCRIPT_H
#define TOOLS_MOCKLLM_SCRIPT_H

#include "tools/mockllm/mock.h"

enum { MOCK_TURN_BYTES = 4096 }; /* the limit of a step's text or input */

enum mock_turn_kind {
	MOCK_TURN_TEXT,
	MOCK_TURN_CALL,
	MOCK_TURN_CUSTOM_CALL,
	MOCK_TURN_COMPACTION,
	MOCK_TURN_SEARCH, /* and then a text */
	MOCK_TURN_KINDS,
};

/* What a step produces for one request. */
struct mock_turn {
	enum mock_turn_kind kind;
	struct slice tool, space; /* the second is its namespace; NULL data: none */
	struct slice content;     /* the text, the arguments or the input; not escaped */
	bool thinks;
	bool at_limit;        /* the request's limit ends it */
	unsigned ping_tokens; /* a paced turn pings after so many silent tokens; 0: never */
	unsigned billed_searches;
	bool lists_sources;                                   /* of a search: OpenAI does only on request */
	uint64_t input_tokens, cached_tokens, written_tokens; /* the first includes the others */
	uint64_t output_tokens, thinking_tokens;              /* likewise */
};

/* script.c */
struct mock_script *mock_script_load(const char *path); /* NULL: the error was printed */
void mock_script_free(struct mock_script *script);
bool mock_script_covers(enum mock_path path);
void mock_script_answer(struct mock_connection *c);

/* script_answer.c */
void mock_turn_stream(struct mock_connection *c, const struct mock_turn *turn);
void mock_turn_write(struct mock_connection *c, const struct mock_turn *turn); /* a search, whole */

#endif
