obj-y += gemini.o answer.o contents.o embeddings.o write.o
