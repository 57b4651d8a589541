obj-y += json_arena.o json_build.o json_edit.o json_engine.o json_error.o json_escape.o
obj-y += json_repeats.o json_schema_check.o json_schema_make.o json_view.o
test-y += json_test json_edit_test json_schema_test json_arena_test json_intake_test
