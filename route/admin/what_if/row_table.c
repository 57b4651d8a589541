#include "route/admin/what_if/row_table.h"

#include "core/array.h"

#include <stdlib.h>

void *row_table_add(struct row_table *table, struct slice name, size_t size)
{
	int number = names_add(&table->names, name);

	if (number < 0 || !ARRAY_RESERVE(table->rows, table->capacity, (size_t)number + 1))
		return NULL;
	while (table->count <= (size_t)number)
		table->rows[table->count++] = NULL;
	if (!table->rows[number])
		table->rows[number] = calloc(1, size);
	return table->rows[number];
}

void *row_table_find(const struct row_table *table, struct slice name)
{
	uint32_t number = names_find(&table->names, name);

	return number < table->count && (number || !name.size) ? table->rows[number] : NULL;
}

void row_table_fini(struct row_table *table)
{
	while (table->count)
		free(table->rows[--table->count]);
	free(table->rows);
	names_clear(&table->names);
}
