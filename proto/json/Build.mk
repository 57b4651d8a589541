obj-y += arena.o build.o changes.o edit.o engine.o error.o escape.o
obj-y += regex.o regex_syntax.o repeats.o schema_check.o schema_index.o schema_make.o schema_value.o shape.o view.o
obj-y += vectors.o
test-y += json_test edit_test regex_test schema_test arena_test intake_test shape_test vectors_test
