obj-y += parts.o tools.o
test-y += tools_test
