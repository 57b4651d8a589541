/* What counts as a reference, and what only mentions one. JSON is written here with ' for ". */
#include "route/routing/deployments/references.h"

#include "core/buffer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { DOCUMENT_BYTES_MAX = 512, FILES_MAX = 2 };

static struct json_parser *json;
static struct slice files[FILES_MAX];

static struct references find(const char *text, bool is_chat)
{
	static char document[DOCUMENT_BYTES_MAX + BUFFER_PADDING_BYTES];
	struct references found = {.files = files, .files_max = FILES_MAX};
	struct json_error error;
	size_t size = strlen(text);

	assert_true(size < DOCUMENT_BYTES_MAX);
	for (size_t i = 0; i < size; i++)
		document[i] = text[i] == '\'' ? '"' : text[i];
	assert_int_equal(json_parse(json, slice_of(document, size), &error), 0);
	references_find(json, is_chat, &found);
	return found;
}

static void a_file_is_found_wherever_it_stands(void **)
{
	static const char *const requests[] = {"{'instructions':[{'role':'user','content':[{'file_id':'file-1'}]}]}",
		"{'image':{'file_id':'file-1'}}", "{'images':['file-1']}", "{'mask[file_id]':'file-1'}",
		"{'images[0][file_id]':'file-1'}", "{'file_ids[]':'file-1'}", "{'file\\u005fid':'file-1'}",
		"{'new':[[{'newer':{'file_ids':[null,'file-1']}}]]}", "{'item':{'content':[{'file_id':'file-1'}]}}",
		"{'prompt':{'variables':{'metadata':{'type':'input_file','file_id':'file-1'}}}}",
		"{'response':{'input':[{'content':[{'file_id':'file-1'}]}]}}", NULL};

	for (const char *const *request = requests; *request; request++) {
		struct references found = find(*request, false);

		if (found.file_count != 1 || !slice_equal(files[0], SLICE("file-1")) || found.other_field.data)
			fail_msg("%s", *request);
	}
}

static void other_references_are_named_by_their_field(void **)
{
	static const char *const rows[][2] = {{"{'input':[{'image_url':{'url':'gs://b/a'}}]}", "image_url"},
		{"{'image_url[url]':'s3://b/a'}", "image_url"}, {"{'documents':[{'image':'gs://b/a'}]}", "image"},
		{"{'generationConfig':{'outputConfig':{'outputUriPrefix':'gs://b/'}}}", "outputUriPrefix"},
		{"{'outputConfig':{'output_uri_prefix':'gs://b/'}}", "output_uri_prefix"},
		{"{'content':{'parts':[{'file_data':{'file_uri':'gs://b/a'}}]}}", "file_uri"},
		{"{'session':{'tools':[{'vector_store_ids':['vs_1']}]}}", "vector_store_ids"},
		{"{'session':{'prompt':{'id':'pmpt_1'}}}", "prompt"}, {"{'tools':[{'fileSearch':{}}]}", "tools"},
		{"{'input_blob':'https://a.invalid/a'}", "input_blob"}, {"{'conversation':{'id':'c'}}", "conversation"},
		{"{'output_folder':{'url':'https://a.invalid/'}}", "output_folder"},
		{"{'instructions':[{'id':'msg_1'}]}", "item_reference"},
		{"{'messages':[{'audio':{'id':'a'}}]}", "audio"}};

	for (size_t i = 0; i < countof(rows); i++)
		if (!slice_equal(find(rows[i][0], true).other_field, slice_of_string(rows[i][1])))
			fail_msg("%s", rows[i][0]);
}

static void a_mention_is_no_reference(void **)
{
	static const char *const requests[] = {"{'prompt':'gs://b/a','input':['gs://b/a','file-1']}",
		"{'metadata':{'file_id':'file-1'},'metadata[file_id]':'file-1'}",
		"{'tools':[{'parameters':{'default':{'file_id':'a'}},'input_examples':[{'file_id':'a'}]}]}",
		"{'tools':[{'function':{'returns':{'image':'python:3'}}}],'functions':[{'examples':[{'file_id':'a'}]}]}",
		"{'tools':[{'functionDeclarations':[{'response_json_schema':{'default':{'file_id':'a'}}}]}]}",
		"{'contents':[{'parts':[{'toolResponse':{'response':{'container':'a'}}}]}]}",
		"{'new_schema':{'file_id':{'type':'string'}},'file_id':null,'vector_store_ids':[]}",
		"{'messages':[{'content':[{'type':'tool_use','id':'t','input':{'file_id':'a'}}]}]}",
		"{'messages':[{'tool_calls':[{'id':'t','function':{'arguments':{'file_id':'a'}}}]}]}",
		"{'contents':[{'parts':[{'functionResponse':{'id':'t','response':{'file_id':'a'}}}]}]}",
		"{'input':[{'role':'assistant','id':'m','content':[{'annotations':[{'file_id':'a'}]}]}]}",
		"{'input':[{'type':'computer_call','action':{'url':'about:blank'}}]}",
		"{'documents':[{'text':'a','file_id':'a'}]}", "{'prompt':{'variables':{'file_id':'a'}}}",
		"{'item':{'content':[{'type':'input_audio','audio':'AAAA'}]},'image':'data:image/png;base64,AAAA'}",
		"{'':1,'[':'a',']':'a','[]':'a'}", NULL};

	for (const char *const *request = requests; *request; request++) {
		struct references found = find(*request, true);

		if (found.file_count || found.other_field.data)
			fail_msg("%s", *request);
	}
}

static void the_conversation_and_the_items_of_a_session_are_its_own(void **)
{
	const char *event = "{'response':{'conversation':'none','input':[{'type':'item_reference','id':'item_1'}]}}";

	assert_null(find(event, false).other_field.data);
	assert_non_null(find(event, true).other_field.data);
}

static void files_are_counted_behind_other_references_and_beyond_the_room(void **)
{
	struct references found = find("{'container':'c','file_ids':['a','b','c']}", true);

	assert_int_equal(found.file_count, 3);
	assert_true(slice_equal(found.other_field, SLICE("container")) && slice_equal(files[1], SLICE("b")));
}

static void a_field_of_a_form_is_judged_by_itself(void **)
{
	assert_true(references_in_field(SLICE("mask[file_id]"), SLICE("a")));
	assert_true(references_in_field(SLICE("url"), SLICE("gs://b/a")));
	assert_false(references_in_field(SLICE("url"), SLICE("https://a.invalid/a")));
	assert_false(references_in_field(SLICE("prompt"), SLICE("gs://b/a")));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_file_is_found_wherever_it_stands),
		cmocka_unit_test(other_references_are_named_by_their_field),
		cmocka_unit_test(a_mention_is_no_reference),
		cmocka_unit_test(the_conversation_and_the_items_of_a_session_are_its_own),
		cmocka_unit_test(files_are_counted_behind_other_references_and_beyond_the_room),
		cmocka_unit_test(a_field_of_a_form_is_judged_by_itself),
	};
	int failed;

	json = json_parser_open(DOCUMENT_BYTES_MAX);
	failed = cmocka_run_group_tests(tests, NULL, NULL);
	json_parser_close(json);
	return failed;
}
