$B/route/serve/model/tests/steps_test: $B/route/serve/call/tests/cache.o
