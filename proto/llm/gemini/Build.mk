obj-y += gemini.o answer.o contents.o embeddings.o vertex_embeddings.o write.o
