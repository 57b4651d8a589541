obj-y += token.o upstream.o
