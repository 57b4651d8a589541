# The cache by meaning: embedder, vetoes and index.
obj-y += embedder.o vetoes.o index.o lexicon.o lexicon_words.o report.o semantic.o terms.o vector.o
obj-y += installed.o encoder.o encoding.o product.o wordpiece.o
ifeq ($(ggml_object),)
obj-y += bert_absent.o
else
obj-y += bert.o
endif
obj-y += parsed_question.o question_concepts.o question_relations.o concepts.o lexicon_english.o lexicon_others.o stems.o
sim-y += bert_absent.o
instructions-y += bert_absent.o
test-y += embedder_test encoder_test parsed_question_test vetoes_test index_test
