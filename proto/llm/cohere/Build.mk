obj-y += answer.o embed.o write.o
