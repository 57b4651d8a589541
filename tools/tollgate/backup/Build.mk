tollgate-y += backup.o config_copy.o files.o restore.o revocations.o verify.o
