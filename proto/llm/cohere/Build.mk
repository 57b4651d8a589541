obj-y += answer.o embed.o write.o
obj-y += rerank.o
