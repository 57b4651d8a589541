obj-y += members.o parts.o side_calls.o tools.o usage.o
test-y += tools_test
test-y += usage_test
