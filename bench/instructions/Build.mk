# The gateway on the simulated ring, for callgrind to count: see `run` in this folder.
instructions-y += main.o peers.o
