obj-y += addresses.o cues.o escapes.o find.o numbers.o patterns.o secrets.o stream.o
