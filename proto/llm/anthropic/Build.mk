obj-y += anthropic.o answer.o read.o stream.o usage.o write.o
obj-y += citation.o search.o
test-y += anthropic_test
