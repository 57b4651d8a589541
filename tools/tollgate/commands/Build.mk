tollgate-y += commands.o completion.o help.o manpage.o
tollgate-y += catalog.o catalog_update.o check.o cluster.o explain.o keys.o receipts.o spend.o status.o what_if.o
tollgate-y += features.o library_versions.o
