tollgate-y += command.o commands.o help.o manpage.o completion.o
tollgate-y += client.o key_names.o outline.o private_file.o table.o terminal.o
tollgate-y += check.o cluster.o explain.o keys.o receipts.o spend.o status.o what_if.o
