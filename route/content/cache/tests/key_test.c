/*
 * Properties of the key. Requests are made of random fields that are spelt out in each dialect; a rewriter that knows
 * nothing of them then changes either their spelling or any one of their values. JSON is written with ' for " here.
 */
#include "route/content/cache/key.h"

#include "core/rand.h"
#include "core/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

#define SPEC(test) static void test(void **state __attribute__((unused)))
#define ALL(json) {json, json, json}

enum { SEED = 17, DRAWS = 150, DIALECTS = 3, VARIANTS = 3, TURNS_MAX = 4, BODY_BYTES = 16384, MEMBERS_MAX = 32 };

static const enum api apis[DIALECTS] = {API_CHAT_COMPLETIONS, API_MESSAGES, API_RESPONSES};

/* By dialect; NULL: it cannot say that. */
typedef const char *spellings[DIALECTS];

#define SCHEMA "{'type':'object','properties':{'a':{'const':null},'b':{'enum':[1,true]}}}"
#define TOOL(schema) "'name':'f','description':'d','strict':true,'" schema "':" SCHEMA
#define FORMAT "'name':'n','description':'d','strict':true,'schema':" SCHEMA

/* clang-format off */
static const spellings fields[][VARIANTS] = {
	{ALL("'temperature':0"), ALL("'temperature':0.5")},
	{ALL("'top_p':0.5")},
	{{"'max_tokens':5", "'max_tokens':5", "'max_output_tokens':5"},
	 {"'max_completion_tokens':6", "'max_tokens':6", "'max_output_tokens':6"}},
	{{"'stop':'ab'", "'stop_sequences':['ab']"}, {"'stop':['a','b']", "'stop_sequences':['a','b']"}},
	{{"'tools':[{'type':'function','function':{" TOOL("parameters") "}}]", "'tools':[{" TOOL("input_schema") "}]",
	  "'tools':[{'type':'function'," TOOL("parameters") "}]"}},
	{{"'tool_choice':'none'", "'tool_choice':{'type':'none'}", "'tool_choice':'none'"},
	 {"'tool_choice':'required','parallel_tool_calls':false",
	  "'tool_choice':{'type':'any','disable_parallel_tool_use':true}",
	  "'tool_choice':'required','parallel_tool_calls':false"},
	 {"'tool_choice':{'type':'function','function':{'name':'f'}}", "'tool_choice':{'type':'tool','name':'f'}",
	  "'tool_choice':{'type':'function','name':'f'}"}},
	{{"'response_format':{'type':'json_object'},'verbosity':'low'", NULL,
	  "'text':{'format':{'type':'json_object'},'verbosity':'low'}"},
	 {"'response_format':{'type':'json_schema','json_schema':{" FORMAT "}}",
	  "'output_config':{'format':{'type':'json_schema'," FORMAT "}}",
	  "'text':{'format':{'type':'json_schema'," FORMAT "}}"},
	 {NULL, "'output_config':{'effort':'low'}"}},
	{{"'reasoning_effort':'low'", NULL, "'reasoning':{'effort':'low'}"},
	 {NULL, "'thinking':{'type':'enabled','budget_tokens':1024}"}},
	{ALL("'x-routing-hints':{'priority':'cost','max_latency_ms':5,'prefer_providers':['a']}"),
	 ALL("'x-routing-hints':{'min_quality_score':0.5,'exclude_providers':['a']}"), ALL("'x-fallback-chain':['a']")},
	{{"'n':2,'seed':7,'logprobs':true,'logit_bias':{'1':5,'2':6},'presence_penalty':1"}, {NULL, "'top_k':5"},
	 {NULL, NULL, "'truncation':'auto','service_tier':'flex'"}},
};

static const spellings turns[] = {
	ALL("{'role':'user','content':'ab'}"),
	{"{'role':'user','content':[{'type':'text','text':'a'},{'type':'text','text':'b'}]}",
	 "{'role':'user','content':[{'type':'text','text':'a'},{'type':'text','text':'b'}]}",
	 "{'role':'user','content':[{'type':'input_text','text':'a'},{'type':'input_text','text':'b'}]}"},
	ALL("{'role':'user','content':'a'},{'role':'user','content':'b'}"),
	{"{'role':'assistant','content':'ab'}", "{'role':'assistant','content':[{'type':'text','text':'ab'}]}",
	 "{'role':'assistant','content':[{'type':'output_text','text':'ab'}]}"},
	{"{'role':'user','content':[{'type':'image_url','image_url':{'url':'data:image/png;base64,AA'}}]}",
	 "{'role':'user','content':[{'type':'image','source':{'type':'base64','media_type':'image/png','data':'AA'}}]}",
	 "{'role':'user','content':[{'type':'input_image','image_url':'data:image/png;base64,AA'}]}"},
	{"{'role':'user','content':[{'type':'image_url','image_url':{'url':'u','detail':'low'}}]}", NULL,
	 "{'role':'user','content':[{'type':'input_image','image_url':'u','detail':'low'}]}"},
	{"{'role':'assistant','content':'t','tool_calls':[{'type':'function','id':'c','function':{'name':'f',"
	 "'arguments':'{\\'k\\': 1}'}}]},{'role':'tool','tool_call_id':'c','content':'r'},{'role':'user','content':'q'}",
	 "{'role':'assistant','content':[{'type':'text','text':'t'},{'type':'tool_use','id':'c','name':'f',"
	 "'input':{'k':1}}]},{'role':'user','content':[{'type':'tool_result','tool_use_id':'c','content':'r'},"
	 "{'type':'text','text':'q'}]}",
	 "{'role':'assistant','content':'t'},{'type':'function_call','call_id':'c','name':'f',"
	 "'arguments':'{\\'k\\':1}'},{'type':'function_call_output','call_id':'c','output':'r'},"
	 "{'role':'user','content':'q'}"},
	{NULL, "{'role':'user','content':[{'type':'tool_result','tool_use_id':'c','is_error':true}]}"},
	{"{'role':'user','name':'n','content':'ab'}"},
};
/* clang-format on */

static const char *const irrelevant[] = {"'user':'u'", "'metadata':{'k':'v'}", "'store':true", "'seen':null",
	"'stream_options':{'include_usage':true}", "'prompt_cache_key':'k'", "'safety_identifier':'s'"};

struct draw {
	unsigned variants[countof(fields)]; /* VARIANTS and above: absent */
	unsigned system, turn_count, turns[TURNS_MAX];
};

static struct rand draws;
static struct json_parser *source, *parser;
static const struct cache_caller caller = {.workspace = SLICE_INIT("w"), .model = SLICE_INIT("m")};

static unsigned below(size_t bound)
{
	return (unsigned)rand_below(&draws, bound);
}

static void parse(struct json_parser *json, struct text *text)
{
	struct json_error error;

	for (size_t i = 0; i < text->size; i++)
		if (text->data[i] == '\'')
			text->data[i] = '"';
	if (json_parse(json, text_slice(text), &error))
		fail_msg("no JSON: %.*s", (int)text->size, text->data);
}

static struct draw draw_request(unsigned dialect)
{
	struct draw draw = {.system = below(2), .turn_count = 1 + below(TURNS_MAX)};

	for (size_t f = 0; f < countof(fields); f++) {
		unsigned variant = below(VARIANTS + 1);

		draw.variants[f] = variant < VARIANTS && fields[f][variant][dialect] ? variant : VARIANTS;
	}
	for (unsigned t = 0; t < draw.turn_count; t++)
		do
			draw.turns[t] = below(countof(turns));
		while (!turns[draw.turns[t]][dialect]);
	return draw;
}

/* Into `source`. False: the dialect cannot say it. */
static bool spell(const struct draw *draw, unsigned dialect)
{
	static const spellings openings[] = {{"{'messages':[", "{'messages':[", "{'input':["},
		{"{'messages':[{'role':'system','content':'s'},", "{'system':'s','messages':[",
			"{'instructions':'s','input':["}};
	static char memory[2 * BODY_BYTES];
	struct text body = text_over(memory, BODY_BYTES);

	text_string(&body, openings[draw->system][dialect]);
	for (unsigned t = 0; t < draw->turn_count; t++) {
		if (!turns[draw->turns[t]][dialect])
			return false;
		text_string(&body, turns[draw->turns[t]][dialect]);
		text_char(&body, t + 1 < draw->turn_count ? ',' : ']');
	}
	for (size_t f = 0; f < countof(fields); f++) {
		if (draw->variants[f] == VARIANTS)
			continue;
		if (!fields[f][draw->variants[f]][dialect])
			return false;
		text_char(&body, ',');
		text_string(&body, fields[f][draw->variants[f]][dialect]);
	}
	text_char(&body, '}');
	parse(source, &body);
	return true;
}

/* ---- the rewriter ---- */

struct rewrite {
	json_ref changed, removed; /* JSON_NONE: none */
	bool respells, done;
	struct text out;
};

static void rewrite_value(struct rewrite *r, json_ref value, bool literal);

/* A model reads these as they are written. */
static bool is_literal(json_ref member)
{
	struct slice name = json_key(source, member);

	return slice_starts_with(json_raw(source, member), SLICE("{\"type\":\"object\"")) ||
	       (slice_equal(name, SLICE("input")) && json_type(source, member) == JSON_OBJECT);
}

static void rewrite_members(struct rewrite *r, json_ref container, bool literal)
{
	bool object = json_type(source, container) == JSON_OBJECT;
	json_ref members[MEMBERS_MAX];
	unsigned count = 0, first;

	for (json_ref v = json_first(source, container); v != JSON_NONE; v = json_next(source, v))
		if (v == r->removed)
			r->done = true;
		else
			members[count++] = v;
	first = r->respells && object && !literal ? below(count) : 0;
	for (unsigned i = 0; i < count; i++) {
		json_ref v = members[(first + i) % count];

		text_string(&r->out, i ? ", " : "");
		if (object) {
			text_add(&r->out, json_key_raw(source, v));
			text_char(&r->out, ':');
		}
		rewrite_value(r, v, literal || (object && is_literal(v)));
	}
	if (container == r->changed)
		text_string(&r->out, object ? ",'new':false" : ",'new'");
	if (container == 0 && r->respells) {
		text_char(&r->out, ',');
		text_string(&r->out, irrelevant[below(countof(irrelevant))]);
	}
}

static void rewrite_value(struct rewrite *r, json_ref value, bool literal)
{
	static const char *const others[] = {[JSON_NULL] = "0",
		[JSON_FALSE] = "true",
		[JSON_TRUE] = "false",
		[JSON_INTEGER] = "99",
		[JSON_NUMBER] = "0.51",
		[JSON_STRING] = "'{}'"};
	enum json_type type = json_type(source, value);
	struct slice raw = json_raw(source, value);

	r->done |= value == r->changed;
	if (type >= JSON_ARRAY) {
		text_char(&r->out, raw.data[0]);
		rewrite_members(r, value, literal);
		text_char(&r->out, raw.data[raw.size - 1]);
	} else if (value == r->changed) {
		text_string(&r->out, others[type]);
	} else if (r->respells && type == JSON_STRING && below(2)) {
		text_literal(&r->out, "'\\u00");
		text_hex(&r->out, raw.data + 1, 1);
		text_add(&r->out, slice_after(raw, 2));
	} else {
		text_add(&r->out, raw);
		text_string(
			&r->out, r->respells && !literal && (type == JSON_INTEGER || type == JSON_NUMBER) ? "e0" : "");
	}
}

/* Of `source`, rewritten. */
static bool has_key(struct rewrite *r, unsigned dialect, const struct cache_key *key)
{
	static char memory[2 * BODY_BYTES];
	struct cache_request read;

	r->out = text_over(memory, BODY_BYTES);
	rewrite_value(r, 0, false);
	parse(parser, &r->out);
	return cache_request_read(parser, apis[dialect], &caller, &read) && cache_key_equal(&read.key, key);
}

static struct cache_key key_of(const struct draw *draw, unsigned dialect)
{
	struct cache_request read;

	assert_true(spell(draw, dialect));
	assert_true(cache_request_read(source, apis[dialect], &caller, &read));
	return read.key;
}

/* ---- properties ---- */

SPEC(dialect_order_spelling_and_bookkeeping_change_nothing)
{
	unsigned crossed = 0;

	for (unsigned i = 0; i < 10 * DRAWS; i++) {
		struct draw draw = draw_request(i % DIALECTS);
		struct cache_key key = key_of(&draw, i % DIALECTS);

		for (unsigned dialect = 0; dialect < DIALECTS; dialect++) {
			struct rewrite r = {JSON_NONE, JSON_NONE, .respells = true};

			if (!spell(&draw, dialect))
				continue;
			crossed += dialect != i % DIALECTS;
			if (!has_key(&r, dialect, &key))
				fail_msg("another key: %.*s", (int)r.out.size, r.out.data);
		}
	}
	assert_true(crossed > DRAWS);
}

SPEC(any_value_that_is_changed_added_or_removed_changes_the_key)
{
	for (unsigned i = 0; i < DRAWS; i++) {
		struct draw draw = draw_request(i % DIALECTS);
		struct cache_key key = key_of(&draw, i % DIALECTS);

		for (unsigned change = 1;; change++) {
			struct rewrite r = {.changed = change % 2 ? change / 2 : JSON_NONE,
				.removed = change % 2 ? JSON_NONE : change / 2};
			bool same = has_key(&r, i % DIALECTS, &key);

			if (!r.done)
				break;
			if (same)
				fail_msg("change %u keeps the key: %.*s", change, (int)r.out.size, r.out.data);
		}
	}
}

/* Each draw has one field at most, so that many are near each other. */
SPEC(two_requests_have_one_key_only_if_they_are_one_request)
{
	static struct draw seen[10 * DRAWS];
	static struct cache_key keys[countof(seen)];

	for (unsigned i = 0; i < countof(seen); i++) {
		unsigned kept = below(countof(fields));

		seen[i] = draw_request(i % DIALECTS);
		for (unsigned f = 0; f < countof(fields); f++)
			if (f != kept)
				seen[i].variants[f] = VARIANTS;
		keys[i] = key_of(&seen[i], i % DIALECTS);
		for (unsigned j = 0; j < i; j++)
			assert_int_equal(
				cache_key_equal(&keys[i], &keys[j]), memcmp(&seen[i], &seen[j], sizeof(seen[i])) == 0);
	}
}

/* ---- cases ---- */

static bool read_as(const struct cache_caller *who, const char *json, struct cache_request *read)
{
	static char memory[2 * BODY_BYTES];
	struct text body = text_over(memory, BODY_BYTES);

	text_string(&body, json);
	parse(parser, &body);
	return cache_request_read(parser, API_CHAT_COMPLETIONS, who, read);
}

#define SAYS(text, more) "{'messages':[{'role':'user','content':'" text "'}]" more "}"

SPEC(near_pairs)
{
	static const struct {
		bool same;
		const char *a, *b;
	} pairs[] = {
		{true, SAYS("a", ""),
			SAYS("a", ",'stream':true,'n':1,'tool_choice':'auto','response_format':{'type':'text'}")},
		{false, SAYS("a", ",'logprobs':true"), SAYS("a", ",'logprobs':true,'stream':true")},
		{false, SAYS("a", ",'seed':9007199254740992"), SAYS("a", ",'seed':9007199254740993")},
		{false, SAYS("a", ",'guided_json':{'a':1,'b':1}"), SAYS("a", ",'guided_json':{'b':1,'a':1}")},
		{false, SAYS("a", ",'system':'s'"), SAYS("a", "")},
		{false, SAYS("a", ""), SAYS("a ", "")},
	};
	struct cache_request a, b;

	for (size_t i = 0; i < countof(pairs); i++) {
		assert_true(read_as(&caller, pairs[i].a, &a) && read_as(&caller, pairs[i].b, &b));
		if (cache_key_equal(&a.key, &b.key) != pairs[i].same)
			fail_msg("%s and %s", pairs[i].a, pairs[i].b);
	}
}

/* `spelled` has an @ in the place of the member `strict`. */
static struct cache_key key_with_strict(const char *spelled, unsigned dialect, const char *strict)
{
	static char memory[BODY_BYTES];
	struct text body = text_over(memory, sizeof(memory));
	struct slice rest = slice_of_string(spelled);
	struct cache_request read;

	text_string(&body, apis[dialect] == API_RESPONSES ? "{'input':" : "{'messages':");
	text_literal(&body, "[{'role':'user','content':'a'}],");
	text_add(&body, slice_cut(&rest, '@'));
	text_string(&body, strict);
	text_add(&body, rest);
	text_char(&body, '}');
	parse(source, &body);
	assert_true(cache_request_read(source, apis[dialect], &caller, &read));
	return read.key;
}

SPEC(strict_that_is_left_out_means_what_its_api_says)
{
	enum { FORMS = 3, LAX = 0, STRICT, OWN_DEFAULT, OTHER_DEFAULT };
	static const char *const forms[FORMS] = {"", ",'strict':false", ",'strict':true"};
	static const struct {
		spellings spelled;
		unsigned left_out[DIALECTS];
	} places[] = {
		{{"'tools':[{'type':'function','function':{'name':'f','parameters':{}@}}]",
			 "'tools':[{'name':'f','input_schema':{}@}]",
			 "'tools':[{'type':'function','name':'f','parameters':{}@}]"},
			{LAX, LAX, OWN_DEFAULT}},
		{{"'response_format':{'type':'json_schema','json_schema':{'schema':{}@}}",
			 "'output_config':{'format':{'type':'json_schema','schema':{}@}}",
			 "'text':{'format':{'type':'json_schema','schema':{}@}}"},
			{LAX, OTHER_DEFAULT, OWN_DEFAULT}},
	};

	for (size_t p = 0; p < countof(places); p++) {
		struct cache_key keys[DIALECTS * FORMS];
		unsigned meanings[countof(keys)];

		for (unsigned i = 0; i < countof(keys); i++) {
			unsigned dialect = i / FORMS, form = i % FORMS;

			keys[i] = key_with_strict(places[p].spelled[dialect], dialect, forms[form]);
			meanings[i] = form == 0 ? places[p].left_out[dialect] : form == 1 ? LAX : STRICT;
			for (unsigned j = 0; j < i; j++)
				assert_int_equal(cache_key_equal(&keys[i], &keys[j]), meanings[i] == meanings[j]);
		}
	}
}

SPEC(the_context_has_the_caller_and_lacks_the_question)
{
	const struct slice x = SLICE("x");
	const struct cache_caller others[] = {{.workspace = x}, {.endpoint = x}, {.model = x}, {.options = x}},
				  nobody = {.model = SLICE_NONE};
	struct cache_request a, b;

	assert_true(read_as(&nobody, SAYS("a", ""), &a) && read_as(&nobody, SAYS("b", ""), &b));
	assert_true(cache_key_equal(&a.context, &b.context) && slice_equal(b.question, SLICE("b")));
	for (size_t i = 0; i < countof(others); i++)
		assert_true(read_as(&others[i], SAYS("a", ""), &b) && !cache_key_equal(&a.context, &b.context));
	assert_true(read_as(&caller, SAYS("a'},{'role':'assistant','content':'b", ""), &b));
	assert_null(b.question.data);
}

SPEC(what_a_provider_acts_on_has_no_key)
{
	struct cache_request read;

	assert_false(read_as(&caller, SAYS("a", ",'web_search_options':{}"), &read));
	assert_false(read_as(&caller, SAYS("a", ",'tools':[{'type':'mcp'}]"), &read));
	assert_false(read.is_too_new);
}

/* The memo names runs in chains of 64. Each turn is longer than the last, and sometimes changes an earlier message. */
SPEC(a_memo_changes_no_key_of_a_very_long_conversation)
{
	enum { MESSAGES = 150, BYTES = MESSAGES * (MEMO_RUN_BYTES + 64) };
	static char memory[BYTES + BODY_BYTES], letters[MESSAGES];
	struct json_parser *json = json_parser_open(BYTES);
	struct cache_caller remembering = caller;
	unsigned within = 0, beyond = 0;

	remembering.memo = memo_name_of(memo_open(MEMO_FOR_VALUES, 0), caller.workspace, 0, 0);
	memset(letters, 'a', sizeof(letters));
	for (unsigned count = 1; count <= MESSAGES; count += 1 + below(3)) {
		struct text body = text_over(memory, BYTES);
		struct cache_request with, without;

		letters[below(MESSAGES)] = (char)('a' + below(3));
		for (unsigned i = 0; i < count; i++) {
			text_string(&body, i ? ",{'role':" : "{'messages':[{'role':");
			text_string(&body, i % 3 ? "'user','content':'" : "'assistant','content':'");
			for (unsigned left = i % 7 == 3 ? 9 : MEMO_RUN_BYTES; left; left--)
				text_char(&body, letters[i]);
			text_literal(&body, "'}");
		}
		text_literal(&body, "]}");
		parse(json, &body);
		remembering.new_bytes_max = 1 + below(16 * MEMO_RUN_BYTES);
		if (cache_request_read(json, API_CHAT_COMPLETIONS, &remembering, &with)) {
			within += body.size > remembering.new_bytes_max;
		} else {
			assert_true(with.is_too_new);
			beyond++;
			remembering.new_bytes_max = 0;
			assert_true(cache_request_read(json, API_CHAT_COMPLETIONS, &remembering, &with));
		}
		assert_true(cache_request_read(json, API_CHAT_COMPLETIONS, &caller, &without));
		assert_true(
			cache_key_equal(&with.key, &without.key) && cache_key_equal(&with.context, &without.context));
	}
	assert_true(memo_lookups(remembering.memo.memo, MEMO_HIT) > MESSAGES / 4);
	assert_true(within > 5 && beyond > 5);
	memo_close(remembering.memo.memo);
	json_parser_close(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(dialect_order_spelling_and_bookkeeping_change_nothing),
		cmocka_unit_test(any_value_that_is_changed_added_or_removed_changes_the_key),
		cmocka_unit_test(two_requests_have_one_key_only_if_they_are_one_request),
		cmocka_unit_test(near_pairs),
		cmocka_unit_test(strict_that_is_left_out_means_what_its_api_says),
		cmocka_unit_test(the_context_has_the_caller_and_lacks_the_question),
		cmocka_unit_test(what_a_provider_acts_on_has_no_key),
		cmocka_unit_test(a_memo_changes_no_key_of_a_very_long_conversation),
	};
	int failed;

	print_message("seed %d\n", SEED);
	rand_seed(&draws, SEED);
	source = json_parser_open(BODY_BYTES);
	parser = json_parser_open(BODY_BYTES);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	json_parser_close(source);
	json_parser_close(parser);
	return failed;
}
