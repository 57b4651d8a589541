obj-y += arena.o build.o changes.o edit.o engine.o error.o escape.o
obj-y += repeats.o schema_check.o schema_make.o shape.o view.o
test-y += json_test edit_test schema_test arena_test intake_test shape_test
