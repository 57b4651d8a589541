# A store with a past, for tests and demonstrations.
backfill-y += main.o
