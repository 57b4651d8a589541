obj-y += chat.o choices.o deferred.o embeddings.o escaped.o estimate.o files.o pdf.o reading.o search.o turns.o way.o
test-y += embeddings_test estimate_test
test-y += request_test answer_test golden_test
golden_test-y := tests/golden.o
