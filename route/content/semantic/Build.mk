# The cache by meaning: embedder, vetoes and index.
obj-y += embedder.o vetoes.o index.o lexicon.o lexicon_words.o report.o semantic.o terms.o vector.o
test-y += embedder_test vetoes_test index_test
