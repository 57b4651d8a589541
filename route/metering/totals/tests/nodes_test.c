/* Which of the nodes that share a backup's receipts counts them. */
#include "route/metering/totals/internal.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { ORIGINAL = 7, COPIES = 3 };

static void one_node_counts_a_backup_whenever_its_copies_were_born(void **)
{
	for (unsigned late = 0; late < 1u << COPIES; late++) { /* a bit for each copy that is a millisecond late */
		struct totals_node nodes[1 + COPIES] = {{.id = ORIGINAL, .is.born_ms = 1}};
		const struct totals totals = {.nodes = nodes, .node_count = 1 + COPIES};
		const struct totals_node *heir;

		for (unsigned i = 0; i < COPIES; i++)
			nodes[1 + i] = (struct totals_node){
				.id = 1 + i, .is = {.restored_from = ORIGINAL, .born_ms = 2 + (late >> i & 1)}};
		heir = totals_restored_node(&totals, &nodes[0]);
		assert_non_null(heir);
		for (const struct totals_node *copy = nodes + 1; copy <= nodes + COPIES; copy++)
			assert_ptr_equal(totals_restored_node(&totals, copy), copy == heir ? NULL : copy);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(one_node_counts_a_backup_whenever_its_copies_were_born)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
