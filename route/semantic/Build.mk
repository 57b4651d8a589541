# The cache by meaning: embedder, guards and index.
obj-y += embedder.o guards.o index.o lexicon.o lexicon_words.o report.o semantic.o terms.o vector.o
test-y += embedder_test guards_test index_test
