tollgate-y += channel.o checkpoint.o control.o launcher.o listeners.o predecessor.o retired.o successor.o systemd.o upgrade.o
