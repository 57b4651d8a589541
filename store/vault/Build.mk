obj-y += entry.o history.o keeper.o presence.o rescue.o vault.o
