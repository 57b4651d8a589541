obj-y += document.o error_codes.o notation.o tables.o page.o
