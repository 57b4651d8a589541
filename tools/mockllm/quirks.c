/*
 * Answers that some real server sends and no specification describes, written out. An option of the model's name
 * chooses one. In these texts ' stands for a quote and ` for an escaped quote.
 */
#include "tools/mockllm/mock.h"

#define IDENTITY(object) "{'id':'chatcmpl-1','object':'" object "','created':1790000000,'model':'mock'"
#define USAGE ",'usage':{'prompt_tokens':7,'completion_tokens':3,'total_tokens':10}"
#define APART                                                                                                          \
	",'usage':{'prompt_tokens':7,'completion_tokens':3,'total_tokens':50,'completion_tokens_details':{'reasoning_" \
	"tokens':40}}"
#define ERROR "'error':{'code':502,'message':'The upstream has gone.'}"

#define ANSWER(choices, usage) IDENTITY("chat.completion") ",'choices':[" choices "]" usage "}"
#define CHOICE(message, finish) "{'index':0,'message':{'role':'assistant'," message "},'finish_reason':" finish "}"
#define SAYS(content, finish) ANSWER(CHOICE("'content':" content, finish), USAGE)
#define CALLS(calls, finish) SAYS("null,'tool_calls':[" calls "]", finish)

#define CHUNK(members) IDENTITY("chat.completion.chunk") members "}"
#define DELTA(delta, finish) CHUNK(",'choices':[{'index':0,'delta':{" delta "},'finish_reason':" finish "}]")
#define ROLE DELTA("'role':'assistant'", "null")
#define TEXT(text) DELTA("'content':'" text "'", "null")
#define PIECE(calls) DELTA("'tool_calls':[" calls "]", "null")
#define MORE(function) PIECE("{'index':0,'function':{" function "}}")
#define END(finish) DELTA("", finish), CHUNK(",'choices':[]" USAGE), "[DONE]"

#define CALL(lead, function) "{" lead "'type':'function','function':{" function "}}"
#define FIRST(function) CALL("'index':0,'id':'call_a',", function)
#define NAMED "'name':'get_weather'"
#define BERN "'arguments':'{`city`:`Bern`}'"
#define KIEL "'arguments':'{`city`:`Kiel`}'"
#define CALLED "'tool_calls'"
#define ONE_CALL CALLS(FIRST(NAMED "," BERN), CALLED)
#define TWO_CALLS(a, b)                                                                                                \
	CALLS(CALL(a, NAMED "," BERN) "," CALL(b, NAMED "," KIEL), CALLED),                                            \
	{                                                                                                              \
		ROLE, PIECE(CALL(a, NAMED "," BERN)), PIECE(CALL(b, NAMED "," KIEL)), END(CALLED)                      \
	}
#define WITH_ARGUMENTS(arguments, finish)                                                                              \
	CALLS(FIRST(NAMED ",'arguments':" arguments), finish),                                                         \
	{                                                                                                              \
		ROLE, PIECE(FIRST(NAMED ",'arguments':" arguments)), END(finish)                                       \
	}

#define CANDIDATE(finish)                                                                                              \
	"{'candidates':[{'content':{},'finishReason':'" finish                                                         \
	"','index':0}],'usageMetadata':{'promptTokenCount':7,'totalTokenCount':7},'responseId':'r1'}"
#define GEMINI_ENDS(finish)                                                                                            \
	CANDIDATE(finish),                                                                                             \
	{                                                                                                              \
		CANDIDATE(finish)                                                                                      \
	}

static const struct mock_quirk quirks[] = {
	{"no-index", TWO_CALLS("'id':'call_a',", "'id':'call_b',")},
	{"no-ids", TWO_CALLS("", "")},
	{"same-index", TWO_CALLS("'index':0,'id':'call_a',", "'index':0,'id':'call_b',")},
	{"name-pieces", ONE_CALL,
		{ROLE, PIECE(FIRST("'name':'get_'")), MORE("'name':'weather'"), MORE(BERN), END(CALLED)}},
	{"name-late", ONE_CALL, {ROLE, PIECE(FIRST("'arguments':''")), MORE(NAMED), MORE(BERN), END(CALLED)}},
	{"name-last", ONE_CALL, {ROLE, PIECE(FIRST(BERN)), MORE(NAMED), END(CALLED)}},
	{"null-arguments", WITH_ARGUMENTS("null", CALLED)},
	{"partial-arguments", WITH_ARGUMENTS("'{`city`:`Be'", "'length'")},
	{"no-choices", ANSWER("", USAGE), {CHUNK(",'choices':[]" USAGE), "[DONE]"}},
	{"no-message", ANSWER("{'index':0,'finish_reason':'stop'}", USAGE),
		{CHUNK(",'choices':[{'index':0,'finish_reason':'stop'}]"), "[DONE]"}},
	{"null-content", SAYS("null", "'stop'"), {DELTA("'role':'assistant','content':null", "null"), END("'stop'")}},
	{"done-only", "{}", {"[DONE]"}},
	{"choice-error", SAYS("''", "'error'," ERROR),
		{ROLE, TEXT("Fi"), DELTA("'content':''", "'error'," ERROR), "[DONE]"}},
	{"bare-chunks", SAYS("'Fine.'", "'stop'"),
		{CHUNK(""), ROLE, TEXT("Fine."), CHUNK(",'choices':null"), DELTA("", "'stop'"), CHUNK(USAGE),
			"[DONE]"}},
	{"half-emoji", SAYS("'Fine \\ud83d'", "'length'"), {ROLE, TEXT("Fine "), TEXT("\\ud83d"), END("'length'")}},
	{"reasoning-apart", ANSWER(CHOICE("'content':'Fine.'", "'stop'"), APART),
		{ROLE, TEXT("Fine."), DELTA("", "'stop'"), CHUNK(",'choices':[]" APART), "[DONE]"}},
	{"malformed-call", GEMINI_ENDS("MALFORMED_FUNCTION_CALL")},
	{"missing-signature", GEMINI_ENDS("MISSING_THOUGHT_SIGNATURE")},
	{"unknown-finish", GEMINI_ENDS("A_REASON_OF_TOMORROW")},
};

const struct mock_quirk *mock_quirk_find(struct slice options)
{
	for (size_t i = 0; i < sizeof(quirks) / sizeof(quirks[0]); i++)
		if (slice_starts_with(options, slice_of_string(quirks[i].name)))
			return &quirks[i];
	return NULL;
}

void mock_quirk_write(struct text *t, const char *script)
{
	for (; *script; script++) {
		if (*script == '`')
			text_char(t, '\\');
		text_char(t, *script == '`' || *script == '\'' ? '"' : *script);
	}
}
