agent := request.o answer.o words.o
instructions-y += $(agent)
