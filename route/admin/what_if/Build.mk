obj-y += attempts.o callers.o comparison.o ignored.o meters.o posted.o replay.o row_table.o speeds.o timeline.o what_if.o world.o
