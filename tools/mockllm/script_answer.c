/*
 * A scripted or paced turn as the events of each API. In the templates ' stands for a quote, and $ with a letter for:
 *
 *   $d id   $m model   $n the tool's name   $x index of the block or item   $q sequence number   $s signature
 *   $c the content as a JSON string   $r the same as it is   $p a piece of it   $e it, encrypted
 *   $I input tokens   $F those that no cache has   $C cached   $W written   $O output   $T thinking   $V visible
 *   $A all tokens   $R the list's reasoning item, if there is one   $G Gemini's signature, if the model signs
 *   $S a search's sources, if they are asked for   $+ nothing, but $x counts on   $J Claude's verdict on its call
 *   $Y the tokens that Google Search retrieved   $Z all tokens with those   $B billed searches
 *   $K what a paced thought adds to its signature   $H written for an hour   $M for minutes
 *   $k a maker's thought in a chat   $t its member
 *   $(A|B) A, or B if the limit has ended the turn
 */
#include "tools/mockllm/script.h"

#include "core/utf8.h"
#include "proto/llm/bedrock/tests/event_writer.h"
#include "tools/mockllm/makers.h"
#include "tools/mockllm/pace.h"

#include <assert.h>
#include <stdlib.h>

/* Pieces are shorter than a guardrail's placeholder, so that it always spans events. */
enum { PIECE_BYTES = 5, EVENTS_BYTES = 32 * MOCK_TURN_BYTES };
enum { PACED_PIECE_BYTES = 48, SIGNATURE_MIN_TOKENS = 64, EVENTS_BYTES_PER_TOKEN = 32 };

struct block {
	const char *open, *piece, *close; /* NULL: no such events */
};

struct form {
	const char *begin, *ping;
	struct block thought;
	const char *preface; /* the sentence before a paced call */
	struct block blocks[MOCK_TURN_KINDS];
	const char *usage; /* a last event that the request must ask for */
	const char *end;
	const char *whole_search; /* a search's response, if it is no stream */
};

#define EVENT(type, members) "event: " type "\ndata: {'type':'" type "'" members "}\n\n"

#define START(index, block) EVENT("content_block_start", ",'index':" index ",'content_block':{" block "}")
#define DELTA(index, delta) EVENT("content_block_delta", ",'index':" index ",'delta':{" delta "}")
#define STOP(index) EVENT("content_block_stop", ",'index':" index)
#define FINISH(reason)                                                                                                 \
	EVENT("message_delta", ",'delta':{'stop_reason':'$(" reason "|max_tokens)','stop_sequence':null$J},"           \
			       "'usage':{'output_tokens':$O,'output_tokens_details':{'thinking_tokens':$T}}")

/* Claude makes two searches at once, of which the second fails, and cites a page for the middle one of three texts. */
#define SEARCH_CALL(number, input)                                                                                     \
	"'type':'server_tool_use','id':'srvtoolu_$d" number "','name':'web_search','input':" input
#define SEARCH_RESULT(number, content)                                                                                 \
	"'type':'web_search_tool_result','tool_use_id':'srvtoolu_$d" number "','content':" content
#define PAGE(url, title)                                                                                               \
	"{'type':'web_search_result','url':'" url "','title':'" title                                                  \
	"','encrypted_content':'c2VhbGVk','page_age':null}"
#define FOUND SEARCH_RESULT("0", "[" PAGE("https://a.example/", "A") "," PAGE("https://b.example/", "B") "]")
#define NOT_FOUND SEARCH_RESULT("1", "{'type':'web_search_tool_result_error','error_code':'max_uses_exceeded'}")
#define CITED_PAGE                                                                                                     \
	"{'type':'web_search_result_location','url':'https://a.example/','title':'A','cited_text':'Bern','encrypted_index':'aW5kZXg='}"
#define BLOCK(block, deltas) START("$x", block) deltas STOP("$x") "$+"
#define SAID(text) BLOCK("'type':'text','text':''", DELTA("$x", "'type':'text_delta','text':'" text "'"))
#define QUERY(number, query)                                                                                           \
	BLOCK(SEARCH_CALL(number, "{}"),                                                                               \
		DELTA("$x", "'type':'input_json_delta','partial_json':'{\\'query'")                                    \
			DELTA("$x", "'type':'input_json_delta','partial_json':'\\': \\'" query "\\'}'"))
#define SEARCH_USAGE "'output_tokens':$O,'server_tool_use':{'web_search_requests':$B,'web_fetch_requests':0}"

static const struct form messages = {
	.begin = EVENT("message_start",
		",'message':{'id':'msg_$d','type':'message','role':'assistant','model':'$m','content':[],"
		"'stop_reason':null,'stop_sequence':null,'usage':{'input_tokens':$F,'cache_read_input_tokens':$C,"
		"'cache_creation_input_tokens':$W,'cache_creation':{'ephemeral_5m_input_tokens':$M,"
		"'ephemeral_1h_input_tokens':$H},'output_tokens':1,'service_tier':'standard'}}"),
	.ping = EVENT("ping", ""),
	.thought = {START("0", "'type':'thinking','thinking':'','signature':''"), NULL,
		DELTA("0", "'type':'signature_delta','signature':'$s$K'") STOP("0")},
	.preface = START("$x", "'type':'text','text':''") DELTA("$x", "'type':'text_delta','text':'Let me look.'")
		STOP("$x") "$+",
	.blocks[MOCK_TURN_TEXT] = {START("$x", "'type':'text','text':''"), DELTA("$x", "'type':'text_delta','text':$p"),
		STOP("$x") FINISH("end_turn")},
	.blocks[MOCK_TURN_CALL] = {START("$x", "'type':'tool_use','id':'toolu_$d','name':$n,'input':{}"),
		DELTA("$x", "'type':'input_json_delta','partial_json':$p"), STOP("$x") FINISH("tool_use")},
	.blocks[MOCK_TURN_SEARCH] = {SAID("Grüezi. ") QUERY("0", "lanes") QUERY("1", "tolls") BLOCK(FOUND, "")
					     BLOCK(NOT_FOUND, "") SAID("Voilà: ")
						     START("$x", "'type':'text','text':'','citations':[]") DELTA(
							     "$x", "'type':'citations_delta','citation':" CITED_PAGE),
		DELTA("$x", "'type':'text_delta','text':$p"),
		STOP("$x") "$+" SAID(" Adieu.") EVENT("message_delta",
			",'delta':{'stop_reason':'end_turn','stop_sequence':null},'usage':{" SEARCH_USAGE "}")},
	.whole_search = "{'id':'msg_$d','type':'message','role':'assistant','model':'$m','content':[{'type':'text','text':'Grüezi. '},{" SEARCH_CALL(
		"0", "{'query':'lanes'}") "},{" SEARCH_CALL("1",
		"{'query':'tolls'}") "},{" FOUND "},{" NOT_FOUND
				     "},{'type':'text','text':'Voilà: '},{'type':'text','text':$c,'citations':[" CITED_PAGE
				     "]},{'type':'text','text':' Adieu.'}],'stop_reason':'end_turn','stop_sequence':null,'usage':{'input_tokens':$F,'cache_read_input_tokens':$C,'cache_creation_input_tokens':$W," SEARCH_USAGE
				     "}}",
	.end = EVENT("message_stop", ""),
};

/* Each line has the name and the payload of one binary message. */
#define AT(name, index, members) "contentBlock" name " {'contentBlockIndex':" index members "}\n"
#define STOPS(reason) AT("Stop", "$x", "") "messageStop {'stopReason':'$(" reason "|max_tokens)'}\n"

static const struct form converse = {
	.begin = "messageStart {'role':'assistant'}\n",
	.thought.close = AT("Delta", "0", ",'delta':{'reasoningContent':{'signature':'$s$K'}}") AT("Stop", "0", ""),
	.preface = AT("Delta", "$x", ",'delta':{'text':'Let me look.'}") AT("Stop", "$x", "") "$+",
	.blocks[MOCK_TURN_TEXT] = {NULL, AT("Delta", "$x", ",'delta':{'text':$p}"), STOPS("end_turn")},
	.blocks[MOCK_TURN_CALL] = {AT("Start", "$x", ",'start':{'toolUse':{'toolUseId':'tooluse_$d','name':$n}}"),
		AT("Delta", "$x", ",'delta':{'toolUse':{'input':$p}}"), STOPS("tool_use")},
	.end = "metadata {'usage':{'inputTokens':$F,'outputTokens':$O,'totalTokens':$A,'cacheReadInputTokens':$C,"
	       "'cacheWriteInputTokens':$W,'cacheDetails':[{'ttl':'1h','inputTokens':$H}]},'metrics':{'latencyMs':1}}\n",
};

#define RESPONSE(type, members) EVENT("response." type, ",'sequence_number':$q" members)
#define OBJECT(status, rest)                                                                                           \
	"{'id':'resp_$d','object':'response','created_at':1790000000,'model':'$m','status':'" status                   \
	"','error':null," rest "}"
#define WHOLE(type, status, rest) RESPONSE(type, ",'response':" OBJECT(status, rest))
#define ITEM(when, index, item) RESPONSE("output_item." when, ",'output_index':" index ",'item':" item)
#define WITHIN(type, prefix, members) RESPONSE(type, ",'output_index':$x,'item_id':'" prefix "_$d'," members)
#define TOOL_USAGE                                                                                                     \
	"'tool_usage':{'image_gen':{'input_tokens':0,'input_tokens_details':{'image_tokens':0,'text_tokens':0},"       \
	"'output_tokens':0,'total_tokens':0},'web_search':{'num_requests':$B}}"
#define OUTPUT(items)                                                                                                  \
	"'incomplete_details':$(null|{'reason':'max_output_tokens'}),'output':[$R" items "],"                          \
	"'usage':{'input_tokens':$I,'input_tokens_details':{'cached_tokens':$C,'cache_write_tokens':$W},"              \
	"'output_tokens':$O,'output_tokens_details':{'reasoning_tokens':$T},'total_tokens':$A}," TOOL_USAGE
#define LAST_ITEM(item)                                                                                                \
	ITEM("done", "$x", item) WHOLE("$(completed|incomplete)", "$(completed|incomplete)", OUTPUT(item))
#define REASONING "{'id':'rs_$d','type':'reasoning','summary':[],'encrypted_content':'gAAAA$d$K'}"
#define PART(text) "{'type':'output_text','annotations':[],'text':" text "}"
#define MESSAGE(status, parts)                                                                                         \
	"{'id':'msg_$d','type':'message','role':'assistant','status':'" status "','content':[" parts "]}"
#define CALL(status, arguments)                                                                                        \
	"{'id':'fc_$d','type':'function_call','status':'" status "','call_id':'call_$d','name':$n,"                    \
	"'arguments':" arguments "}"
#define CUSTOM_CALL(input) "{'id':'ctc_$d','type':'custom_tool_call','call_id':'call_$d','name':$n,'input':" input "}"
#define COMPACTION "{'id':'cmp_$d','type':'compaction','encrypted_content':'gAAAA$e'}"

#define SOURCES                                                                                                        \
	"[{'type':'url','url':'https://a.example/'},{'type':'api','name':'oai-weather'},{'type':'url','url':'https://b.example/'}]"
#define WEB_CALL(number, status, rest) "{'id':'ws_$d" number "','type':'web_search_call','status':'" status "'" rest "}"
#define WEB_DONE(number, action) WEB_CALL(number, "completed", ",'action':{" action "}")
#define WEB_EVENTS(number, action)                                                                                     \
	ITEM("added", "$x", WEB_CALL(number, "in_progress", ""))                                                       \
	RESPONSE("web_search_call.completed", ",'output_index':$x,'item_id':'ws_$d" number "'")                        \
	ITEM("done", "$x", WEB_DONE(number, action)) "$+"
#define FIRST_SEARCH "'type':'search','queries':['lanes','tolls'],'query':'lanes'$S"
#define OPEN_PAGE "'type':'open_page','url':'https://a.example/'"
#define SECOND_SEARCH "'type':'search','query':'gates'"
#define ANNOTATION "{'type':'url_citation','start_index':0,'end_index':1,'title':'A','url':'https://a.example/'}"
#define CITING MESSAGE("completed", "{'type':'output_text','annotations':[" ANNOTATION "],'text':$c}")
#define SEARCHED                                                                                                       \
	OUTPUT(WEB_DONE("0", FIRST_SEARCH) "," WEB_DONE("1", OPEN_PAGE) "," WEB_DONE("2", SECOND_SEARCH) "," CITING)

static const struct form responses = {
	.begin = WHOLE("created", "in_progress", "'incomplete_details':null,'output':[],'usage':null"),
	.ping = EVENT("keepalive", ",'sequence_number':$q"),
	.thought = {ITEM("added", "0", "{'id':'rs_$d','type':'reasoning','summary':[]}"), NULL,
		ITEM("done", "0", REASONING)},
	.blocks[MOCK_TURN_TEXT] = {ITEM("added", "$x", MESSAGE("in_progress", ""))
					   WITHIN("content_part.added", "msg", "'content_index':0,'part':" PART("''")),
		WITHIN("output_text.delta", "msg", "'content_index':0,'delta':$p"),
		WITHIN("output_text.done", "msg", "'content_index':0,'text':$c") WITHIN("content_part.done", "msg",
			"'content_index':0,'part':" PART("$c")) LAST_ITEM(MESSAGE("completed", PART("$c")))},
	.blocks[MOCK_TURN_CALL] = {ITEM("added", "$x", CALL("in_progress", "''")),
		WITHIN("function_call_arguments.delta", "fc", "'delta':$p"),
		WITHIN("function_call_arguments.done", "fc", "'arguments':$c") LAST_ITEM(CALL("completed", "$c"))},
	.blocks[MOCK_TURN_CUSTOM_CALL] = {ITEM("added", "$x", CUSTOM_CALL("''")),
		WITHIN("custom_tool_call_input.delta", "ctc", "'delta':$p"),
		WITHIN("custom_tool_call_input.done", "ctc", "'input':$c") LAST_ITEM(CUSTOM_CALL("$c"))},
	.blocks[MOCK_TURN_COMPACTION] = {ITEM("added", "$x", COMPACTION), NULL, LAST_ITEM(COMPACTION)},
	.blocks[MOCK_TURN_SEARCH] = {WEB_EVENTS("0", FIRST_SEARCH) WEB_EVENTS("1", OPEN_PAGE) WEB_EVENTS(
					     "2", SECOND_SEARCH) ITEM("added", "$x", MESSAGE("in_progress", "")),
		WITHIN("output_text.delta", "msg", "'content_index':0,'delta':$p"),
		WITHIN("output_text.annotation.added", "msg",
			"'content_index':0,'annotation_index':0,'annotation':" ANNOTATION) ITEM("done", "$x", CITING)
			WHOLE("completed", "completed", SEARCHED)},
	.whole_search = OBJECT("completed", SEARCHED),
};

#define CHUNK(members)                                                                                                 \
	"data: {'id':'chatcmpl-$d','object':'chat.completion.chunk','created':1790000000,'model':'$m'," members "}\n"  \
	"\n"
#define CHOICE(delta, reason) CHUNK("'choices':[{'index':0,'delta':{" delta "},'finish_reason':" reason "}]")
#define TOOL_CALL(members) CHOICE("'tool_calls':[{'index':0," members "}]", "null")

static const struct form chat = {
	.begin = CHOICE("'role':'assistant','content':''", "null") "$k",
	.blocks[MOCK_TURN_TEXT] = {NULL, CHOICE("'content':$p", "null"), CHOICE("", "'$(stop|length)'")},
	.blocks[MOCK_TURN_CALL] = {TOOL_CALL("'id':'call_$d','type':'function','function':{'name':$n,'arguments':''}"),
		TOOL_CALL("'function':{'arguments':$p}"), CHOICE("", "'$(tool_calls|length)'")},
	.usage = CHUNK("'choices':[],'usage':{'prompt_tokens':$I,'completion_tokens':$O,'total_tokens':$A,"
		       "'prompt_tokens_details':{'cached_tokens':$C,'cache_write_tokens':$W},"
		       "'completion_tokens_details':{'reasoning_tokens':$T}}"),
	.end = "data: [DONE]\n\n",
};

#define CANDIDATE(part, rest, tokens)                                                                                  \
	"{'candidates':[{'content':{'role':'model','parts':[{" part "}]}" rest ",'index':0}],"                         \
	"'usageMetadata':{'promptTokenCount':$I," tokens "},'modelVersion':'$m','responseId':'r$d'}"
#define DATA(json) "data: " json "\r\n\r\n"
#define SO_FAR(part) DATA(CANDIDATE(part, "", "'totalTokenCount':$I"))
#define STOPPED(part, rest, tokens)                                                                                    \
	CANDIDATE(part, ",'finishReason':'$(STOP|MAX_TOKENS)'" rest,                                                   \
		"'cachedContentTokenCount':$C,'candidatesTokenCount':$V,'thoughtsTokenCount':$T," tokens)
#define FINISHED(part) STOPPED(part, "", "'totalTokenCount':$A")
#define GROUNDED(part) STOPPED(part, GROUNDING, "'toolUsePromptTokenCount':$Y,'totalTokenCount':$Z")
#define GROUNDING                                                                                                      \
	",'groundingMetadata':{'searchEntryPoint':{'renderedContent':'<style></style>'},'groundingChunks':["           \
	"{'web':{'uri':'https://a.example/','title':'A'}},{'web':{'uri':'https://b.example/'}}],"                      \
	"'groundingSupports':[{'segment':{'endIndex':1},'groundingChunkIndices':[0,1]}],"                              \
	"'webSearchQueries':['','lanes','tolls','lanes']}"

static const struct form gemini = {
	.blocks[MOCK_TURN_TEXT] = {NULL, SO_FAR("'text':$p"), DATA(FINISHED("'text':''"))},
	.blocks[MOCK_TURN_CALL] = {SO_FAR("'functionCall':{'name':$n,'args':$r}$G"), NULL, DATA(FINISHED("'text':''"))},
	.blocks[MOCK_TURN_SEARCH] = {NULL, SO_FAR("'text':$p"), DATA(GROUNDED("'text':''"))},
	.whole_search = GROUNDED("'text':$c"),
};

static const struct form *const forms[MOCK_PATHS] = {[MOCK_CHAT] = &chat,
	[MOCK_MESSAGES] = &messages,
	[MOCK_RESPONSES] = &responses,
	[MOCK_GEMINI] = &gemini,
	[MOCK_BEDROCK] = &converse};

struct writer {
	struct mock_connection *c;
	const struct mock_turn *turn;
	const struct form *form;
	bool head_sent;
	struct slice piece;
	unsigned items_done; /* after the thought */
	struct text t;
};

static void expand(struct writer *w, const char *template);

static void write_number(struct writer *w, char letter)
{
	enum { RETRIEVED_TOKENS = 4000 }; /* by Google Search: counted, and not billed */
	const struct mock_turn *turn = w->turn;
	const uint64_t numbers[] = {
		['I'] = turn->input_tokens,
		['F'] = turn->input_tokens - turn->cached_tokens - turn->written_tokens,
		['C'] = turn->cached_tokens,
		['W'] = turn->written_tokens,
		['H'] = w->c->request.cache.written_1h_tokens,
		['M'] = turn->written_tokens - w->c->request.cache.written_1h_tokens,
		['O'] = turn->output_tokens,
		['T'] = turn->thinking_tokens,
		['V'] = turn->output_tokens - turn->thinking_tokens,
		['A'] = turn->input_tokens + turn->output_tokens,
		['B'] = turn->billed_searches,
		['Y'] = RETRIEVED_TOKENS,
		['Z'] = turn->input_tokens + turn->output_tokens + RETRIEVED_TOKENS,
		['x'] = turn->thinks + w->items_done,
	};

	assert(strchr("IFCWHMOTVABYZx", letter));
	text_u64(&w->t, numbers[(unsigned char)letter]);
}

static void write_value(struct writer *w, char letter)
{
	const struct mock_request *r = &w->c->request;
	struct slice content = w->turn->content;

	switch (letter) {
	case 'd':
		text_hex(&w->t, &r->hash, sizeof(r->hash));
		break;
	case 'm':
		text_add(&w->t, r->model);
		break;
	case 'n':
		text_json(&w->t, w->turn->tool);
		if (w->turn->space.data) {
			text_literal(&w->t, ",\"namespace\":");
			text_json(&w->t, w->turn->space);
		}
		break;
	case 'q':
		text_u64(&w->t, w->c->events.sequence++);
		break;
	case 's':
		mock_messages_sign(&w->t, r);
		break;
	case 'K': /* a real signature holds the whole thought */
		for (uint64_t i = 0; r->paced && i < SIGNATURE_MIN_TOKENS + w->turn->thinking_tokens; i++)
			text_literal(&w->t, "dG9r");
		break;
	case 'c':
		text_json(&w->t, content);
		break;
	case 'r':
		text_add(&w->t, content);
		break;
	case 'p':
		text_json(&w->t, w->piece);
		break;
	case 'e':
		text_hex(&w->t, content.data, content.size);
		break;
	case 'J':
		mock_messages_write_verdicts(&w->t, r, w->turn->kind == MOCK_TURN_CALL);
		break;
	case 'R':
		expand(w, w->turn->thinks ? REASONING "," : NULL);
		break;
	case 'S':
		expand(w, w->turn->lists_sources ? ",'sources':" SOURCES : NULL);
		break;
	case '+':
		w->items_done++;
		break;
	case 'k':
		expand(w, r->maker && w->turn->thinks ? CHOICE("'$t':'Let me think.'", "null") : NULL);
		break;
	case 't':
		text_string(&w->t, mock_reasoning_member(r));
		break;
	case 'G':
		expand(w, mock_gemini_signs(r) ? ",'thoughtSignature':'" MOCK_GEMINI_SIGNATURE "'" : NULL);
		break;
	default:
		write_number(w, letter);
	}
}

/* Takes "$(A|B)", and returns the place of its last character. */
static const char *write_choice(struct writer *w, const char *choice)
{
	const char *bar = strchr(choice, '|'), *end = strchr(choice, ')');

	for (const char *at = w->turn->at_limit ? bar + 1 : choice + 2; at != bar && at != end; at++)
		text_char(&w->t, *at == '\'' ? '"' : *at);
	return end;
}

static void expand(struct writer *w, const char *template)
{
	for (const char *at = template; at && *at; at++)
		if (at[0] == '$' && at[1] == '(')
			at = write_choice(w, at);
		else if (*at == '$')
			write_value(w, *++at);
		else
			text_char(&w->t, *at == '\'' ? '"' : *at);
}

static void send_messages(struct mock_connection *c, struct slice lines)
{
	while (lines.size) {
		struct slice payload = slice_cut(&lines, '\n'), name = slice_cut(&payload, ' ');
		size_t bytes = payload.size + MOCK_EVENT_BYTES;
		struct text t = text_over(mock_need(malloc(bytes)), bytes);

		event_stream_write(SLICE("event"), name, payload, &t);
		mock_stream_chunk(c, text_slice(&t));
		free(t.data);
	}
}

/* The response's head leaves with the first event, so Gemini sends none while it reasons. */
static void send_events(struct writer *w, const char *template)
{
	w->t.size = 0;
	expand(w, template);
	assert(!w->t.full);
	if (!w->t.size)
		return;
	if (!w->head_sent)
		mock_stream_head(w->c);
	w->head_sent = true;
	(w->form == &converse ? send_messages : mock_stream_chunk)(w->c, text_slice(&w->t));
}

/* The model writes these tokens, and the provider sends nothing but its pings. */
static void be_silent(struct writer *w, uint64_t tokens)
{
	if (!w->c->request.paced)
		return;
	for (; w->turn->ping_tokens && tokens > w->turn->ping_tokens; tokens -= w->turn->ping_tokens) {
		mock_pace_wait(w->c, w->turn->ping_tokens);
		send_events(w, w->form->ping);
	}
	mock_pace_wait(w->c, tokens);
}

/* A piece never ends inside a UTF-8 character. */
static struct slice take_piece(struct slice *rest, size_t bytes)
{
	struct slice piece = utf8_cut_after(*rest, bytes);

	*rest = slice_after(*rest, piece.size);
	return piece;
}

static void send_block(struct writer *w, const struct block *block)
{
	const struct mock_turn *turn = w->turn;
	const bool held = turn->kind == MOCK_TURN_CALL && w->c->pace.holds_arguments;
	uint64_t tokens_left = turn->output_tokens - turn->thinking_tokens;

	if (!block->piece)
		be_silent(w, tokens_left);
	send_events(w, block->open);
	for (struct slice rest = turn->content; block->piece && rest.size;) {
		uint64_t tokens;

		w->piece = take_piece(&rest, w->c->request.paced ? PACED_PIECE_BYTES : PIECE_BYTES);
		tokens = held ? tokens_left : tokens_left * w->piece.size / (w->piece.size + rest.size);
		tokens_left -= tokens;
		be_silent(w, tokens);
		send_events(w, block->piece);
	}
	send_events(w, block->close);
}

void mock_turn_stream(struct mock_connection *c, const struct mock_turn *turn)
{
	const struct form *form = forms[c->request.path];
	const size_t bytes = EVENTS_BYTES + turn->output_tokens * EVENTS_BYTES_PER_TOKEN;
	struct writer w = {.c = c, .turn = turn, .form = form, .t = text_over(mock_need(malloc(bytes)), bytes)};

	mock_stream_open(c, 0);
	send_events(&w, form->begin);
	if (turn->thinks) {
		send_events(&w, form->thought.open);
		be_silent(&w, turn->thinking_tokens);
		send_events(&w, form->thought.close);
	}
	if (c->request.paced && turn->kind == MOCK_TURN_CALL)
		send_events(&w, form->preface);
	send_block(&w, &form->blocks[turn->kind]);
	if (c->request.include_usage)
		send_events(&w, form->usage);
	send_events(&w, form->end);
	mock_stream_close(c);
	free(w.t.data);
}

void mock_turn_write(struct mock_connection *c, const struct mock_turn *turn)
{
	struct writer w = {.c = c, .turn = turn, .t = mock_body_open(c, EVENTS_BYTES)};

	expand(&w, forms[c->request.path]->whole_search);
	mock_body_finish(c, 200, SLICE_NONE, &w.t);
}
