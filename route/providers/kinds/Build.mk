# The kinds of providers: one row each in kinds.c.
obj-y += kinds.o provider_kind.o
test-y += kinds_test differences_test
test-y += provider_dialect_test
