/*
 * Responses that some real server sends and no specification describes, written out. An option of the model's name
 * chooses one. In these texts ' stands for a quote and ` for an escaped quote.
 */

#include "tools/mockllm/mock.h"

#define MOCK_PNG "iVBORw0KGgo="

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

/* What is billed. */
#define COUNTS(prompt, completion, more)                                                                               \
	",'usage':{'prompt_tokens':" #prompt ",'completion_tokens':" #completion more "}"
#define BILLS(usage)                                                                                                   \
	ANSWER(CHOICE("'content':'Fine.'", "'stop'"), usage),                                                          \
		{ROLE, TEXT("Fine."), DELTA("", "'stop'"), CHUNK(",'choices':[]" usage), "[DONE]"}
#define NAMED_AS(model, members) "{'id':'chatcmpl-1','created':1790000000,'model':'" model "'," members "}"
#define ANSWERS_AS(model)                                                                                              \
	NAMED_AS(model, "'choices':[" CHOICE("'content':'Fine.'", "'stop'") "]" COUNTS(1000, 100, "")),                \
		{NAMED_AS(model,                                                                                       \
			 "'choices':[{'index':0,'delta':{'role':'assistant','content':'Fine.'},'finish_reason'"        \
			 ":'stop'}]"),                                                                                 \
			NAMED_AS(model, "'choices':[]" COUNTS(1000, 100, "")), "[DONE]"}
#define OF_CHOICE(index, delta, finish)                                                                                \
	CHUNK(",'choices':[{'index':" #index ",'delta':{" delta "},'finish_reason':" finish "}]")
#define LLAMA_COUNTS CHUNK(",'choices':[]" COUNTS(31, 4, "") ",'timings':{'cache_n':0,'prompt_n':31,'predicted_n':4}")
#define FAILED_RESPONSE                                                                                                \
	"{'id':'resp_1','object':'response','model':'mock','status':'failed','output':[],'error':{'code':'server_"     \
	"error','message':'It failed.'},'usage':{'input_tokens':7,'output_tokens':3}}"

#define TOKENS(input, output) "'input_tokens':" #input ",'output_tokens':" #output
#define TURN(type, input, output) "{'type':'" type "'," TOKENS(input, output) "}"
#define TURN_OF(model, type, input, output) "{'type':'" type "','model':'" model "'," TOKENS(input, output) "}"
#define MESSAGE(model, content, reason, usage)                                                                         \
	"{'id':'msg_1','type':'message','role':'assistant','model':'" model "','content':[" content                    \
	"],'stop_reason':" reason ",'usage':{" usage "}}"
#define MESSAGE_START(model) "{'type':'message_start','message':" MESSAGE(model, "", "null", TOKENS(23000, 1)) "}"
#define BLOCK(index, block)                                                                                            \
	"{'type':'content_block_start','index':" #index ",'content_block':" block "}",                                 \
		"{'type':'content_block_stop','index':" #index "}"
#define MESSAGE_END(reason, usage)                                                                                     \
	"{'type':'message_delta','delta':{'stop_reason':" reason "},'usage':{" usage "}}", "{'type':'message_stop'}"
#define FINE "{'type':'text','text':'Fine.'}"
#define SUMMARY "{'type':'compaction','content':'So far.'}"
#define SONNET "claude-sonnet-4-6"
#define OPUS "claude-opus-4-6"
#define ITERATIONS(list) TOKENS(23000, 1000) ",'iterations':[" list "]"
#define CLAUDE_BILLS(model, usage)                                                                                     \
	MESSAGE(model, FINE, "'end_turn'", usage),                                                                     \
	{                                                                                                              \
		MESSAGE_START(model), BLOCK(0, FINE), MESSAGE_END("'end_turn'", usage)                                 \
	}
#define WITH_ADVISOR(model)                                                                                            \
	CLAUDE_BILLS(SONNET, ITERATIONS(TURN("message", 11000, 400) "," TURN_OF(                                       \
				     model, "advisor_message", 23000, 2000) "," TURN("message", 12000, 600)))
#define ONLY_COMPACTED TOKENS(0, 0) ",'iterations':[" TURN("compaction", 180000, 3500) "]"
#define DECLINED(category)                                                                                             \
	"{'type':'fallback','from':{'model':'" SONNET "'},'to':{'model':'" OPUS                                        \
	"'},'trigger':{'type':'refusal','category':'" category "'}}"
#define HOPS(output)                                                                                                   \
	ITERATIONS(TURN_OF(SONNET, "message", 23000, output) "," TURN_OF(OPUS, "fallback_message", 23000, 1000))
#define FALLS_BACK(category, output)                                                                                   \
	MESSAGE(OPUS, DECLINED(category) "," FINE, "'end_turn'", HOPS(output)),                                        \
	{                                                                                                              \
		MESSAGE_START(OPUS), BLOCK(0, DECLINED(category)), BLOCK(1, FINE),                                     \
			MESSAGE_END("'end_turn'", HOPS(output))                                                        \
	}

/* OpenRouter's reasoning details: Claude's thought ends with its signature, and Gemini's signature may follow the call.
 */
#define DETAIL(members) "'reasoning_details':[{" members ",'index':0}]"
#define CLAUDE_DETAIL(members) DETAIL("'type':'reasoning.text'," members ",'format':'anthropic-claude-v1'")
#define THOUGHT(text) "'reasoning':'" text "'," CLAUDE_DETAIL("'text':'" text "'")
#define GEMINI_DETAIL DETAIL("'type':'reasoning.encrypted','data':'c2VhbA==','id':'call_a','format':'google-gemini-v1'")
#define WITH_CALL "'content':null,'tool_calls':[" FIRST(NAMED "," BERN) "]"

#define ANNOTATIONS                                                                                                    \
	"'annotations':[{'type':'url_citation','url_citation':{'url':'https://a.example/','title':'A',"                \
	"'start_index':0,'end_index':5}}]"
#define FILE_ANNOTATIONS "'annotations':[{'type':'file','file':{'hash':'a1e0','name':'a.pdf','content':[]}}]"

/* Perplexity repeats its sources in every chunk. */
#define SOURCES                                                                                                        \
	",'citations':['https://a.example/','https://b.example/'],'search_results':[{'title':'A',"                     \
	"'url':'https://a.example/','snippet':'Of A.'},{'title':'B','url':'https://b.example/','snippet':'Of B.'}]"
#define SOURCED(text, finish)                                                                                          \
	CHUNK(SOURCES USAGE ",'choices':[{'index':0,'delta':{'content':'" text "'},'finish_reason':" finish "}]")

#define IMAGES "'images':[{'type':'image_url','image_url':{'url':'data:image/png;base64," MOCK_PNG "'},'index':0}]"
#define GEMINI_SAYS(parts, rest)                                                                                       \
	"{'candidates':[{'content':{'role':'model','parts':[" parts "]}" rest ",'index':0}],'usageMetadata':{"         \
	"'promptTokenCount':7,'candidatesTokenCount':1293,'totalTokenCount':1300,'candidatesTokensDetails':[{"         \
	"'modality':'IMAGE','tokenCount':1290}]},'responseId':'r1'}"
#define DRAFT "{'inlineData':{'mimeType':'image/png','data':'ZHJhZnQ='},'thought':true}"
#define PICTURE                                                                                                        \
	"{'inlineData':{'mimeType':'image/png','data':'" MOCK_PNG "'},'thoughtSignature':'" MOCK_GEMINI_SIGNATURE "'}"

static const struct mock_quirk quirks[] = {
	{"signed-detail",
		ANSWER(CHOICE(WITH_CALL ",'reasoning':'I look.'," CLAUDE_DETAIL("'text':'I look.','signature':'c2ln'"),
			       CALLED),
			USAGE),
		{DELTA("'role':'assistant'," THOUGHT("I "), "null"), DELTA(THOUGHT("look."), "null"),
			DELTA(CLAUDE_DETAIL("'signature':'c2ln'"), "null"), PIECE(FIRST(NAMED "," BERN)), END(CALLED)}},
	{"late-detail", ANSWER(CHOICE(WITH_CALL "," GEMINI_DETAIL, CALLED), USAGE),
		{ROLE, PIECE(FIRST(NAMED ",'arguments':'{`city`:'")), DELTA(GEMINI_DETAIL, "null"),
			MORE("'arguments':'`Bern`}'"), END(CALLED)}},
	{"last-detail", SAYS("'Fine.'," GEMINI_DETAIL, "'stop'"),
		{ROLE, TEXT("Fine."), DELTA(GEMINI_DETAIL, "null"), END("'stop'")}},
	{"annotations", SAYS("'Fine.'," ANNOTATIONS, "'stop'"),
		{ROLE, TEXT("Fine."), DELTA(ANNOTATIONS, "null"), END("'stop'")}},
	{"file-annotation", SAYS("'Fine.'," FILE_ANNOTATIONS, "'stop'"),
		{ROLE, TEXT("Fine."), DELTA(FILE_ANNOTATIONS, "null"), END("'stop'")}},
	{"sources", ANSWER(CHOICE("'content':'Z\\u00fcrich[2], Bern[1][2].'", "'stop'"), USAGE SOURCES),
		{SOURCED("Z\\u00fcrich[", "null"), SOURCED("2], Bern[1][2].", "null"), SOURCED("", "'stop'"),
			"[DONE]"}},
	{"images", SAYS("'Here.'," IMAGES, "'stop'"), {ROLE, TEXT("Here."), DELTA(IMAGES, "null"), END("'stop'")}},
	{"inline-image", GEMINI_SAYS(DRAFT ",{'text':'Here.'}," PICTURE, ",'finishReason':'STOP'"),
		{GEMINI_SAYS(DRAFT, ""), GEMINI_SAYS("{'text':'Here.'}", ""),
			GEMINI_SAYS(PICTURE, ",'finishReason':'STOP'")}},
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
	{"reasoning-beside",
		BILLS(COUNTS(61, 10, ",'total_tokens':71,'completion_tokens_details':{'reasoning_tokens':96}"))},
	{"reads-beside", BILLS(COUNTS(10, 213, ",'total_tokens':223,'prompt_tokens_details':{'cached_tokens':161}"))},
	{"reads-overlap",
		BILLS(COUNTS(1000, 10, ",'prompt_tokens_details':{'cached_tokens':900,'cache_write_tokens':900}"))},
	{"long-writes", BILLS(COUNTS(1000, 10,
				",'prompt_tokens_details':{'cache_write_tokens':900,'cache_write_tokens_details':{'ttl_"
				"12h_tokens':900,'ttl_30m_tokens':0}}"))},
	{"cost-number", BILLS(COUNTS(1000, 100, ",'cost':0.0145476,'is_byok':false"))},
	{"cost-parts", BILLS(COUNTS(1000, 100, ",'cost':{'request_cost':0.005,'total_cost':0.00507}"))},
	{"cost-ticks", BILLS(COUNTS(1000, 100, ",'cost_in_usd_ticks':3546500"))},
	{"cost-byok", BILLS(COUNTS(1000, 100, ",'cost':0,'is_byok':true"))},
	{"cost-absurd", BILLS(COUNTS(1000, 100, ",'cost':1e18"))},
	{"cost-message", CLAUDE_BILLS(SONNET, TOKENS(23000, 1000) ",'cost':0.125,'is_byok':false")},
	{"cost-image", "{'data':[{'b64_json':'AAAA'}],'usage':{'cost_in_usd_ticks':200000000}}", {NULL}},
	{"other-model", ANSWERS_AS("gpt-4.1-2025-04-14")},
	{"other-claude", CLAUDE_BILLS(OPUS, TOKENS(23000, 1000))},
	{"counts-each-choice", ANSWER(CHOICE("'content':'One.'", "'stop'"), COUNTS(31, 4, "")),
		{OF_CHOICE(1, "'role':'assistant','content':'Two.'", "null"), OF_CHOICE(1, "", "'stop'"), LLAMA_COUNTS,
			OF_CHOICE(0, "'role':'assistant','content':'One.'", "null"), OF_CHOICE(0, "", "'stop'"),
			LLAMA_COUNTS, "[DONE]"}},
	{"billed-error", IDENTITY("chat.completion") "," ERROR USAGE "}",
		{ROLE, CHUNK(",'choices':[]," ERROR USAGE), "[DONE]"}},
	{"billed-break", SAYS("'Fi'", "'error'," ERROR),
		{ROLE, TEXT("Fi"), CHUNK(",'choices':[]," ERROR USAGE), "[DONE]"}},
	{"billed-failure", FAILED_RESPONSE,
		{"{'type':'response.failed','sequence_number':0,'response':" FAILED_RESPONSE "}"}},
	{"compaction-only", MESSAGE(SONNET, SUMMARY, "'compaction'", ONLY_COMPACTED),
		{MESSAGE_START(SONNET), BLOCK(0, SUMMARY), MESSAGE_END("'compaction'", ONLY_COMPACTED)}},
	{"compaction",
		CLAUDE_BILLS(SONNET, ITERATIONS(TURN("compaction", 180000, 3500) "," TURN("message", 23000, 1000)))},
	{"advisor-unlisted", WITH_ADVISOR("claude-of-tomorrow")},
	{"advisor", WITH_ADVISOR(OPUS)},
	{"declined-free", FALLS_BACK("cyber", 0)},
	{"declined-billed", FALLS_BACK("bio", 0)},
	{"declined-midway", FALLS_BACK("cyber", 200)},
	{"unknown-iteration",
		CLAUDE_BILLS(SONNET, ITERATIONS(TURN("of_tomorrow", 500, 50) "," TURN("message", 23000, 1000)))},
	{"failed-generation", "{}", /* Groq */
		{ROLE, TEXT("Fi"),
			"{'error':{'message':'Tool call validation failed.','type':'invalid_request_error','code':"
			"'tool_use_failed','failed_generation':'{`name`:`f`}','status_code':400}}"}},
	{"line-of-error", "{}", /* llama.cpp in GPUStack */
		{ROLE, TEXT("Fi"), "error: {'detail':'failed to decode','error':{'message':'failed to decode'}}"}},
	{"bare-line-of-error", "{}", /* an older llama.cpp */
		{"error: {'code':400,'message':'the request exceeds the available context "
		 "size','type':'invalid_request_error'}"}},
	{"malformed-call", GEMINI_ENDS("MALFORMED_FUNCTION_CALL")},
	{"missing-signature", GEMINI_ENDS("MISSING_THOUGHT_SIGNATURE")},
	{"unknown-finish", GEMINI_ENDS("A_REASON_OF_TOMORROW")},
};

const struct mock_quirk *mock_quirk_find(struct slice options)
{
	for (size_t i = 0; i < countof(quirks); i++)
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
