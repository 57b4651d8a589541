/* The table of usage members tells the truth: a member changes what the gateway reads if, and only if, its row says so.
 */
#include "proto/llm/known/usage.h"

#include "core/buffer.h"
#include "proto/llm/anthropic/anthropic.h"
#include "proto/llm/openai/openai.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { DOCUMENT_BYTES = 2048 };

#define CLAUDE_TOKENS                                                                                                  \
	"'input_tokens':900,'output_tokens':100,'cache_creation_input_tokens':50,'cache_read_input_tokens':60,"        \
	"'cache_creation':{'ephemeral_1h_input_tokens':0,'ephemeral_5m_input_tokens':0}"

/* With ' for ". Each has every member of its API's rows. */
static const char *const samples[API_COUNT] = {
	[API_CHAT_COMPLETIONS] =
		"{'usage':{'prompt_tokens':900,'completion_tokens':100,'total_tokens':1000,'prompt_tokens_details':{"
		"'audio_tokens':0,'cache_write_tokens':0,'cached_tokens':0,'image_tokens':0,'text_tokens':0},"
		"'completion_tokens_details':{'audio_tokens':0,'reasoning_tokens':0,'accepted_prediction_tokens':0,"
		"'rejected_prediction_tokens':0,'text_tokens':0}}}",
	[API_RESPONSES] =
		"{'usage':{'input_tokens':900,'output_tokens':100,'total_tokens':1000,'input_tokens_details':{"
		"'cache_write_tokens':50,'cached_tokens':0,'cache_write_tokens_details':{'ttl_12h_tokens':0,"
		"'ttl_30m_tokens':0}},'output_tokens_details':{'reasoning_tokens':0}}}",
	[API_MESSAGES] = "{'usage':{" CLAUDE_TOKENS ",'output_tokens_details':{'thinking_tokens':0},'server_tool_use':{"
			 "'web_search_requests':0,'web_fetch_requests':0},'service_tier':'standard','speed':'standard',"
			 "'inference_geo':'global','fallback_credit':{'status':{'type':'a','reason':'a','remove_to_"
			 "redeem':'a'}},"
			 "'iterations':[{'type':'advisor_message','model':'a'," CLAUDE_TOKENS "}]}}",
};

/* All that the readers make of a response, as text. */
struct reading {
	char text[512];
};

static void print_usage(struct reading *reading, const struct usage *u, unsigned kind, struct slice model)
{
	size_t size = strlen(reading->text);

	snprintf(reading->text + size, sizeof(reading->text) - size,
		"%u %.*s %lu %lu %lu %lu %lu %u %u %u %u %u %u %lu %d;", kind, (int)model.size,
		model.size ? model.data : "", u->prompt_tokens, u->completion_tokens, u->cached_tokens,
		u->cache_write_tokens, u->reasoning_tokens, u->audio.prompt_tokens, u->audio.completion_tokens,
		u->image.prompt_tokens, u->cache_write_1h_tokens, u->cache_write_12h_tokens, u->web_searches,
		way_pack(u->way), u->unpriced);
}

static struct reading read_document(struct json_parser *json, const char *document, enum api api)
{
	struct reading reading = {""};
	struct usage_items items = {0};
	struct usage usage = {0};
	struct json_error error;
	struct arena_pool pool;
	struct arena arena;

	assert_int_equal(json_parse(json, slice_of_string(document), &error), 0);
	arena_pool_init(&pool, 0);
	arena_init(&arena, &pool, SIZE_MAX);
	if (api == API_MESSAGES) {
		usage = anthropic_read_usage(json, json_first(json, 0), (uint64_t[ANTHROPIC_FIGURES]){0});
		assert_int_equal(anthropic_read_items(json, &arena, &items), 0);
	} else {
		openai_read_usage(json, json_first(json, 0), api == API_RESPONSES, &usage);
	}
	print_usage(&reading, &usage, 0, SLICE(""));
	for (unsigned i = 0; i < items.count; i++)
		print_usage(&reading, &items.list[i].usage, items.list[i].kind, items.list[i].model);
	arena_fini(&arena);
	arena_pool_fini(&pool);
	return reading;
}

static json_ref follow(const struct json_parser *json, const char *path)
{
	json_ref value = json_first(json, 0);

	for (struct slice rest = slice_of_string(path); rest.size && value != JSON_NONE;) {
		if (json_type(json, value) == JSON_ARRAY)
			value = json_first(json, value);
		value = json_member(json, value, slice_cut(&rest, '.'));
	}
	if (value == JSON_NONE)
		fail_msg("The sample lacks %s.", path);
	return value;
}

static void check_row(struct json_parser *json, const struct known_usage *row)
{
	char sample[DOCUMENT_BYTES + BUFFER_PADDING_BYTES] = "", changed[DOCUMENT_BYTES + BUFFER_PADDING_BYTES] = "";
	struct reading before, after;
	struct slice old;

	for (size_t i = 0; samples[row->api][i]; i++)
		sample[i] = (char)(samples[row->api][i] == '\'' ? '"' : samples[row->api][i]);
	before = read_document(json, sample, row->api);
	old = json_raw(json, follow(json, row->path));
	snprintf(changed, DOCUMENT_BYTES, "%.*s%s%s", (int)(old.data - sample), sample,
		old.data[0] == '"'   ? "\"other\""
		: old.data[0] == '0' ? "7"
				     : "1100",
		old.data + old.size);
	after = read_document(json, changed, row->api);
	if ((strcmp(before.text, after.text) != 0) != row->read)
		fail_msg("%s: %s, then %s", row->path, before.text, after.text);
}

static void test_rows(void **)
{
	struct json_parser *json = json_parser_open(DOCUMENT_BYTES);

	assert_non_null(json);
	for (const struct known_usage *row = known_usages; row->path; row++)
		check_row(json, row);
	json_parser_close(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_rows)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
