obj-y += facts.o
test-y += facts_test
