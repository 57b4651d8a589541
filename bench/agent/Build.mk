instructions-y += request.o answer.o words.o
loadgen-y += request.o answer.o words.o
mockllm-y += answer.o words.o
