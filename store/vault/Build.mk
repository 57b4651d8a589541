obj-y += entry.o history.o vault_thread.o presence.o rescue.o shares.o shorten.o vault.o
