/* Pages that show kept content leave a large row to the offload thread. */
#include "route/admin/api/admin.h"
#include "route/serve/attempt/tests/models.h"

enum { ROW_BYTES = 2 * OFFLOAD_BYTES };

/* The real one would link the routes of all pages, and the store with them. */
bool page_refuse(struct request *request, unsigned status, struct slice code, struct slice message, struct slice param)
{
	const struct api_error error = api_error_of(status, code, message, param);

	request_refuse(request, &error);
	return false;
}

/* Twins of the receipts and the audit log. */
void page_ask_receipt(struct request *request, struct store_query query, page_found *found)
{
	static char receipt[] = "{\"workspace\":\"default\"}";

	query.json = receipt;
	query.json_size = strlen(receipt);
	found(request, &query);
}

void admin_note(struct request *request, const struct tenancy_note *note, struct slice answer)
{
	assert_false(request->gone);
	assert_string_equal(note->workspace, "default");
	request_answer(request, 200, MEDIA_JSON, slice_of(answer.data, CAPTURE_BYTES / 2));
}

/* The store finds a row that goes on with blanks. */
static void ask(const struct route *route, struct slice beginning)
{
	static const struct key_settings key = {.id = "key", .workspace = "default"};
	struct request *request = client_connect("/v1/responses", "free", "", "");
	char *row = calloc(1, ROW_BYTES + BUFFER_PADDING_BYTES);
	struct store_sealed *sealed;

	memset(row, ' ', ROW_BYTES);
	memcpy(row, beginning.data, beginning.size);
	request->route = route;
	request->key = &key;
	request->argument = SLICE("id");
	route->handle(request);
	sealed = storage.sealed;
	storage.sealed = NULL;
	sealed->found = (struct vault_found){.bytes = row, .size = ROW_BYTES};
	sealed->done(sealed);
	assert_true(request->offloaded);
}

static void check_page(const struct route *route, struct slice row, const char *expected)
{
	uint64_t generation;

	ask(route, row);
	generation = json_generation(calls.worker.json);
	owner_replies();
	assert_contains(client.body, expected);
	assert_int_equal(json_generation(calls.worker.json), generation);
	ask(route, row);
	client_close();
	fixture_settle();
	assert_int_equal(client.status, 0);
}

SPEC(a_large_response_is_read_elsewhere)
{
	const struct route *items = &page_responses_routes[0], *response = &page_responses_routes[2];
	const struct slice row = SLICE("{\"input\":[1],\"response\":{\"id\":2}}");

	check_page(items, row, "\"data\":[1]");
	check_page(response, row, "{\"id\":2}");
	check_page(response, SLICE("{"), "store_failed");
}

SPEC(large_content_is_read_elsewhere)
{
	check_page(admin_content_routes, SLICE("\1\3\3\0\0\0[1][2]"),
		"\"request\":[1],\"request_truncated\":false,\"response\":[2]");
}

SPEC(content_that_ends_in_a_line_break_is_shown_as_json)
{
	check_page(admin_content_routes, SLICE("\1\3\4\0\0\0[1]\n[2]"), "\"request\":[1]\n,\"request_truncated\"");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_large_response_is_read_elsewhere),
		TEST(large_content_is_read_elsewhere),
		TEST(content_that_ends_in_a_line_break_is_shown_as_json),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
