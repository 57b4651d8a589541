# Prints the parts of docs/ that come from tables in the code.
reference-y += main.o authorities.o configuration.o errors.o known.o routes.o schema_page.o
test-y += schema_page_test
schema_page_test-y += schema_page.o
