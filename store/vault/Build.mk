obj-y += entry.o history.o keeper.o rescue.o vault.o
