obj-y += gemini.o answer.o contents.o embeddings.o vertex_embeddings.o write.o
# For clients.
obj-y += client_embeddings.o normal.o passing.o read.o read_contents.o reply.o thoughts.o token.o
