/* The catalog, with each built-in row parsed once. Doing it at each start and reload would be a sixth of a history. */
#include "route/providers/catalog/model_catalog.h"

static const struct config_node *parse_row(const struct catalog_row *row, struct config_memory *memory);

#define catalog_row_tree parse_row
#include "route/providers/catalog/model_catalog.c" /* NOLINT(bugprone-suspicious-include) */
#undef catalog_row_tree

#include "core/trie.h"

#include <stdlib.h>

const struct config_node *catalog_row_tree(const struct catalog_row *row, struct config_memory *)
{
	static _Thread_local struct config_memory kept = {.max_bytes = SIZE_MAX};
	static _Thread_local struct trie trees; /* by the address of the row's text */
	const struct slice name = slice_of(&row->yaml.data, sizeof(row->yaml.data));
	const struct config_node *tree = row->node ? row->node : trie_get(&trees, name);

	if (tree)
		return tree;
	tree = parse_row(row, &kept);
	if (!tree || !trie_put(&trees, name, (void *)(uintptr_t)tree, NULL))
		abort();
	return tree;
}
