/* The table of routes: where methods and paths lead. */
#include "route/gateway/service.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <cmocka.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static void paths_lead_somewhere(void **state)
{
	static const struct {
		enum http_method method;
		const char *path;
		const char *pattern;
		const char *argument;
	} table[] = {
		{HTTP_POST, "/v1/chat/completions", NULL, NULL},
		{HTTP_POST, "/v1/completions", NULL, NULL},
		{HTTP_POST, "/v1/embeddings", NULL, NULL},
		{HTTP_POST, "/v1/moderations", NULL, NULL},
		{HTTP_POST, "/v1/images/generations", NULL, NULL},
		{HTTP_POST, "/v1/audio/speech", NULL, NULL},
		{HTTP_POST, "/v1/audio/transcriptions", NULL, NULL},
		{HTTP_GET, "/v1/models", NULL, NULL},
		{HTTP_HEAD, "/v1/models", NULL, NULL},
		{HTTP_GET, "/v1/models/openai/gpt", "/v1/models/**", "openai/gpt"},
		{HTTP_GET, "/v1/models/openai%2Fgpt", "/v1/models/**", "openai%2Fgpt"},
		{HTTP_GET, "/v1/receipts/req_1", "/v1/receipts/**", "req_1"},
		{HTTP_GET, "/healthz", NULL, NULL},
		{HTTP_GET, "/readyz", NULL, NULL},
		{HTTP_GET, "/metrics", NULL, NULL},
		{HTTP_GET, "/admin/status", NULL, NULL},
		{HTTP_GET, "/admin/receipts", NULL, NULL},
		{HTTP_GET, "/admin/receipts/req_1", "/admin/receipts/**", "req_1"},
		{HTTP_GET, "/admin/deployments", NULL, NULL},
		{HTTP_POST, "/admin/deployments/disable", NULL, NULL},
		{HTTP_POST, "/admin/deployments/enable", NULL, NULL},
		{HTTP_GET, "/admin/receipts/req_1/content", "/admin/receipts/*/content", "req_1"},
		{HTTP_GET, "/admin/receipts/a/b/content", "/admin/receipts/**", "a/b/content"},
		{HTTP_GET, "/admin/workspaces/w/balance", "/admin/workspaces/*/balance", "w"},
		{HTTP_GET, "/admin/workspaces/balance", "/admin/workspaces/*", "balance"},
		{HTTP_GET, "/admin/alerts", NULL, NULL},
		{HTTP_PATCH, "/admin/alerts", NULL, NULL},
		{HTTP_POST, "/admin/deployments/reset", NULL, NULL},
		{HTTP_GET, "/admin/routing", NULL, NULL},
		{HTTP_PATCH, "/admin/routing", NULL, NULL},
		{HTTP_POST, "/chat/completions", "/v1/chat/completions", NULL},
		{HTTP_GET, "/responses/resp_1/input_items", "/v1/responses/*/input_items", "resp_1"},
		{HTTP_POST, "/openai/responses", "/v1/responses", NULL},
		{HTTP_GET, "/openai/v1/models/a/b", "/v1/models/**", "a/b"},
		{HTTP_GET, "/health/readiness", "/readyz", NULL},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		struct route_match match = service_find_route(table[i].method, slice_of_string(table[i].path));

		assert_non_null(match.route);
		assert_string_equal(match.route->path.data, table[i].pattern ? table[i].pattern : table[i].path);
		assert_int_equal(match.route->method, table[i].method == HTTP_HEAD ? HTTP_GET : table[i].method);
		assert_true(slice_equal(match.argument, slice_of_string(table[i].argument)));
	}
}

static void a_deployment_names_the_model(void **state)
{
	static const char *const table[][3] = {
		{"/openai/deployments/gpt/chat/completions", "gpt", "/v1/chat/completions"},
		{"/openai/deployments/openai/gpt/completions", "openai/gpt", "/v1/completions"},
		{"/openai/deployments/accounts/a/models/b/embeddings", "accounts/a/models/b", "/v1/embeddings"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		struct route_match match = service_find_route(HTTP_POST, slice_of_string(table[i][0]));

		assert_true(slice_equal(match.deployment, slice_of_string(table[i][1])));
		assert_string_equal(match.route->path.data, table[i][2]);
	}
}

static void others_lead_nowhere(void **state)
{
	static const struct {
		enum http_method method;
		const char *path;
		unsigned allowed;
	} table[] = {
		{HTTP_GET, "", 0},
		{HTTP_GET, "/v1", 0},
		{HTTP_POST, "/v1/chat/completions/", 0},
		{HTTP_POST, "/v1/chat", 0},
		{HTTP_GET, "/v1/models/", 0},
		{HTTP_GET, "/V1/models", 0},
		{HTTP_GET, "/v1/chat/completions", 1u << HTTP_POST},
		{HTTP_HEAD, "/v1/embeddings", 1u << HTTP_POST},
		{HTTP_METHOD_OTHER, "/v1/embeddings", 1u << HTTP_POST},
		{HTTP_POST, "/v1/models", 1u << HTTP_GET},
		{HTTP_DELETE, "/v1/models/a", 1u << HTTP_GET},
		{HTTP_POST, "/healthz", 1u << HTTP_GET},
		{HTTP_GET, "/embeddings", 1u << HTTP_POST},
		{HTTP_GET, "/openai/deployments/a/embeddings", 1u << HTTP_POST},
		{HTTP_GET, "/openai/admin/status", 0},
		{HTTP_GET, "/openai/metrics", 0},
		{HTTP_GET, "/v1/v1/models", 0},
		{HTTP_POST, "/openai/deployments//embeddings", 0},
		{HTTP_GET, "/openai/deployments/a/receipts/req_1", 0},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		struct route_match match = service_find_route(table[i].method, slice_of_string(table[i].path));

		assert_null(match.route);
		assert_int_equal(match.allowed, table[i].allowed);
	}
}

static void doors_lead_to_their_part(void **state)
{
	static const struct {
		const char *path;
		enum http_method method;
		bool clients, admin;
	} table[] = {
		{"/admin/status", HTTP_GET, false, true},
		{"/admin/receipts/req_1", HTTP_GET, false, true},
		{"/admin/receipts", HTTP_DELETE, false, true},
		{"/admin/nothing", HTTP_GET, false, true},
		{"/admin", HTTP_GET, false, true},
		{"/administration", HTTP_GET, true, false},
		{"/v1/models", HTTP_GET, true, false},
		{"/v1/chat/completions", HTTP_POST, true, false},
		{"/v1/receipts/req_1", HTTP_GET, true, false},
		{"/healthz", HTTP_GET, true, true},
		{"/readyz", HTTP_HEAD, true, true},
		{"/metrics", HTTP_GET, true, true},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(table); i++) {
		struct slice path = slice_of_string(table[i].path);
		const struct route *route = service_find_route(table[i].method, path).route;

		assert_true(service_door_leads(DOOR_BOTH, path, route));
		assert_int_equal(service_door_leads(DOOR_CLIENTS, path, route), table[i].clients);
		assert_int_equal(service_door_leads(DOOR_ADMIN, path, route), table[i].admin);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(paths_lead_somewhere),
		cmocka_unit_test(a_deployment_names_the_model),
		cmocka_unit_test(others_lead_nowhere),
		cmocka_unit_test(doors_lead_to_their_part),
	};

	return cmocka_run_group_tests_name("service", tests, NULL, NULL);
}
