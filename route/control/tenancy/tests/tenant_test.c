/* Tenants as rows: what is printed is read back the same, and what cannot be read is nothing. JSON documents as trees.
 */
#include "core/buffer.h"
#include "route/control/tenancy/tenant.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

enum { ROW_BYTES = 65536, LONG_LIST = 12000 };

struct fixture {
	struct json_parser *json;
	char bytes[ROW_BYTES + BUFFER_PADDING_BYTES];
};

static int set_up(void **state)
{
	struct fixture *f = calloc(1, sizeof(*f));

	*state = f;
	if (f)
		f->json = json_parser_open(ROW_BYTES);
	return f && f->json ? 0 : -1;
}

static int tear_down(void **state)
{
	struct fixture *f = *state;

	json_parser_close(f->json);
	free(f);
	return 0;
}

static struct slice pad(struct fixture *f, const char *row)
{
	size_t size = strlen(row);

	assert_true(size <= ROW_BYTES);
	memcpy(f->bytes, row, size);
	memset(f->bytes + size, 0, BUFFER_PADDING_BYTES);
	return slice_of(f->bytes, size);
}

#define META                                                                                                           \
	"\"meta\":{\"created_ns\":1,\"updated_ns\":2,\"revoked_ns\":0,\"previous_until_ns\":4,\"secret_sha256\":"      \
	"\"0101010101010101010101010101010101010101010101010101010101010101\",\"previous_sha256\":"                    \
	"\"0202020202020202020202020202020202020202020202020202020202020202\",\"secret_prefix\":\"gw_virt_abcd\"}"

static const struct {
	enum tenant_kind kind;
	const char *id, *settings, *printed; /* printed NULL: as it was */
} rows[] = {
	{TENANT_KEY, "vk_01M7ZBMTR23M8R86A5EV85SPTE",
		"{\"name\":\"n\",\"workspace\":\"w\",\"team\":\"t\",\"environment\":\"prod\",\"models\":[\"a/"
		"*\",\"b\"],"
		"\"endpoints\":[\"*\"],\"scopes\":[\"chat\",\"receipts\"],\"limits\":{\"rpm\":1,\"rph\":2,\"rpd\":3,"
		"\"tpm\":4,"
		"\"concurrency\":5,\"smooth\":true},\"budget\":{\"daily_usd\":0.000000001,\"weekly_usd\":2.5,"
		"\"monthly_usd\":null,\"per_request_usd\":1000,\"reserve_output_tokens\":7},\"allow_ips\":[\"10.0.0.0/"
		"8\","
		"\"::1\"],\"expires_at\":\"2199-01-31T12:00:00.000000Z\",\"tags\":{\"a\":\"1\",\"\\\"b\\\"\":\"\"},"
		"\"disabled\":true}",
		NULL},
	{TENANT_KEY, "vk_1", "{\"name\":\"least\"}",
		"{\"name\":\"least\",\"workspace\":\"default\",\"team\":null,\"environment\":null,\"models\":[\"*\"],"
		"\"endpoints\":[\"*\"],\"scopes\":[\"chat\",\"responses\",\"embeddings\",\"moderations\",\"images\","
		"\"audio\","
		"\"models\",\"endpoints\",\"receipts\"],\"limits\":{\"rpm\":0,\"rph\":0,\"rpd\":0,\"tpm\":0,"
		"\"concurrency\":0,"
		"\"smooth\":false},\"budget\":{\"daily_usd\":null,\"weekly_usd\":null,\"monthly_usd\":null,"
		"\"per_request_usd\":null,\"reserve_output_tokens\":null},\"allow_ips\":[],\"expires_at\":null,"
		"\"tags\":{},"
		"\"disabled\":false}"},
	{TENANT_TEAM, "t", "{\"id\":\"t\"}",
		"{\"id\":\"t\",\"workspace\":\"default\",\"budget\":{\"daily_usd\":null,\"weekly_usd\":null,\"monthly_"
		"usd\":null,"
		"\"per_request_usd\":null,\"reserve_output_tokens\":null},\"limits\":{\"rpm\":0,\"rph\":0,\"rpd\":0,"
		"\"tpm\":0,"
		"\"concurrency\":0,\"smooth\":false}}"},
	{TENANT_TOKEN, "tok_1",
		"{\"name\":\"ci\",\"role\":\"billing\",\"allow_ips\":[\"127.0.0.1\"],\"expires_at\":null}", NULL},
};

static bool is_ordered_subset(struct slice wanted, struct slice printed)
{
	while (wanted.size) {
		size_t size = strcspn(wanted.data, "{},");
		const char *at;

		if (!size) {
			wanted = slice_after(wanted, 1);
			continue;
		}
		do {
			at = printed.data;
			if (!printed.size)
				return false;
			printed = slice_after(printed, strcspn(at, "{},") + 1);
		} while (strcspn(at, "{},") != size || memcmp(at, wanted.data, size) != 0);
		wanted = slice_after(wanted, size);
	}
	return true;
}

/* A printed row has every expected member. It may have more, so that a new field or kind of limit changes nothing here.
 */
static void rows_come_back(void **state)
{
	struct fixture *f = *state;
	char row[ROW_BYTES], expected[ROW_BYTES], memory[ROW_BYTES];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		struct text printed = text_over(memory, sizeof(memory));
		struct tenant *tenant;

		snprintf(row, sizeof(row), "{" META ",\"settings\":%s}", rows[i].settings);
		snprintf(expected, sizeof(expected), "{" META ",\"settings\":%s}",
			rows[i].printed ? rows[i].printed : rows[i].settings);
		tenant = tenant_read_row(rows[i].kind, slice_of_string(rows[i].id), f->json, pad(f, row));
		assert_non_null(tenant);
		tenant_print_row(tenant, &printed);
		text_char(&printed, '\0');
		if (!is_ordered_subset(slice_of_string(expected), slice_of_string(memory)))
			fail_msg("%s lacks something of %s", memory, expected);
		tenant_give(&tenant);
		tenant = tenant_read_row(rows[i].kind, slice_of_string(rows[i].id), f->json, pad(f, memory));
		assert_non_null(tenant);
		assert_string_equal(tenant->id, rows[i].id);
		if (rows[i].kind == TENANT_KEY) {
			assert_string_equal(tenant->item.key.id, rows[i].id);
			assert_int_equal(tenant->item.key.secret_sha256[31], 1);
			assert_int_equal(tenant->item.key.previous_until_ns, 4);
		}
		tenant_give(&tenant);
	}
}

static void others_do_not(void **state)
{
	static const char *const wrong[] = {
		"",
		"{",
		"[]",
		"{}",
		"{" META "}",
		"{\"settings\":{\"name\":\"n\"},\"meta\":{\"created_ns\":-1}}",
		"{" META ",\"settings\":{\"name\":\"n\",\"scopes\":[\"later\"]}}",
		"{" META ",\"settings\":{\"name\":1}}",
		"{" META ",\"settings\":{\"name\":\"n\",\"name\":\"m\"}}",
		"{" META ",\"settings\":{\"name\":\"n\",\"limits\":{\"rpm\":\"1\"}}}",
		"{" META ",\"settings\":{\"name\":\"n\\u0000\"}}",
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		if (tenant_read_row(TENANT_KEY, SLICE("vk_1"), f->json, pad(f, wrong[i])))
			fail_msg("row %zu was read", i);
}

#define LOST_ZONE "\"time_zone\":\"Europe/Atlantis\""

/* Whoever makes a rule stricter adds a row here. */
static const struct {
	enum tenant_kind kind;
	const char *settings, *path, *printed;
} outdated[] = {
	{TENANT_WORKSPACE, "\"id\":\"w\",\"users\":{\"header\":\"X-Gateway-Key\"}", "users.header",
		"\"header\":\"X-Gateway-Key\",\"from_body\":false,\"required\":false"},
	{TENANT_WORKSPACE, "\"id\":\"w\",\"users\":{\"header\":\"x-litellm-api-key\",\"required\":true}", "users.header",
		"\"header\":\"x-litellm-api-key\",\"from_body\":false,\"required\":true"},
	{TENANT_WORKSPACE, "\"id\":\"w\",\"users\":{\"header\":\"x-goog-api-key\",\"budget\":{\"daily_usd\":1}}",
		"users.header", "\"header\":\"x-goog-api-key\",\"from_body\":false,\"required\":false"},
	{TENANT_KEY, "\"name\":\"n\",\"budget\":{" LOST_ZONE "}", "budget.time_zone", LOST_ZONE},
	{TENANT_TEAM, "\"id\":\"w\",\"budget\":{" LOST_ZONE "}", "budget.time_zone", LOST_ZONE},
	{TENANT_WORKSPACE, "\"id\":\"w\",\"users\":{\"budget\":{" LOST_ZONE "}}", "users.budget.time_zone", LOST_ZONE},
	{TENANT_WORKSPACE, "\"id\":\"w\",\"tag_budgets\":[{\"tag\":\"a=b\",\"budget\":{" LOST_ZONE "}}]",
		"tag_budgets.budget.time_zone", LOST_ZONE},
	{TENANT_PROJECT,
		"\"id\":\"w\",\"endpoints\":[{\"slug\":\"s\",\"rules\":[{\"when\":{\"time_of_day\":"
		"\"22:00-06:00 Europe/Atlantis\"},\"use\":{\"model\":\"m\"}}]}]",
		"endpoints.rules.when.time_of_day", "\"22:00-06:00 Europe/Atlantis\""},
};

static struct tenant *read_outdated(struct fixture *f, size_t i)
{
	char row[ROW_BYTES];

	snprintf(row, sizeof(row), "{" META ",\"settings\":{%s}}", outdated[i].settings);
	return tenant_read_row(outdated[i].kind, SLICE("w"), f->json, pad(f, row));
}

/* Reads a tenant's own settings as input, and returns the number of complaints. */
static unsigned complaints_of(struct fixture *f, const struct tenant *tenant, const struct tenant *before)
{
	struct json_config *document = calloc(1, sizeof(*document));
	struct config_memory memory;
	struct config_report report;
	struct config_node *tree;

	assert_non_null(document);
	config_memory_init(&memory, 1 << 20);
	config_report_init(&report, &memory);
	document->memory = &memory;
	document->report = &report;
	tree = tenant_tree(tenant->kind, &tenant->item, f->json, document);
	assert_non_null(tree);
	tenant_release(tenant_read_change(tenant->kind, tree, document, before));
	config_memory_fini(&memory);
	free(document);
	return report.count;
}

static void outdated_values_stay_but_are_no_input(void **state)
{
	struct fixture *f = *state;
	char row[ROW_BYTES];

	for (size_t i = 0; i < sizeof(outdated) / sizeof(outdated[0]); i++) {
		struct tenant *tenant = read_outdated(f, i), *copy;
		struct text printed = text_over(row, sizeof(row));

		if (!tenant)
			fail_msg("row %zu was not read", i);
		copy = tenant_copy(tenant, f->json);
		assert_non_null(copy);
		assert_non_null(copy->outdated);
		assert_string_equal(copy->outdated->path, outdated[i].path);
		tenant_print_row(copy, &printed);
		assert_true(slice_contains(text_slice(&printed), slice_of_string(outdated[i].printed)));
		assert_int_equal(complaints_of(f, copy, tenant), 0);
		assert_int_equal(complaints_of(f, copy, NULL), 1);
		tenant_give(&copy);
		tenant_give(&tenant);
	}
}

/* No header's name has a space. */
static void a_header_with_a_key_is_unused_and_lifts_nothing(void **state)
{
	for (size_t i = 0; i < 3; i++) {
		struct tenant *tenant = read_outdated(*state, i);

		assert_non_null(tenant);
		assert_non_null(strchr(tenant->item.workspace.users.header, ' '));
		assert_int_equal(tenant->item.workspace.users.required, i > 0);
		tenant_give(&tenant);
	}
}

static void an_unreadable_row_tells_its_field_and_cause(void **state)
{
	static const char *const cases[][2] = {
		{"\"users\":{\"required\":\"later\"}}}", "at users.required, required: "},
		{"\"alerts\":{\"webhook_url\":\"ftp://host/secret\"}}}",
			"at alerts.webhook_url, webhook_url: the value is invalid (expected an http:// or https:// URL)"},
		{"\"users\":{\"header\":\"a b\"}}}", "at users.header, header: the value is invalid"},
		{"\"budget\":{\"time_zone\":\"../UTC\"}}}", "at budget.time_zone, time_zone: the value is invalid"},
		{"", "the row is damaged"},
	};
	struct fixture *f = *state;
	char row[ROW_BYTES];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		char cause[CONFIG_COMPLAINT_BYTES] = {0};
		struct text why = text_over(cause, sizeof(cause) - 1);

		snprintf(row, sizeof(row), "{" META ",\"settings\":{\"id\":\"w\",%s", cases[i][0]);
		assert_null(tenant_read_row(TENANT_WORKSPACE, SLICE("w"), f->json, pad(f, row)));
		tenant_explain_row(TENANT_WORKSPACE, f->json, pad(f, row), &why);
		if (!slice_starts_with(text_slice(&why), slice_of_string(cases[i][1])))
			fail_msg("case %zu: %s", i, cause);
	}
}

/* As long as what a body of the admin API may hold. */
static void long_lists_come_back(void **state)
{
	struct fixture *f = *state;
	struct text row = text_over(f->bytes, ROW_BYTES);
	struct tenant *tenant;

	text_literal(&row, "{" META ",\"settings\":{\"name\":\"n\",\"models\":[");
	for (unsigned i = 0; i < LONG_LIST; i++)
		text_string(&row, i ? ",\"t*\"" : "\"t*\"");
	text_literal(&row, "]}}");
	assert_false(row.full);
	memset(f->bytes + row.size, 0, BUFFER_PADDING_BYTES);
	tenant = tenant_read_row(TENANT_KEY, SLICE("vk_1"), f->json, text_slice(&row));
	assert_non_null(tenant);
	assert_int_equal(tenant->item.key.models.count, LONG_LIST);
	tenant_give(&tenant);
}

static void merge_changes_two_levels(void **state)
{
	static const struct {
		const char *target, *patch, *name, *value; /* NULL: it is not there, or null */
	} table[] = {
		{"{\"name\":\"a\"}", "{\"name\":\"b\"}", "name", "b"},
		{"{\"name\":\"a\",\"team\":\"t\"}", "{\"team\":null}", "team", NULL},
		{"{\"name\":\"a\",\"team\":\"t\"}", "{}", "team", "t"},
		{"{\"name\":\"a\"}", "{\"team\":\"t\"}", "team", "t"},
	};
	struct fixture *f = *state;

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		struct json_config *document = calloc(1, sizeof(*document));
		struct config_memory memory;
		struct config_report report;
		struct config_node *target, *patch;
		struct json_error error;
		const struct config_node *found;

		assert_non_null(document);
		config_memory_init(&memory, 1 << 20);
		config_report_init(&report, &memory);
		document->memory = &memory;
		document->report = &report;
		assert_int_equal(json_parse(f->json, pad(f, table[i].target), &error), 0);
		target = json_config_read(document, f->json, 0);
		assert_int_equal(json_parse(f->json, pad(f, table[i].patch), &error), 0);
		patch = json_config_read(document, f->json, 0);
		assert_non_null(target);
		assert_non_null(patch);
		json_config_merge(target, patch);
		found = config_member(target, table[i].name);
		assert_int_equal(config_is_null(found), !table[i].value);
		if (table[i].value)
			assert_string_equal(found->text.data, table[i].value);
		config_memory_fini(&memory);
		free(document);
	}
}

/* Releases wrote the default into every row. */
static void a_stored_default_is_nobodys_choice(void **state)
{
	static const struct {
		const char *budget;
		uint32_t set_tokens;
	} table[] = {
		{"\"reserve_output_tokens\":1024", 0},
		{"\"reserve_output_tokens\":7", 7},
		{"\"reserve_output_tokens\":1024,\"reserve_output_set\":true", 1024},
		{"\"reserve_output_tokens\":1024,\"reserve_output_set\":false", 0},
		{"\"reserve_output_tokens\":null", 0},
	};
	struct fixture *f = *state;
	char row[ROW_BYTES];

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
		struct tenant *tenant, *copy;

		snprintf(row, sizeof(row), "{" META ",\"settings\":{\"name\":\"n\",\"budget\":{%s}}}", table[i].budget);
		tenant = tenant_read_row(TENANT_KEY, SLICE("vk_1"), f->json, pad(f, row));
		assert_non_null(tenant);
		assert_int_equal(tenant->item.key.budget.reserve_output_tokens, table[i].set_tokens);
		assert_false(tenant->meta.unknown.any);
		copy = tenant_copy(tenant, f->json); /* through a row of this release */
		assert_int_equal(copy->item.key.budget.reserve_output_tokens, table[i].set_tokens);
		tenant_give(&copy);
		tenant_give(&tenant);
	}
}

/* Up to 0.6.0 a person's budget replaced the inherited one. 0.7.0 called its models `bounds`. */
static void a_row_of_an_earlier_release_keeps_its_meaning(void **state)
{
	static const char row[] =
		"{\"meta\":{\"alert_guarded\":true,\"auto_reload_guarded\":false},\"settings\":{\"id\":\"t\",\"users\":"
		"{\"budget\":{\"monthly_usd\":9,\"bounds\":[{\"match\":\"m\",\"daily_usd\":1}],\"models\":[]}}}}";
	struct fixture *f = *state;
	struct tenant *stored = tenant_read_row(TENANT_TEAM, SLICE("t"), f->json, pad(f, row)), *rewritten;

	assert_non_null(stored);
	assert_false(stored->meta.unknown.any);
	rewritten = tenant_copy(stored, f->json);
	for (int i = 0; i < 2; i++) {
		const struct budget_settings *budget = &(i ? rewritten : stored)->item.team.users.budget;

		assert_int_equal(budget->unlimited, ((1u << PERSON_AMOUNTS) - 1) & ~(1u << BUDGET_MONTHLY));
		assert_int_equal(budget->model_count, 1);
		assert_string_equal(budget->models->match, "m");
	}
	tenant_give(&stored);
	tenant_give(&rewritten);
}

static void every_set_of_scopes_comes_back(void **state)
{
	enum { ALL = 2 * SCOPE_RERANK - 1 };
	struct fixture *f = *state;
	char row[ROW_BYTES];
	struct tenant *key = tenant_read_row(TENANT_KEY, SLICE("vk_1"), f->json,
		pad(f,
			"{" META ",\"settings\":{\"name\":\"n\",\"scopes\":[\"chat\",\"responses\",\"embeddings\","
			"\"moderations\",\"images\",\"audio\",\"models\",\"endpoints\",\"receipts\"]}}"));

	assert_non_null(key);
	assert_int_equal(key->item.key.scopes, ALL); /* as 0.1.1 stored a key that may do everything */
	for (uint32_t scopes = 0; scopes <= ALL; scopes++) {
		struct text printed = text_over(row, sizeof(row));
		struct tenant *read;

		key->item.key.scopes = scopes;
		tenant_print_row(key, &printed);
		text_char(&printed, '\0');
		assert_null(strstr(row, "\"rerank\"")); /* it lies in `exact` */
		read = tenant_read_row(TENANT_KEY, SLICE("vk_1"), f->json, pad(f, row));
		assert_non_null(read);
		assert_int_equal(read->item.key.scopes, scopes);
		tenant_give(&read);
	}
	tenant_give(&key);
}

/* Releases up to 0.6.0 stored such a row. */
static void a_bound_token_has_the_expiry_of_exact(void **state)
{
	struct fixture *f = *state;
	char row[ROW_BYTES] = "{" META ",\"settings\":{\"name\":\"n\",\"role\":\"admin\",\"teams\":[\"t\"],"
			      "\"expires_at\":\"1970-01-01T00:00:01Z\"},"
			      "\"exact\":{\"expires_at\":\"1970-01-01T00:00:07Z\"}}";

	for (unsigned round = 0; round < 2; round++) {
		struct tenant *token = tenant_read_row(TENANT_TOKEN, SLICE("tok_1"), f->json, pad(f, row));
		struct text printed = text_over(row, sizeof(row));

		assert_non_null(token);
		assert_int_equal(token->item.token.expires_at_ns, 7000000000);
		tenant_print_row(token, &printed);
		text_char(&printed, '\0');
		tenant_give(&token);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(rows_come_back, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_stored_default_is_nobodys_choice, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_row_of_an_earlier_release_keeps_its_meaning, set_up, tear_down),
		cmocka_unit_test_setup_teardown(every_set_of_scopes_comes_back, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_bound_token_has_the_expiry_of_exact, set_up, tear_down),
		cmocka_unit_test_setup_teardown(others_do_not, set_up, tear_down),
		cmocka_unit_test_setup_teardown(outdated_values_stay_but_are_no_input, set_up, tear_down),
		cmocka_unit_test_setup_teardown(a_header_with_a_key_is_unused_and_lifts_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(an_unreadable_row_tells_its_field_and_cause, set_up, tear_down),
		cmocka_unit_test_setup_teardown(long_lists_come_back, set_up, tear_down),
		cmocka_unit_test_setup_teardown(merge_changes_two_levels, set_up, tear_down),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
