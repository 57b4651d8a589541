/* The patterns of routes. */
#include "route/serve/request/route.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first. */
#include <cmocka.h>

static void handle(struct request *)
{
}

static const struct route routes[] = {
	{HTTP_POST, SLICE_INIT("/models/*:generate"), .handle = handle},
	{HTTP_POST, SLICE_INIT("/models/*:streamGenerate"), .handle = handle},
	{HTTP_GET, SLICE_INIT("/keys/*/usage"), .handle = handle},
	{HTTP_POST, SLICE_INIT("/api/**"), .handle = handle},
	{HTTP_POST, SLICE_INIT("/any/**:count"), .handle = handle},
	{0},
};

static void test_patterns(void **)
{
	static const struct {
		enum http_method method;
		const char *path;
		const struct route *route;
		const char *argument;
		unsigned allowed;
	} table[] = {
		{HTTP_POST, "/models/m-2.5:generate", &routes[0], "m-2.5", 0},
		{HTTP_POST, "/models/m:streamGenerate", &routes[1], "m", 0},
		{HTTP_POST, "/models/llama3:8b:generate", &routes[0], "llama3:8b", 0},
		{HTTP_POST, "/models/:generate", .route = NULL},
		{HTTP_POST, "/models/a/b:generate", .route = NULL},
		{HTTP_POST, "/models/m:count", .route = NULL},
		{HTTP_GET, "/models/m:generate", .allowed = 1u << HTTP_POST},
		{HTTP_HEAD, "/keys/k/usage", &routes[2], "k", 0},
		{HTTP_POST, "/api/a/b", &routes[3], "a/b", 0},
		{HTTP_POST, "/any/a/b:8b:count", &routes[4], "a/b:8b", 0},
		{HTTP_POST, "/any/:count", .route = NULL},
		{HTTP_POST, "/any/a/b:counts", .route = NULL},
	};
	const struct route *const tables[] = {routes, NULL};

	for (size_t i = 0; i < countof(table); i++) {
		struct route_match match = {.route = NULL};

		route_find(tables, table[i].method, slice_of_string(table[i].path), &match);
		if (match.route != table[i].route || match.allowed != table[i].allowed ||
			(match.route && !slice_equal(match.argument, slice_of_string(table[i].argument))))
			fail_msg("%s", table[i].path);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_patterns)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
