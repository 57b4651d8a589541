tollgate-y += client.o command.o key_names.o outline.o private_file.o table.o terminal.o
