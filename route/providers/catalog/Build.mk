obj-y += model_catalog.o model_names.o price_update.o built_in.o
test-y += model_names_test
